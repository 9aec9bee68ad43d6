//! Leases in an in-memory cluster: different election timeouts, renewals, and staleness.

use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use openraft::type_config::TypeConfigExt as _;
use proto::pb;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_stream::wrappers::ReceiverStream;

use crate::disk::MemDisk;
use crate::node::test_cluster::{
    MemTransport, Member, config, envelope, initialize, start_all, start_on, stop, wait_for,
    wait_for_leader,
};
use crate::types::TypeConfig;
use crate::{OnFailure, RaftConfig, ShardLog as _};

/// Starts a cluster with a lease much longer than that of [`config`]. Node 1 leads.
async fn start_with_long_timeouts(network: &MemTransport) -> (Vec<Member>, [MemDisk; 3]) {
    let mut nodes = Vec::new();
    let disks = std::array::from_fn(|_| MemDisk::new());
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
    from: &MemTransport,
    to: &MemTransport,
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
        let network = MemTransport::default();
        let partition = MemTransport::default();
        let (mut nodes, disks) = start_with_long_timeouts(&network).await;
        let (_node, deposed) = nodes.remove(0);
        if lowered_before_partition {
            nodes = restart_followers(nodes, &disks, &network, &network).await;
            let short = config(2).election_timeout_max;
            let is_lowered = |(_, replica): &Member| replica.log().granted_timeout() == short;
            wait_for(|| nodes.iter().all(is_lowered).then_some(())).await;
        }
        assert!(deposed.leadership().may_answer);
        nodes = restart_followers(nodes, &disks, &network, &partition).await;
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
    assert!(wiped.has_caught_up(None) && !wiped.may_vote());
    wait_for(|| wiped.may_vote().then_some(())).await;
}

/// Starts a cluster, and waits until its followers' openraft has not heard from the leader, node 1,
/// for several election timeouts.
async fn start_idle(network: &MemTransport) -> Vec<Member> {
    let nodes = start_all(network, [1; 3], 3).await;
    assert_eq!(wait_for_leader(&nodes).await, 0);
    let timeout = config(1).election_timeout_max;
    for _ in 0..100 {
        tokio::time::sleep(timeout / 10).await;
        assert!(nodes[0].1.leadership().may_answer);
    }
    for (_, follower) in &nodes[1..] {
        let heard_at = follower.raft().with_raft_state(|state| state.vote_last_modified()).await;
        let heard_at = heard_at.expect("it runs").expect("it has a leader");
        assert!(TypeConfig::now() > heard_at + timeout * 5, "it receives only renewals");
    }
    nodes
}

#[tokio::test(start_paused = true)]
async fn renewals_keep_an_idle_leader_writable_and_block_votes() {
    let nodes = start_idle(&MemTransport::default()).await;
    let leader = &nodes[0].1;
    let term = nodes[0].1.leadership().term;
    for pre_vote in [true, false] {
        let request = pb::VoteRequest {
            envelope: Some(pb::Envelope { from: 3, to: 2, ..envelope() }),
            vote: Some(pb::RaftVote { term: term + 1, node_id: 3, committed: false }),
            last: Some(pb::LogId { term, node_id: 1, index: 99 }),
            pre_vote,
            ..Default::default()
        };
        assert!(!nodes[1].0.peers().vote(request).await.expect("it responds").granted);
    }
    nodes[2].1.raft().trigger().elect(true).await.expect("it runs");
    let before = leader.status().applied_index;
    let failed: OnFailure = Box::new(|error| panic!("the proposal failed: {error:?}"));
    leader.propose(term, Bytes::from_static(&[0; 8]), failed).await.expect("it runs");
    wait_for(|| nodes.iter().all(|(_, it)| it.status().applied_index > before).then_some(())).await;
    assert!(nodes.iter().all(|(_, it)| it.leadership().term == term));
}

#[tokio::test(start_paused = true)]
async fn a_silent_idle_leader_is_replaced_after_the_election_timeout() {
    let nodes = start_idle(&MemTransport::default()).await;
    let config = config(1);
    // Its node stays connected, so only the timers notice.
    nodes[0].1.stop().await;
    let stopped_at = Instant::now();
    wait_for_leader(&nodes).await;
    let took = stopped_at.elapsed();
    let lease = config.election_timeout_max;
    assert!(took >= lease, "{took:?}");
    assert!(took <= lease + config.election_timeout_max + config.heartbeat, "{took:?}");
}

#[tokio::test(start_paused = true)]
async fn an_idle_group_transfers_leadership_without_waiting_for_its_lease() {
    let nodes = start_idle(&MemTransport::default()).await;
    let started_at = Instant::now();
    nodes[0].1.transfer_leadership(3).await.expect("it runs");
    assert_eq!(wait_for_leader(&nodes).await, 2);
    assert!(started_at.elapsed() < config(1).election_timeout_min);
}

#[tokio::test(start_paused = true)]
async fn a_leader_votes_only_for_a_transfer_that_it_could_have_authorized() {
    let nodes = start_idle(&MemTransport::default()).await;
    let term = nodes[0].1.leadership().term;
    for (last_leader, is_granted) in [(2, false), (1, true)] {
        let request = pb::VoteRequest {
            envelope: Some(pb::Envelope { from: 3, to: 1, ..envelope() }),
            vote: Some(pb::RaftVote { term: term + 1, node_id: 3, committed: false }),
            last: Some(pb::LogId { term, node_id: last_leader, index: 99 }),
            leadership_transfer: true,
            pre_vote: false,
        };
        let response = nodes[0].0.peers().vote(request).await.expect("it responds");
        assert_eq!(response.granted, is_granted, "after an entry of node {last_leader}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_healthy_group_runs_no_timers_in_openraft() {
    let nodes = start_idle(&MemTransport::default()).await;
    for (_, replica) in &nodes {
        let switches = replica.raft().runtime_config();
        assert!(!switches.is_elect_enabled() && !switches.is_tick_enabled());
    }
}

#[tokio::test(start_paused = true)]
async fn an_idle_leader_notices_a_wiped_follower() {
    let network = MemTransport::default();
    let mut nodes = start_idle(&network).await;
    stop(&network, nodes.remove(2)).await;
    let (_node, wiped) = start_on(&network, config(3), &MemDisk::new(), 1).await;
    wait_for(|| wiped.may_vote().then_some(())).await;
    assert_eq!(wiped.status().last_log_index, nodes[0].1.status().last_log_index);
}

#[tokio::test(start_paused = true)]
async fn a_replica_without_a_quorum_is_within_a_staleness_until_that_has_passed() {
    let max = Duration::from_secs(30);
    for lone in [0, 1] {
        let network = MemTransport::default();
        let mut nodes = start_idle(&network).await;
        let is_fresh = |(_, it): &Member| it.is_within_staleness(config(1).heartbeat * 3);
        assert!(nodes.iter().all(is_fresh));
        let (_node, replica) = nodes.remove(lone);
        for other in nodes {
            stop(&network, other).await;
        }
        // The last tenth allows for a slow clock.
        tokio::time::sleep(max * 85 / 100).await;
        assert!(!replica.leadership().may_answer && replica.is_within_staleness(max));
        tokio::time::sleep(max * 10 / 100).await;
        assert!(!replica.is_within_staleness(max) && replica.is_within_staleness(max * 2));
    }
}

#[tokio::test(start_paused = true)]
async fn renewals_that_are_delayed_or_ahead_of_the_log_do_not_make_a_follower_fresh() {
    let nodes = start_idle(&MemTransport::default()).await;
    let (node, follower) = &nodes[1];
    let term = follower.leadership().term;
    let applied = follower.status().applied_index;
    nodes[0].1.stop().await;
    nodes[2].1.stop().await;
    let (frames, inbound) = mpsc::channel(1);
    let mut responses = node.peers().replicate(ReceiverStream::new(inbound).map(Ok).boxed());
    let mut renew = async |freshness| {
        let frame = pb::ReplicateRequest {
            envelope: Some(pb::Envelope { from: 1, to: 2, ..envelope() }),
            renewals: vec![pb::LeaseRenewal { group: 0, term, freshness }],
            ..Default::default()
        };
        frames.send(frame).await.expect("the stream is open");
        let response = responses.next().await.expect("it responds");
        assert_eq!(response.renewed, [true]);
        response.answered_at_us.expect("it has the follower's time")
    };
    let proof = |answered_at_us, index| Some(pb::FreshnessProof { answered_at_us, index });
    let max = config(1).election_timeout_max;
    let first = renew(None).await;
    for _ in 0..8 {
        tokio::time::sleep(max / 4).await;
        let now = renew(proof(first, applied)).await;
        renew(proof(now, applied + 1)).await;
        renew(proof(u64::MAX, applied)).await;
    }
    assert!(follower.has_live_leader() && !follower.is_within_staleness(max));
    let now = renew(None).await;
    renew(proof(now, applied)).await;
    assert!(follower.is_within_staleness(max));
}
