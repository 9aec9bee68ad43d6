//! What a restore does to bookings whose places differ from what was sold.

use proto::ids::{HoldId, Timestamp};
use seatgrid_actors::seat_map::restore::ItemAction::*;
use seatgrid_actors::seat_map::restore::*;
use seatgrid_actors::seat_map::*;

use super::restore_cases::{assert_damage_is_harmless, definition, item, minibus};
use super::restore_rig::Rig;
use crate::bookings;
use crate::layouts::rows;
use crate::venue::commands::*;

impl Rig {
    /// The segments of a live booking, such as `1A 1B on 0..1, 2 on 1..2`.
    fn segments(&self, booking: HoldId) -> String {
        let segment = |(legs, places): &(proto::ids::Legs, Places)| {
            let seats =
                places.seats().iter().map(|it| &*self.map().layout().seats()[it.index()].name);
            let seats = Vec::from_iter(seats).join(" ");
            let places = if seats.is_empty() { places.count().to_string() } else { seats };
            format!("{places} on {}..{}", legs.from(), legs.to())
        };
        Vec::from_iter(bookings::of(self.map())[&booking].segments.iter().map(segment)).join(", ")
    }

    fn ride(&self, booking: HoldId) -> Option<Ride> {
        self.map().hold_details(booking).unwrap().ride
    }

    fn displaced(&self) -> u32 {
        self.map().displaced_totals(self.now).bookings
    }

    fn assert_restored(&self, backup: &SeatMap) {
        let again = self.plan(backup, &Choices::default()).unwrap();
        assert!(again.is_empty() && again.notes.is_empty(), "{again:?}");
    }
}

fn swap_to(seats: &str) -> CommandBody {
    displacing(&vehicle(rows([seats])))
}

/// Blocks sold seats on these legs.
fn break_seats(seats: &str, from: u32, to: u32) -> CommandBody {
    let mut block = new_block(seats);
    block.from = from;
    block.to = to;
    displacing(&update(|update| update.block = Some(block)))
}

/// A full minibus: a pair on 1A and 1B, and single passengers on 2A and 2B.
fn full() -> (Rig, [HoldId; 3]) {
    let mut rig = minibus();
    let all = ["1A 1B", "2A", "2B"].map(|seats| rig.book(hold(seats)));
    (rig, all)
}

const AS_SOLD: [&str; 3] = ["1A 1B on 0..2", "2A on 0..2", "2B on 0..2"];

#[test]
fn restoring_the_larger_vehicle_gives_everybody_their_seats_back() {
    let (mut rig, all) = full();
    let backup = rig.backup();
    let fences = all.map(|id| rig.get(id).fence);
    rig.ok(swap_to("X"));
    assert_eq!(rig.displaced(), 2);

    let plan = rig.restore(&backup, Prefer::Earlier);
    assert_eq!(all.map(|id| item(&plan, id)), [(Moves, false, false); 3]);
    assert_eq!(all.map(|id| rig.segments(id)), AS_SOLD);
    assert_eq!((all.map(|id| rig.ride(id)), rig.displaced()), ([None, None, None], 0));
    assert_eq!(all.map(|id| rig.get(id).fence), fences);
    rig.assert_restored(&backup);
}

#[test]
fn displaced_bookings_return_after_their_trip_was_cancelled_or_deleted() {
    let keep_all = cancel_trip_with(|it| it.displace = true);
    let mistakes =
        [vec![swap_to("X")], vec![keep_all], vec![swap_to("X"), Manage::CancelTrip.into()]];
    for commands in mistakes {
        let (mut rig, all) = full();
        let backup = rig.backup();
        commands.into_iter().for_each(|body| _ = rig.ok(body));
        rig.delete();
        let plan = rig.restore(&backup, Prefer::Earlier);
        assert_eq!(all.map(|id| item(&plan, id)), [(Returns, false, false); 3]);
        assert_eq!(all.map(|id| rig.segments(id)), AS_SOLD);
        assert_eq!(all.map(|id| rig.ride(id)), [None, None, None]);
        rig.assert_restored(&backup);
    }
}

/// Archiving leaves the bookings in the trip while it lifts the block.
#[test]
fn archiving_seats_nobody_so_that_its_feed_can_be_followed() {
    let (mut rig, [_, _, last]) = full();
    let backup = rig.backup();
    rig.ok(break_seats("2B", 0, 2));
    rig.ok(Manage::Delete { archive: true, force: true }.into());
    rig.restore(&backup, Prefer::Earlier);
    assert_eq!(rig.segments(last), "2B on 0..2");
}

#[test]
fn what_buyers_cancel_while_they_are_displaced_stays_cancelled() {
    for is_deleted in [false, true] {
        let (mut rig, [pair, gone, single]) = full();
        let backup = rig.backup();
        rig.ok(swap_to("X"));
        rig.ok(cancel(gone, ""));
        rig.ok(cancel(pair, "1"));
        rig.ok(transfer(single, "bob"));
        if is_deleted {
            rig.delete();
        }
        let plan = rig.restore(&backup, Prefer::Earlier);
        assert_eq!(item(&plan, gone), (StaysCancelled, false, false));
        let live = bookings::of(rig.map());
        assert_eq!((live.len(), live[&pair].size, &live[&single].buyer), (2, 1, &buyer("bob")));
        assert_eq!((rig.segments(single), rig.displaced()), ("2B on 0..2".into(), 0));
        assert!(plan.items.iter().all(|item| !item.is_loss), "{:?}", plan.items);
    }
}

#[test]
fn a_seat_that_a_displaced_booking_was_given_is_not_its_buyers_choice() {
    let (mut rig, [pair, first, second]) = full();
    let backup = rig.backup();
    rig.ok(swap_to("1A 1B"));
    rig.ok(cancel(pair, ""));
    assert_eq!(rig.displaced(), 0);
    rig.restore(&backup, Prefer::Earlier);
    assert_eq!([first, second].map(|id| rig.segments(id)), AS_SOLD[1..]);
}

#[test]
fn bookings_that_are_displaced_in_the_backup_return_so_and_keep_their_turn() {
    let (mut rig, all @ [pair, first, second]) = full();
    rig.ok(break_seats("1B", 1, 2));
    rig.ok(break_seats("2B", 0, 2));
    let backup = rig.backup();
    let state = |rig: &Rig| all.map(|id| (rig.segments(id), rig.ride(id)));
    let before = state(&rig);
    assert_eq!((&*before[0].0, &*before[2].0), ("1A 1B on 0..1, 1A on 1..2", ""));
    for _ in 0..2 {
        rig.delete();
        let plan = rig.restore(&backup, Prefer::Earlier);
        assert_eq!(all.map(|id| item(&plan, id)), [(Returns, false, false); 3]);
        assert_eq!((state(&rig), rig.displaced()), (before.clone(), 2));
        rig.assert_restored(&backup);
    }
    rig.ok(cancel(first, ""));
    assert_eq!(rig.ride(pair), None);
    assert_eq!(rig.segments(second), "2A on 0..1");
}

#[test]
fn a_booking_that_was_seated_between_the_backup_and_the_mistake_returns_to_that_seat() {
    let (mut rig, [_, first, second]) = full();
    rig.ok(break_seats("2B", 0, 2));
    let backup = rig.backup();
    rig.ok(cancel(first, ""));
    rig.delete();
    let plan = rig.restore(&backup, Prefer::Earlier);
    assert_eq!(item(&plan, second), (Returns, false, false));
    assert_eq!((rig.segments(second), rig.ride(second)), ("2A on 0..2".into(), None));
}

#[test]
fn a_booking_without_room_returns_displaced_and_gets_the_next_free_seat() {
    let (mut rig, [_, _, last]) = full();
    let backup = rig.backup();
    rig.ok(swap_to("1A 1B 2A"));
    rig.reopen(rows(["1A 1B", "2A 2B"]));
    let later = rig.book(hold("2B"));
    let plan = rig.restore(&backup, Prefer::Later);
    assert_eq!((item(&plan, last), rig.segments(last)), ((Returns, true, true), String::new()));
    rig.assert_restored(&backup);
    rig.ok(cancel(later, ""));
    assert_eq!(rig.segments(last), "2B on 0..2");
}

#[test]
fn undoing_a_larger_vehicle_displaces_again_and_says_so() {
    let (mut rig, [_, _, last]) = full();
    rig.ok(swap_to("1A 1B 2A"));
    let backup = rig.backup();
    rig.ok(swap_to("1A 1B 2A 2B"));
    let plan = rig.restore(&backup, Prefer::Earlier);
    assert_eq!((item(&plan, last), rig.displaced()), ((Moves, false, true), 1));
    assert_eq!(rig.get(last).state, HoldState::Sold);
    rig.assert_restored(&backup);
}

#[test]
fn a_shortened_ride_is_whole_again_even_if_its_buyer_has_changed_seats() {
    let mut rig = minibus();
    let [kept, changed] = ["1A", "1B"].map(|seat| rig.book(hold(seat)));
    let backup = rig.backup();
    rig.ok(displacing(&update(|it| it.stops = Some(stops("AB")))));
    rig.ok(swap(changed, "1B", "2B"));
    let plan = rig.restore(&backup, Prefer::Earlier);
    assert_eq!([kept, changed].map(|id| item(&plan, id)), [(Moves, false, false); 2]);
    assert_eq!([kept, changed].map(|id| rig.segments(id)), ["1A on 0..2", "2B on 0..2"]);
    assert_eq!([kept, changed].map(|id| rig.ride(id)), [None, None]);
    rig.assert_restored(&backup);
}

#[test]
fn a_ride_that_is_short_in_the_backup_returns_with_the_same_legs() {
    let mut rig = minibus();
    let booking = rig.book(hold("1A"));
    let mut route = stops("AXBC");
    route[0].boarding = false;
    rig.ok(displacing(&update(|it| it.stops = Some(route))));
    let backup = rig.backup();
    let before = (rig.segments(booking), rig.ride(booking));
    rig.delete();
    let plan = rig.restore(&backup, Prefer::Earlier);
    assert_eq!(item(&plan, booking), (Returns, false, false));
    assert_eq!((rig.segments(booking), rig.ride(booking)), before);
}

#[test]
fn a_downgrade_is_undone_even_after_a_partial_cancel() {
    let mut rig = Rig::new(definition(rows(["first: 1A 1B", "2A 2B"])), Timestamp::default());
    let pair = rig.book(hold("1A 1B"));
    let backup = rig.backup();
    rig.ok(edited(&swap_to("2A 2B"), |it| it.other_zones = vec![other_zone("first", "main")]));
    rig.ok(cancel(pair, "2B"));
    let plan = rig.restore(&backup, Prefer::Earlier);
    assert_eq!((item(&plan, pair), rig.ride(pair)), ((Moves, false, false), None));
    assert!(rig.segments(pair).starts_with('1'), "{}", rig.segments(pair));
}

#[test]
fn a_step_is_outdated_once_a_displaced_party_has_shrunk() {
    let (mut rig, [pair, ..]) = full();
    let backup = rig.backup();
    rig.ok(swap_to("X"));
    let (_, steps) = rig.begin(&backup, &Choices::default());
    rig.ok(cancel(pair, "1"));
    assert_eq!(rig.send(&steps[0]).unwrap_err().code(), "VERSION_MISMATCH");
    rig.restore(&backup, Prefer::Earlier);
    assert_eq!((bookings::of(rig.map())[&pair].size, rig.displaced()), (1, 0));
}

#[test]
fn a_part_of_a_cancelled_bundle_ends_with_all_its_segments() {
    let mut rig = minibus();
    rig.book(hold("2A 2B"));
    let part = rig.ok(with(hold("1A 1B"), as_part));
    rig.ok(step(part, BundleAction::Confirm));
    rig.ok(break_seats("1B", 1, 2));
    let backup = rig.backup();
    rig.delete();
    rig.restore(&backup, Prefer::Earlier);
    let records = bookings::of(rig.map()).remove(&part).unwrap().records;
    let is_marked = |id: &HoldId| rig.map().view().hold_options(*id).bundle.is_some();
    assert_eq!(Vec::from_iter(records.iter().map(is_marked)), [true, false]);

    let mut choices = Choices::default();
    choices.cancelled_bundles.insert(part);
    let plan = rig.plan(&backup, &choices).unwrap();
    for step in rig.new_run().end_parts(rig.map(), &plan) {
        rig.send(&step).unwrap();
    }
    assert_eq!(bookings::of(rig.map()).len(), 1);
}

#[test]
fn across_a_gap_displacement_is_no_cancel_and_known_cancels_stay() {
    let (mut rig, [pair, gone, single]) = full();
    let backup = rig.backup();
    rig.is_dropping = true;
    rig.ok(swap_to("X"));
    rig.is_dropping = false;
    rig.ok(cancel(gone, ""));
    rig.ok(cancel(pair, "1"));
    rig.delete();
    let plan = rig.plan_across_gap(&backup);
    rig.new_run().steps(&plan).iter().for_each(|step| drop(rig.send(step).unwrap()));
    let sizes = bookings::of(rig.map()).into_iter().map(|(id, booking)| (id, booking.size));
    assert_eq!((Vec::from_iter(sizes), rig.displaced()), (vec![(pair, 1), (single, 1)], 0));
}

/// The ride is over in the backup, which therefore has no seat for it. A later correction says that
/// the trip has not left, and a restore keeps corrections.
#[test]
fn an_ended_booking_whose_ride_is_no_longer_over_is_listed_as_lost() {
    let mut rig = minibus();
    let past = rig.book(hold_on("1A", 0, 1));
    rig.ok(edited(&vehicle(rows(["X"])), |update| update.departed_stops = Some(2)));
    let backup = rig.backup();
    rig.ok(forced(&update(|update| {
        update.stops = Some(stops("PQ"));
        update.departed_stops = Some(0);
    })));
    let plan = rig.restore(&backup, Prefer::Earlier);
    assert_eq!((item(&plan, past), rig.places(past)), ((Lost, false, true), String::new()));
}

#[test]
fn a_damaged_step_with_rides_is_undecodable_or_leaves_a_sound_trip() {
    for is_deleted in [false, true] {
        let (mut rig, _) = full();
        rig.ok(break_seats("1B 2B", 1, 2));
        rig.ok(break_seats("2A", 0, 2));
        let backup = rig.backup();
        rig.ok(swap_to("X"));
        if is_deleted {
            rig.reopen(rows(["1A 1B", "2A 2B"]));
        }
        assert_damage_is_harmless(&mut rig, &backup);
    }
}

#[test]
fn steps_with_rides_wait_for_cluster_version_8() {
    let (mut rig, _) = full();
    let backup = rig.backup();
    rig.ok(swap_to("X"));
    rig.delete();
    let (_, steps) = rig.begin(&backup, &Choices::default());
    rig.version = ClusterVersion::V7;
    let codes = steps[..3].iter().map(|step| rig.send(step).err().map(|refusal| refusal.code()));
    assert_eq!(Vec::from_iter(codes), [None, None, Some("INVALID_ARGUMENT")]);
}
