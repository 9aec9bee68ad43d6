//! Consumers that compete for one shard of a consumer group and read from any replica.

use std::sync::Arc;
use std::time::Duration;

use actors::feed::{Cursor, FeedError, Group, GroupAction, GroupCommand, GroupError};
use actors::ids::ShardId;
use actors::shard::ShardHandle;
use node::simulation::failure_problem;
use parking_lot::Mutex;

use super::call::Client;
use super::request::unary;
use super::service::hint;
use crate::invariant::Observation;

/// Shorter than many pauses, so that the consumers fence each other.
const LEASE_MS: u32 = 2_000;

const MAX_PAUSE_MS: u64 = 5_000;

const MAX_BATCH_CHANGES: u64 = 400;

/// Reads in a row without progress after which a consumer of a healthy cluster is stuck.
const MAX_IDLE_READS: u32 = 50;

/// One member of the group.
pub(crate) struct Consumer {
    name: &'static str,
    client: Client,
    shard: ShardId,
    progress: Arc<Mutex<Progress>>,
}

/// What the members have seen together.
#[derive(Default)]
struct Progress {
    /// The highest epoch and the highest offset in any reply.
    acknowledged: (u64, u64),
    /// Every earlier change was received, or reported as expired.
    delivered: u64,
}

impl Consumer {
    /// The two members of a shard's group.
    pub(crate) fn pair(shard: ShardId, mut client: impl FnMut() -> Client) -> [Self; 2] {
        let progress = Arc::default();
        ["first", "second"].map(|name| Self {
            name,
            client: client(),
            shard,
            progress: Arc::clone(&progress),
        })
    }

    /// Consumes while `open` returns true, and then until the group has caught up.
    pub(crate) async fn run(mut self, open: impl Fn() -> bool) {
        while open() {
            if let Some(group) = self.send(GroupAction::Claim, 0, 0).await {
                let max = self.client.rng().between(1, MAX_BATCH_CHANGES) as usize;
                let next = self.read(group.offset, max).await;
                self.pause().await;
                self.send(GroupAction::Commit, group.epoch, next).await;
            } else if self.client.rng().per_mille(300) {
                self.reset_or_delete().await;
            }
            self.pause().await;
        }
        self.catch_up().await;
    }

    async fn catch_up(&mut self) {
        let oracle = self.client.world().oracle.clone();
        let shard = self.shard;
        let mut offset = self.progress.lock().delivered;
        let end = oracle.feed_end(shard);
        let mut idle_reads = 0;
        while offset < end {
            let next = self.read(offset, usize::MAX).await;
            idle_reads = if next > offset { 0 } else { idle_reads + 1 };
            if idle_reads == MAX_IDLE_READS {
                return oracle
                    .stuck(&format!("shard {shard}: a consumer got {next} of {end} changes"));
            }
            offset = next;
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }

    /// Reads one batch and returns the next offset.
    async fn read(&mut self, from: u64, max: usize) -> u64 {
        let node = self.client.leader_or_any(self.shard);
        let shard = self.shard;
        let world = self.client.world();
        let read =
            |handle: ShardHandle| async move { handle.read_feed(Cursor::Offset(from), max).await };
        let next = match unary(world, node, false, shard, read).await {
            Ok(Ok(batch)) => {
                world.oracle.feed_read(node, shard, from, &batch.changes);
                self.delivered(from + batch.changes.len() as u64);
                batch.next_offset
            }
            Ok(Err(FeedError::Expired { first_offset })) if world.variant.has_short_feed => {
                self.delivered(first_offset);
                first_offset
            }
            _ => from,
        };
        world.trace.line(format_args!("node {node} shard {shard} delivers {from}..{next}"));
        next
    }

    fn delivered(&self, offset: u64) {
        let mut progress = self.progress.lock();
        progress.delivered = progress.delivered.max(offset);
    }

    /// Sends a claim or commit and checks the reply.
    async fn send(&self, action: GroupAction, epoch: u64, offset: u64) -> Option<Group> {
        let floor = self.progress.lock().acknowledged;
        let group = self.call("tickets", action, epoch, offset).await?;
        let Progress { acknowledged, delivered } = &mut *self.progress.lock();
        // A commit is checked by the epoch that it was sent with.
        let state = (if action == GroupAction::Commit { epoch } else { group.epoch }, group.offset);
        let leased = Observation::Leased { shard: self.shard, state, floor, delivered: *delivered };
        self.client.world().oracle.observe(&leased);
        *acknowledged =
            (acknowledged.0.max(group.epoch), acknowledged.1.max(group.offset).max(offset));
        Some(group)
    }

    /// Changes a second group, which is only compared between replicas.
    async fn reset_or_delete(&mut self) {
        let rng = self.client.rng();
        let offset = rng.between(0, self.progress.lock().delivered);
        let action = if rng.per_mille(700) { GroupAction::Reset } else { GroupAction::Delete };
        self.call("reports", action, 0, offset).await;
    }

    async fn call(
        &self,
        group: &str,
        action: GroupAction,
        epoch: u64,
        offset: u64,
    ) -> Option<Group> {
        let mut command = GroupCommand::default();
        command.set_action(action);
        command.group = group.to_owned();
        command.consumer = self.name.to_owned();
        command.epoch = epoch;
        command.offset = offset;
        command.lease_ms = LEASE_MS;
        let command = &command;
        let shard = self.shard.get();
        let update = |handle: ShardHandle| async move {
            match handle.update_group(command.clone()).await {
                Err(GroupError::Failed(failure)) => {
                    Err(failure_problem(failure, |leader| hint(shard, leader)).into())
                }
                result => Ok(result.ok().flatten()),
            }
        };
        self.client.on_leader(self.shard, update).await.flatten()
    }

    async fn pause(&mut self) {
        tokio::time::sleep(Duration::from_millis(self.client.rng().below(MAX_PAUSE_MS))).await;
    }
}
