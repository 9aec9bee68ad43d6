//! Commands on a booking that is displaced, and the guard of its revision.

use super::*;

/// A party of three has 1A and 1B as far as C, and only 1A from there.
fn displaced_party() -> (Trip, HoldId) {
    let mut trip = trip_with(rows(["1A 1B 1C"]));
    let party = trip.book(hold("1A 1B 1C"));
    let mut broken = new_block("1B");
    broken.from = 2;
    broken.to = 3;
    trip.ok(displacing(&edited(&seats("1A 1B"), |update| update.block = Some(broken))));
    assert_eq!(trip.stretches(party), "1A 1B A-C, 1A C-D");
    (trip, party)
}

#[test]
fn a_cancel_by_quantity_takes_those_without_a_place_first() {
    let (mut trip, party) = displaced_party();
    assert_eq!(trip.run(cancel(party, "1")), Ok(Reply::Cancelled { hold: party, left: 2 }));
    assert_eq!((trip.stretches(party), trip.displaced()), ("1A 1B A-C, 1A C-D".into(), (1, 1)));
    trip.refuses(cancel(party, "3"), "INVALID_QUANTITY");
    trip.ok(cancel(party, "1"));
    assert_eq!((trip.stretches(party), trip.ride(party)), ("1A A-D".into(), None));
}

#[test]
fn a_cancelled_seat_goes_to_the_member_who_had_none() {
    let (mut trip, party) = displaced_party();
    trip.ok(cancel(party, "1A 1B"));
    assert_eq!((trip.ride(party), trip.get(party).places.count()), (None, 1));
}

#[test]
fn all_segments_are_transferred_and_cancelled_together() {
    let (mut trip, party) = displaced_party();
    trip.refuses(swap(party, "1A", "1B"), "NOT_SUPPORTED");
    trip.ok(transfer(party, "bob"));
    trip.ok(cancel(party, ""));
    assert_eq!(trip.changes, [ChangeKind::Cancelled; 2]);
    assert_eq!((trip.displaced(), trip.map.view().live().len()), ((0, 0), 1));
}

#[test]
fn only_a_swap_of_its_buyer_counts_as_one() {
    let mut trip = coach();
    let ann = trip.book(hold("1A"));
    trip.ok(update(|update| update.block = Some(new_block("1A"))));
    assert!(!trip.map.is_swapped(ann));
    trip.ok(swap(ann, &trip.places(ann), "2B"));
    assert!(trip.map.is_swapped(ann));
}

#[test]
fn a_late_retry_of_the_hold_gets_its_first_answer() {
    let mut trip = coach();
    let command = trip.command(hold("2A"));
    let first = trip.send(&command);
    trip.ok(confirm(command.id.into()));
    trip.book(hold("1A"));
    trip.ok(displacing(&seats("1A")));
    assert_eq!(trip.send(&command), first);
    let places = trip.status.places.clone().unwrap();
    assert!(trip.status.superseded && places.places.count() == 0 && places.ride.is_some());
}

/// Time passes first, because a hold is lost if its stops changed at or after its expiry.
fn expire(trip: &mut Trip, hold: HoldId) {
    trip.now_ms += 1_000;
    trip.ok(CommandBody::ExpireNow(ExpireNow { hold: Some(hold) }));
}

#[test]
fn an_expired_hold_that_lacks_places_is_lost() {
    let mut trip = coach();
    let party = trip.ok(hold("1A 1B"));
    trip.ok(pay(party, 0));
    trip.ok(displacing(&seats("1A")));
    expire(&mut trip, party);
    trip.refuses(reacquire(party), "HOLD_LOST");
}

#[test]
fn an_expired_hold_is_reacquired_although_it_changes_seats_where_nobody_boards() {
    let mut trip = trip_with(rows(["1A 1B"]));
    let party = trip.ok(hold("1A"));
    trip.ok(pay(party, 0));
    let blocking = |seat, from, to| {
        let mut block = new_block(seat);
        (block.from, block.to) = (from, to);
        displacing(&update(|update| update.block = Some(block)))
    };
    let mut route = stops("ABCD");
    route[2].boarding = false;
    trip.ok(update(|update| update.stops = Some(route)));
    trip.ok(blocking("1B", 2, 3));
    trip.ok(blocking("1A", 0, 2));
    assert_eq!(trip.stretches(party), "1B A-C, 1A C-D");
    expire(&mut trip, party);
    trip.ok(reacquire(party));
    assert_eq!(trip.stretches(party), "1B A-C, 1A C-D");
}

#[test]
fn two_copies_of_one_booking_cannot_both_change_it() {
    let mut trip = coach();
    let party = trip.book(hold("1A 1B 2A"));
    let seen = trip.revision(party);
    let first = trip.command(cancel(party, "1A").if_revision(seen).unwrap());
    trip.send(&first).unwrap();
    for stale in [cancel(party, "1B"), swap(party, "1B", "2B"), transfer(party, "bob")] {
        trip.refuses(stale.if_revision(seen).unwrap(), "VERSION_MISMATCH");
    }
    assert_eq!(trip.send(&first), Ok(Reply::Cancelled { hold: party, left: 2 }));
    assert_eq!(trip.places(party), "1B 2A");
}

#[test]
fn each_change_of_a_booking_without_a_place_raises_its_revision() {
    let mut trip = coach();
    trip.book(hold("1A"));
    let party = trip.ok(hold("2A 2B"));
    let steps = [
        pay(party, 0),
        displacing(&seats("1A")),
        confirm(party),
        cancel(party, "1"),
        transfer(party, "bob"),
        shortening(&calling_at("ABC")),
        seats("1A 1B"),
    ];
    for step in steps {
        let before = trip.revision(party);
        trip.ok(step.clone());
        assert!(trip.revision(party) > before, "{step:?}");
    }
}
