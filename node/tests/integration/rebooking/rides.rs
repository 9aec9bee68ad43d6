//! Which bookings move, which rides serve them, and which connections they miss.

use proto::pb::bundle_part::Hold;
use proto::pb::{self, LeftReason};

use super::{Railway, Vehicle, onto, outcomes, party, riding, seats, singles};
use crate::calls::id;
use crate::support::hold_request;

const NOT_SERVED: Result<&str, LeftReason> = Err(LeftReason::NotServed);

/// Minute 0 is a day after the start of the test.
const NOW: i64 = -24 * 60;

fn new_legs(booking: &pb::Rebooking) -> (u32, u32) {
    let legs = booking.places.as_ref().unwrap().legs.unwrap();
    (legs.from, legs.to)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stops_match_by_id_then_station_then_name() {
    let railway = Railway::start().await;
    let mut source = railway.train("a", 0, seats(4));
    source.stops[0].id = "ash-1".into();
    source.stops[1].id = "birch-1".into();
    source.stops[1].station = "birch".into();
    railway.open_as(source).await;
    let rides = [(0, 1), (1, 3), (0, 2)];
    let bookings = singles(3).zip(rides).map(|(booking, (from, to))| riding(from, to, booking));
    railway.book("a", bookings).await;
    railway.cancel("a").await;

    // The bus has other names for the first two stops, and sets nobody down at Cedar.
    let mut bus = railway.train("bus", 30, seats(4));
    bus.stops[0].name = "Ash Forecourt".into();
    bus.stops[0].id = "ash-1".into();
    bus.stops[1].name = "Birch Road".into();
    bus.stops[1].id = "birch-bus".into();
    bus.stops[1].station = "birch".into();
    bus.stops[2].no_alighting = true;
    let departure_ms = railway.minute(20);
    bus.stops.insert(0, pb::Stop { name: "Ash".into(), departure_ms, ..Default::default() });
    railway.open_as(bus).await;
    let response = railway.rebook("a", &["bus"]).await;
    assert_eq!(outcomes(&response), [Ok("bus"), Ok("bus"), NOT_SERVED]);
    assert_eq!([0, 1].map(|index| new_legs(&response.bookings[index])), [(1, 2), (2, 4)]);

    // A train that has left is of no use, and an earlier one is the last resort.
    railway.open("gone", NOW - 30, seats(4)).await;
    railway.open("early", -60, seats(4)).await;
    railway.open("late", 300, seats(4)).await;
    for (targets, expected) in [
        (&["gone"][..], NOT_SERVED),
        (&["gone", "early"], Ok("early")),
        (&["early", "late"], Ok("late")),
    ] {
        let request = pb::RebookRequest { dry_run: true, ..onto("a", targets) };
        assert_eq!(outcomes(&railway.try_rebook(request).await.unwrap()), [expected]);
    }
    railway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn those_on_board_change_at_the_next_stop_and_go_first() {
    let railway = Railway::start().await;
    // The train has left Ash, and is due at Birch in half an hour.
    railway.open("a", NOW - 30, seats(4)).await;
    let bookings = [
        riding(1, 3, party(1, &["S1"])),
        riding(0, 3, party(2, &["S2"])),
        riding(0, 1, party(3, &["S3"])),
    ];
    railway.book("a", bookings).await;
    railway.cancel("a").await;
    railway.open("ahead", NOW - 40, seats(4)).await;
    railway.open("behind", NOW - 10, seats(1)).await;

    let response = railway.rebook("a", &["ahead", "behind"]).await;
    assert_eq!(outcomes(&response), [Ok("ahead"), Ok("behind"), NOT_SERVED]);
    let on_board = &response.bookings[1];
    assert_eq!((on_board.from_stop.as_str(), new_legs(on_board)), ("Birch", (1, 3)));
    assert_eq!(on_board.later_by_ms, Some(20 * 60_000));
    assert_eq!(response.bookings[0].later_by_ms, Some(-10 * 60_000));
    railway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_train_that_runs_gives_up_its_displaced_bookings_or_those_that_are_asked_for() {
    let railway = Railway::start().await;
    let Railway { cluster, .. } = &railway;
    railway.open("a", 0, Vehicle { first: 2, ..seats(4) }).await;
    railway.open("b", 60, seats(8)).await;
    railway.book("a", singles(4)).await;
    cluster.hold("a", 5, "F1").await.unwrap();
    cluster.hold("a", 6, "F2").await.unwrap();
    let payment = pb::BeginPaymentRequest {
        trip_id: "a".into(),
        hold_id: id(5),
        command_id: id(50),
        ..Default::default()
    };
    rpc!(cluster, Inventory.begin_payment, payment).unwrap();
    let update = pb::UpdateTripRequest {
        trip_id: "a".into(),
        command_id: id(51),
        update: Some(pb::TripUpdate::default().with_block(pb::NewBlock::of_seats(["S2"]))),
        displace: true,
        ..Default::default()
    };
    rpc!(cluster, Management.update_trip, update).unwrap();

    let listed = async |request| {
        let response = railway.try_rebook(request).await.unwrap();
        Vec::from_iter(response.bookings.iter().map(|it| (it.hold_id.clone(), it.left())))
    };
    let moved = |number| (id(number), LeftReason::Unspecified);
    assert_eq!(listed(onto("a", &["b"])).await, [moved(2)]);
    let named = pb::RebookRequest { hold_ids: vec![id(3), id(2), id(3)], ..onto("a", &["b"]) };
    assert_eq!(listed(named).await, [moved(3)]);
    let all = pb::RebookRequest { all: true, ..onto("a", &["b"]) };
    assert_eq!(listed(all).await, [moved(1), moved(4), (id(5), LeftReason::NotConfirmed)]);
    assert_eq!(railway.holds("a").await.len(), 2);
    railway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn missed_connections_are_listed_and_later_departures_suggested() {
    let railway = Railway::start().await;
    let Railway { cluster, .. } = &railway;
    // A ride takes 180 minutes.
    let journey = [("feeder", -190), ("a", 0), ("onward", 200), ("return", 2_000)];
    let mut parts = Vec::new();
    for (trip, minute) in journey {
        railway.open(trip, minute, seats(1)).await;
        parts.push(pb::BundlePart { hold: Some(Hold::Seats(hold_request(trip, 1, "S1"))) });
    }
    rpc!(cluster, Bundles.hold_bundle, pb::HoldBundleRequest { bundle_id: id(1), parts }).unwrap();
    let confirm =
        pb::ConfirmBundleRequest { trip_id: "a".into(), bundle_id: id(1), ..Default::default() };
    rpc!(cluster, Bundles.confirm_bundle, confirm).unwrap();
    railway.cancel("a").await;

    for (trip, minute, missed) in
        [("early", -20, "feeder"), ("soon", 20, ""), ("late", 21, "onward")]
    {
        railway.open(trip, minute, seats(1)).await;
        let request = pb::RebookRequest { dry_run: true, ..onto("a", &[trip]) };
        let plan = railway.try_rebook(request).await.unwrap();
        assert_eq!(plan.bookings[0].missed_trip_ids.join(","), missed);
    }

    let response = railway.rebook("a", &[]).await;
    let suggested = Vec::from_iter(response.suggestions.iter().map(|it| it.trip_id.as_str()));
    assert_eq!((suggested, response.bookings.len()), (vec!["soon", "late", "onward", "return"], 0));

    assert_eq!(railway.rebook("a", &["late"]).await.bookings[0].missed_trip_ids, ["onward"]);
    assert_eq!(railway.holds("onward").await.len(), 1, "the other parts stay");
    assert_eq!(railway.rebook("a", &[]).await, pb::RebookResponse::default());
    railway.stop().await;
}
