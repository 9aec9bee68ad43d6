//! Rides that lose stops, and get them back.

use super::*;

#[test]
fn a_passenger_on_board_keeps_the_seat_when_the_trip_ends_early() {
    let mut trip = coach();
    let ann = trip.book(hold("1A"));
    trip.set_clock(1, 10);
    trip.refuses(calling_at("ABC"), "BOOKINGS_AFFECTED");
    let receipt = trip.receipt(forced(&calling_at("ABC")));
    assert_eq!((receipt.shortened, receipt.ended, receipt.displaced), (1, 0, 0));
    assert_eq!(trip.stretches(ann), "1A A-C");
    assert_eq!(trip.map.hold_details(ann).unwrap().options.booked_to(), Some("D"));
    trip.refuses(hold_on("1A", 1, 2), "SEAT_TAKEN");
}

#[test]
fn a_diverted_passenger_keeps_the_seat_as_far_as_they_can_ride() {
    // Before B they can get off there. After it they stay on board until D.
    for (hour, expected) in [(1, "1A A-B"), (2, "1A A-D")] {
        let mut trip = coach();
        let ann = trip.book(hold_on("1A", 0, 2));
        trip.set_clock(hour, 10);
        trip.ok(shortening(&calling_at("ABD")));
        assert_eq!(trip.stretches(ann), expected);
        assert_eq!(trip.ride(ann).unwrap().to_stop(), "C");
        trip.ok(calling_at("ABCD"));
        assert_eq!((trip.stretches(ann), trip.ride(ann)), ("1A A-C".into(), None));
    }
}

#[test]
fn a_ride_grows_again_with_each_stop_that_returns() {
    let mut trip = coach();
    let ann = trip.book(hold("1A"));
    let bob = trip.book(hold_on("2B", 2, 3));
    trip.set_clock(1, 10);
    trip.refuses(shortening(&calling_at("AB")), "BOOKINGS_AFFECTED");
    assert_eq!(trip.receipt(displacing(&calling_at("AB"))).displaced, 1);
    assert_eq!(trip.ride(bob).unwrap().legs(), None);
    trip.ok(calling_at("ABC"));
    assert_eq!([trip.stretches(ann), trip.stretches(bob)], ["1A A-C", ""]);
    assert_eq!(trip.receipt(calling_at("ABCD")).seated, 1);
    assert_eq!([trip.stretches(ann), trip.stretches(bob)], ["1A A-D", "2B C-D"]);
    assert_eq!([trip.ride(ann), trip.ride(bob)], [None, None]);
    trip.refuses(as_seen(&trip.map, hold_on("1A", 1, 2)), "SEAT_TAKEN");
}

#[test]
fn a_shortened_ride_is_whole_again_if_the_trip_never_ran() {
    let mut trip = coach();
    let ann = trip.book(hold("1A"));
    let alighting = |is_open| patch("D", |patch| patch.alighting = Some(is_open));
    trip.ok(shortening(&alighting(false)));
    trip.set_clock(3, 10);
    trip.ok(alighting(true));
    assert_eq!(trip.stretches(ann), "1A A-C", "a ride that is over does not grow");
    trip.ok(cancel_trip_with(|how| {
        how.ran = Some(false);
        how.displace = true;
    }));
    let ride = trip.ride(ann).unwrap();
    assert_eq!((ride.is_shortened(), ride.is_displaced), (false, true));
    assert_eq!(trip.stretches(ann), "");
}

#[test]
fn a_skipped_stop_shortens_the_rides_at_either_end() {
    let mut trip = coach();
    let [to, from, through] = [("1A", 0, 2), ("1B", 1, 3), ("2A", 0, 3)]
        .map(|(seat, from, to)| trip.book(hold_on(seat, from, to)));
    let skip = |stop, is_served| {
        patch(stop, |patch| {
            patch.boarding = Some(is_served);
            patch.alighting = Some(is_served);
        })
    };
    assert!(trip.refusal_text(skip("C", false)).contains("shorten_rides"));
    trip.ok(shortening(&skip("C", false)));
    assert_eq!([to, from].map(|it| trip.stretches(it)), ["1A A-B", "1B B-D"]);
    trip.ok(skip("C", true));
    trip.ok(shortening(&skip("B", false)));
    assert_eq!([to, from, through].map(|it| trip.stretches(it)), ["1A A-C", "1B C-D", "2A A-D"]);
    assert_eq!(trip.ride(from).unwrap().from_stop(), "B");
}

#[test]
fn a_seat_that_was_sold_meanwhile_stays_with_its_buyer() {
    let mut trip = trip_with(rows(["1A"]));
    let ann = trip.book(hold_on("1A", 0, 2));
    trip.ok(shortening(&patch("C", |patch| patch.alighting = Some(false))));
    let bob = trip.book(hold_on("1A", 1, 3));
    assert_eq!(trip.receipt(patch("C", |patch| patch.alighting = Some(true))).displaced, 1);
    assert_eq!([ann, bob].map(|it| trip.stretches(it)), ["1A A-B", "1A B-D"]);
}

#[test]
fn a_ride_that_was_shortened_at_version_7_is_whole_again() {
    let mut trip = coach();
    trip.settings.version = ClusterVersion::V7;
    let ann = trip.book(hold("1A"));
    trip.ok(shortening(&calling_at("AB")));
    trip.settings.version = ClusterVersion::V8;
    let ride = trip.ride(ann).unwrap();
    assert_eq!((ride.to_stop(), ride.is_shortened(), ride.is_displaced), ("D", true, false));
    trip.ok(calling_at("ABCD"));
    assert_eq!((trip.stretches(ann), trip.ride(ann)), ("1A A-D".into(), None));
}

#[test]
fn a_ride_that_lost_its_place_at_version_7_is_displaced_by_a_correction() {
    let mut trip = coach();
    trip.settings.version = ClusterVersion::V7;
    let ann = trip.book(hold_on("1A", 0, 1));
    let bob = trip.book(hold("2A"));
    trip.set_clock(2, 10);
    assert_eq!(trip.receipt(seats("1A")).rides_over, 1);
    trip.settings.version = ClusterVersion::V8;
    assert_eq!(trip.displaced(), (0, 0));
    let correction = update(|update| update.departed_stops = Some(1));
    assert_eq!(trip.receipt(displacing(&correction)).displaced, 1);
    trip.ok(cancel(bob, ""));
    assert_eq!(trip.stretches(ann), "1A A-B");
}

#[test]
fn removing_a_stop_that_was_left_ends_no_ride() {
    let mut trip = coach();
    let ann = trip.book(hold_on("1A", 0, 1));
    trip.set_clock(2, 10);
    let receipt = trip.receipt(calling_at("BCD"));
    assert_eq!((receipt.ended, receipt.displaced, trip.get(ann).state), (0, 0, HoldState::Sold));
    assert!(!trip.ride(ann).unwrap().is_shortened());
}
