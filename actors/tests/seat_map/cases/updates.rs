//! Updating, cancelling and deleting a trip.

use seatgrid_actors::seat_map::*;

use super::trip::Trip;
use crate::layouts::rows;
use crate::venue::commands::*;

#[test]
fn capacity_title_times_and_rules_change_with_bookings_kept() {
    let mut trip = Trip::coach();
    let [_, standing] = ["1A", "10"].map(|places| trip.book(hold(places)));
    let bookings = trip.map.view().live();
    let mut delayed = stops("ABC");
    delayed[0].departs_at = delayed[1].departs_at;
    trip.refuses(capacity(9), "BOOKINGS_AFFECTED");
    trip.refuses(capacity(u32::MAX), "INVALID_TRIP");
    trip.refuses(update(|update| update.if_version = Some(1)), "VERSION_MISMATCH");
    trip.ok(capacity(20));
    trip.ok(update(|update| {
        update.title = Some("U".into());
        update.stops = Some(delayed.clone());
    }));
    trip.ok(rules(|rules, _| rules.max_seats_per_buyer = 2));
    assert_eq!((&*trip.map.trip().title, &trip.map.trip().stops), ("U", &delayed));
    assert_eq!(trip.map.view().live(), bookings);
    trip.refuses(hold("1"), "MAX_PER_BUYER_EXCEEDED");
    let unpaid = trip.ok(hold_for("bob", "2", Span::Whole, 0));
    assert_eq!(trip.manage(forced(&capacity(10))), (0, 1));
    assert_eq!(
        [standing, unpaid].map(|id| trip.get(id).state),
        [HoldState::Sold, HoldState::Released]
    );
}

#[test]
fn bookings_follow_their_stops() {
    let route = |names| update(|update| update.stops = Some(stops(names)));
    for places in ["1A", "2"] {
        let mut trip = Trip::coach();
        let booking = trip.book(hold_on(places, 1, 2));
        let block = trip.ok(block("3A"));
        trip.ok(route("ZABXC"));
        assert_eq!([booking, block].map(|id| trip.get(id).legs), [legs(2, 4), legs(0, 4)]);
        trip.refuses(route("ZAbXC"), "BOOKINGS_AFFECTED");
        trip.ok(update(|update| {
            update.stops = Some(stops("ZAbXC"));
            update.rename_stops = true;
        }));
        assert_eq!(trip.manage(forced(&route("ZC"))), (0, 1));
        assert_eq!(trip.get(booking).state, HoldState::Cancelled);
    }
}

#[test]
fn a_vehicle_swap_keeps_zones_parties_and_accessible_seats() {
    let mut trip = Trip::new(rows(["first: F", "A B _ C", "W/a X/c"]));
    let bookings = ["F", "A B", "C", "W X", "3"].map(|places| trip.book(hold(places)));
    trip.refuses(vehicle(rows(["first: F", "A B C W X"])), "BOOKINGS_AFFECTED");
    let replacement = rows(["A _ B _ C", "W X", "Q/c _ _ Y/a Z/c", "first: G"]);
    assert_eq!(trip.manage(vehicle(replacement)), (3, 0));
    assert_eq!(bookings.map(|id| trip.places(id)), ["G", "W X", "C", "Y Z", "3"]);
}

#[test]
fn a_booking_displaces_an_unpaid_hold() {
    let mut trip = Trip::new(rows(["A B"]));
    let unpaid = trip.ok(hold("A"));
    let booking = trip.book(hold("B"));
    assert_eq!(trip.manage(forced(&vehicle(rows(["A"])))), (1, 1));
    assert_eq!((trip.get(unpaid).state, &*trip.places(booking)), (HoldState::Released, "A"));
}

#[test]
fn a_late_confirm_finds_its_places_by_name() {
    let mut trip = Trip::new(rows(["A B"]));
    let [lost, seat, standing] = ["A", "B", "2"].map(|places| trip.ok(hold(places)));
    trip.now_ms = HOUR_MS;
    trip.spill();
    trip.ok(vehicle(rows(["B C", "first: D"])));
    trip.refuses(reacquire(lost), "HOLD_LOST");
    trip.ok(reacquire(seat));
    trip.ok(reacquire(standing));
    assert_eq!([lost, seat, standing].map(|id| trip.places(id)), ["A", "B", "2"]);
}

#[test]
fn the_work_of_reseating_is_limited_by_places() {
    let row = |prefix, row| (0..1_000).map(|n| format!("{prefix}{row}-{n} ")).collect::<String>();
    let stand = |prefix| rows((0..10).map(|number| row(prefix, number)));
    let mut trip = Trip::new(stand('A'));
    for number in 0..6 {
        trip.ok(hold(&row('A', number)));
    }
    assert_eq!(
        trip.run(vehicle(stand('B'))).unwrap_err().to_string(),
        "6000 places need new seats; this layout allows 5000 per update"
    );
}

#[test]
fn cancelling_a_trip_reports_every_record_and_is_final() {
    use ChangeKind::*;
    let mut trip = Trip::coach();
    let expired = trip.ok(hold("3A"));
    trip.now_ms = HOUR_MS;
    trip.book(hold("1A"));
    trip.book(hold("2"));
    trip.ok(hold("1B"));
    trip.ok(block("1C"));
    assert_eq!(trip.manage(Manage::CancelTrip.into()), (0, 4));
    assert_eq!(
        trip.changes,
        [SalesClosed, TripCancelled, Cancelled, Cancelled, Released, Unblocked]
    );
    trip.refuses(hold("1A"), "SALE_CLOSED");
    trip.refuses(reacquire(expired), "HOLD_LOST");
    trip.ok(Manage::Delete { archive: false, force: false }.into());
}

#[test]
fn removing_a_trip_with_bookings_needs_force() {
    use ChangeKind::*;
    for places in ["1A", "2"] {
        for (archive, changes) in [(false, [Cancelled, Deleted]), (true, [Archived, Archived])] {
            let mut trip = Trip::coach();
            trip.book(hold(places));
            trip.refuses(Manage::Delete { archive, force: false }.into(), "BOOKINGS_AFFECTED");
            assert!(!trip.map.is_removed());
            assert_eq!(trip.manage(Manage::Delete { archive, force: true }.into()), (0, 1));
            assert_eq!((trip.map.is_removed(), trip.changes), (true, changes.into()));
        }
    }
}

#[test]
fn a_trip_is_archived_only_when_it_is_due() {
    let mut trip = Trip::coach();
    trip.ok(rules(|_, policy| policy.archive_after_ms = HOUR_MS));
    for (now_ms, removed) in [(4 * HOUR_MS - 1, false), (4 * HOUR_MS, true)] {
        trip.now_ms = now_ms;
        trip.ok(Manage::ArchiveIfDue.into());
        assert_eq!(trip.map.is_removed(), removed);
    }
}
