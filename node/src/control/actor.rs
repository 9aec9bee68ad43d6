//! The node actor: receives the other nodes' reports and carries out the rebalancer's orders.

use std::collections::btree_map::Entry;
use std::sync::Arc;
use std::time::{Duration, Instant};

use proto::pb::{ClusterMap, Placement};
use ractor::{Actor, ActorProcessingErr, ActorRef};
use raft::{MembershipStep, MembershipTarget, ShardLog as _};
use tokio::task::JoinSet;
use tracing::info;

use super::Control;
use super::message::{Body, Order, Packet};
use crate::placement::groups;
use crate::placement::plan::unfit_kept_voters;
use crate::replication::host::HostHandle;
use crate::shards::{LocalShard, ShardTable};

/// Pause between the steps of a move.
const STEP_INTERVAL: Duration = Duration::from_millis(75);

/// How long a split waits for the snapshot that precedes it.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(120);

pub(super) struct NodeActor {
    pub(super) control: Arc<Control>,
    pub(super) shards: ShardTable,
    pub(super) host: HostHandle,
}

impl Actor for NodeActor {
    type Msg = Packet;
    /// The running moves.
    type State = JoinSet<()>;
    type Arguments = ();

    async fn pre_start(
        &self,
        _: ActorRef<Packet>,
        (): (),
    ) -> Result<JoinSet<()>, ActorProcessingErr> {
        // Moves end with the actor that started them.
        self.control.steps.lock().clear();
        Ok(JoinSet::new())
    }

    async fn handle(
        &self,
        _myself: ActorRef<Packet>,
        packet: Packet,
        moves: &mut JoinSet<()>,
    ) -> Result<(), ActorProcessingErr> {
        while moves.try_join_next().is_some() {}
        match packet.body {
            Some(Body::Report(report)) => {
                self.control.reports.lock().insert(report.node, (Instant::now(), Arc::new(report)));
            }
            Some(Body::Move(order)) => self.start(order, moves, run_move),
            Some(Body::Split(order)) => self.start(order, moves, run_splits),
            Some(Body::Delete(order)) => self.host.delete(order.shard, order.revision),
            Some(Body::HandOver(order)) => self.start(order, moves, run_hand_over),
            None => {}
        }
        Ok(())
    }
}

impl NodeActor {
    /// Runs a move, the splits or a handover of a group, unless it is busy with one of them.
    fn start<F: Future<Output = ()> + Send + 'static>(
        &self,
        order: Order,
        moves: &mut JoinSet<()>,
        run: fn(Arc<Control>, Arc<LocalShard>, Order) -> F,
    ) {
        let Some(shard) = self.shards.get(order.shard) else { return };
        if let Entry::Vacant(step) = self.control.steps.lock().entry(order.shard) {
            step.insert("starting".to_owned());
            let control = Arc::clone(&self.control);
            moves.spawn(async move {
                run(Arc::clone(&control), shard, order).await;
                control.steps.lock().remove(&order.shard);
            });
        }
    }
}

/// Whether the local replica leads in the term of the order.
fn leads(shard: &LocalShard, order: Order) -> bool {
    let leadership = shard.replica.leadership();
    leadership.leads && leadership.term == order.term
}

/// The placement whose move was ordered, unless that move has ended or has another target now.
fn ordered_move(map: &ClusterMap, order: Order) -> Option<&Placement> {
    let placement = map.placements.get(order.shard as usize)?;
    let is_ordered = (placement.target_revision..=map.revision).contains(&order.revision);
    (is_ordered && !placement.target.is_empty()).then_some(placement)
}

/// Transfers the leadership, if the target catches up. The rebalancer repeats the order otherwise.
async fn run_hand_over(_: Arc<Control>, shard: Arc<LocalShard>, order: Order) {
    if leads(&shard, order)
        && !shard.replica.leadership().handing_over
        && shard.replica.hand_over_to(order.to).await.is_ok()
    {
        info!(shard = order.shard, to = order.to, "transferring leadership");
    }
}

/// Steps the shard towards its target, for as long as the order stands.
async fn run_move(control: Arc<Control>, shard: Arc<LocalShard>, order: Order) {
    let Some((_, metrics)) = shard.handle.measure().await else { return };
    let mut maps = control.directory.watch();
    while leads(&shard, order) {
        let map = control.directory.map();
        let Some(placement) = ordered_move(&map, order) else { return };
        // Damage may be found after the move has begun. The order is repeated until it is done.
        let survey = control.survey();
        if !unfit_kept_voters(order.shard, &placement.voters, &placement.target, &survey).is_empty()
        {
            return;
        }
        let voters = placement.target.iter().copied().collect();
        let target = MembershipTarget::new(voters, metrics.cluster_version.get());
        // A stop is judged by the target in the map, so no step may go on towards an earlier one.
        let stepped = tokio::select! {
            biased;
            _ = maps.wait_for(|map| ordered_move(map, order).is_none()) => return,
            stepped = shard.replica.step_membership(&target) => stepped,
        };
        let step = match stepped {
            Ok(MembershipStep::Done) => return,
            Ok(step) => step.to_string(),
            Err(error) => error.to_string(),
        };
        control.steps.lock().insert(order.shard, step);
        tokio::time::sleep(STEP_INTERVAL).await;
    }
}

/// Waits until the splits of a group are applied, and proposes them whenever this node leads.
async fn run_splits(control: Arc<Control>, shard: Arc<LocalShard>, order: Order) {
    let replica = &shard.replica;
    // From the last one down, so that each shard is forked once.
    let next = || {
        let splits = groups::running_splits(&control.directory.map(), order.shard);
        splits.into_iter().rfind(|&at| replica.shards().contains(&at) && !shard.is_removed())
    };
    if next().is_some() {
        // The group pauses for as long as the fork's own snapshot takes, which this one shortens.
        let _ = replica.write_snapshot_keeping(SNAPSHOT_TIMEOUT, || Some(0)).await;
    }
    while let Some(at) = next() {
        if !replica.has_follower_to_repair().await {
            // If this fails, another node leads or a later attempt succeeds.
            let _ = replica.split(at).await;
        }
        tokio::time::sleep(STEP_INTERVAL).await;
    }
}
