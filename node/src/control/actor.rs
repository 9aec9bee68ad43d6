//! The node actor: receives the other nodes' reports and carries out the rebalancer's orders.

use std::collections::btree_map::Entry;
use std::sync::Arc;
use std::time::{Duration, Instant};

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

/// A follower takes over only if it is this close behind and answered this recently. Otherwise the
/// shard would refuse commands while it catches up.
const MAX_HANDOVER_LAG_ENTRIES: u64 = 256;
const MAX_HANDOVER_SILENCE: Duration = Duration::from_secs(1);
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
            Some(Body::HandOver(order)) => self.hand_over(order).await,
            None => {}
        }
        Ok(())
    }
}

impl NodeActor {
    /// Runs a move or the splits of a group, unless it is busy with either.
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

    async fn hand_over(&self, order: Order) {
        let Some(shard) = self.shards.get(order.shard).filter(|it| leads(it, order)) else {
            return;
        };
        let last_index = shard.replica.status().last_log_index;
        let is_ready =
            shard.replica.membership().followers.get(&order.to).is_some_and(|follower| {
                follower
                    .match_index
                    .is_some_and(|index| index + MAX_HANDOVER_LAG_ENTRIES >= last_index)
                    && follower.last_contact.is_some_and(|silence| silence < MAX_HANDOVER_SILENCE)
            });
        if is_ready
            && !shard.replica.leadership().handing_over
            && shard.replica.transfer_leadership(order.to).await.is_ok()
        {
            info!(shard = order.shard, to = order.to, "transferring leadership");
        }
    }
}

/// Whether the local replica leads in the term of the order.
fn leads(shard: &LocalShard, order: Order) -> bool {
    let leadership = shard.replica.leadership();
    leadership.leads && leadership.term == order.term
}

/// Steps the shard towards its target, for as long as the order stands.
async fn run_move(control: Arc<Control>, shard: Arc<LocalShard>, order: Order) {
    let Some((_, metrics)) = shard.handle.measure().await else { return };
    while leads(&shard, order) {
        let map = control.directory.map();
        let Some(placement) = map.placements.get(order.shard as usize) else { return };
        let is_ordered = (placement.target_revision..=map.revision).contains(&order.revision);
        if !is_ordered || placement.target.is_empty() {
            return;
        }
        // Damage may be found after the move has begun. The order is repeated until it is done.
        let survey = control.survey();
        if !unfit_kept_voters(order.shard, &placement.voters, &placement.target, &survey).is_empty()
        {
            return;
        }
        let voters = placement.target.iter().copied().collect();
        let target = MembershipTarget::new(voters, metrics.cluster_version.get());
        let step = match shard.replica.step_membership(&target).await {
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
        // If this fails, another node leads or the next attempt succeeds.
        let _ = replica.split(at).await;
        tokio::time::sleep(STEP_INTERVAL).await;
    }
}
