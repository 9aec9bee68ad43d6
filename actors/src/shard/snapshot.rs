//! Incremental snapshots of a shard, and restoring from them.

use std::time::Duration;

use mutants::{Mutant, hook, planted};
use raft::snapshot::MAX_PARTS;

use super::Shard;
use super::progress::Applied;
use super::restored::{Restored, RestoredTrip};
use crate::feed::Groups;
use crate::ids::Timestamp;
use crate::limits::{
    SNAPSHOT_PATIENCE_BYTES, SNAPSHOT_PAUSE_MS_PER_MIB, SNAPSHOT_STEP_BYTES, SNAPSHOT_STEP_TRIPS,
};
use crate::log::outage::GapTotals;
use crate::seat_map::limits::MAX_PAGES;
use crate::seat_map::{ClusterVersion, PagesToWrite, codec, gate};
use crate::storage::changed::Changed;
use crate::trips::directory::{Cell, Directory, Slot};
use crate::trips::record::{self, ShardRecord};
use crate::trips::trip::Recorded;

const _: () = assert!(MAX_PAGES <= MAX_PARTS, "a record can have all pages of its trip");

/// A batch of changed records and the cursor for the next step.
pub(crate) struct RecordStep {
    pub(crate) records: Vec<Changed>,
    pub(crate) next: Option<u32>,
    /// Delay before the next step.
    pub(crate) pause: Duration,
}

/// Slows a snapshot down while the shard is applying entries.
#[derive(Default)]
pub(super) struct SnapshotThrottle {
    /// Entry bytes applied since the snapshot started.
    pub(super) bytes: usize,
    /// The value of `bytes` at the previous step.
    seen: usize,
}

impl SnapshotThrottle {
    /// The pause after a step that wrote `step_bytes`.
    fn pause(&mut self, step_bytes: usize) -> Duration {
        let idle = std::mem::replace(&mut self.seen, self.bytes) == self.bytes;
        if idle || self.bytes > SNAPSHOT_PATIENCE_BYTES {
            return Duration::ZERO;
        }
        Duration::from_millis(SNAPSHOT_PAUSE_MS_PER_MIB).mul_f64(step_bytes as f64 / MIB)
    }
}

const MIB: f64 = 1_048_576.0;

/// What the snapshot that is being written has taken so far. Empty between snapshots.
#[derive(Default)]
pub(super) struct SnapshotWriter {
    /// Reset at the start of each snapshot.
    pub(super) throttle: SnapshotThrottle,
    /// The trips that it has taken.
    writing: Vec<u32>,
    /// How many of the directory's removed trips it has deleted.
    removals_written: usize,
}

impl SnapshotWriter {
    /// Collects the removals, and the changed trips from number `from` on.
    fn take_trips(
        &mut self,
        directory: &mut Directory,
        from: u32,
        max_records: usize,
    ) -> RecordStep {
        let mut records = Vec::new();
        if from == 0 {
            self.throttle = SnapshotThrottle::default();
            directory.is_snapshotting = true;
        }
        // Removals come first, because their ids may have been opened again.
        let removed = directory.removed[self.removals_written..]
            .iter()
            .filter(|_| !planted(Mutant::KeepsDeletedTrips));
        let mut step: Vec<_> = removed.map(|id| Changed::removal(record::trip_key(id))).collect();
        self.removals_written = directory.removed.len();
        let trips = directory.cells().len();
        let mut number = from as usize;
        let end = trips.min(number + SNAPSHOT_STEP_TRIPS);
        let mut bytes = 0;
        while number < end && records.len() < max_records && bytes < SNAPSHOT_STEP_BYTES {
            let at = u32::try_from(number).expect("a directory has fewer than 2^32 trips");
            let before = records.len();
            self.take_trip(directory, at, &mut records);
            bytes += records[before..].iter().map(Changed::bytes).sum::<usize>();
            number += 1;
        }
        step.append(&mut records);
        if number < trips {
            let next = u32::try_from(number).expect("a directory has fewer than 2^32 trips");
            let pause = self.throttle.pause(bytes);
            return RecordStep { records: step, next: Some(next), pause };
        }
        RecordStep { records: step, next: None, pause: Duration::ZERO }
    }

    /// Collects a changed trip's record and its new idempotency pages. While the store is damaged,
    /// every active trip is written, which replaces its record if that is among the damage.
    fn take_trip(&mut self, directory: &mut Directory, number: u32, records: &mut Vec<Changed>) {
        let is_damaged = directory.snapshots().is_damaged();
        let Cell { id, slot, .. } = directory.cell_mut(number);
        match slot {
            Slot::Active(trip) if is_damaged || trip.recorded != Recorded::Yes => {
                trip.recorded = Recorded::Writing;
                let PagesToWrite { keep: mut kept, mut write, remove } = trip.take_pages();
                // The stored pages may be among the damage, and the trip has them all in memory.
                if is_damaged {
                    kept = 0..0;
                    write = trip.map().sealed_pages().collect();
                }
                let page = |page| (page, codec::encode_page(trip.map(), page));
                let pages = write.into_iter().map(page).collect();
                let key = record::trip_key(id);
                let value = record::encode_trip(trip.map());
                records.push(Changed::new(key, value).with_pages(kept, pages));
                hook!(super::planted::skip_trip(number, records));
                records.extend(remove.map(|page| Changed::removal(record::page_key(id, page))));
            }
            Slot::Fenced(why, recorded) if *recorded != Recorded::Yes => {
                *recorded = Recorded::Writing;
                records.push(Changed::new(record::trip_key(id), record::encode_fenced(why)));
            }
            _ => return,
        }
        directory.measure(number);
        self.writing.push(number);
    }

    /// Marks what was taken as stored, or as changed again if the snapshot was aborted.
    fn finish(&mut self, directory: &mut Directory, committed: bool) {
        let becomes = if committed { Recorded::Yes } else { Recorded::No };
        let settle = |recorded: &mut Recorded| {
            if *recorded == Recorded::Writing {
                *recorded = becomes;
            }
        };
        for number in self.writing.drain(..) {
            match &mut directory.cell_mut(number).slot {
                Slot::Active(trip) => trip.snapshot_done(committed),
                Slot::Fenced(_, recorded) => settle(recorded),
                Slot::Passive(_) | Slot::Vacant => {}
            }
        }
        directory.layouts.in_memory().for_each(|(_, recorded)| settle(recorded));
        let written = std::mem::take(&mut self.removals_written);
        if committed {
            directory.removed.drain(..written);
        }
        directory.is_snapshotting = false;
    }

    /// Forgets the trips, after their directory has been replaced.
    fn forget_trips(&mut self) {
        self.writing.clear();
        self.removals_written = 0;
    }
}

impl Shard {
    /// Returns the next records that changed since the previous snapshot. Apply continues between
    /// steps; a record that changes again is also written to the next snapshot.
    pub(super) fn take_records(&mut self, from: u32, max_records: usize) -> RecordStep {
        let mut step = self.snapshot.take_trips(&mut self.directory, from, max_records);
        if step.next.is_none() {
            self.take_shard_records(&mut step.records);
        }
        step
    }

    pub(super) fn snapshot_done(&mut self, committed: bool) {
        self.snapshot.finish(&mut self.directory, committed);
        self.upkeep.passivation.snapshot_done();
        self.upkeep.unused_layouts.snapshot_done(committed);
        self.changes.feed.pages.snapshot_done(committed);
        self.directory.spill.lock().snapshot_done(committed);
        self.enforce_retention();
    }

    /// Collects everything but the trips. It comes last and in one step, so that it is at least as
    /// new as every trip record.
    fn take_shard_records(&mut self, records: &mut Vec<Changed>) {
        let mut shard = ShardRecord::new(self.progress.applied.at, self.progress.version);
        shard.history = self.progress.history.stored();
        shard.feed_gaps.clone_from(&self.changes.feed.gaps.0);
        shard.feed_end_offset = self.changes.feed.end_offset();
        shard.jump_wait_ms = self.clock.wait_ms();
        if self.progress.version.has(gate::ENTRY_SETTINGS) {
            shard.applied_index = self.progress.applied.index;
            shard.outage_ms = self.progress.applied.gaps.outage_ms;
            shard.retention_lag = self.progress.applied.gaps.retention_lag.stored();
            shard.feed_complete_after_ms = self.changes.feed.complete_after.as_unix_ms();
            shard.groups = self.changes.groups.to_vec();
        }
        if self.progress.version.has(gate::LOST_POSITIONS) {
            shard.lost_positions.clone_from(&self.progress.lost_positions);
        }
        shard.unused_layouts = self.take_layout_records(records);
        records.push(Changed::new(record::SHARD_KEY.to_vec(), record::encode_shard(&shard)));
        self.changes.feed.take_records(records);
        self.directory.spill.lock().take_records(records);
    }

    /// Replaces the shard's state with a snapshot.
    pub(super) fn restore(&mut self, restored: Restored) {
        self.directory = Directory::new(self.directory.snapshots().clone(), restored.spill);
        self.directory.index = restored.index;
        self.upkeep.expiry.deadlines = Default::default();
        self.readers.forget_watched();
        self.upkeep.passivation.restart_scan();
        self.snapshot.forget_trips();
        let shard = restored.shard;
        self.progress.applied = Applied {
            index: shard.applied_index,
            at: shard.log_time(),
            gaps: GapTotals {
                outage_ms: shard.outage_ms,
                retention_lag: shard.retention_lag.unwrap_or_default(),
            },
        };
        self.progress.history = shard.history.unwrap_or_default();
        self.progress.replayed_index = restored.manifest_index;
        self.progress.lost_positions.clone_from(&shard.lost_positions);
        self.publish_position();
        let upto = restored.upto.saturating_sub(self.progress.history.skipped);
        self.upkeep.audits.restart(upto.max(shard.applied_index));
        let version = ClusterVersion::new(shard.cluster_version).unwrap_or_default();
        self.activate_version(version);
        self.clock.observe(shard.log_time(), false);
        self.clock.resume_wait(shard.jump_wait_ms);
        self.changes.feed = restored.feed;
        let complete_after = if version.has(gate::CHANGE_FEED) {
            shard.feed_complete_after_ms
        } else {
            shard.log_time_ms
        };
        self.changes.feed.resume(shard.feed_end_offset, Timestamp::from_unix_ms(complete_after));
        self.changes.feed.gaps.0 = shard.feed_gaps;
        self.publish_feed_end();
        self.changes.groups = Groups::restored(shard.groups);
        self.upkeep.unused_layouts = Default::default();
        for (digest, layout) in restored.layouts {
            self.directory.layouts.restored(digest, layout);
        }
        shard.unused_layouts.into_iter().for_each(|it| self.directory.layouts.mark_unused(it));
        for (id, trip) in restored.trips {
            match trip {
                RestoredTrip::Passive(passive, layouts) => {
                    let number = self.directory.add(id, Slot::Passive(Box::new(passive.into())));
                    self.directory.layout_users.is_incomplete |= layouts.is_none();
                    self.directory.layout_users.set(number, layouts.unwrap_or_default());
                }
                RestoredTrip::LeftOut(passive) => self.add_left_out(id, passive),
                RestoredTrip::Fenced(why) => {
                    self.directory.add(id, Slot::Fenced(why, Recorded::Yes));
                }
                RestoredTrip::Active(mut trip) => {
                    let deadline = trip.map().next_deadline();
                    let number = self.directory.next_number();
                    if let Some(deadline) = deadline {
                        self.upkeep.expiry.deadlines.register(
                            number,
                            &mut trip.registered,
                            deadline,
                        );
                    }
                    self.directory.add(id, Slot::Active(trip));
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snapshot_pauses_under_load_up_to_a_limit() {
        let mut snapshot_throttle = SnapshotThrottle::default();
        let step = SNAPSHOT_STEP_BYTES;
        assert_eq!(snapshot_throttle.pause(step), Duration::ZERO, "the shard is idle");
        snapshot_throttle.bytes += 1;
        let quarter = Duration::from_micros(SNAPSHOT_PAUSE_MS_PER_MIB * 1_000 / 4);
        assert_eq!(snapshot_throttle.pause(step), quarter);
        assert_eq!(snapshot_throttle.pause(step), Duration::ZERO, "nothing came since");
        snapshot_throttle.bytes += SNAPSHOT_PATIENCE_BYTES;
        assert_eq!(snapshot_throttle.pause(step), Duration::ZERO, "enough has come since it began");
    }
}
