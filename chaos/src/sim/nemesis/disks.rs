//! Disk faults.

use std::path::PathBuf;

use raft::disk::{Fault as DiskFault, SECTOR_BYTES};

use super::super::fault::Fault;
use super::super::node::End;
use super::story::Forgets;
use super::{Nemesis, OUTAGE_MS, RESTART_MS, Task};

/// First bytes of a batch in the log.
const BATCH_MAGIC: &[u8] = b"SGBT";

impl Nemesis {
    pub(super) fn harm_disk(&mut self, fault: Fault, ms: u64) -> Option<String> {
        let forgets = match fault {
            Fault::FlippedLogBit => Forgets::FlippedLogBit,
            Fault::MisdirectedWrite => Forgets::MisdirectedWrite,
            Fault::FlippedSnapshotBit => Forgets::FlippedSnapshotBit,
            Fault::EmptyDisks => Forgets::EmptyDisks,
            _ => return self.disturb_disk(fault, ms),
        };
        let node = self.victim()?;
        let outage = if forgets == Forgets::EmptyDisks { OUTAGE_MS } else { RESTART_MS };
        self.forget(node, forgets, outage)
    }

    /// Injects a disk fault that loses no data.
    fn disturb_disk(&mut self, fault: Fault, ms: u64) -> Option<String> {
        let node = self.victim()?;
        let machine = self.cluster.machines.get(&node)?;
        match fault {
            Fault::SlowDisk => {
                let most = self.chance.between(5, 400);
                machine.spindle.slow((most / 2, most));
                self.plan(ms, Task::MendDisk(node));
                Some(format!("{node}: up to {most} ms a flush"))
            }
            Fault::HungDisk => {
                machine.spindle.hang();
                self.plan(ms, Task::MendDisk(node));
                Some(format!("{node}"))
            }
            Fault::FullDisk => {
                machine.disk.set_capacity(Some(machine.disk.used()));
                self.plan(ms, Task::MendDisk(node));
                Some(format!("{node}"))
            }
            Fault::FailedFlush => {
                machine.disk.inject(DiskFault::FailSync { after: self.chance.below(20) });
                Some(format!("{node}"))
            }
            Fault::FailedSnapshotSync => {
                machine.trees.fail_syncs(1);
                Some(format!("{node}"))
            }
            _ => None,
        }
    }

    /// Kills a node and corrupts or erases its data. Skipped while any node is down or recovering.
    pub(super) fn forget(&mut self, node: u64, how: Forgets, outage: (u64, u64)) -> Option<String> {
        if !self.cluster.can_bear_damage() {
            return None;
        }
        self.crash(node, End::Kill, outage);
        let choice = self.chance.draw();
        let machine = self.cluster.machines.get_mut(&node)?;
        let segments = machine.segments();
        let what = match how {
            Forgets::FlippedLogBit => {
                let path = self.chance.pick(&segments)?;
                machine.disk.damage(path, |bytes| flip(bytes, choice, usize::MAX));
                path.display().to_string()
            }
            Forgets::NewestLogBit => {
                let has_records = |path: &&PathBuf| {
                    machine.disk.contents(path).is_some_and(|b| written(&b) > SECTOR_BYTES)
                };
                let path = segments.iter().rfind(has_records)?;
                let newest = self.chance.between(2, 16) as usize * SECTOR_BYTES;
                machine.disk.damage(path, |bytes| flip(bytes, choice, newest));
                path.display().to_string()
            }
            Forgets::MisdirectedWrite => {
                let path = self.chance.pick(&segments)?;
                machine.disk.damage(path, |bytes| misdirect(bytes, &mut self.chance));
                path.display().to_string()
            }
            Forgets::FlippedSnapshotBit => {
                let long = machine.long_records(self.cluster.world.shards);
                match long.is_empty() || self.chance.per_mille(500) {
                    true => machine.trees.damage(choice).then(|| "snapshots".to_owned())?,
                    false => {
                        let path = self.chance.pick(&long)?;
                        machine.disk.damage(path, |bytes| flip(bytes, choice, usize::MAX));
                        path.display().to_string()
                    }
                }
            }
            Forgets::EmptyDisks => {
                machine.replace_disks();
                "everything".to_owned()
            }
        };
        self.cluster.damaged(node);
        Some(format!("{node}: {what}"))
    }
}

/// File length without trailing zeros.
fn written(bytes: &[u8]) -> usize {
    bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1)
}

/// Flips a bit within the last `newest` written bytes. If the choice falls on zero padding, uses
/// the preceding non-zero byte.
fn flip(bytes: &mut [u8], choice: u64, newest: usize) {
    let end = written(bytes);
    let first = end.saturating_sub(newest);
    let bit = choice.checked_rem((end - first) as u64 * 8).unwrap_or(0) as usize;
    let place = bytes.iter().take(first + bit / 8 + 1).rposition(|byte| *byte != 0);
    if let Some(byte) = place.and_then(|place| bytes.get_mut(place)) {
        *byte ^= 1 << (bit % 8);
    }
}

/// Moves a few sectors to a random offset and zeroes their original location. The last sector,
/// which marks the end of the log, is not moved. The range starts at a batch, as real writes do; a
/// fragment would be indistinguishable from stale data in a recycled segment.
fn misdirect(bytes: &mut [u8], chance: &mut super::Chance) {
    let sectors = (written(bytes) / SECTOR_BYTES) as u64;
    let (count, room) = (chance.between(1, 4), bytes.len() as u64 / SECTOR_BYTES as u64);
    if sectors < count + 2 || room < count {
        return;
    }
    let place = |sector: u64| sector as usize * SECTOR_BYTES;
    let begins_batch = |sector: &u64| bytes[place(*sector)..].starts_with(BATCH_MAGIC);
    let batches: Vec<u64> = (1..sectors - count).filter(begins_batch).collect();
    let Some(from) = chance.pick(&batches).map(|sector| place(*sector)) else { return };
    let to = place(chance.below(room - count));
    let moved = from..from + place(count);
    let taken = bytes[moved.clone()].to_vec();
    bytes[moved].fill(0);
    bytes[to..to + taken.len()].copy_from_slice(&taken);
}
