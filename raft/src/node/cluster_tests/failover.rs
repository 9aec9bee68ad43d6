//! Failover of an in-memory cluster on virtual time.

use std::path::Path;
use std::time::Duration;

use tokio::time::Instant;

use crate::config::tests::alone;
use crate::node::test_cluster::{MemTransport, start_all, stop, wait_for_leader};

/// openraft alone would wait for the lease plus the minimum election timeout.
#[tokio::test(start_paused = true)]
async fn failover_beats_the_election_timeout() {
    let network = MemTransport::default();
    let mut nodes = start_all(&network, [1; 3], 3).await;
    let place = wait_for_leader(&nodes).await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert_eq!(wait_for_leader(&nodes).await, place, "nothing is wrong with it");
    stop(&network, nodes.remove(place)).await;
    let ended = Instant::now();
    wait_for_leader(&nodes).await;
    let took = ended.elapsed();
    let config = alone(Path::new(""));
    assert!(took >= config.election_timeout_max, "{took:?}: a lease is not over");
    assert!(took < config.election_timeout_max + config.election_timeout_min, "{took:?}");
}
