//! Who gets the places that exist, and those that appear.

use super::*;

/// Ann has 1A, and Bob is displaced.
fn one_seat_for_two() -> (Trip, HoldId, HoldId) {
    let mut trip = coach();
    let [ann, bob] = ["1A", "1B"].map(|seat| trip.book(hold(seat)));
    trip.ok(displacing(&seats("1A")));
    (trip, ann, bob)
}

#[test]
fn a_booking_changes_seats_to_use_every_free_leg() {
    let mut trip = coach();
    trip.book(hold_on("1A", 1, 3));
    trip.book(hold_on("1B", 0, 2));
    let ann = trip.book(hold("2A"));
    trip.ok(displacing(&seats("1A 1B")));
    assert_eq!(trip.stretches(ann), "1A A-B, 1B C-D");
    let missing = trip.ride(ann).unwrap().missing;
    assert_eq!(Vec::from_iter(missing.iter().map(|it| (it.legs(), it.count))), [(legs(1, 2), 1)]);
    trip.ok(vehicle(rows(["1A 1B", "2A 2B"])));
    assert_eq!(trip.map.hold_details(ann).unwrap().segments, []);
    assert_eq!((trip.get(ann).legs, trip.ride(ann)), (legs(0, 3), None));
}

#[test]
fn staff_can_allow_other_zones() {
    let mut trip = trip_with(rows(["First: 1A 1B 1C 1D"]));
    let [first, second] = ["1A 1B", "1C 1D"].map(|seats| trip.book(hold(seats)));
    trip.ok(displacing(&vehicle(rows(["First: 1A 1B 1C", "Standard: 5A 5B"]))));
    assert_eq!([first, second].map(|it| trip.stretches(it)), ["1A 1B A-D", "1C A-D"]);
    let allow = |zone| update(|update| update.other_zones = vec![other_zone("First", zone)]);
    trip.refuses(allow("Standing"), "UNKNOWN_ZONE");
    assert_eq!(trip.receipt(allow("floor")).seated, 1);
    assert_eq!(trip.stretches(second), "1C A-D, 1 standing A-D");
    assert_eq!(trip.ride(second).unwrap().other_zones, ["floor"]);
    trip.ok(vehicle(rows(["First: 1A 1B 1C 1D"])));
    assert_eq!((trip.stretches(second), trip.ride(second)), ("1C 1D A-D".into(), None));
}

#[test]
fn a_freed_seat_goes_to_a_displaced_booking_before_the_waitlist() {
    let (mut trip, ann, bob) = one_seat_for_two();
    trip.ok(join(1, |_| {}));
    let fence = trip.get(bob).fence;
    trip.ok(cancel(ann, ""));
    assert_eq!(trip.changes, [ChangeKind::Cancelled, ChangeKind::SwappedIn]);
    assert_eq!((trip.stretches(bob), trip.get(bob).fence), ("1A A-D".into(), fence));
    assert_eq!(trip.map.waitlist().len(), 1);
}

#[test]
fn needs_come_first_and_then_those_on_board() {
    let mut trip = trip_with(rows(["1A 1B 1C/a 1D"]));
    let later = trip.book(hold_on("1A", 2, 3));
    let on_board = trip.book(hold("1B"));
    let wheelchair = trip.book(hold_on("1C", 2, 3));
    trip.set_clock(1, 10);
    trip.ok(displacing(&edited(&seats("7A/a 7B 7C"), |it| it.block = Some(new_block("7A 7B 7C")))));
    let block = trip.map.view().live()[0].id;
    let all = |trip: &Trip| [later, on_board, wheelchair].map(|it| trip.stretches(it));
    trip.ok(unblock(block, "7A"));
    assert_eq!(all(&trip), ["", "7A A-C", "7A C-D"]);
    trip.ok(unblock(block, "7B"));
    assert_eq!(all(&trip), ["", "7A A-C, 7B C-D", "7A C-D"]);
}

#[test]
fn the_seats_of_a_channel_go_to_displaced_bookings_when_it_is_released() {
    let mut trip = trip_with(rows(["1A 1B"]));
    let ann = trip.book(hold("1A"));
    trip.ok(displacing(&update(|update| update.block = Some(new_block("1A 1B")))));
    trip.settings.is_closed = true;
    let block = trip.map.view().live()[0].id;
    trip.ok(unblock(block, "1B"));
    trip.ok(channel("1B"));
    trip.settings.is_closed = false;
    trip.ok(CommandBody::Expire);
    assert_eq!(trip.stretches(ann), "");
    assert_eq!(trip.map.next_deadline(), Some(Timestamp::from_unix_ms(HOUR_MS)));
    trip.set_clock(1, 0);
    assert_eq!(trip.stretches(ann), "1B A-D");
}

#[test]
fn a_closed_cluster_seats_nobody_until_it_is_reopened() {
    let (mut trip, ann, bob) = one_seat_for_two();
    trip.settings.is_closed = true;
    trip.ok(cancel(ann, ""));
    trip.ok(seats("1A 1B"));
    assert_eq!(trip.stretches(bob), "");
    assert!(trip.map.next_deadline().is_some());
    trip.settings.is_closed = false;
    trip.refuses(hold("1A 1B"), "SEAT_TAKEN");
    assert_eq!(trip.stretches(bob), "1B A-D");
}

#[test]
fn a_batch_cannot_resell_a_seat_that_a_displaced_booking_needs() {
    let (mut trip, ann, bob) = one_seat_for_two();
    let batch = [cancel(ann, ""), hold("1A")].map(|body| trip.command(body));
    trip.refuses(CommandBody::Batch(batch.into()), "NOT_SUPPORTED");
    assert_eq!([ann, bob].map(|it| trip.stretches(it)), ["1A A-D", ""]);
}

#[test]
fn past_legs_are_neither_seated_nor_listed() {
    let (mut trip, ann, bob) = one_seat_for_two();
    trip.set_clock(3, 10);
    trip.ok(cancel(ann, ""));
    assert_eq!((trip.stretches(bob), trip.displaced()), ("1A C-D".into(), (0, 0)));
    assert_eq!(trip.ride(bob).unwrap().missing[0].legs(), legs(0, 2));
}
