//! Process, clock and power faults.

use super::super::fault::Fault;
use super::super::node::End;
use super::{Nemesis, OUTAGE_MS, Task};

impl Nemesis {
    pub(super) async fn inject_machine_fault(&mut self, fault: Fault, ms: u64) -> Option<String> {
        match fault {
            Fault::Kill => {
                let node = self.leader_or_any()?;
                self.crash(node, End::Kill, OUTAGE_MS);
                Some(format!("{node}"))
            }
            Fault::Pause => {
                let node = self.leader_or_any()?;
                self.cluster.running.get(&node)?.gate.close();
                self.cluster.world.network.pause(node, true);
                self.plan(ms, Task::Resume(node));
                Some(format!("{node} for {ms} ms"))
            }
            Fault::PowerCut => {
                let node = self.victim()?;
                self.crash(node, End::PowerCut, OUTAGE_MS);
                Some(format!("{node}"))
            }
            Fault::PowerCutOfAll => {
                self.cut_all_power();
                Some(String::new())
            }
            Fault::HandOver => self.hand_over().await,
            Fault::Snapshots => {
                self.cluster.write_snapshots();
                Some(String::new())
            }
            Fault::ClockJump => {
                let node = self.clock_victim();
                let jump = self.rng.below(7_200_000).cast_signed() - 3_600_000;
                self.cluster.jump_clock(node, jump);
                Some(format!("{node}: {jump} ms"))
            }
            Fault::ClockRate => {
                let node = self.clock_victim();
                let rate = self.rng.between(500, 3_000);
                self.cluster.drift_clock(node, rate, ms);
                self.plan(ms, Task::HealClock(node));
                Some(format!("{node}: {rate} per mille"))
            }
            _ => None,
        }
    }

    fn clock_victim(&mut self) -> u64 {
        let world = &self.cluster.world;
        let node = self.rng.between(1, world.nodes);
        if world.variant.breaks_any_clock { node } else { self.cluster.within_minority(node) }
    }

    /// Cuts the power of all machines.
    pub(super) fn cut_all_power(&mut self) {
        (1..=self.cluster.world.nodes).for_each(|node| self.crash(node, End::PowerCut, OUTAGE_MS));
    }

    /// Resumes a paused process.
    pub(super) fn resume(&mut self, node: u64) {
        self.cluster.world.trace.line(format_args!("node {node} resumed"));
        if let Some(process) = self.cluster.running.get(&node) {
            process.gate.open();
        }
        self.cluster.world.network.pause(node, false);
    }

    async fn hand_over(&mut self) -> Option<String> {
        let shard = self.rng.below(u64::from(self.cluster.world.shards)) as usize;
        let leader = self.cluster.leader(shard)?;
        let to = self.rng.between(1, self.cluster.world.nodes);
        let replica = self.cluster.running.get(&leader)?.shards[shard].1.clone();
        if !replica.status().voters.contains_key(&to) {
            return None;
        }
        // Do not wait for the result: the replica may be stopped or paused.
        tokio::spawn(async move { replica.transfer_leadership(to).await });
        Some(format!("shard {shard}: {leader} to {to}"))
    }
}
