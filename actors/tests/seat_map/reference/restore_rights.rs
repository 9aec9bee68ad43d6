//! What a buyer keeps across a restore: transfers, idempotency, whole units and cancellations.

use proto::ids::HoldId;
use seatgrid_actors::seat_map::restore::ItemAction::*;
use seatgrid_actors::seat_map::restore::*;
use seatgrid_actors::seat_map::*;

use super::restore_cases::{item, minibus};
use super::restore_rig::Rig;
use crate::layouts::rows;
use crate::venue::commands::*;

fn sell_part(rig: &mut Rig, seat: &str) -> HoldId {
    let part = rig.ok(with(hold(seat), as_part));
    rig.ok(step(part, BundleAction::Confirm));
    part
}

#[test]
fn a_retry_after_the_idempotency_window_does_not_run_again() {
    for archive in [false, true] {
        let mut rig = minibus();
        let standing = rig.book(hold("5"));
        let seated = rig.book(hold("1A"));
        let bodies = [cancel(standing, "1"), cancel(standing, "1"), transfer(seated, "bob")];
        let commands = bodies.map(|body| rig.command(body));
        rig.send(&commands[0]).unwrap();
        let backup = rig.backup();
        commands[1..].iter().for_each(|command| drop(rig.send(command).unwrap()));
        rig.ok(transfer(seated, "cy"));
        for _ in 0..2 {
            rig.now = rig.now.plus_ms(30 * HOUR_MS);
            rig.ok(Manage::Delete { archive, force: true }.into());
            rig.restore(&backup, Prefer::Earlier);
            for command in &commands {
                assert_eq!(rig.send(command), Err(Refusal::IdReused));
            }
            assert_eq!((rig.places(standing), rig.get(seated).buyer), ("3".into(), buyer("cy")));
        }
        assert_eq!(rig.run(cancel(standing, "1")), "OK");
    }
}

#[test]
fn a_transferred_part_stays_out_of_reach_of_its_bundles_cancellation() {
    let mut rig = minibus();
    let parts @ [before, after, kept] = ["1A", "1B", "2A"].map(|seat| sell_part(&mut rig, seat));
    rig.ok(transfer(before, "bob"));
    let backup = rig.backup();
    rig.ok(transfer(after, "cy"));
    rig.delete();
    let ledger = Ledger::new(&backup, &rig.changes, None).unwrap();
    assert_eq!(Vec::from_iter(ledger.revoked_parts().map(|part| part.id)), [kept]);
    rig.restore(&backup, Prefer::Earlier);
    assert_eq!(parts.map(|id| rig.map().is_transferred(id)), [true, true, false]);
}

#[test]
fn a_returned_part_ends_if_its_bundle_was_cancelled_during_the_restore() {
    let mut rig = minibus();
    let parts @ [cancelled, _] = ["1A", "1B"].map(|seat| sell_part(&mut rig, seat));
    let backup = rig.backup();
    rig.delete();
    let (plan, mut steps) = rig.begin(&backup, &Choices::default());
    steps.pop();
    steps.iter().for_each(|step| drop(rig.send(step).unwrap()));
    assert!(plan.returns_parts() && !rig.map().is_idle());

    let mut choices = Choices::default();
    choices.cancelled_bundles.insert(cancelled);
    let again = rig.plan(&backup, &choices).unwrap();
    assert_eq!(item(&again, cancelled), (Ends, false, true));
    for step in rig.new_run().end_parts(rig.map(), &again) {
        rig.send(&step).unwrap();
    }
    assert_eq!(parts.map(|id| rig.places(id)), ["", "1B"]);
    assert!(rig.plan(&backup, &choices).unwrap().is_empty());
    assert_eq!(rig.run(hold("1A")), "OK");
}

#[test]
fn a_part_stays_ended_if_the_deletion_interrupted_the_cancellation_of_its_bundle() {
    let mut rig = minibus();
    let part = sell_part(&mut rig, "1A");
    let backup = rig.backup();
    rig.ok(step(part, BundleAction::Begin(IntentKind::Cancel.into())));
    rig.delete();
    assert_eq!(Vec::from_iter(rig.changes.cancelled_bundles()), [(part, rig.now)]);
    assert_eq!(item(&rig.restore(&backup, Prefer::Earlier), part), (StaysCancelled, false, false));
}

/// The feed of those versions does not say whether the deleted part's bundle was being cancelled.
#[test]
fn a_part_from_a_backup_before_version_6_returns_only_as_a_possible_loss() {
    let mut rig = minibus();
    let part = sell_part(&mut rig, "1A");
    let backup = rig.backup();
    rig.delete();
    for is_old in [false, true] {
        let mut choices = Choices::default();
        choices.is_before_version_6 = is_old;
        let plan = rig.plan(&backup, &choices).unwrap();
        assert_eq!(item(&plan, part), (Returns, false, is_old));
    }
}

#[test]
fn a_lost_booking_returns_once_the_operator_has_cancelled_the_later_one() {
    let mut rig = minibus();
    let earlier = rig.book(hold("1A 1B 2A"));
    let backup = rig.backup();
    rig.reopen(rows(["1A 1B", "2A 2B"]));
    let later = rig.book(hold("1A 1B"));
    rig.restore(&backup, Prefer::Earlier);
    assert_eq!([earlier, later].map(|id| rig.places(id)), ["", "1A 1B"]);
    rig.ok(cancel(later, ""));
    rig.restore(&backup, Prefer::Earlier);
    assert_eq!(rig.places(earlier), "1A 1B 2A");
}

#[test]
fn a_party_that_loses_its_table_gets_another_or_is_a_loss() {
    for (others, places, is_loss) in [("c", "L1 L2", false), ("L1 L2", "a b", true)] {
        let mut rig = minibus();
        let furnish = |rig: &mut Rig| {
            let layout = rows(["a b", "K1 K2", "c", "L1 L2"]);
            rig.ok(vehicle_with_units(layout, vec![0, 0, 1, 1, 0, 2, 2]));
            rig.ok(rules(|_, policy| policy.whole_units = true));
        };
        furnish(&mut rig);
        let earlier = rig.book(hold("K1 K2"));
        let other = rig.book(hold(others));
        let backup = rig.backup();
        rig.reopen(rows(["1A"]));
        furnish(&mut rig);
        rig.book(hold("K1 K2"));
        let plan = rig.restore(&backup, Prefer::Later);
        assert_eq!(rig.places(earlier), places);
        let items = [earlier, other].map(|id| item(&plan, id));
        assert_eq!(items, [(Returns, true, is_loss), (Returns, false, false)]);
    }
}

#[test]
fn a_repeated_restore_ends_no_later_booking_for_those_that_have_returned() {
    let mut rig = minibus();
    rig.ok(vehicle(rows(["1A 1B"])));
    let [first, second] = [hold_on("1A", 0, 1), hold_on("1B", 1, 2)].map(|body| rig.book(body));
    let backup = rig.backup();
    rig.reopen(rows(["1A 1B"]));
    let later = rig.book(hold("1A"));
    for _ in 0..2 {
        let plan = rig.restore(&backup, Prefer::Earlier);
        assert_eq!([first, second, later].map(|id| rig.places(id)), ["1B", "1B", "1A"]);
        assert!(plan.items.iter().all(|item| !item.is_loss), "{:?}", plan.items);
    }
}

#[test]
fn a_returned_part_knows_the_dates_that_were_added_after_the_backup() {
    let mut rig = minibus();
    let part = sell_part(&mut rig, "1A");
    let mut links = BundleLinks::new(&["lead".into(), "second".into()], None);
    rig.ok(step(part, BundleAction::Link(links.clone())));
    let backup = rig.backup();
    links.add("third");
    rig.ok(step(part, BundleAction::Link(links.clone())));
    rig.delete();
    let ledger = Ledger::new(&backup, &rig.changes, None).unwrap();
    assert_eq!(ledger.revoked_parts().next().unwrap().trips.len(), 3);
    rig.restore(&backup, Prefer::Earlier);
    assert_eq!(rig.map().view().hold_options(part).bundle.unwrap().links, Some(links));
}

#[test]
fn a_restored_trip_that_was_taken_off_sale_stays_so_after_a_second_deletion() {
    for reopens in [false, true] {
        for (command, expected) in [
            (CommandBody::Thaw, (false, false)),
            (CommandBody::Freeze, (true, false)),
            (CommandBody::CloseSales, (false, true)),
        ] {
            let mut rig = minibus();
            rig.book(hold("1A"));
            let backup = rig.backup();
            if reopens {
                rig.reopen(rows(["1A 1B", "2A 2B"]))
            } else {
                rig.delete()
            }
            rig.restore(&backup, Prefer::Earlier);
            rig.ok(command);
            // Closing a replacement says nothing about the trip.
            rig.reopen(rows(["1A"]));
            rig.ok(CommandBody::CloseSales);
            rig.delete();
            rig.restore(&backup, Prefer::Earlier);
            assert_eq!((rig.map().view().is_frozen(), rig.map().view().is_closed()), expected);
        }
    }
}

#[test]
fn a_sale_between_a_restore_and_the_next_mistake_is_an_earlier_one() {
    let mut rig = minibus();
    let backup = rig.backup();
    let mut sold = Vec::new();
    for seat in ["2A", "2B"] {
        sold.push(rig.book(hold(seat)));
        rig.ok(forced(&vehicle(rows(["1A 1B"]))));
        rig.restore(&backup, Prefer::Earlier);
    }
    rig.reopen(rows(["1A 1B", "2A 2B"]));
    sold.push(rig.book(hold("2B")));
    rig.restore(&backup, Prefer::Earlier);
    assert_eq!([sold[0], sold[1]].map(|id| rig.places(id)), ["2A", "2B"]);
    assert!(rig.places(sold[2]).starts_with('1'));
}

#[test]
fn a_sale_under_a_raised_capacity_is_a_later_one() {
    for (prefer, expected) in [(Prefer::Earlier, ["10", ""]), (Prefer::Later, ["", "10"])] {
        let mut rig = minibus();
        let earlier = rig.book(hold("10"));
        let backup = rig.backup();
        let mut larger = rows(["1A 1B", "2A 2B"]);
        larger.zones[1].kind = ZoneKind::GeneralAdmission { capacity: 40 };
        rig.ok(vehicle(larger));
        let later = rig.book(hold("10"));
        rig.restore(&backup, prefer);
        assert_eq!([earlier, later].map(|id| rig.places(id)), expected);
    }
}

#[test]
fn a_payment_that_has_begun_does_not_end_for_a_returning_booking() {
    let mut rig = minibus();
    let earlier = rig.book(hold("10"));
    let backup = rig.backup();
    rig.reopen(rows(["1A 1B", "2A 2B"]));
    let paying = rig.ok(hold("1"));
    rig.ok(pay(paying, 60_000));
    rig.restore(&backup, Prefer::Earlier);
    assert_eq!([earlier, paying].map(|id| rig.places(id)), ["", "1"]);
}

#[test]
fn a_part_that_was_transferred_back_was_spared_until_then() {
    let mut rig = minibus();
    let part = sell_part(&mut rig, "1A");
    let backup = rig.backup();
    rig.ok(transfer(part, "eve"));
    rig.now = rig.now.plus_ms(1_000);
    rig.ok(transfer(part, "ann"));
    rig.delete();
    let ledger = Ledger::new(&backup, &rig.changes, None).unwrap();
    assert_eq!(ledger.revoked_parts().next().unwrap().transferred_at, rig.now);
}

#[test]
fn a_later_party_gets_a_table_if_the_restored_layout_has_none_at_its_seats() {
    let mut rig = minibus();
    let layout = || rows(["a b", "K1 K2"]);
    rig.ok(vehicle_with_units(layout(), vec![0, 0, 1, 1]));
    rig.ok(rules(|_, policy| policy.whole_units = true));
    let backup = rig.backup();
    rig.ok(vehicle_with_units(layout(), vec![1, 1, 0, 0]));
    let [pair, single] = ["a b", "K1"].map(|seats| rig.book(hold(seats)));
    let plan = rig.restore(&backup, Prefer::Later);
    assert_eq!((rig.places(pair), item(&plan, pair)), ("K1 K2".into(), (Moves, true, false)));
    assert!(["a", "b"].contains(&&*rig.places(single)));
}

#[test]
fn a_split_booking_that_was_joined_and_restored_returns_after_a_deletion() {
    let mut rig = minibus();
    rig.ok(vehicle(rows(["1A 1B"])));
    let others = [hold_on("1A", 0, 1), hold_on("1B", 1, 2)].map(|body| rig.book(body));
    let booking = rig.book(split(1));
    let backup = rig.backup();
    let segments = |rig: &Rig| rig.map().hold_details(booking).unwrap().segments;
    let before = segments(&rig);
    rig.ok(forced(&update(|it| it.stops = Some(stops("AC")))));
    assert_eq!(
        (others.map(|id| rig.places(id).len()), rig.get(booking).legs),
        ([0; 2], legs(0, 1))
    );
    rig.restore(&backup, Prefer::Earlier);
    rig.delete();
    rig.restore(&backup, Prefer::Earlier);
    assert_eq!(segments(&rig), before);
}

#[test]
fn a_booking_keeps_its_whole_ride_across_backups_with_other_segments() {
    for order in [[0, 1], [1, 0]] {
        let mut rig = minibus();
        rig.ok(vehicle(rows(["1A 1B"])));
        rig.book(hold_on("1A", 0, 1));
        rig.book(hold_on("1B", 1, 2));
        let booking = rig.book(split(1));
        let with_segments = rig.backup();
        for names in ["AC", "ABC"] {
            rig.ok(forced(&update(|it| it.stops = Some(stops(names)))));
        }
        let backups = [with_segments, rig.backup()];
        rig.restore(&backups[order[0]], Prefer::Earlier);
        rig.delete();
        rig.restore(&backups[order[1]], Prefer::Earlier);
        let segments = rig.map().hold_details(booking).unwrap().segments;
        let ride = segments.last().map_or(rig.get(booking).legs, |last| last.legs);
        assert_eq!((rig.get(booking).legs.from(), ride.to()), (0, 2));
    }
}

#[test]
fn a_restore_from_after_a_mistake_does_not_make_that_mistake_final() {
    let mut rig = minibus();
    let blocked = rig.ok(block("1A 2A"));
    let before = rig.backup();
    rig.ok(forced(&vehicle(rows(["1A 1B"]))));
    rig.ok(vehicle(rows(["1A 1B", "2A 2B"])));
    let after = rig.backup();
    rig.restore(&after, Prefer::Earlier);
    assert_eq!(rig.places(blocked), "1A");
    rig.restore(&before, Prefer::Earlier);
    assert_eq!(rig.places(blocked), "1A 2A");
}

#[test]
fn a_sale_that_was_closed_after_a_restore_from_another_backup_stays_closed() {
    let mut rig = minibus();
    let first = rig.backup();
    rig.ok(update(|it| it.title = Some("Other".into())));
    let second = rig.backup();
    rig.reopen(rows(["1A"]));
    rig.restore(&second, Prefer::Earlier);
    rig.ok(CommandBody::CloseSales);
    rig.delete();
    rig.restore(&first, Prefer::Earlier);
    assert!(rig.map().view().is_closed());
}
