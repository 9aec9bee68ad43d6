//! Membership changes in an in-memory cluster on virtual time.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;

use crate::config::tests::alone;
use crate::disk::{Fault, MemDisk, PowerCut};
use crate::group::Replica;
use crate::group::membership::{
    MembershipError, MembershipStatus, MembershipStep, MembershipTarget,
};
use crate::machine::tests::Number;
use crate::node::test_cluster::{MemTransport, Member, stop, wait_for};
use crate::node::tests::drive;
use crate::node::{RecoveryAction, RecoveryMode};
use crate::snapshot::MemSnapshots;
use crate::snapshot::tests::write_large;
use crate::{RaftConfig, RaftNode, ReplicaOrigin, ShardLog as _};

/// Nodes 1 to 6, of which the first three create the group.
#[derive(Default)]
struct Cluster {
    network: MemTransport,
    storage: BTreeMap<u64, (MemDisk, MemSnapshots)>,
    running: BTreeMap<u64, Member>,
}

fn target(voters: &[u64]) -> MembershipTarget {
    MembershipTarget::new(voters.iter().copied().collect(), 1)
}

impl Cluster {
    async fn new() -> Self {
        let mut cluster = Self::default();
        for id in 1..=3 {
            cluster.start(id).await;
        }
        wait_for(|| (1..=3).all(|id| cluster.replica(id).may_vote()).then_some(())).await;
        let voters = (1..=3).map(|id| (id, id.to_string())).collect();
        cluster.replica(1).initialize(voters).await.unwrap();
        cluster.write().await;
        cluster
    }

    fn open(&mut self, node_id: u64) -> RaftNode<Number> {
        let peers = (1..=6).filter(|&id| id != node_id).map(|id| (id, id.to_string())).collect();
        let config = RaftConfig { node_id, peers, ..alone(Path::new("/node")) };
        let new = || (MemDisk::new(), MemSnapshots::new());
        let (disk, trees) = self.storage.entry(node_id).or_insert_with(new).clone();
        let network = Arc::new(self.network.clone());
        let node = RaftNode::open_simulated(config, Arc::new(disk), network, trees).unwrap().0;
        tokio::spawn(drive(node.wal().clone()));
        node
    }

    async fn start(&mut self, id: u64) -> Arc<Number> {
        let node = self.open(id);
        self.start_on(id, node).await
    }

    async fn start_on(&mut self, id: u64, node: RaftNode<Number>) -> Arc<Number> {
        self.network.listen(&id.to_string(), &node);
        let machine = Arc::default();
        let origin = ReplicaOrigin::Initial([1, 2, 3].into());
        let replica = node.start_replica(0, Arc::clone(&machine), origin).await.unwrap();
        self.running.insert(id, (node, replica));
        machine
    }

    async fn stop(&mut self, id: u64) {
        stop(&self.network, self.running.remove(&id).unwrap()).await;
    }

    async fn recover(&mut self, id: u64, lost: &[u64], mode: RecoveryMode) -> RecoveryAction {
        let node = self.open(id);
        let lost = lost.iter().copied().collect();
        let plan = node.plan_unsafe_recovery(0, &lost, mode).unwrap();
        node.apply_unsafe_recovery(&plan).unwrap();
        self.start_on(id, node).await;
        plan.action
    }

    fn replica(&self, id: u64) -> &Replica<Number> {
        &self.running[&id].1
    }

    async fn leader(&self) -> &Replica<Number> {
        let replicas = || self.running.values().map(|(_, replica)| replica);
        wait_for(|| replicas().find(|replica| replica.leadership().may_answer)).await
    }

    /// Commits an entry and returns its index.
    async fn write(&self) -> u64 {
        let leader = self.leader().await;
        let index = leader.status().last_log_index + 1;
        let term = leader.leadership().term;
        leader.propose(term, Bytes::from_static(b"seat"), Box::new(drop)).await.unwrap();
        wait_for(|| (leader.status().applied_index >= index).then_some(index)).await
    }

    /// Steps towards `voters` until `is_reached` holds.
    async fn step_until(
        &self,
        voters: &[u64],
        is_reached: impl Fn(MembershipStep, MembershipStatus) -> bool,
    ) {
        let mut last = None;
        for _ in 0..2_000 {
            let leader = self.leader().await;
            let step = leader.step_membership(&target(voters)).await;
            tokio::time::sleep(Duration::from_millis(20)).await;
            if step.clone().is_ok_and(|step| is_reached(step, leader.membership())) {
                return;
            }
            last = Some(step);
        }
        panic!("the change to {voters:?} is stuck at {last:?}");
    }

    async fn change_to(&self, voters: &[u64]) {
        self.step_until(voters, |step, _| step == MembershipStep::Done).await;
    }
}

/// Long enough for recovery and elections to finish if they could.
async fn idle() {
    tokio::time::sleep(Duration::from_secs(3)).await;
}

#[tokio::test(start_paused = true)]
async fn a_group_moves_to_other_nodes_and_back() {
    let mut cluster = Cluster::new().await;
    for id in 4..=6 {
        cluster.start(id).await;
    }
    cluster.change_to(&[4, 5, 6]).await;
    let index = cluster.write().await;
    let leader = cluster.leader().await.clone();
    let term = leader.leadership().term;
    let status = leader.membership();
    assert_eq!((status.voters(), status.followers.len()), ([4, 5, 6].into(), 2));
    idle().await;
    assert_eq!(leader.leadership().term, term, "the removed replicas cause no election");
    assert!(cluster.running[&4].0.linked().iter().all(|&peer| peer > 4));

    for id in 1..=3 {
        let (node, replica) = cluster.running.remove(&id).unwrap();
        replica.write_snapshot(Duration::from_secs(9)).await.unwrap();
        assert_eq!(node.stored_groups(), [0]);
        node.remove_replica(0).await.unwrap();
        assert!(node.stored_groups().is_empty() && node.wal().pinned().is_none());
        cluster.start_on(id, node).await;
    }
    idle().await;
    assert!((1..=3).all(|id| !cluster.replica(id).may_vote()), "they create no second group");
    cluster.change_to(&[1, 2, 3]).await;
    assert!(cluster.write().await > index);
}

#[tokio::test(start_paused = true)]
async fn a_wiped_replica_recovers_from_the_current_voters_only() {
    let mut cluster = Cluster::new().await;
    cluster.start(4).await;
    cluster.start(5).await;
    cluster.change_to(&[1, 4, 5]).await;
    cluster.stop(5).await;
    let index = cluster.write().await;
    cluster.stop(4).await;
    cluster.stop(1).await;
    cluster.storage.remove(&1);
    cluster.start(1).await;
    cluster.start(5).await;
    idle().await;
    assert!(!cluster.replica(1).may_vote(), "nodes 2, 3 and 5 lack the last entry");
    cluster.stop(2).await;
    cluster.stop(3).await;
    cluster.start(4).await;
    wait_for(|| cluster.replica(1).may_vote().then_some(())).await;
    assert!(cluster.replica(1).status().applied_index >= index);
}

#[tokio::test(start_paused = true)]
async fn another_leader_completes_a_joint_configuration() {
    let mut cluster = Cluster::new().await;
    cluster.start(4).await;
    cluster.step_until(&[2, 3, 4], |_, status| status.is_joint()).await;
    cluster.stop(1).await;
    cluster.change_to(&[2, 3, 4]).await;
    cluster.stop(2).await;
    cluster.write().await;
    let refused = cluster.leader().await.step_membership(&target(&[2, 3])).await;
    assert_eq!(refused, Err(MembershipError::NoQuorum { down: vec![2] }));
    let refused = cluster.leader().await.step_membership(&target(&[3, 4, 9])).await;
    assert_eq!(refused, Err(MembershipError::UnknownAddress { node: 9 }));
}

#[tokio::test(start_paused = true)]
async fn a_single_voter_moves_and_grows() {
    let mut cluster = Cluster::new().await;
    cluster.start(4).await;
    cluster.change_to(&[2]).await;
    cluster.change_to(&[4]).await;
    wait_for(|| cluster.replica(4).log().is_sole_voter().filter(|&sole| sole)).await;
    cluster.change_to(&[1, 3, 4]).await;
    wait_for(|| cluster.replica(4).log().is_sole_voter().filter(|&sole| !sole)).await;
}

#[tokio::test(start_paused = true)]
async fn links_follow_the_address_book() {
    let cluster = Cluster::new().await;
    let moved = |id: u64| format!("moved-{id}");
    for (&id, (node, _)) in &cluster.running {
        cluster.network.unlisten(&id.to_string());
        cluster.network.listen(&moved(id), node);
        node.set_addresses((1..=3).map(|id| (id, "nowhere".to_owned())).collect());
    }
    idle().await;
    assert!((1..=3).all(|id| !cluster.replica(id).leadership().may_answer));
    for (node, _) in cluster.running.values() {
        node.set_addresses((1..=3).map(|id| (id, moved(id))).collect());
    }
    cluster.write().await;
}

#[tokio::test(start_paused = true)]
async fn a_throttled_learner_catches_up_while_the_leader_writes_snapshots() {
    let mut cluster = Cluster::new().await;
    let snapshot = async |cluster: &Cluster| {
        cluster.write().await;
        cluster.replica(1).write_snapshot(Duration::from_secs(9)).await.unwrap()
    };
    snapshot(&cluster).await;
    let sent = snapshot(&cluster).await;
    // The header alone takes longer than a pin lasts without renewal.
    cluster.running[&1].0.set_snapshot_rate(1);
    let machine = cluster.start(4).await;
    machine.0.store(47, Ordering::Relaxed);
    cluster.step_until(&[1, 2, 4], |_, status| status.contains(4)).await;
    let mut rounds = 0;
    while !cluster.replica(4).may_vote() {
        tokio::time::sleep(Duration::from_secs(10)).await;
        assert!(rounds < 60, "the learner starves");
        snapshot(&cluster).await;
        rounds += 1;
    }
    assert!(rounds > 6, "the transfer was throttled");
    assert_eq!(machine.0.load(Ordering::Relaxed), 0, "the leader's state was installed");
    assert_eq!(cluster.replica(4).status().snapshot_index, sent);
    assert!(snapshot(&cluster).await > sent + rounds, "snapshots resume");
}

#[tokio::test(start_paused = true)]
async fn a_power_cut_during_removal_leaves_all_data_or_none() {
    let mut outcomes = BTreeSet::new();
    for after in 0..12 {
        let mut cluster = Cluster::new().await;
        let (node, replica) = cluster.running.remove(&3).unwrap();
        replica.stop().await;
        write_large(&node.snapshots(0));
        let (disk, trees) = cluster.storage[&3].clone();
        disk.inject(Fault::PowerOff { after });
        let is_removed = node.remove_replica(0).await.is_ok();
        cluster.storage.insert(3, (disk.power_cut(PowerCut::KeepNothing), trees));
        let node = cluster.open(3);
        let is_kept = node.stored_groups() == [0];
        assert_eq!(node.wal().first_last(0).is_some(), is_kept, "after {after}");
        assert_eq!(node.snapshots(0).current().is_some(), is_kept, "after {after}");
        outcomes.insert((is_removed, is_kept));
    }
    assert_eq!(outcomes, [(false, false), (false, true), (true, false)].into());
}

#[tokio::test(start_paused = true)]
async fn after_unsafe_recovery_the_newest_survivor_wins_and_lost_nodes_are_fenced() {
    let mut cluster = Cluster::new().await;
    for id in 4..=5 {
        cluster.start(id).await;
    }
    cluster.change_to(&[1, 2, 3, 4, 5]).await;
    cluster.stop(4).await;
    cluster.write().await;
    let kept = cluster.write().await;
    idle().await;
    cluster.stop(5).await;
    for _ in 0..9 {
        cluster.write().await;
    }
    for id in 1..=3 {
        cluster.stop(id).await;
    }
    for id in 4..=5 {
        let action = cluster.recover(id, &[1, 2, 3], RecoveryMode::Survivors).await;
        assert_eq!(action, RecoveryAction::Force);
    }
    assert_eq!(cluster.write().await, kept + 3, "after the membership and the leader's no-op");
    let term = cluster.leader().await.leadership().term;

    for id in 1..=3 {
        cluster.start(id).await;
    }
    for id in 1..=3 {
        let why = tokio::time::timeout(Duration::from_secs(60), cluster.replica(id).failed()).await;
        assert!(why.unwrap().contains("predates an unsafe recovery"));
    }
    assert_eq!(cluster.leader().await.leadership().term, term);
    cluster.stop(1).await;
    cluster.storage.remove(&1);
    cluster.start(1).await;
    cluster.change_to(&[1, 4, 5]).await;
    assert_eq!(cluster.replica(1).membership().recovery_epoch, 1);
}

#[tokio::test(start_paused = true)]
async fn a_group_without_survivors_is_recreated_only_on_request() {
    let mut cluster = Cluster::default();
    let action = cluster.recover(4, &[1, 2, 3], RecoveryMode::Survivors).await;
    assert_eq!(action, RecoveryAction::NotStored);
    cluster.stop(4).await;
    let action = cluster.recover(4, &[1, 2, 3], RecoveryMode::SoleVoter).await;
    assert_eq!((action, cluster.write().await), (RecoveryAction::Recreate, 2));
    cluster.start(5).await;
    cluster.change_to(&[4, 5]).await;
}
