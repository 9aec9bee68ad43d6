//! What a restore does to particular bookings.

use proto::ids::{HoldId, Timestamp};
use seatgrid_actors::seat_map::restore::ItemAction::*;
use seatgrid_actors::seat_map::restore::*;
use seatgrid_actors::seat_map::*;

use super::restore_rig::{Rig, preferring};
use crate::layouts::rows;
use crate::venue::commands::*;
use crate::venue::{hall, with_floor};

pub(super) fn definition(spec: LayoutSpec) -> Open {
    let layout = Layout::new(spec).unwrap().into();
    Open { title: "T".into(), stops: stops("ABC"), layout, rules: Rules::default() }
}

/// Four seats, and ten places on the floor.
pub(super) fn minibus() -> Rig {
    Rig::new(definition(rows(["1A 1B", "2A 2B"])), Timestamp::default())
}

impl Rig {
    pub(super) fn reopen(&mut self, spec: LayoutSpec) {
        self.delete();
        self.ok(CommandBody::Open(definition(spec).into()));
    }

    pub(super) fn get(&self, hold: HoldId) -> HoldView {
        self.map().view().hold(hold).unwrap()
    }

    /// The places of a live record; empty for any other.
    pub(super) fn places(&self, hold: HoldId) -> String {
        let live = self.map().view().hold(hold).filter(|hold| hold.state.class().is_some());
        let name = |seat: &proto::ids::SeatNo| &*self.map().layout().seats()[seat.index()].name;
        match live.map(|hold| hold.places) {
            Some(Places::Seats(seats)) => Vec::from_iter(seats.iter().map(name)).join(" "),
            places => places.map(|places| places.count().to_string()).unwrap_or_default(),
        }
    }

    fn waiting(&self) -> Vec<HoldId> {
        self.map().waitlist().iter().map(|entry| entry.join.hold).collect()
    }
}

/// The action for an id, and whether it is a conflict and a loss.
pub(super) fn item(plan: &RestorePlan, id: HoldId) -> (ItemAction, bool, bool) {
    let item = plan.items.iter().find(|item| item.id == id).unwrap();
    (item.action, item.is_conflict, item.is_loss)
}

#[test]
fn a_deleted_trip_returns_as_it_was_just_before_the_deletion() {
    let mut rig = minibus();
    rig.ok(class("saver", 3, |_| ()));
    rig.ok(channel("floor=4"));
    let kept = rig.book(in_class("saver", hold("1A")));
    let cancelled = rig.book(hold("1B"));
    let standing = rig.book(by_agent(hold("3")));
    let blocked = rig.ok(block("2B"));
    let backup = rig.backup();
    let fence = rig.get(kept).fence;
    rig.ok(cancel(cancelled, ""));
    rig.ok(cancel(standing, "1"));
    rig.ok(transfer(kept, "bob"));
    let newer = rig.book(hold("1B"));
    let unpaid = rig.ok(hold("2A"));
    rig.delete();

    let plan = rig.restore(&backup, Prefer::Earlier);
    let all = [kept, cancelled, standing, blocked, newer, unpaid];
    assert_eq!(all.map(|id| rig.places(id)), ["1A", "", "2", "2B", "1B", ""]);
    let actions = [Returns, StaysCancelled, Returns, Returns, Returns, Lost];
    assert_eq!(all.map(|id| item(&plan, id)), actions.map(|action| (action, false, false)));
    assert!(rig.get(kept).buyer == buyer("bob") && rig.get(kept).fence > fence);
    let map = rig.map();
    assert_eq!(Vec::from_iter(map.channels().map(|(_, used)| used)), [2]);
    assert_eq!(map.fare_classes(map.clock(), map.legs())[0].used, 1);
    assert!(map.opened_at() > backup.opened_at() && map.names_id() == backup.names_id());
    assert!(rig.plan(&backup, &Choices::default()).unwrap().is_empty());
    assert_eq!([hold("2A"), cancel(newer, "")].map(|body| rig.run(body)), ["OK", "OK"]);
}

#[test]
fn old_commands_and_fences_do_not_act_on_a_returned_booking() {
    let mut rig = minibus();
    let first = rig.command(hold("3"));
    let booking = HoldId::from(first.id);
    let partial = rig.command(cancel(booking, "1"));
    rig.send(&first).unwrap();
    rig.ok(confirm(booking));
    rig.send(&partial).unwrap();
    let backup = rig.backup();
    let mut old = Conditions::default();
    old.fence = Some(rig.get(booking).fence.get());
    rig.delete();
    rig.restore(&backup, Prefer::Earlier);
    assert_eq!([first, partial].map(|it| rig.send(&it).unwrap_err().code()), ["ID_REUSED"; 2]);
    assert_eq!(rig.run(cancel(booking, "").with_conditions(old).unwrap()), "HOLD_FENCED");
    assert_eq!(rig.places(booking), "2");
}

#[test]
fn a_forced_swap_is_undone_and_later_sales_and_cancellations_stay() {
    let mut rig = minibus();
    let first = rig.command(hold("1A"));
    rig.send(&first).unwrap();
    rig.ok(confirm(first.id.into()));
    let pair = rig.book(hold("2A 2B"));
    let backup = rig.backup();
    let single = HoldId::from(first.id);
    let fence = rig.get(pair).fence;
    let granted = rig.send(&first);
    rig.ok(forced(&vehicle(rows(["8A 8B"]))));
    assert_eq!([pair, single].map(|id| rig.places(id)), ["8A 8B", ""]);
    rig.ok(cancel(pair, "8B"));
    let later = rig.book(hold("8B"));
    let standing = rig.book(hold("2"));

    let plan = rig.restore(&backup, Prefer::Earlier);
    let all = [pair, single, later, standing];
    assert_eq!(all.map(|id| rig.places(id)), ["2A", "1A", "1B", "2"]);
    let expected = [(Moves, false), (Returns, false), (Moves, true), (Stays, false)];
    assert_eq!(all.map(|id| item(&plan, id)), expected.map(|(a, conflict)| (a, conflict, false)));
    assert_eq!((plan.definition, rig.get(pair).fence), (vec!["layout"], fence));
    assert_eq!((rig.map().opened_at(), rig.send(&first)), (backup.opened_at(), granted));
}

#[test]
fn the_preferred_sale_keeps_a_contested_seat_unless_a_live_booking_would_end() {
    let cases = [
        (Prefer::Earlier, "1B", ["1A", "2B"], [(Returns, false, false), (Moves, true, false)]),
        (Prefer::Later, "1B", ["2B", "1A"], [(Returns, true, false), (Stays, false, false)]),
        (Prefer::Earlier, "1B 2B", ["", "1A"], [(Lost, true, true), (Stays, false, false)]),
        (Prefer::Later, "1B 2B", ["", "1A"], [(Lost, true, true), (Stays, false, false)]),
    ];
    for (prefer, others, places, items) in cases {
        let mut rig = minibus();
        rig.book(hold(&format!("2A {others}")));
        let earlier = rig.book(hold("1A"));
        let backup = rig.backup();
        rig.reopen(rows(["1A 1B", "2A 2B"]));
        let later = rig.book(hold("1A"));
        let plan = rig.restore(&backup, prefer);
        assert_eq!([earlier, later].map(|id| rig.places(id)), places);
        assert_eq!([earlier, later].map(|id| item(&plan, id)), items);
        assert!(rig.plan(&backup, &preferring(prefer)).unwrap().is_empty());
    }
}

#[test]
fn waiting_parties_return_ahead_of_later_ones_and_get_no_offer_before_the_end() {
    let mut rig = minibus();
    let all = rig.book(hold("1A 1B 2A 2B"));
    (1..=3).for_each(|number| _ = rig.ok(join(number, |_| ())));
    let backup = rig.backup();
    rig.ok(Manage::LeaveWaitlist(entry_id(2)).into());
    rig.ok(join(4, |_| ()));
    rig.reopen(rows(["1A"]));
    let blocked = rig.ok(block("1A"));
    rig.ok(join(5, |_| ()));

    let (plan, mut steps) = rig.begin(&backup, &Choices::default());
    let finish = steps.pop().unwrap();
    steps.iter().for_each(|step| drop(rig.send(step).unwrap()));
    let items = [entry_id(1), entry_id(4), blocked].map(|id| item(&plan, id));
    assert_eq!(items, [(Returns, false, false), (Lost, false, true), (Ends, true, true)]);
    rig.ok(cancel(all, "2B"));
    assert_eq!(rig.waiting(), [1, 3, 5].map(entry_id));
    rig.send(&finish).unwrap();
    assert_eq!(
        (rig.places(entry_id(1)), rig.waiting()),
        ("2B".into(), [3, 5].map(entry_id).into())
    );
}

#[test]
fn a_split_booking_returns_and_moves_back_as_a_whole() {
    for mistake in [Manage::Delete { archive: true, force: true }.into(), vehicle(rows(["7A 7B"]))]
    {
        let mut rig = Rig::new(definition(rows(["1A 1B"])), Timestamp::default());
        rig.book(hold_on("1A", 0, 1));
        rig.book(hold_on("1B", 1, 2));
        let booking = rig.book(split(1));
        let backup = rig.backup();
        let segments = |rig: &Rig| rig.map().hold_details(booking).unwrap().segments;
        let before = segments(&rig);
        rig.ok(mistake);
        rig.restore(&backup, Prefer::Earlier);
        assert_eq!(segments(&rig), before);
        assert!(rig.plan(&backup, &Choices::default()).unwrap().is_empty());
        assert_eq!((before.len(), rig.run(cancel(booking, ""))), (2, "OK"));
    }
}

#[test]
fn a_part_of_a_bundle_returns_unless_its_bundle_has_ended_or_the_backup_lacks_it() {
    let mut rig = minibus();
    let sell = |rig: &mut Rig, seat| {
        let part = rig.ok(with(hold(seat), as_part));
        rig.ok(step(part, BundleAction::Confirm));
        part
    };
    let kept = sell(&mut rig, "1A");
    let ended = sell(&mut rig, "1B");
    let backup = rig.backup();
    let newer = sell(&mut rig, "2A");
    rig.delete();
    let ledger = Ledger::new(&backup, &rig.changes, None).unwrap();
    let parts = ledger.revoked_parts().map(|part| (part.id, part.trips[0].to_string()));
    assert_eq!(Vec::from_iter(parts), [kept, ended].map(|id| (id, "lead".to_owned())));

    let mut choices = Choices::default();
    choices.cancelled_bundles.insert(ended);
    let (plan, steps) = rig.begin(&backup, &choices);
    steps.iter().for_each(|step| drop(rig.send(step).unwrap()));
    let items = [(Returns, false, false), (StaysCancelled, false, false), (Lost, false, true)];
    assert_eq!([kept, ended, newer].map(|id| item(&plan, id)), items);
    assert_eq!(rig.run(step(kept, BundleAction::Begin(IntentKind::Cancel.into()))), "OK");
}

#[test]
fn a_running_restore_allows_only_checkouts_and_refuses_a_step_that_they_have_outdated() {
    let mut rig = minibus();
    let booking = rig.book(hold("1A 1B 2A"));
    let backup = rig.backup();
    rig.reopen(rows(["1A 1B", "2A 2B"]));
    let doomed = rig.ok(hold("1A 1B"));
    let expiring = rig.ok(hold_for("bob", "1", Span::Whole, 1000));
    let (plan, steps) = rig.begin(&backup, &Choices::default());
    assert_eq!(item(&plan, doomed), (Ends, true, true));
    rig.now = rig.now.plus_ms(2_000);
    let refused = [
        hold("2B"),
        block("2B"),
        CommandBody::Thaw,
        capacity(5),
        reacquire(expiring),
        cancel(booking, ""),
    ];
    assert_eq!(refused.map(|body| rig.run(body)), ["TRIP_FROZEN"; 6]);
    assert_eq!(rig.run(confirm(doomed)), "OK");
    assert_eq!(rig.send(&steps[0]).unwrap_err().code(), "VERSION_MISMATCH");
    assert_ne!(rig.plan(&backup, &Choices::default()).unwrap().id, plan.id);
    assert_eq!(rig.places(doomed), "1A 1B");
}

#[test]
fn the_sale_resumes_only_if_it_was_open_and_the_last_run_finishes() {
    let mut rig = minibus();
    let backup = rig.backup();
    let (_, overtaken) = rig.begin(&backup, &Choices::default());
    let run = rig.new_run();
    let begin = run.begin(rig.map());
    rig.send(&begin).unwrap();
    assert_eq!(rig.send(&overtaken[0]).unwrap_err().code(), "VERSION_MISMATCH");
    rig.send(&run.give_up(true)).unwrap();
    rig.send(&begin).unwrap();
    assert!(!rig.map().view().is_frozen());

    rig.ok(CommandBody::Freeze);
    rig.ok(CommandBody::CloseSales);
    rig.restore(&backup, Prefer::Earlier);
    let backup = rig.backup();
    rig.delete();
    rig.restore(&backup, Prefer::Earlier);
    assert!(rig.map().view().is_frozen() && rig.map().view().is_closed());
    assert_eq!(rig.run(CommandBody::Thaw), "OK");
}

pub(super) fn notes(plan: &RestorePlan) -> Vec<(&str, bool)> {
    plan.notes.iter().map(|note| (note.text.as_str(), note.is_loss)).collect()
}

#[test]
fn a_sale_after_a_wanted_update_returns_and_undoing_that_update_is_a_loss() {
    let mut rig = minibus();
    let backup = rig.backup();
    rig.ok(vehicle(rows(["0A 1A 1B", "2A 2B"])));
    let existing = rig.book(hold("2A"));
    let added = rig.book(hold("0A"));
    let only_update = rig.plan(&backup, &Choices::default()).unwrap();
    assert_eq!(notes(&only_update), [("undoes the update of the layout", false)]);
    rig.delete();
    let plan = rig.restore(&backup, Prefer::Earlier);
    let undone = [("undoes the update of the layout", true), ("undoes the deletion", true)];
    assert_eq!((notes(&plan), rig.places(existing)), (undone.into(), "2A".into()));
    let items = [existing, added].map(|id| item(&plan, id));
    assert_eq!(items, [(Returns, false, false), (Returns, true, false)]);
    assert_eq!(notes(&rig.plan(&backup, &Choices::default()).unwrap()), []);
}

#[test]
fn later_sales_for_other_times_or_beyond_an_allocation_are_losses() {
    let mut rig = minibus();
    rig.ok(class("saver", 1, |_| ()));
    rig.ok(channel("2B"));
    rig.book(in_class("saver", hold("1A")));
    rig.ok(CommandBody::CloseSales);
    let backup = rig.backup();
    let mut next_day = definition(rows(["1A 1B", "2A 2B"]));
    next_day.stops[0].departs_at = Some(Timestamp::from_unix_ms(HOUR_MS / 2));
    rig.delete();
    rig.ok(CommandBody::Open(next_day.into()));
    rig.ok(class("saver", 1, |_| ()));
    let later = rig.book(in_class("saver", hold("2B")));
    let plan = rig.plan(&backup, &Choices::default()).unwrap();
    assert_eq!(item(&plan, later), (Stays, false, true));
    let expected = [
        ("channel agent lacks places that were sold since", true),
        ("class saver is sold above its limit", true),
        ("the deleted trip was frozen or closed, but the reopened one stays on sale", true),
    ];
    assert_eq!(notes(&plan)[1], ("undoes the opening that changed the stops", true));
    assert_eq!(notes(&plan)[3..], expected);
}

#[test]
fn a_removed_class_a_sold_quota_and_an_order_that_was_booked_again_are_losses() {
    let mut rig = minibus();
    let order = |seat| with(hold(seat), |options| options.reference = "o-1".into());
    rig.ok(channel("floor=6"));
    let first = rig.book(order("1A"));
    let backup = rig.backup();
    rig.reopen(rows(["1A 1B", "2A 2B"]));
    rig.ok(class("saver", 1, |_| ()));
    rig.book(order("2A"));
    rig.book(hold("5"));
    let plan = rig.plan(&backup, &Choices::default()).unwrap();
    let expected =
        [("removes class saver", true), ("channel agent lacks places that were sold since", true)];
    assert_eq!((item(&plan, first), &notes(&plan)[2..]), ((Returns, false, true), &expected[..]));
}

#[test]
fn a_preferred_hold_does_not_cost_a_booking_its_return() {
    let mut rig = minibus();
    let booking = rig.book(hold("1A 1B 2A"));
    let backup = rig.backup();
    rig.reopen(rows(["1A 1B", "2A 2B"]));
    let cart = rig.ok(hold("1A 1B"));
    let plan = rig.restore(&backup, Prefer::Later);
    let items = [booking, cart].map(|id| item(&plan, id));
    assert_eq!(items, [(Returns, false, false), (Ends, true, true)]);
}

#[test]
fn a_plan_is_refused_with_its_cause() {
    let mut rig = minibus();
    let backup = rig.backup();
    let cause = |rig: &Rig, backup| rig.plan(backup, &Choices::default()).unwrap_err();
    rig.ok(rules(|_, policy| policy.archive_after_ms = 1));
    let archiving = rig.backup();
    rig.ok(Manage::CancelTrip.into());
    let cancelled = rig.backup();
    assert_eq!(cause(&rig, &backup), PlanError::Cancelled);
    rig.delete();
    assert_eq!(cause(&rig, &cancelled), PlanError::CancelledInBackup);
    rig.now = Timestamp::from_unix_ms(4 * HOUR_MS);
    assert_eq!(cause(&rig, &archiving), PlanError::DueForArchiving);
    rig.changes = TripChanges::default();
    assert_eq!(cause(&rig, &backup), PlanError::Outdated);
    rig.ok(CommandBody::Open(backup.trip().clone()));
    assert_eq!(cause(&rig, &backup), PlanError::ChangesMissing);
}

#[test]
fn a_large_trip_is_read_in_pages_and_returns_in_bounded_steps() {
    let mut rig = Rig::new(definition(with_floor(hall(4, 4, 1), 6_000)), Timestamp::default());
    rig.checks = false;
    (0..5_100).for_each(|_| _ = rig.book(hold("1")));
    assert!(export_page(rig.map(), None).next.is_some());
    let backup = rig.backup();
    rig.delete();
    let mut live = 0;
    for step in rig.begin(&backup, &Choices::default()).1 {
        rig.send(&step).unwrap();
        let before = std::mem::replace(&mut live, rig.map().view().live().len());
        assert!(live - before <= limits::MAX_RESTORE_BATCH);
    }
    assert_eq!((live, invariants::check(rig.map())), (5_100, Ok(())));
}

#[test]
fn a_damaged_step_is_undecodable_or_leaves_a_sound_trip() {
    let mut rig = minibus();
    rig.ok(class("saver", 3, |_| ()));
    rig.book(in_class("saver", hold("1A 1B")));
    rig.ok(block("2A 2B"));
    rig.ok(join(1, |_| ()));
    let backup = rig.backup();
    rig.reopen(rows(["1A 1B", "2A 2B"]));
    rig.book(hold("2A"));
    assert_damage_is_harmless(&mut rig, &backup);
}

/// Restores the trip, and tries each step with every single bit flipped.
pub(super) fn assert_damage_is_harmless(rig: &mut Rig, backup: &SeatMap) {
    let present = rig.map().trip().layout.clone();
    let layouts = [&backup.trip().layout, &present];
    let layout = |digest| layouts.into_iter().find(|it| it.digest() == digest).cloned();
    for step in rig.begin(backup, &preferring(Prefer::Later)).1 {
        let bytes = codec::encode_command(&step, codec::Layouts::ByDigest);
        for bit in 0..bytes.len() * 8 {
            let mut damaged = bytes.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            let Ok(command) = codec::decode_command(&damaged, &layout) else { continue };
            let mut map = rig.map().clone();
            let position = proto::ids::LogPosition::from_packed(map.position().packed() + 1);
            drop(map.apply(rig.now, position, &command));
            invariants::check(&map).unwrap();
            codec::decode_state(&codec::encode_state(&map), &layout).unwrap();
        }
        rig.send(&step).unwrap();
    }
}

#[test]
fn a_restore_undoes_a_swap_and_an_early_end_during_the_ride() {
    let mut rig = minibus();
    let past = rig.book(hold_on("2A", 0, 1));
    let on_board = rig.book(hold("2B"));
    let backup = rig.backup();
    rig.ok(edited(&vehicle(rows(["1A"])), |update| update.departed_stops = Some(2)));
    rig.ok(update(|update| {
        update.stops = Some(stops("AB"));
        update.shorten_rides = true;
    }));
    let options = |rig: &Rig, id| rig.map().hold_details(id).unwrap().options;
    assert!(options(&rig, past).is_unseated());
    assert_eq!(options(&rig, on_board).booked_to(), Some("C"));

    rig.restore(&backup, Prefer::Earlier);
    assert_eq!([past, on_board].map(|id| rig.places(id)), ["2A", "2B"]);
    assert_eq!([past, on_board].map(|id| options(&rig, id).is_empty()), [true; 2]);
    assert_eq!(rig.get(on_board).legs, legs(0, 2));
    assert_eq!(rig.map().progress(rig.now).unwrap().departed_stops, 2);
}

fn swap_after(departed_stops: u32, spec: LayoutSpec) -> CommandBody {
    edited(&vehicle(spec), |update| update.departed_stops = Some(departed_stops))
}

#[test]
fn bookings_that_are_unseated_in_the_backup_return_after_each_deletion() {
    let mut rig = minibus();
    let past = rig.book(hold_on("2A 2B", 0, 1));
    let in_the_way = [hold_on("1A", 0, 1), hold_on("1B 2A 2B", 1, 2)].map(|it| rig.book(it));
    let changing = rig.book(split(1));
    rig.ok(cancel(in_the_way[1], ""));
    rig.ok(swap_after(2, rows(["X"])));
    let backup = rig.backup();
    rig.ok(cancel(in_the_way[0], ""));

    for _ in 0..2 {
        rig.delete();
        let plan = rig.restore(&backup, Prefer::Earlier);
        assert_eq!([past, changing].map(|id| item(&plan, id)), [(Returns, false, false); 2]);
        assert_eq!(item(&plan, in_the_way[0]).0, StaysCancelled);
        let details = rig.map().hold_details(past).unwrap();
        assert!(details.options.is_unseated() && details.hold.places.seats().is_empty());
        assert_eq!((details.hold.state, details.hold.places.count()), (HoldState::Sold, 2));
        let segments = rig.map().hold_details(changing).unwrap().segments;
        assert_eq!(rig.places(segments[1].hold), "X");
        assert!(rig.plan(&backup, &Choices::default()).unwrap().is_empty());
    }
    assert_eq!(rig.run(swap_after(1, rows(["X"]))), "BOOKINGS_AFFECTED");
    rig.ok(vehicle(rows(["Y"])));
    rig.ok(cancel(past, ""));
}

#[test]
fn a_restore_leaves_no_booking_without_a_place_if_its_ride_is_still_to_come() {
    let mut rig = minibus();
    rig.now = rig.now.plus_ms(HOUR_MS / 2);
    let backup = rig.backup();
    rig.ok(vehicle(rows(["X Y Z V W"])));
    let party = rig.book(hold_on("X Y Z V W", 0, 1));
    let mut past_stops = stops("ABC");
    for (minute, stop) in (1..).zip(&mut past_stops) {
        stop.departs_at = Some(Timestamp::from_unix_ms(minute * 60_000));
    }
    rig.ok(edited(&vehicle(rows(["X"])), |update| update.stops = Some(past_stops)));
    assert!(rig.map().hold_details(party).unwrap().options.is_unseated());

    let plan = rig.restore(&backup, Prefer::Earlier);
    assert_eq!(item(&plan, party), (Ends, false, true));
    assert_eq!(rig.places(party), "");
}
