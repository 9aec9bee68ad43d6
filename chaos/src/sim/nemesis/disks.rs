//! Disk faults.

use std::ops::RangeInclusive;
use std::path::PathBuf;

use raft::disk::{Fault as DiskFault, SECTOR_BYTES};

use super::super::fault::Fault;
use super::super::node::End;
use super::scenarios::Corruption;
use super::{Nemesis, OUTAGE_MS, RESTART_MS, Task};

/// First bytes of a batch in the log.
const BATCH_MAGIC: &[u8] = b"SGBT";

impl Nemesis {
    pub(super) fn inject_disk_fault(&mut self, fault: Fault, ms: u64) -> Option<String> {
        let corruption = match fault {
            Fault::FlippedLogBit => Corruption::FlippedLogBit,
            Fault::MisdirectedWrite => Corruption::MisdirectedWrite,
            Fault::FlippedSnapshotBit => Corruption::FlippedSnapshotBit,
            Fault::EmptyDisks => Corruption::EmptyDisks,
            _ => return self.disturb_disk(fault, ms),
        };
        let node = self.victim()?;
        let outage = if corruption == Corruption::EmptyDisks { OUTAGE_MS } else { RESTART_MS };
        self.corrupt(node, corruption, outage)
    }

    /// Injects a disk fault that loses no data.
    fn disturb_disk(&mut self, fault: Fault, ms: u64) -> Option<String> {
        let node = self.victim()?;
        let machine = self.cluster.machines.get(&node)?;
        match fault {
            Fault::SlowDisk => {
                let most = self.rng.between(5, 400);
                machine.spindle.slow((most / 2, most));
                self.plan(ms, Task::HealDisk(node));
                Some(format!("{node}: up to {most} ms per fsync"))
            }
            Fault::HungDisk => {
                machine.spindle.hang();
                self.plan(ms, Task::HealDisk(node));
                Some(format!("{node}"))
            }
            Fault::FullDisk => {
                machine.disk.set_capacity(Some(machine.disk.used()));
                self.plan(ms, Task::HealDisk(node));
                Some(format!("{node}"))
            }
            Fault::FailedFlush => {
                machine.disk.inject(DiskFault::FailSync { after: self.rng.below(20) });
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
    pub(super) fn corrupt(
        &mut self,
        node: u64,
        how: Corruption,
        outage: RangeInclusive<u64>,
    ) -> Option<String> {
        if !self.cluster.can_bear_damage() {
            return None;
        }
        self.crash(node, End::Kill, outage);
        let choice = self.rng.draw();
        let machine = self.cluster.machines.get_mut(&node)?;
        let segments = machine.segments();
        let what = match how {
            Corruption::FlippedLogBit => {
                let path = self.rng.pick(&segments)?;
                machine.disk.damage(path, |bytes| flip(bytes, choice, usize::MAX));
                path.display().to_string()
            }
            Corruption::NewestLogBit => {
                let has_records = |path: &&PathBuf| {
                    machine.disk.contents(path).is_some_and(|b| written(&b) > SECTOR_BYTES)
                };
                let path = segments.iter().rfind(has_records)?;
                let newest = self.rng.between(2, 16) as usize * SECTOR_BYTES;
                machine.disk.damage(path, |bytes| flip(bytes, choice, newest));
                path.display().to_string()
            }
            Corruption::MisdirectedWrite => {
                let path = self.rng.pick(&segments)?;
                machine.disk.damage(path, |bytes| misdirect(bytes, &mut self.rng));
                path.display().to_string()
            }
            Corruption::FlippedSnapshotBit => {
                let long = machine.long_records(self.cluster.world.shards);
                match long.is_empty() || self.rng.per_mille(500) {
                    true => machine.trees.damage(choice).then(|| "snapshots".to_owned())?,
                    false => {
                        let path = self.rng.pick(&long)?;
                        machine.disk.damage(path, |bytes| flip(bytes, choice, usize::MAX));
                        path.display().to_string()
                    }
                }
            }
            Corruption::EmptyDisks => {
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
fn misdirect(bytes: &mut [u8], rng: &mut super::SeededRng) {
    let sectors = (written(bytes) / SECTOR_BYTES) as u64;
    let count = rng.between(1, 4);
    let room = bytes.len() as u64 / SECTOR_BYTES as u64;
    if sectors < count + 2 || room < count {
        return;
    }
    let place = |sector: u64| sector as usize * SECTOR_BYTES;
    let begins_batch = |sector: &u64| bytes[place(*sector)..].starts_with(BATCH_MAGIC);
    let batches: Vec<u64> = (1..sectors - count).filter(begins_batch).collect();
    let Some(from) = rng.pick(&batches).map(|sector| place(*sector)) else { return };
    let to = place(rng.below(room - count));
    let moved = from..from + place(count);
    let taken = bytes[moved.clone()].to_vec();
    bytes[moved].fill(0);
    bytes[to..to + taken.len()].copy_from_slice(&taken);
}
