//! What each consent does to those who do not fit.

use super::*;

#[test]
fn displace_keeps_bookings_and_payments_and_ends_holds() {
    let mut trip = coach();
    let [first, second] = ["1A", "1B"].map(|seat| trip.book(hold(seat)));
    let paying = trip.ok(hold("2A"));
    trip.ok(pay(paying, 0));
    let unpaid = trip.ok(hold("2B"));
    let text = trip.refusal_text(seats("9A"));
    assert!(text.contains("would not fit (3)") && text.contains("; set displace"), "{text}");
    let plan = trip.preview(&seats("9A")).plan_id;
    let receipt = trip.receipt(edited(&displacing(&seats("9A")), |update| update.if_plan = plan));
    assert_eq!((receipt.displaced, receipt.ended), (2, 1));
    assert_eq!(trip.get(unpaid).state, HoldState::Released);
    trip.ok(confirm(paying));
    assert_eq!([first, second, paying].map(|it| trip.stretches(it)), ["9A A-D", "", ""]);
    assert_eq!(trip.places(second), "");
}

#[test]
fn force_ends_only_those_who_lose_their_last_place_now() {
    let mut trip = coach();
    let waiting = trip.book(hold("2B"));
    let pair = trip.book(hold("1A 1B"));
    let single = trip.book(hold("2A"));
    trip.ok(displacing(&seats("1A 1B 2A")));
    assert_eq!(trip.receipt(forced(&seats("1A 2A"))).ended, 0);
    assert_eq!([waiting, pair, single].map(|it| trip.stretches(it)), ["", "1A A-D", "2A A-D"]);
    assert_eq!(trip.receipt(forced(&seats("1A"))).ended, 1);
    assert_eq!(trip.get(single).state, HoldState::Cancelled);
    assert_eq!(trip.displaced(), (2, 2));
}

#[test]
fn an_accessible_seat_is_a_need() {
    let mut trip = trip_with(rows(["1A 1B", "2A/a 2B"]));
    let ann = trip.book(hold("2A"));
    trip.refuses(seats("1A 1B"), "BOOKINGS_AFFECTED");
    trip.ok(displacing(&seats("1A 1B")));
    assert_eq!(trip.displaced(), (1, 1));
    trip.ok(seats("1A 7A/a"));
    assert_eq!(trip.stretches(ann), "7A A-D");
}

#[test]
fn a_spare_accessible_seat_does_not_become_a_need() {
    let mut trip = coach();
    let ann = trip.book(hold("2A"));
    trip.ok(seats("7A/a"));
    assert_eq!(trip.stretches(ann), "7A A-D");
    trip.ok(seats("1A"));
    assert_eq!((trip.stretches(ann), trip.ride(ann)), ("1A A-D".into(), None));
}

#[test]
fn a_block_takes_a_sold_seat_on_its_legs() {
    let mut trip = trip_with(rows(["1A 1B"]));
    let [ann, bob] = ["1A", "1B"].map(|seat| trip.book(hold(seat)));
    let broken = update(|update| {
        let block = update.block.insert(new_block("1A"));
        block.from = 1;
        block.to = 3;
    });
    trip.refuses(broken.clone(), "BOOKINGS_AFFECTED");
    let command = trip.command(displacing(&broken));
    let Ok(Reply::Managed(receipt)) = trip.send(&command) else { panic!("no receipt") };
    assert_eq!([ann, bob].map(|it| trip.stretches(it)), ["1A A-B", "1B A-D"]);
    assert_eq!(trip.send(&command), Ok(Reply::Managed(receipt)));
    trip.refuses(displacing(&broken), "SEAT_TAKEN");
    trip.ok(unblock(receipt.block().unwrap(), ""));
    assert_eq!((trip.stretches(ann), trip.ride(ann)), ("1A A-D".into(), None));
}

#[test]
fn a_block_moves_its_owner_before_the_waitlist_can_take_the_seat() {
    let mut trip = trip_with(rows(["1A 1B"]));
    let ann = trip.book(hold("1A"));
    trip.ok(join(1, |join| join.request.quantity = 2));
    trip.ok(update(|update| update.block = Some(new_block("1A"))));
    assert_eq!(trip.stretches(ann), "1B A-D");
}

#[test]
fn a_swap_can_lift_the_blocks_of_the_old_vehicle() {
    let mut trip = coach();
    let broken = trip.ok(block("1A"));
    let ann = trip.book(hold("2A"));
    trip.refuses(seats("1A"), "BOOKINGS_AFFECTED");
    trip.ok(edited(&seats("1A"), |update| update.unblock = vec![broken]));
    assert_eq!(trip.stretches(ann), "1A A-D");
    assert_eq!(trip.get(broken).state, HoldState::Unblocked);
}

#[test]
fn a_cancelled_trip_can_keep_its_bookings() {
    let mut trip = coach();
    let over = trip.book(hold_on("1A", 0, 1));
    let on_board = trip.book(hold("1B"));
    let later = trip.book(hold_on("2A", 2, 3));
    trip.set_clock(2, 10);
    let receipt = trip.receipt(cancel_trip_with(|how| how.displace = true));
    assert_eq!((receipt.displaced, receipt.ended, receipt.rides_over), (2, 0, 1));
    assert_eq!([over, on_board, later].map(|it| trip.stretches(it)), ["1A A-B", "1B A-B", ""]);
    assert!(!trip.changes.contains(&ChangeKind::Cancelled));
    trip.ok(seats("1A 1B 1C"));
    assert_eq!(trip.displaced(), (2, 2));
    trip.set_clock(9, 0);
    trip.ok(seats("1A 1B"));
    assert_eq!(trip.displaced(), (2, 2), "they are still waiting after the planned arrival");
    let receipt = trip.receipt(Manage::CancelTrip.into());
    assert_eq!((receipt.ended, receipt.rides_over), (3, 1));
}

#[test]
fn a_cancel_after_the_arrival_must_say_whether_the_trip_ran() {
    for (ran, rides_over) in [(true, 1), (false, 0)] {
        let mut trip = coach();
        trip.book(hold("1A"));
        trip.set_clock(4, 10);
        assert!(trip.refusal_text(Manage::CancelTrip.into()).contains("whether it ran"));
        assert_eq!(
            trip.receipt(cancel_trip_with(|how| how.ran = Some(ran))).rides_over,
            rides_over
        );
    }
}
