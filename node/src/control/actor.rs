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
use crate::replication::host::HostHandle;
use crate::state::table::{LocalShard, ShardTable};

/// Pause between the steps of a move.
const STEP_INTERVAL: Duration = Duration::from_millis(75);

/// A follower takes over only if it is this close behind and answered this recently. Otherwise the
/// shard would refuse commands while it catches up.
const MAX_HANDOVER_LAG_ENTRIES: u64 = 256;
const MAX_HANDOVER_SILENCE: Duration = Duration::from_secs(1);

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
            Some(Body::Move(order)) => self.start_move(order, moves),
            Some(Body::Delete(order)) => self.host.delete(order.shard, order.revision),
            Some(Body::HandOver(order)) => self.hand_over(order).await,
            None => {}
        }
        Ok(())
    }
}

impl NodeActor {
    fn start_move(&self, order: Order, moves: &mut JoinSet<()>) {
        let Some(shard) = self.shards.get(order.shard) else { return };
        if let Entry::Vacant(step) = self.control.steps.lock().entry(order.shard) {
            step.insert("starting".to_owned());
            let control = Arc::clone(&self.control);
            moves.spawn(async move {
                run_move(&control, &shard, order).await;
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
async fn run_move(control: &Control, shard: &LocalShard, order: Order) {
    let Some((_, metrics)) = shard.handle.measure().await else { return };
    while leads(shard, order) {
        let map = control.directory.map();
        let Some(placement) = map.placements.get(order.shard as usize) else { return };
        let is_ordered = (placement.target_revision..=map.revision).contains(&order.revision);
        if !is_ordered || placement.target.is_empty() {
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
