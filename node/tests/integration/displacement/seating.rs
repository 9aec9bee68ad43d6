//! What updates, blocks and cancellations do to bookings, and what the reads then show.

use std::time::Duration;

use seatgrid_client_sdk::ids::Legs;
use seatgrid_client_sdk::pb::{self, Code, HoldState};
use seatgrid_client_sdk::{
    Cancel, CancelTrip, Hold, HoldBest, JoinWaitlist, TripView, Unblock, UpdateTrip, booking_file,
    booking_note, places_text,
};

use super::{STOPS, Train, legs, swap_to};
use crate::calls::now_ms;
use crate::support::Cluster;

fn planned(times_ms: [u64; 4]) -> pb::TripUpdate {
    let stop = |(name, at_ms): (&str, u64)| pb::Stop {
        name: name.into(),
        arrival_ms: at_ms,
        departure_ms: at_ms,
        ..Default::default()
    };
    pb::TripUpdate {
        stops: STOPS.into_iter().zip(times_ms).map(stop).collect(),
        ..Default::default()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_smaller_vehicle_displaces_a_booking_that_gets_the_next_free_seat() {
    let cluster = Cluster::start().await;
    let train = Train::open_latest(&cluster, 2).await;
    let Train { client, id } = &train;
    let [first, second] = [train.book(&["1"], 0, 3).await, train.book(&["2"], 0, 3).await];
    let before = train.lookup(second).await;

    let refused = client.update_trip(UpdateTrip::new(id, swap_to(1))).await.unwrap_err();
    assert_eq!(refused.code(), Code::BookingsAffected);
    let plan = client.preview_update(id, &swap_to(1)).await.unwrap();
    assert_eq!((plan.unfit, plan.displaced, plan.ends_if_forced), (1, 1, 1));
    let lost = &plan.moves[0];
    assert!(lost.is_kept && lost.ends_if_forced && lost.new_segments.is_empty(), "{lost:?}");
    assert_eq!(lost.zones, ["Standard"]);

    let update = UpdateTrip::new(id, swap_to(1)).displace(true).force(true).as_previewed(&plan);
    let receipt = client.update_trip(update).await.unwrap();
    assert_eq!((receipt.displaced, receipt.ended), (1, 0));
    let found = train.lookup(second).await;
    assert_eq!((found.state(), found.fence), (HoldState::Confirmed, before.fence));
    assert!(found.seats.is_empty() && !found.former_places && found.revision > before.revision);
    let ride = pb::Ride {
        from_stop: "Ash".into(),
        to_stop: "Dale".into(),
        legs: legs(0, 3),
        quantity: 1,
        groups: vec![pb::RideGroup { zone: "Standard".into(), quantity: 1, needs: 0 }],
        missing: vec![pb::MissingPlaces { legs: legs(0, 3), quantity: 1 }],
        displaced: true,
        ..Default::default()
    };
    assert_eq!(found.ride.as_deref(), Some(&ride));
    assert_eq!(lost.new_ride, found.ride);
    assert_eq!(train.displaced().await, [second]);
    let totals = Some(pb::DisplacedTotals { bookings: 1, passengers: 1 });
    assert_eq!(train.read().await.displaced, totals);

    let waiting = HoldBest::new(id, 1).zone("Standard");
    client.join_waitlist(JoinWaitlist::new(waiting.clone())).await.unwrap();
    train.cancel(first).await;
    train.assert_seated(second, &["1"]).await;
    assert_eq!(client.get_hold(id, waiting.id).await.unwrap_err().code(), Code::UnknownHold);
    assert_eq!((train.read().await.displaced, train.displaced().await), (None, Vec::new()));
    cluster.audit().await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_block_takes_a_sold_seat_on_one_leg_and_the_manifest_shows_the_gap() {
    let cluster = Cluster::start().await;
    let train = Train::open_latest(&cluster, 1).await;
    let Train { client, id } = &train;
    let booking = train.book(&["1"], 0, 3).await;
    let broken =
        pb::NewBlock { legs: legs(1, 2), reason: "wet".into(), ..pb::NewBlock::of_seats(["1"]) };
    let block = train.displace(pb::TripUpdate::default().with_block(broken)).await.block_id;
    let blocks = client.list_blocks(id).await.unwrap();
    assert_eq!(blocks[0].block_id[..], block.unwrap().as_bytes()[..]);
    assert_eq!((blocks[0].legs, &*blocks[0].reason), (legs(1, 2), "wet"));

    // On this leg the booking has no place.
    let manifest = client.manifest(id, Legs::new(1, 2).ok()).await.unwrap();
    let [listed] = &manifest.bookings[..] else { panic!("{manifest:?}") };
    let stops = &manifest.trip.stops;
    assert_eq!(manifest.stops_of(listed), ["Ash", "Dale"]);
    assert_eq!(places_text(listed, stops), "1 from Ash to Birch; 1 from Cedar to Dale");
    assert_eq!(booking_note(listed, stops), "displaced; no place for 1 from Birch to Cedar");
    let entries = booking_file::read(manifest.to_csv().as_bytes(), Some(id)).unwrap();
    assert!(entries[0].id == booking && entries[0].obstacle.is_some(), "{entries:?}");

    let receipt = train.displace(pb::TripUpdate::default().with_other_zone("", "Deck")).await;
    assert_eq!((receipt.displaced, receipt.seated), (0, 1));
    let found = train.lookup(booking).await;
    let standing = found.segments.iter().find(|segment| segment.seats.is_empty()).unwrap();
    assert_eq!((&*standing.zone, standing.quantity, standing.legs), ("Deck", 1, legs(1, 2)));
    assert_eq!(booking_note(&found, stops), "mixed places; in another zone: Deck");

    client.unblock(Unblock::all(id, block.unwrap())).await.unwrap();
    train.cancel(booking).await;
    let totals = train.read().await.totals.unwrap();
    assert_eq!(totals.free, totals.capacity);
    cluster.audit().await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_payment_in_progress_is_confirmed_without_a_place_and_cancelled_by_quantity() {
    let cluster = Cluster::start().await;
    let train = Train::open_latest(&cluster, 3).await;
    let Train { client, id } = &train;
    let first = train.book(&["1"], 0, 3).await;
    let held = client.hold(Hold::seats(id, ["2", "3"])).await.unwrap();
    client.begin_payment(&held).await.unwrap();
    train.displace(swap_to(1)).await;

    let booked = client.book(&held).await.unwrap();
    assert_eq!((booked.seats.len(), booked.moved), (0, true));
    assert_eq!(booked.ride().map(|ride| (ride.displaced, ride.quantity)), Some((true, 2)));
    train.cancel(first).await;
    let found = train.lookup(held.hold).await;
    assert_eq!((&found.seats[..], found.party_size()), (&["1".to_owned()][..], 2));
    assert_eq!(client.cancel(Cancel::quantity(id, held.hold, 1)).await.unwrap().left, 1);
    train.assert_seated(held.hold, &["1"]).await;
    cluster.audit().await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_closed_stop_shortens_a_ride_until_it_reopens() {
    let cluster = Cluster::start().await;
    let train = Train::open_latest(&cluster, 1).await;
    let Train { client, id } = &train;
    let booking = train.book(&["1"], 0, 3).await;
    let rules = train.read().await.rules;
    let set_dale = |is_closed| {
        let patch = pb::StopPatch { no_alighting: Some(is_closed), ..pb::StopPatch::of("Dale") };
        pb::TripUpdate::default().with_stop_patch(patch)
    };
    let plan = client.preview_update(id, &set_dale(true)).await.unwrap();
    assert_eq!((plan.unfit, plan.only_shortened, plan.displaced), (1, 1, 0));
    assert_eq!(plan.moves[0].new_seats, ["1"]);
    let update = pb::TripUpdate { shorten_rides: true, ..set_dale(true) };
    assert_eq!(client.update_trip(UpdateTrip::new(id, update)).await.unwrap().shortened, 1);
    let found = train.lookup(booking).await;
    assert_eq!((found.ride_legs(), &*found.booked_to_stop), (legs(0, 2), "Dale"));
    assert_eq!(train.displaced().await, []);

    client.update_trip(UpdateTrip::new(id, set_dale(false))).await.unwrap();
    train.assert_seated(booking, &["1"]).await;
    assert_eq!(train.read().await.rules, rules, "the mark for older nodes is not a rule");
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_booking_stops_being_displaced_when_its_ride_is_over() {
    let cluster = Cluster::start().await;
    let (train, [_, second]) = Train::overbooked(&cluster).await;
    let soon = now_ms() + 2_000;
    train.displace(planned([soon, soon + 1, soon + 2, soon + 3])).await;
    // No command marks the arrival.
    tokio::time::sleep(Duration::from_millis(soon.saturating_sub(now_ms()))).await;
    testkit::until("the ride is over", async || !train.lookup(second).await.is_displaced()).await;
    assert_eq!((train.read().await.displaced, train.displaced().await), (None, Vec::new()));
    assert_eq!(train.lookup(second).await.ride.unwrap().missing.len(), 1);

    let Train { client, id } = &train;
    for cancel in [CancelTrip::new(id), CancelTrip::new(id).ran(true).not_departed(true)] {
        assert_eq!(client.cancel_trip(cancel).await.unwrap_err().code(), Code::InvalidArgument);
    }
    let receipt = client.cancel_trip(CancelTrip::new(id).ran(true)).await.unwrap();
    assert_eq!((receipt.ended, receipt.rides_over), (2, 2));
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_trip_that_is_cancelled_with_displace_keeps_its_bookings() {
    let cluster = Cluster::start().await;
    let train = Train::open_latest(&cluster, 3).await;
    let Train { client, id } = &train;
    let booking = train.book(&["1", "2"], 1, 3).await;
    let unpaid = client.hold(Hold::seats(id, ["3"])).await.unwrap();

    let cancel = CancelTrip::new(id).displace(true);
    let receipt = client.cancel_trip(cancel.clone()).await.unwrap();
    assert_eq!((receipt.displaced, receipt.ended), (1, 1));
    assert_eq!(
        client.cancel_trip(cancel.clone()).await.unwrap(),
        pb::Receipt { replayed: true, ..receipt }
    );
    assert_eq!(
        client.cancel_trip(cancel.displace(false)).await.unwrap_err().code(),
        Code::IdReused
    );
    assert_eq!(train.lookup(unpaid.hold).await.state(), HoldState::Released);
    let trip = client.trip(id, TripView::default()).await.unwrap();
    assert!(trip.cancelled && trip.totals.unwrap().sold == 0);
    assert_eq!(trip.displaced, Some(pb::DisplacedTotals { bookings: 1, passengers: 2 }));
    let csv = client.manifest(id, None).await.unwrap().to_csv();
    assert!(csv.contains(r#""","",2,"Birch","Dale""#) && csv.contains("displaced"), "{csv}");

    train.cancel(booking).await;
    assert_eq!(train.read().await.displaced, None);
    cluster.audit().await;
    cluster.stop().await;
}
