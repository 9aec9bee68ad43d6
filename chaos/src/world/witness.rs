//! Wraps a replica's state machine and reports applied entries to the oracle.

use std::sync::Arc;
use std::time::Duration;

use actors::ids::ShardId;
use actors::machine::ShardMachine;
use bytes::Bytes;
use raft::machine::Repair;
use raft::salvage::Records;
use raft::snapshot::{SnapshotView, SnapshotWriter};
use raft::{Committed, Machine, MachineFailed};

use super::World;
use crate::devices::disk::DiskLatency;
use crate::devices::network::Incarnation;

/// An instrumented shard state machine.
pub struct Witness {
    /// The wrapped state machine.
    pub machine: ShardMachine,
    /// Shared simulation state.
    pub world: World,
    /// Latency of the snapshot disk.
    pub spindle: Arc<DiskLatency>,
    /// The node.
    pub node: u64,
    /// The shard.
    pub shard: ShardId,
    /// The owning process. Entries applied after it exits are not reported.
    pub life: Incarnation,
    /// The process's incarnation number.
    pub life_number: u64,
}

impl Machine for Witness {
    const RECORDS: Records = ShardMachine::RECORDS;

    async fn apply(&self, entries: Vec<Committed>) -> Result<(), MachineFailed> {
        if self.life.goes_on() {
            self.world.look_at_all(self.shard);
            for Committed { index, payload } in &entries {
                self.world.oracle.applied(self.node, self.life_number, self.shard, *index, payload);
            }
        }
        self.machine.apply(entries).await
    }

    fn apply_age(&self) -> Duration {
        self.machine.apply_age()
    }

    async fn settle(&self) -> Result<(), MachineFailed> {
        self.machine.settle().await
    }

    async fn write_snapshot(
        &self,
        writer: SnapshotWriter,
    ) -> Result<SnapshotWriter, MachineFailed> {
        // Delay before collecting and before committing the records, so the log advances meanwhile.
        self.spindle.take_snapshot_step().await;
        let written = self.machine.write_snapshot(writer).await;
        self.spindle.take_snapshot_step().await;
        written
    }

    fn snapshot_done(&self, committed: bool) {
        self.machine.snapshot_done(committed);
    }

    async fn restore(&self, view: Option<SnapshotView>) -> Result<(), MachineFailed> {
        let endpoint = self.world.network.at(self.node).map(|(_, endpoint)| endpoint);
        let shard = self.shard.get() as usize;
        if endpoint.is_some_and(|it| it.replicas[shard].snapshots().is_behind()) {
            self.world.oracle.reloaded(self.life_number, self.shard);
        }
        self.machine.restore(view).await
    }

    async fn repair(&self, repair: Repair<'_>) -> bool {
        self.machine.repair(repair).await
    }

    async fn serve_piece(&self, request: Bytes) -> Option<Bytes> {
        self.machine.serve_piece(request).await
    }
}
