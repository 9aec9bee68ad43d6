//! An outage moves deadlines, not the clock.

use std::time::Duration;

use proto::pb;

use crate::calls::{coach, now_ms};
use crate::support::{Cluster, hold_request};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn holds_survive_an_outage_and_log_time_stays_right() {
    let mut cluster = Cluster::start().await;
    let trips = ["a", "b", "c", "d", "e", "f"];
    for trip in trips {
        rpc!(cluster, Inventory.open_trip, coach(trip)).unwrap();
    }
    for trip in trips {
        rpc!(
            cluster,
            Inventory.hold,
            pb::HoldRequest { ttl_ms: 6_000, ..hold_request(trip, 1, "1A") }
        )
        .unwrap();
    }
    cluster.restart(Duration::from_secs(7)).await;
    for trip in trips {
        assert!(!cluster.confirm(trip, 1).await.unwrap().reacquired);
    }
    for trip in trips {
        let before = now_ms();
        let granted_at = cluster.hold(trip, 2, "1B").await.unwrap().expires_at_ms - 600_000;
        assert!((before - 1_000..now_ms() + 1_000).contains(&granted_at), "{trip}");
    }
    cluster.audit().await;
    cluster.stop().await;
}
