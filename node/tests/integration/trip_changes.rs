//! What callers learn about changed trips, and what guards them.

use std::time::Duration;

use proto::pb::changes_client::ChangesClient;
use proto::pb::feed_cursor::At;
use proto::pb::watch_response::Event;
use proto::pb::{self, ChangeKind, Code, HoldState, SeatState};

use crate::calls::{TRIP, coach, id, names};
use crate::feed::{read, shard};
use crate::support::{Cluster, hold_request, trip_of};

fn stops(ids: &str) -> Vec<pb::Stop> {
    let stop = |id: char| pb::Stop { name: id.into(), id: id.into(), ..Default::default() };
    ids.chars().map(stop).collect()
}

async fn update(cluster: &Cluster, command: u128, update: pb::TripUpdate) {
    let request = request!(UpdateTripRequest { command_id: id(command), update: Some(update) });
    rpc!(cluster, Management.update_trip, request).unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replies_the_feed_and_a_watch_report_a_reseated_hold() {
    let mut cluster = Cluster::start().await;
    let open = pb::OpenTripRequest { stops: stops("ABC"), source_key: "k".into(), ..coach(TRIP) };
    rpc!(cluster, Inventory.open_trip, open).unwrap();
    let hold = pb::HoldRequest { from_stop: "B".into(), ..hold_request(TRIP, 1, "9A") };
    let held = rpc!(cluster, Inventory.hold, hold).unwrap();
    assert_eq!(held.places.unwrap().legs, Some(pb::Legs { from: 1, to: 2 }));
    let layout = trip_of(TRIP, 4).layout;
    update(&cluster, 100, pb::TripUpdate { layout, stops: stops("ZABC"), ..Default::default() })
        .await;

    let legs = Some(pb::Legs { from: 2, to: 3 });
    let places = cluster.confirm(TRIP, 1).await.unwrap().places.unwrap();
    assert_eq!((places.seats, places.legs, places.moved), (names(&["1A"]), legs, true));
    let transfer =
        request!(TransferRequest { command_id: id(101), hold_id: id(1), buyer_id: "bob".into() });
    let fence = rpc!(cluster, Management.transfer, transfer).unwrap().fence;
    let cancel = request!(CancelRequest { hold_id: id(1), fence: held.fence });
    assert_eq!(rpc!(cluster, Inventory.cancel, cancel).unwrap_err().code(), Code::HoldFenced);

    cluster.wipe(2).await;
    cluster.audit().await;
    let feed = read(&cluster, 2, At::Offset(0)).await.unwrap();
    let [opened, updated] = [0, 3].map(|offset| feed[offset].definition.clone().unwrap());
    assert_eq!((opened.stops, opened.source_key), (open.stops, open.source_key));
    assert_eq!(opened.layout.unwrap().rows, open.layout.unwrap().rows);
    assert_eq!((updated.stop_mapping, updated.layout.unwrap().rows.len()), (vec![1, 2, 3], 1));
    let [granted, given] = [1, 6].map(|offset| feed[offset].change.clone().unwrap());
    assert_eq!((granted.fence, granted.expires_at_ms), (held.fence, held.expires_at_ms));
    assert_eq!(
        (given.kind(), given.fence, given.previous_buyer_id),
        (ChangeKind::Transferred, fence, hold.buyer_id)
    );

    let mut client = ChangesClient::new(cluster.channel(2).await);
    let mut watch =
        client.watch(request!(WatchRequest { owners: true })).await.unwrap().into_inner();
    let Some(Event::Snapshot(trip)) = watch.message().await.unwrap().unwrap().event else {
        panic!("a watch begins with a snapshot")
    };
    let [owner] = &trip.owners[..] else { panic!("there is one booking") };
    assert_eq!((owner.state(), owner.legs, &owner.seats[..]), (SeatState::Sold, legs, &[0][..]));
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn retries_neither_revive_a_deleted_trip_nor_cancel_the_reopened_one() {
    let mut cluster = Cluster::start().await;
    let open = pb::OpenTripRequest { command_id: id(99), ..coach(TRIP) };
    rpc!(cluster, Inventory.open_trip, open).unwrap();
    let cancel = request!(CancelTripRequest { command_id: id(100) });
    rpc!(cluster, Management.cancel_trip, cancel).unwrap();
    rpc!(cluster, Management.delete_trip, request!(DeleteTripRequest { command_id: id(101) }))
        .unwrap();
    assert_eq!(rpc!(cluster, Inventory.open_trip, open).unwrap_err().code(), Code::IdReused);
    cluster.snapshot(&[1]).await;
    cluster.open(TRIP, 4).await;
    cluster.book(1, &["1A"]).await;
    cluster.snapshot(&[2]).await;
    cluster.restart(Duration::ZERO).await;
    assert_eq!(rpc!(cluster, Management.cancel_trip, cancel).unwrap_err().code(), Code::IdReused);
    assert_eq!(cluster.lookup(1).await.state(), HoldState::Confirmed);
    cluster.audit().await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn blocks_are_paged_and_a_large_layout_is_sent_on_request() {
    let cluster = Cluster::start().await.with_coach().await;
    cluster.book(1, &["1A"]).await;
    for (block, seat) in [(2, "1B"), (3, "1C")] {
        let block = request!(BlockRequest {
            command_id: id(block),
            seats: names(&[seat]),
            reason: "wet".into()
        });
        rpc!(cluster, Inventory.block, block).unwrap();
    }
    let mut list = request!(ListBlocksRequest { page_size: 1 });
    for seat in ["1B", "1C"] {
        let page = rpc!(cluster, Management.list_blocks, list).unwrap();
        assert_eq!((&page.blocks[0].seats, &*page.blocks[0].reason), (&names(&[seat]), "wet"));
        list.page_token = page.next_page_token;
    }
    assert_eq!(list.page_token, "");

    let layout = trip_of(TRIP, 10_004).layout;
    update(&cluster, 100, pb::TripUpdate { layout, ..Default::default() }).await;
    cluster.audit().await;
    for large_layouts in [false, true] {
        let request = pb::ReadFeedRequest { shard: shard(), large_layouts, ..Default::default() };
        let new = rpc!(cluster, Feed.read_feed, request)
            .unwrap()
            .changes
            .pop()
            .unwrap()
            .definition
            .unwrap();
        assert_eq!((new.layout.is_some(), new.layout_omitted), (large_layouts, !large_layouts));
    }
    cluster.stop().await;
}
