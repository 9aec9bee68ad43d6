//! Makes clocks wrong, and tells the time invariants what the cluster can still know.

use std::time::Duration;

use actors::clock::Clock as _;

use super::cluster::Cluster;
use crate::devices::clock::RIGHT_RATE;
use crate::world::World;

/// Enough for a reconnection and a round of clock probes.
const COMPARISON_MS: u64 = 2_000;

/// Shorter than any fault.
const POLL_INTERVAL: Duration = Duration::from_millis(40);

impl Cluster {
    /// `node`, unless one more wrong clock would be a majority: then one that is wrong already.
    pub(super) fn within_minority(&self, node: u64) -> u64 {
        let wrong = &self.wrong_clocks;
        let has_room = wrong.contains(&node) || (wrong.len() as u64) < self.most_without_quorum();
        wrong.first().copied().filter(|_| !has_room).unwrap_or(node)
    }

    pub(super) fn jump_clock(&mut self, node: u64, ms: i64) {
        self.machines[&node].clock.jump(ms);
        self.note_wrong_clock(node);
    }

    /// The caller restores the rate after `ms`.
    pub(super) fn drift_clock(&mut self, node: u64, rate: u64, ms: u64) {
        self.machines[&node].clock.run_at(rate);
        let gain_ms = ms * rate.saturating_sub(RIGHT_RATE) / RIGHT_RATE;
        self.world.oracle.note_time(|timeline, now| timeline.clock_drifts(now..now + ms, gain_ms));
        self.note_wrong_clock(node);
    }

    /// A leader archives a trip only when a majority of the clocks agrees that it is due. If most
    /// are wrong, this sets those behind log time forward. A wrong minority stays wrong.
    pub(super) fn repair_wrong_majority(&self) {
        if !self.has_wrong_majority() {
            return;
        }
        let mut log_time_ms = 0;
        self.world.oracle.note_time(|timeline, now| log_time_ms = timeline.log_time_ms(now));
        for machine in self.machines.values() {
            let behind_ms = log_time_ms.saturating_sub(machine.clock.wall_ms());
            machine.clock.jump(behind_ms.cast_signed());
        }
    }

    fn has_wrong_majority(&self) -> bool {
        self.wrong_clocks.len() as u64 > self.most_without_quorum()
    }

    fn note_wrong_clock(&mut self, node: u64) {
        self.wrong_clocks.insert(node);
        let is_majority = self.has_wrong_majority();
        self.world.oracle.note_time(|timeline, now| timeline.clock_is_wrong(now, is_majority));
    }
}

/// Records the periods in which all nodes can compare their clocks.
pub(super) async fn watch_comparisons(world: World) {
    let mut whole_from_ms = 0;
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let now_ms = world.trace.now_ms();
        if !world.network.is_healthy(world.nodes) {
            whole_from_ms = now_ms;
        } else if now_ms >= whole_from_ms + COMPARISON_MS {
            world.oracle.note_time(|it, now| it.clocks_compared(now - COMPARISON_MS..now));
        }
    }
}
