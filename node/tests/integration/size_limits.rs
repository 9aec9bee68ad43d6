//! A request that a member's WAL segments cannot hold is refused, and stops no node.

use actors::limits::{MAX_COMMAND_BYTES, MAX_WAITING_BYTES};
use proto::limits::{MAX_PEER_MESSAGE_BYTES, MAX_REQUEST_BYTES, MAX_RESPONSE_BYTES};
use proto::pb::{self, Code};
use raft::wal::MAX_RECORD_BYTES;
use testkit::until;

use crate::support::{Cluster, trip_of};

// These limits belong to different crates, and do not depend on a setting.
const _: () = {
    assert!(MAX_REQUEST_BYTES < MAX_COMMAND_BYTES && MAX_COMMAND_BYTES <= MAX_RECORD_BYTES);
    assert!(MAX_COMMAND_BYTES < MAX_WAITING_BYTES && MAX_COMMAND_BYTES < MAX_RESPONSE_BYTES);
    assert!(MAX_RECORD_BYTES < MAX_PEER_MESSAGE_BYTES);
};

async fn with_segments(mib: [u32; 3]) -> Cluster {
    let mut cluster = Cluster::prepare(3);
    for (id, mib) in (1..).zip(mib) {
        cluster.configure(&format!("[storage]\nsegment_mib = {mib}"));
        cluster.start_node(id).await;
    }
    for id in 1..=3 {
        until("readiness", async || cluster.passes_probe(id, "/readyz/caught-up").await).await;
    }
    cluster
}

/// A seat takes about 45 bytes in the log.
fn arena(trip: &str, seats: u32) -> pb::OpenTripRequest {
    let mut request = trip_of(trip, seats);
    for place in request.layout.as_mut().unwrap().rows.iter_mut().flat_map(|row| &mut row.places) {
        place.seat = format!("{:x>32}", place.seat);
    }
    request
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_smallest_segment_limits_a_request_on_every_leader() {
    let cluster = with_segments([4, 1, 1]).await;
    for leader in [1, 2] {
        cluster.make_leader(leader).await;
        let problem = rpc!(cluster, Inventory.open_trip, arena("arena", 16_000)).unwrap_err();
        assert_eq!(problem.code(), Code::TooLarge);
        assert!(problem.message.contains("storage.segment_mib"), "{problem:?}");
    }
    // Each fits, but no two fit into one entry.
    cluster.make_leader(1).await;
    let open = async |n: u32| {
        rpc!(cluster, Inventory.open_trip, arena(&format!("hall-{n}"), 8_000 + 4 * n)).unwrap()
    };
    futures::future::join_all((0..4).map(open)).await;
    cluster.audit().await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn larger_segments_take_the_same_request() {
    let cluster = with_segments([4, 2, 2]).await;
    rpc!(cluster, Inventory.open_trip, arena("arena", 16_000)).unwrap();
    cluster.audit().await;
    cluster.stop().await;
}
