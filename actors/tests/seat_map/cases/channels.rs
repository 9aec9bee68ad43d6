//! Sales channels.

use seatgrid_actors::seat_map::*;

use super::trip::Trip;
use crate::layouts::rows;
use crate::venue::commands::*;

#[test]
fn reserved_seats_belong_to_their_channel_until_the_release() {
    let mut trip = Trip::new(rows(["A B C D"]));
    trip.refuses(by_agent(hold("A")), "WRONG_CHANNEL");
    trip.ok(channel("A B"));
    let general = trip.book(hold("D"));
    for body in [hold("A"), block("A"), swap(general, "D", "A"), by_agent(hold("C"))] {
        trip.refuses(body, "WRONG_CHANNEL");
    }
    trip.refuses(channel("A D"), "BOOKINGS_AFFECTED");
    assert_eq!(trip.granted(best(1, Attributes::NONE)), "C");
    trip.book(by_agent(hold("A")));
    trip.now_ms = HOUR_MS;
    trip.ok(hold("B"));
}

#[test]
fn a_quota_limits_both_the_channel_and_general_sale() {
    for (quota, [two, rest, one]) in [("floor=2", ["2", "8", "1"]), ("main=2", ["A B", "C D", "A"])]
    {
        let mut trip = Trip::new(rows(["A B C D"]));
        trip.ok(channel(quota));
        let sold = trip.book(by_agent(hold(two)));
        assert_eq!(trip.map.channels().next().unwrap().1, 2);
        trip.refuses(by_agent(hold(rest)), "INSUFFICIENT_STOCK");
        trip.ok(hold(rest));
        trip.ok(cancel(sold, one));
        trip.refuses(hold(one), "INSUFFICIENT_STOCK");
        trip.ok(channel(""));
        trip.ok(hold(one));
    }
}

#[test]
fn earlier_sales_do_not_use_up_a_new_list_of_seats() {
    let mut trip = Trip::coach();
    for seat in ["1A", "1B"] {
        trip.ok(channel(seat));
        trip.book(by_agent(hold(seat)));
    }
}

#[test]
fn a_booking_moved_onto_a_reserved_seat_withholds_no_other() {
    let mut trip = Trip::new(rows(["A B C"]));
    trip.ok(channel("A"));
    let [kept, moved] = ["B", "C"].map(|seat| trip.book(hold(seat)));
    trip.ok(vehicle(rows(["A B"])));
    assert_eq!(trip.places(moved), "A");
    trip.ok(cancel(kept, ""));
    trip.ok(hold("B"));
}
