//! Bounds on the work of commands and lists, in seats, records and waitlist entries visited.

#[path = "../../tests/seat_map/venue.rs"]
mod venue;

use proto::ids::{HoldId, SeatNo};
use venue::*;

use super::limits::*;
use super::state::steps::STEPS;
use super::*;

/// The steps of a command that must succeed.
#[track_caller]
fn steps(venue: &mut Venue, body: CommandBody) -> u64 {
    STEPS.set(0);
    venue.ok(body);
    STEPS.get()
}

fn release_steps(venue: &mut Venue) -> u64 {
    let held = venue.ok(hold("s11"));
    steps(venue, release(held))
}

fn couples(seats: u32, count: usize) -> Venue {
    Venue::new(hall(seats, 100, 1), 1).leave_singles().queue(count, |_, join| couple(join))
}

#[test]
fn a_release_that_fits_no_party_costs_the_same_at_any_size() {
    for (seats, count) in [(100, 1), (1000, MAX_WAITLIST_ENTRIES), (50_000, 100)] {
        // The group, the seat and its two neighbours.
        assert_eq!(release_steps(&mut couples(seats, count)), 4);
    }
}

#[test]
fn joining_leaving_and_an_offer_cost_the_same_at_any_length() {
    let [short, long] = [10, 5000].map(|count| {
        let mut venue = couples(200, count);
        let blocked = venue.map.view().live()[0].id;
        let leave = Manage::LeaveWaitlist(entry_id(5)).into();
        let costs = [join(9999, couple), leave, unblock(blocked, "s10")]
            .map(|body| steps(&mut venue, body));
        assert_eq!(venue.map.view().hold(entry_id(0)).unwrap().state, HoldState::Held);
        costs
    });
    assert_eq!(short, long);
}

#[test]
fn different_parties_share_the_passes_over_the_seats() {
    let mut venue = mixed_waitlist(20, 3000);
    assert!(release_steps(&mut venue) <= 4 * 3000);
    venue.ok(CommandBody::Freeze);
    assert!(steps(&mut venue, CommandBody::Thaw) < 100 * 1000);
    assert!(release_steps(&mut venue) <= 4 * 3000);
}

#[test]
fn a_restored_trip_searches_once() {
    let mut venue = couples(1000, 1000);
    let state = codec::encode_state(&venue.map);
    let layout = venue.map.trip().layout.clone();
    venue.map = codec::decode_state(&state, &|_| Some(layout.clone())).unwrap();
    venue.map.configure(ClusterVersion::LATEST.into());
    assert!(release_steps(&mut venue) < 4000);
    assert_eq!(release_steps(&mut venue), 4);
}

#[test]
fn buyers_at_their_limit_are_skipped_until_they_free_places() {
    let mut venue = buyers_at_limit(500);
    assert_eq!(release_steps(&mut venue), 1);
    let own = venue.map.view().live().into_iter().find(|hold| hold.buyer == buyer("b400"));
    venue.ok(release(own.unwrap().id));
    assert_eq!(venue.map.view().hold(entry_id(400)).unwrap().state, HoldState::Held);
    assert_eq!(venue.map.waitlist().len(), 499);
}

#[test]
fn a_companion_seat_is_searched_only_for_buyers_with_an_accessible_seat() {
    let mut spec = hall(1000, 1000, 1);
    spec.seats[0].attributes = Attributes::ACCESSIBLE;
    spec.seats[1].attributes = Attributes::COMPANION;
    let mut venue = Venue::new(spec, 1);
    venue.ok(rules(|_, policy| policy.companion_needs_accessible = true));
    venue.ok(hold_for("b499", "s0", Span::Whole, 0));
    let blocked = venue.ok(block("s1"));
    let mut venue = venue.queue(500, |n, join| {
        join.request.required = Attributes::COMPANION;
        join.request.buyer = buyer(&format!("b{n}"));
    });
    assert!(steps(&mut venue, unblock(blocked, "")) < 5000);
    assert_eq!(venue.map.view().hold(entry_id(499)).unwrap().places.seats(), [SeatNo::new(1)]);
}

#[test]
fn a_search_of_one_long_row_is_linear() {
    for zones in [1, 50] {
        let mut venue = Venue::new(hall(10_000, 10_000, zones), 1);
        assert!(steps(&mut venue, best(100, Attributes::WINDOW)) < 4 * 10_000);
    }
}

#[test]
fn a_seat_with_many_owners_is_taken_and_freed_without_visiting_them() {
    let mut venue = Venue::new(hall(1, 1, 1), 1000);
    let holds: Vec<_> = (0..1000).map(|leg| venue.ok(hold_on("s0", leg, leg + 1))).collect();
    assert!(steps(&mut venue, release(holds[900])) < 5);
    assert!(steps(&mut venue, hold_on("s0", 900, 901)) < 5);
    invariants::check(&venue.map).unwrap();
}

#[test]
fn the_companion_rule_is_linear() {
    let mut spec = hall(3000, 10, 1);
    spec.seats[..1000].iter_mut().for_each(|seat| seat.attributes = Attributes::ACCESSIBLE);
    spec.seats[2000..].iter_mut().for_each(|seat| seat.attributes = Attributes::COMPANION);
    let mut venue = Venue::new(spec, 1);
    venue.ok(rules(|_, policy| policy.companion_needs_accessible = true));
    assert!(steps(&mut venue, best(1, Attributes::COMPANION)) < 5 * 3000);
}

#[test]
fn a_batch_beyond_the_search_limit_gets_the_first_seats_from_version_4() {
    const SEATS: u32 = 100_000;
    let ranks = (0..SEATS).map(|seat| if seat < SEATS - 100 { 2 } else { 1 }).collect();
    let stadium = Venue::ranked(hall(SEATS, 100, 1), ranks, 1);
    let best_taken =
        |map: &SeatMap| map.view().seats(map.legs()).skip(SEATS as usize - 100).flatten().count();
    let within_limit = (MAX_SEARCH_WORK / SEATS) as usize;
    for (version, expected) in [(ClusterVersion::V3, MAX_BATCH), (ClusterVersion::V4, within_limit)]
    {
        let mut venue = stadium.clone();
        venue.map.configure(version.into());
        let batch = venue.batch(vec![best(1, Attributes::NONE); MAX_BATCH]);
        venue.ok(batch);
        assert_eq!(best_taken(&venue.map), expected);
        venue.ok(best(1, Attributes::NONE));
        assert_eq!(best_taken(&venue.map), expected + 1);
    }
}

#[test]
fn a_batch_beyond_the_search_limit_of_the_selection_rules_is_refused() {
    const SEATS: u32 = 60_000;
    let mut tables = Venue::new(hall(SEATS, 200, 1), 1);
    tables.ok(vehicle_with_units(hall(SEATS, 200, 1), (0..SEATS).map(|n| 1 + n / 4).collect()));
    let rows_of_three = Venue::new(hall(SEATS, 3, 1), 1);
    type Part = fn(u32) -> CommandBody;
    let cases: [(Venue, Part, Part); 2] = [
        (tables, |_| best(100, Attributes::NONE), |n| hold(&names(4 * n..4 * n + 4))),
        (rows_of_three, |n| hold(&names(3 * n..3 * n + 2)), |n| hold(&names(3 * n..3 * n + 3))),
    ];
    for (mut venue, with_search, without_search) in cases {
        venue.ok(selection_rules());
        let batch = venue.batch((0..64).map(with_search));
        let refusal = venue.run(batch).unwrap_err();
        assert!(matches!(refusal, Refusal::InBatch { place: 16, .. }), "{refusal:?}");
        assert_eq!((refusal.code(), venue.map.view().leg(0).held), ("INVALID_ARGUMENT", 0));
        for parts in [(0..16).map(with_search), (1000..1064).map(without_search)] {
            let batch = venue.batch(parts);
            venue.ok(batch);
        }
    }
}

#[test]
fn parties_that_wait_for_a_class_do_not_visit_each_leg() {
    let mut venue = Venue::new(hall(100, 100, 1), 64);
    let rides = journeys(64);
    for name in ["saver", "flex"] {
        venue.ok(class(name, 1, |_| ()));
    }
    let held = venue.ok(in_class("saver", hold("s0")));
    venue.ok(in_class("flex", hold("s1")));
    let mut venue = venue.queue(rides.len(), |n, join| {
        join.request.legs = Span::Legs(rides[rides.len() - 1 - n]);
        join.options.cheapest_class = true;
    });
    assert!(steps(&mut venue, release(held)) < 30 * rides.len() as u64);
    // One party on each leg, although all of them had room before the first offer.
    assert_eq!(venue.map.waitlist().len(), rides.len() - 64);
    invariants::check(&venue.map).unwrap();
}

#[test]
fn fare_classes_and_the_waitlist_limit_each_other() {
    let mut venue = Venue::new(hall(1, 1, 1), 1000);
    venue.ok(hold("s0"));
    let mut venue = venue.queue(800, |_, _| ());
    for number in 0..MAX_WAITLIST_WORK / 800_000 {
        venue.ok(class(&format!("c{number}"), 1, |_| ()));
    }
    for body in [class("more", 1, |_| ()), join(800, |_| ())] {
        assert_eq!(venue.run(body).unwrap_err().code(), "WAITLIST_FULL");
    }
    venue.ok(class("c0", 2, |_| ()));
}

#[test]
fn a_swap_beyond_the_search_limit_still_seats_every_party() {
    let mut venue = Venue::new(hall(1000, 2, 1), 1);
    for row in 0..500 {
        venue.ok(hold(&names([2 * row, 2 * row + 1])));
    }
    let mut unlimited = venue.clone();
    let swap = vehicle(renamed(hall(1000, 1, 1)));
    unlimited.map.configure(ClusterVersion::V3.into());
    assert!(2 * steps(&mut venue, swap.clone()) < steps(&mut unlimited, swap));
    assert_eq!(venue.map.view().leg(0).held, 1000);
    invariants::check(&venue.map).unwrap();
}

#[test]
fn a_delay_and_a_raised_capacity_visit_no_record() {
    let mut venue = Venue::new(with_floor(hall(100, 10, 1), 10), 2);
    venue.ok(hold(&names(0..100)));
    let mut delayed = route(2);
    delayed[0].departs_at = delayed[1].departs_at;
    let delay = update(|update| update.stops = Some(delayed));
    let Some(Manage::Update(planned)) = delay.manage() else { unreachable!() };
    let preview = venue.map.preview(planned).unwrap();
    assert_eq!((preview.kept, preview.retimings.len()), (1, 1));
    assert_eq!([delay, capacity(20)].map(|body| steps(&mut venue, body)), [0, 0]);
    venue.ok(hold("20"));
    assert_eq!(venue.run(capacity(19)).unwrap_err().code(), "BOOKINGS_AFFECTED");
}

#[test]
fn closing_a_stop_that_nobody_uses_places_no_record() {
    let mut venue = Venue::new(hall(100, 10, 1), 2);
    venue.ok(hold(&names(0..99)));
    let with_middle_stop = |is_open| {
        let mut stops = route(2);
        stops[1].boarding = is_open;
        stops[1].alighting = is_open;
        update(|update| update.stops = Some(stops))
    };
    assert_eq!([false, true].map(|is_open| steps(&mut venue, with_middle_stop(is_open))), [0, 0]);
    venue.ok(hold_on("s99", 1, 2));
    assert_eq!(venue.run(with_middle_stop(false)).unwrap_err().code(), "BOOKINGS_AFFECTED");
}

#[test]
fn a_trip_at_its_record_limit_refuses_more_from_version_4() {
    let mut venue = Venue::new(with_floor(hall(2, 2, 1), MAX_ZONE_CAPACITY), 2);
    let expired = venue.ok(hold("s0"));
    venue.now = venue.now.plus_ms(DEFAULT_TTL_MS);
    let holds: Vec<_> =
        (0..2).cycle().take(MAX_RECORDS).map(|leg| venue.ok(hold_on("1", leg, leg + 1))).collect();
    let codes = [hold("s0"), block("1"), reacquire(expired)]
        .map(|body| venue.run(body).unwrap_err().code());
    assert_eq!(codes, ["INVALID_TRIP", "INVALID_TRIP", "HOLD_LOST"]);
    venue.ok(release(holds[0]));
    venue.ok(hold("s0"));
    venue.map.configure(ClusterVersion::V3.into());
    venue.ok(hold("s1"));
}

/// The batch takes an entry out of the oldest page and appends pages. Before version 3 that also
/// evicts pages.
#[test]
fn a_rollback_restores_a_full_idempotency_log_in_place() {
    for version in [ClusterVersion::V2, ClusterVersion::LATEST] {
        let mut venue = Venue::new(hall(200, 10, 1), 1);
        venue.map.configure(version.into());
        let expired = venue.ok(hold("s199"));
        venue.now = venue.now.plus_ms(DEFAULT_TTL_MS);
        for _ in 0..MAX_REMEMBERED - 10 {
            venue.ok(CommandBody::Thaw);
        }
        let blocked = venue.ok(block("s198"));
        let address = |map: &SeatMap| {
            std::ptr::from_ref(map.registry.record(map.registry.live_slot(blocked).unwrap()))
        };
        let mut parts = vec![reacquire(expired)];
        parts.extend((0..60).map(|seat| release(venue.ok(hold(&names([seat]))))));
        parts.extend([CommandBody::CloseSales, hold("s0")]);
        let batch = venue.batch(parts);
        let before = venue.map.clone();
        let untouched = address(&venue.map);

        assert!(matches!(venue.run(batch), Err(Refusal::InBatch { place: 62, .. })));
        invariants::check(&venue.map).unwrap();
        assert_eq!(address(&venue.map), untouched);
        assert_eq!(venue.map.view().live(), before.view().live());
        let old = before.registry.idempotency();
        let new = venue.map.registry.idempotency();
        assert!(new.len() == old.len() + 1 && new.iter().take(old.len()).eq(old.iter()));
        venue.ok(reacquire(expired));
        venue.ok(hold("s100"));
    }
}

/// The ids of the first ten matches, and the steps of that list. An earlier one builds the index.
fn listed(venue: &Venue, set: impl FnOnce(&mut HoldFilter)) -> (Vec<HoldId>, u64) {
    let mut filter = HoldFilter::default();
    set(&mut filter);
    venue.map.list_holds(&filter, 10);
    STEPS.set(0);
    let ids = venue.map.list_holds(&filter, 10).iter().map(|found| found.hold.id).collect();
    (ids, STEPS.get())
}

fn order(venue: &mut Venue, number: u32) -> HoldId {
    let hold = hold_for(&format!("b{number}"), &names([number]), Span::Whole, 0);
    venue.ok(with(hold, |options| options.reference = format!("order-{number}")))
}

#[test]
fn a_list_of_holds_reads_only_its_page_at_any_size() {
    let [small, large] = [50, 5000].map(|count| {
        let mut venue = Venue::new(hall(count + 2, 100, 1), 1);
        let ids = Vec::from_iter((0..count).map(|number| order(&mut venue, number)));
        for &id in &ids {
            venue.ok(confirm(id));
        }
        let held = order(&mut venue, count);
        let blocked = venue.ok(block(&names([count + 1])));
        let lists = [
            (listed(&venue, |it| it.buyer = Some(buyer("b7"))), &ids[7..8]),
            (listed(&venue, |it| it.reference = Some("order-8".into())), &ids[8..9]),
            (listed(&venue, |it| it.after = Some(ids[19])), &ids[20..30]),
            (listed(&venue, |it| it.states = vec![HoldState::Held]), &[held][..]),
            (listed(&venue, |it| it.states = vec![HoldState::Blocked]), &[blocked][..]),
            (listed(&venue, |it| it.displaced_at = Some(venue.now)), &[][..]),
        ];
        lists.map(|((found, steps), expected)| {
            assert_eq!(found, expected);
            steps
        })
    });
    assert_eq!(small, large);
    assert!(large.iter().all(|&steps| steps <= 22), "{large:?}");
}

#[test]
fn lists_follow_the_changes_after_their_indexes_were_built() {
    let mut venue = Venue::new(hall(10, 10, 1), 1);
    let lists = |venue: &Venue| {
        invariants::check(&venue.map).unwrap();
        [
            listed(venue, |it| it.states = vec![HoldState::Sold]).0,
            listed(venue, |it| it.buyer = Some(buyer("b0"))).0,
            listed(venue, |it| it.buyer = Some(buyer("b1"))).0,
            listed(venue, |it| it.reference = Some("order-0".into())).0,
        ]
    };
    let first = order(&mut venue, 0);
    assert_eq!(lists(&venue), [vec![], vec![first], vec![], vec![first]]);
    venue.ok(confirm(first));
    assert_eq!(lists(&venue), [vec![first], vec![first], vec![], vec![first]]);
    venue.ok(transfer(first, "b1"));
    assert_eq!(lists(&venue), [vec![first], vec![], vec![first], vec![first]]);
    let second = order(&mut venue, 1);
    let refused = venue.batch([confirm(second), cancel(first, ""), hold("s1")]);
    venue.run(refused).unwrap_err();
    assert_eq!(lists(&venue), [vec![first], vec![], vec![first, second], vec![first]]);
    venue.ok(cancel(first, ""));
    venue.now = venue.now.plus_ms(DEFAULT_TTL_MS);
    venue.ok(CommandBody::Thaw);
    assert!(lists(&venue).iter().all(Vec::is_empty));
    venue.ok(reacquire(second));
    assert_eq!(lists(&venue), [vec![second], vec![], vec![second], vec![]]);
}
