//! Leases in an in-memory cluster whose nodes have different election timeouts.

use std::time::Duration;

use crate::disk::MemDisk;
use crate::node::test_cluster::{
    MemTransport, Member, config, initialize, start_on, stop, wait_for, wait_for_leader,
};
use crate::{RaftConfig, ShardLog as _};

/// Starts a cluster with a lease much longer than that of [`config`]. Node 1 leads.
async fn start_with_long_timeouts(network: &MemTransport) -> (Vec<Member>, [MemDisk; 3]) {
    let (mut nodes, disks) = (Vec::new(), std::array::from_fn(|_| MemDisk::new()));
    for (id, disk) in (1..).zip(&disks) {
        let config = RaftConfig { election_timeout_max: Duration::from_secs(5), ..config(id) };
        nodes.push(start_on(network, config, disk, 1).await);
    }
    initialize(&nodes, 3).await;
    assert_eq!(wait_for_leader(&nodes).await, 0);
    wait_for(|| nodes.iter().all(|(_, it)| it.status().applied_index > 0).then_some(())).await;
    (nodes, disks)
}

async fn restart_followers(
    followers: Vec<Member>,
    disks: &[MemDisk; 3],
    (from, to): (&MemTransport, &MemTransport),
) -> Vec<Member> {
    let mut restarted = Vec::new();
    for follower in followers {
        let id = follower.1.node_id();
        stop(from, follower).await;
        restarted.push(start_on(to, config(id), &disks[id as usize - 1], 1).await);
    }
    restarted
}

#[tokio::test(start_paused = true)]
async fn lowering_the_followers_timeouts_leaves_no_stale_leader() {
    for lowered_before_partition in [true, false] {
        let (network, partition) = (MemTransport::default(), MemTransport::default());
        let (mut nodes, disks) = start_with_long_timeouts(&network).await;
        let (_node, deposed) = nodes.remove(0);
        if lowered_before_partition {
            nodes = restart_followers(nodes, &disks, (&network, &network)).await;
            let short = config(2).election_timeout_max;
            let is_lowered = |(_, replica): &Member| replica.log().granted_timeout() == short;
            wait_for(|| nodes.iter().all(is_lowered).then_some(())).await;
        }
        assert!(deposed.leadership().may_answer);
        nodes = restart_followers(nodes, &disks, (&network, &partition)).await;
        wait_for_leader(&nodes).await;
        let leadership = deposed.leadership();
        assert!(leadership.leads && !leadership.may_answer, "{lowered_before_partition}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_wiped_replica_does_not_vote_during_a_lease_that_it_may_have_granted() {
    let network = MemTransport::default();
    let (mut nodes, _) = start_with_long_timeouts(&network).await;
    stop(&network, nodes.remove(2)).await;
    let (_node, wiped) = start_on(&network, config(3), &MemDisk::new(), 1).await;
    tokio::time::sleep(Duration::from_millis(4_500)).await;
    assert!(wiped.has_caught_up(1, None) && !wiped.may_vote());
    wait_for(|| wiped.may_vote().then_some(())).await;
}
