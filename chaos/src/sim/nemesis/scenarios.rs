//! Multi-step fault scenarios, which reach states that single faults do not.

use raft::disk::Fault as DiskFault;

use super::super::fault::Fault;
use super::super::node::End;
use super::links::both;
use super::{Nemesis, OUTAGE_MS, SOON_MS, Task};

/// Kinds of data loss and corruption.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Corruption {
    FlippedLogBit,
    /// Flips a bit near the end of the log.
    NewestLogBit,
    MisdirectedWrite,
    FlippedSnapshotBit,
    EmptyDisks,
}

impl Nemesis {
    pub(super) fn begin_scenario(&mut self, fault: Fault) -> Option<String> {
        match fault {
            Fault::DarkAfterAnswer => self.arm_power_cut(),
            Fault::Laggard => self.leave_behind(),
            Fault::ForgetfulMajority => self.let_a_majority_forget(),
            Fault::DeposedLeader => self.depose(),
            _ => None,
        }
    }

    fn arm_power_cut(&mut self) -> Option<String> {
        let all = self.rng.per_mille(600);
        let slow = self.rng.per_mille(500);
        let wait = self.rng.between(100, 1_500);
        if slow {
            let most = self.rng.between(20, 400);
            for machine in self.cluster.machines.values() {
                machine.spindle.slow((most / 2, most));
            }
            (1..=self.cluster.world.nodes)
                .for_each(|node| self.plan(wait * 3, Task::HealDisk(node)));
        }
        self.plan(wait, Task::ArmPowerCut { all });
        Some(format!("all: {all}, slow disks: {slow}"))
    }

    /// Fires the armed power cut just after a client received a reply.
    pub(super) fn on_reply(&mut self) {
        let Some(all) = self.armed_power_cut.take() else { return };
        self.cluster.world.trace.line(format_args!("power cut after a reply"));
        if all {
            return self.cut_all_power();
        }
        let answered = self.cluster.world.oracle.answered_last();
        if let Some(node) = answered.and_then(|shard| self.cluster.leader(shard.get() as usize)) {
            self.crash(node, End::PowerCut, OUTAGE_MS);
        }
    }

    /// Fires the armed fsync failure after a node received a snapshot but before it updates its
    /// log.
    pub(super) fn on_snapshot_received(&mut self, node: u64) {
        if self.armed_install_failure != Some(node) {
            return;
        }
        self.armed_install_failure = None;
        self.cluster.world.trace.line(format_args!("fsync armed to fail on {node} after snapshot"));
        if let Some(machine) = self.cluster.machines.get(&node) {
            machine.disk.inject(DiskFault::FailSync { after: 0 });
        }
    }

    fn leave_behind(&mut self) -> Option<String> {
        let node = self.victim()?;
        let away = self.rng.between(2_000, 8_000);
        let links = self.links_between(&[node]);
        self.cut(links, away);
        // Several snapshots are needed, because the log is purged only up to the previous one.
        for part in 1..=3 {
            self.plan(away * part / 3, Task::Snapshots);
        }
        // Interrupt the snapshot transfer at a random point, on the network or on disk.
        let resets = self.rng.below(4);
        for _ in 0..resets {
            let after = self.rng.below(400);
            self.plan(away + after, Task::ResetLinks(node));
        }
        let fails = self.rng.per_mille(400);
        if fails {
            self.plan(away / 2, Task::ArmInstallFailure(node));
        }
        Some(format!("{node} for {away} ms, then {resets} resets, failed fsync: {fails}"))
    }

    fn let_a_majority_forget(&mut self) -> Option<String> {
        let (_, leader) = self.shard_and_leader()?;
        if !self.cluster.can_bear_damage() {
            return None;
        }
        let others: Vec<u64> =
            (1..=self.cluster.world.nodes).filter(|node| *node != leader).collect();
        let (helpers, behind) = others.split_at(others.len() / 2);
        let apart = self.rng.between(500, 3_000);
        let links = self.links_between(behind);
        self.cut(links, apart);
        let helper = *self.rng.pick(helpers)?;
        let how = match self.rng.below(5) {
            0 | 1 => Corruption::EmptyDisks,
            2 => Corruption::MisdirectedWrite,
            _ => Corruption::NewestLogBit,
        };
        let first = apart.saturating_sub(self.rng.below(30));
        self.plan(first, Task::Corrupt(helper, how));
        let end = if self.rng.per_mille(500) { End::Kill } else { End::PowerCut };
        self.plan(first, Task::Crash(leader, end));
        Some(format!("{behind:?} isolated, then {helper} loses data ({how:?}), {leader} crashes"))
    }

    fn depose(&mut self) -> Option<String> {
        let (shard, deposed) = self.shard_and_leader()?;
        if self.cluster.world.nodes != 3 || !self.cluster.can_bear_damage() {
            return None;
        }
        let alone = self.rng.between(700, 2_500);
        let links = self.links_between(&[deposed]);
        self.cut(links, alone);
        self.plan(alone, Task::MeetDeposed { shard, deposed });
        Some(format!("shard {shard}: {deposed}"))
    }

    /// Isolates the new leader and wipes the node that voted for it.
    pub(super) fn meet_deposed(&mut self, shard: usize, deposed: u64) {
        let Some(successor) = self.cluster.leader(shard).filter(|node| *node != deposed) else {
            return;
        };
        // The remaining node of the three.
        let elector = 1 + 2 + 3 - deposed - successor;
        if self.corrupt(elector, Corruption::EmptyDisks, SOON_MS).is_none() {
            return;
        }
        let ms = self.rng.between(2_000, 6_000);
        let links = [both(successor, deposed), both(successor, elector)].concat();
        self.cut(links, ms);
    }

    fn shard_and_leader(&mut self) -> Option<(usize, u64)> {
        let shard = self.rng.below(u64::from(self.cluster.world.shards)) as usize;
        Some((shard, self.cluster.leader(shard)?))
    }
}
