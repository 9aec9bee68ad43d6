//! The `Management` service and the sale rules that it sets.

use std::time::Duration;

use proto::pb::{self, Code, HoldState};
use testkit::until;

use crate::calls::{TRIP, coach, id, names, now_ms};
use crate::support::{Cluster, hold_request, trip_of};

fn update(command: u128, update: pb::TripUpdate) -> pb::UpdateTripRequest {
    request!(UpdateTripRequest { command_id: id(command), update: Some(update) })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_vehicle_swap_applies_its_preview_and_survives_a_restart() {
    let mut cluster = Cluster::start().await.with_coach().await;
    cluster.book(1, &["1A"]).await;
    cluster.book(2, &["9A", "9B"]).await;
    cluster.book_standing(3, 4).await;
    let mut stops = coach(TRIP).stops;
    stops.insert(0, pb::Stop { name: "Depot".into(), ..Default::default() });
    let mut swap = update(
        100,
        pb::TripUpdate { layout: trip_of(TRIP, 8).layout, stops, ..Default::default() },
    );

    let preview = request!(PreviewUpdateRequest { update: swap.update.clone() });
    let plan = rpc!(cluster, Management.preview_update, preview).unwrap();
    assert_eq!((plan.kept, plan.moved, plan.unfit), (1, 1, 1));
    assert_eq!(plan.moves[0].hold.as_ref().unwrap().hold_id, id(3));
    assert_eq!(
        rpc!(cluster, Management.update_trip, swap).unwrap_err().code(),
        Code::BookingsAffected
    );
    swap.command_id = id(101);
    swap.force = true;
    swap.if_version = plan.version;
    for node in 1..=3 {
        let receipt = rpc!(cluster, Management.update_trip, swap, [node]).unwrap().receipt.unwrap();
        assert_eq!((receipt.moved, receipt.ended, receipt.replayed), (1, 1, node > 1));
    }
    swap.command_id = id(102);
    assert_eq!(
        rpc!(cluster, Management.update_trip, swap).unwrap_err().code(),
        Code::VersionMismatch
    );

    cluster.snapshot(&[1, 2]).await;
    cluster.restart(Duration::ZERO).await;
    let moved = cluster.lookup(2).await;
    let dropped = cluster.lookup(3).await;
    assert_eq!(
        (&moved.seats, moved.legs),
        (&plan.moves[1].new_seats, Some(pb::Legs { from: 1, to: 3 }))
    );
    assert_eq!((dropped.state(), &*dropped.zone), (HoldState::Cancelled, "standing"));
    assert!(cluster.confirm(TRIP, 2).await.unwrap().superseded);
    assert!(cluster.hold(TRIP, 1, "1A").await.unwrap().replayed);
    cluster.audit().await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_retried_deletion_spares_the_reopened_trip() {
    let mut cluster = Cluster::start().await.with_coach().await;
    cluster.book(1, &["1A"]).await;
    cluster.snapshot(&[1, 2, 3]).await;
    let delete = |command, force| request!(DeleteTripRequest { command_id: id(command), force });
    assert_eq!(
        rpc!(cluster, Management.delete_trip, delete(100, false)).unwrap_err().code(),
        Code::BookingsAffected
    );
    let first = rpc!(cluster, Management.delete_trip, delete(101, true)).unwrap().receipt.unwrap();
    assert_eq!(cluster.confirm(TRIP, 1).await.unwrap_err().code(), Code::TripNotFound);
    cluster.snapshot(&[1]).await;
    cluster.open(TRIP, 4).await;
    cluster.snapshot(&[2]).await;
    cluster.restart(Duration::ZERO).await;

    let again = rpc!(cluster, Management.delete_trip, delete(101, true)).unwrap().receipt;
    assert_eq!(again, Some(pb::Receipt { replayed: true, ended: 1, ..first }));
    assert_eq!(cluster.trip(TRIP).await.totals.unwrap().free, 4);
    cluster.audit().await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_trip_closes_stop_by_stop_and_is_archived_after_arrival() {
    let cluster = Cluster::start().await.with_coach().await;
    let rules =
        Some(pb::SaleRules { close_at_departure: true, archive_after_ms: 1, ..Default::default() });
    let timetable = |first_ms| {
        let mut stops = coach(TRIP).stops;
        for (hour, stop) in (0..).zip(&mut stops) {
            stop.departure_ms = first_ms + hour * 3_600_000;
        }
        pb::TripUpdate { stops, rules, ..Default::default() }
    };
    rpc!(cluster, Management.update_trip, update(100, timetable(now_ms() - 60_000))).unwrap();
    assert_eq!(cluster.hold(TRIP, 1, "1A").await.unwrap_err().code(), Code::SaleClosed);
    let later =
        pb::HoldRequest { legs: Some(pb::Legs { from: 1, to: 2 }), ..hold_request(TRIP, 2, "1A") };
    rpc!(cluster, Inventory.hold, later).unwrap();
    assert_eq!(cluster.trip(TRIP).await.source, 7);

    rpc!(cluster, Management.update_trip, update(101, timetable(1))).unwrap();
    until("archiving", async || {
        rpc!(cluster, Inventory.list_trips, pb::ListTripsRequest::default())
            .unwrap()
            .trips
            .is_empty()
    })
    .await;
    cluster.audit().await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn channels_entitlements_and_transfers_are_enforced() {
    let cluster = Cluster::start().await;
    let mut trip = coach(TRIP);
    let women_only = 1 << 5;
    trip.rules = Some(pb::SaleRules { entitlements: women_only, ..Default::default() });
    let places = &mut trip.layout.as_mut().unwrap().rows[0].places;
    places[0].attributes = women_only;
    places[0].seat = "\u{c9}1".into();
    rpc!(cluster, Inventory.open_trip, trip).unwrap();
    trip.layout.as_mut().unwrap().rows[1].places[0].seat = "E\u{301}1".into();
    assert_eq!(rpc!(cluster, Inventory.open_trip, trip).unwrap_err().code(), Code::DuplicateSeat);

    assert_eq!(cluster.hold(TRIP, 1, "E\u{301}1").await.unwrap_err().code(), Code::NotEntitled);
    rpc!(
        cluster,
        Inventory.hold,
        pb::HoldRequest { entitlements: women_only, ..hold_request(TRIP, 2, "E\u{301}1") }
    )
    .unwrap();

    let release_at_ms = now_ms() + 3_600_000;
    let channel = Some(pb::Channel {
        name: "agent".into(),
        seats: names(&["2A"]),
        release_at_ms,
        ..Default::default()
    });
    rpc!(
        cluster,
        Management.set_channel,
        request!(SetChannelRequest { command_id: id(100), channel })
    )
    .unwrap();
    let refused = cluster.hold(TRIP, 3, "2A").await.unwrap_err();
    assert_eq!((refused.code(), refused.retry_at_ms), (Code::WrongChannel, release_at_ms));
    rpc!(
        cluster,
        Inventory.hold,
        pb::HoldRequest { channel: "agent".into(), ..hold_request(TRIP, 4, "2A") }
    )
    .unwrap();
    cluster.confirm(TRIP, 4).await.unwrap();
    assert_eq!(cluster.trip(TRIP).await.channels[0].used, 1);

    let transfer =
        request!(TransferRequest { command_id: id(101), hold_id: id(4), buyer_id: "next".into() });
    let fence = rpc!(cluster, Management.transfer, transfer).unwrap().fence;
    let booking = cluster.lookup(4).await;
    assert_eq!((&*booking.buyer_id, booking.fence, &*booking.channel), ("next", fence, "agent"));
    let cancelled =
        rpc!(cluster, Management.cancel_trip, request!(CancelTripRequest { command_id: id(102) }));
    assert_eq!(cancelled.unwrap().receipt.unwrap().ended, 2);
    assert!(cluster.trip(TRIP).await.cancelled);
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn holds_are_listed_in_pages_within_and_across_trips() {
    let cluster = Cluster::start().await;
    for trip in ["a/1", "a/2", "b/1"] {
        cluster.open(trip, 12).await;
        for hold in 1..=3 {
            cluster.hold(trip, hold, &format!("{hold}A")).await.unwrap();
        }
    }
    cluster.confirm("a/2", 2).await.unwrap();
    cluster.audit().await;
    let list = async |mut request: pb::ListHoldsRequest| {
        let mut found = Vec::new();
        loop {
            let page = rpc!(cluster, Management.list_holds, request).unwrap();
            found.extend(
                page.holds.iter().map(|hold| format!("{}:{}", hold.trip_id, hold.seats[0])),
            );
            request.page_token = page.next_page_token;
            if request.page_token.is_empty() {
                return found.join(" ");
            }
        }
    };
    for page_size in 1..=4 {
        let all = || pb::ListHoldsRequest { page_size, ..Default::default() };
        assert_eq!(
            list(pb::ListHoldsRequest { trip_id: "b/1".into(), ..all() }).await,
            "b/1:1A b/1:2A b/1:3A"
        );
        assert_eq!(
            list(pb::ListHoldsRequest { trip_prefix: "a/".into(), ..all() }).await,
            "a/1:1A a/1:2A a/1:3A a/2:1A a/2:2A a/2:3A"
        );
        assert_eq!(
            list(pb::ListHoldsRequest { buyer_id: "buyer-3".into(), ..all() }).await,
            "a/1:3A a/2:3A b/1:3A"
        );
        assert_eq!(
            list(pb::ListHoldsRequest { states: vec![HoldState::Confirmed.into()], ..all() }).await,
            "a/2:2A"
        );
    }
    let bad = pb::ListHoldsRequest { page_token: "x".into(), ..Default::default() };
    assert_eq!(rpc!(cluster, Management.list_holds, bad).unwrap_err().field, "page_token");
    cluster.stop().await;
}
