//! Incremental snapshots of a shard, and restoring from them.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use mutants::{Mutant, planted};
use raft::snapshot::{MAX_PARTS, SnapshotError, SnapshotWriter};

use super::Shard;
use crate::limits::{
    SNAPSHOT_PATIENCE_BYTES, SNAPSHOT_PAUSE_MS_PER_MIB, SNAPSHOT_STEP_BYTES, SNAPSHOT_STEP_RECORDS,
    SNAPSHOT_STEP_TRIPS,
};
use crate::log::machine::{Restored, RestoredTrip};
use crate::seat_map::limits::MAX_PAGES;
use crate::seat_map::{PagesToWrite, codec};
use crate::trips::directory::{Cell, Directory, Slot};
use crate::trips::record;
use crate::trips::trip::Recorded;

const _: () = assert!(MAX_PAGES <= MAX_PARTS, "a record can have all pages of its trip");

/// A record that has changed.
#[derive(Default)]
pub(crate) struct Changed {
    key: Vec<u8>,
    /// `None` deletes the record.
    value: Option<Vec<u8>>,
    /// Pages reused from the previous snapshot.
    kept: Range<u64>,
    /// Pages that are new, or have changed.
    pages: Vec<(u64, Vec<u8>)>,
}

impl Changed {
    fn new(key: Vec<u8>, value: Vec<u8>) -> Self {
        Self { key, value: Some(value), ..Self::default() }
    }

    fn bytes(&self) -> usize {
        let values = self.pages.iter().map(|(_, page)| page).chain(&self.value);
        values.map(Vec::len).sum()
    }

    pub(crate) fn write(&self, writer: &mut SnapshotWriter) -> Result<(), SnapshotError> {
        let Some(value) = &self.value else { return writer.remove(&self.key) };
        writer.put_parts(&self.pages)?;
        writer.put_and_keep(&self.key, value, self.kept.clone())
    }
}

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

impl Shard {
    /// Returns the next records that changed since the previous snapshot. Apply continues between
    /// steps; a record that changes again is also written to the next snapshot.
    pub(super) fn take_records(&mut self, from: u32) -> RecordStep {
        let mut records = Vec::new();
        if from == 0 {
            self.snapshot_throttle = SnapshotThrottle::default();
        }
        let trips = self.directory.cells().len();
        let mut number = from as usize;
        let end = trips.min(number + SNAPSHOT_STEP_TRIPS);
        let mut bytes = 0;
        while number < end && records.len() < SNAPSHOT_STEP_RECORDS && bytes < SNAPSHOT_STEP_BYTES {
            let at = u32::try_from(number).expect("a directory has fewer than 2^32 trips");
            let before = records.len();
            self.take_trip(at, &mut records);
            bytes += records[before..].iter().map(Changed::bytes).sum::<usize>();
            number += 1;
        }
        if number < trips {
            let next = u32::try_from(number).expect("a directory has fewer than 2^32 trips");
            let pause = self.snapshot_throttle.pause(bytes);
            return RecordStep { records, next: Some(next), pause };
        }
        // The cluster version and the layouts come last, so that they cover every trip above.
        let shard = record::encode_shard(self.clock.newest(), self.version);
        records.push(Changed::new(record::SHARD_KEY.to_vec(), shard));
        for (layout, recorded) in self.directory.layouts.iter_mut() {
            if *recorded != Recorded::Yes {
                *recorded = Recorded::Writing;
                let value = record::encode_layout(layout);
                records.push(Changed::new(record::layout_key(layout.digest()), value));
            }
        }
        RecordStep { records, next: None, pause: Duration::ZERO }
    }

    /// Collects a changed trip's record and its new idempotency pages.
    fn take_trip(&mut self, number: u32, records: &mut Vec<Changed>) {
        let Cell { id, slot, .. } = self.directory.cell_mut(number);
        match slot {
            Slot::Active(trip) if trip.recorded != Recorded::Yes => {
                trip.recorded = Recorded::Writing;
                let PagesToWrite { keep: kept, write, remove } = trip.take_pages();
                if !(planted(Mutant::SkipsATripInSnapshots) && number % 3 == 1) {
                    let page = |page| (page, codec::encode_page(trip.map(), page));
                    let pages = write.into_iter().map(page).collect();
                    let (key, value) = (record::trip_key(id), record::encode_trip(trip.map()));
                    records.push(Changed { key, value: Some(value), kept, pages });
                }
                let removed =
                    |page| Changed { key: record::page_key(id, page), ..Changed::default() };
                records.extend(remove.map(removed));
            }
            Slot::Fenced(why, recorded) if *recorded != Recorded::Yes => {
                *recorded = Recorded::Writing;
                records.push(Changed::new(record::trip_key(id), record::encode_fenced(why)));
            }
            _ => return,
        }
        self.writing.push(number);
    }

    pub(super) fn snapshot_done(&mut self, committed: bool) {
        let becomes = if committed { Recorded::Yes } else { Recorded::No };
        let settle = |recorded: &mut Recorded| {
            if *recorded == Recorded::Writing {
                *recorded = becomes;
            }
        };
        for number in self.writing.drain(..) {
            match &mut self.directory.cell_mut(number).slot {
                Slot::Active(trip) => trip.snapshot_done(committed),
                Slot::Fenced(_, recorded) => settle(recorded),
                Slot::Passive(_) => {}
            }
        }
        self.directory.layouts.iter_mut().for_each(|(_, recorded)| settle(recorded));
    }

    /// Replaces the shard's state with a snapshot.
    pub(super) fn restore(&mut self, restored: Restored) {
        self.directory = Directory::new(self.directory.snapshots().clone());
        self.expiry = Default::default();
        self.watched.clear();
        self.passivation_from = 0;
        self.writing.clear();
        self.audits.restart(restored.upto);
        self.activate_version(restored.version);
        self.clock.observe(restored.newest, false);
        for layout in restored.layouts {
            self.directory.layouts.restored(Arc::clone(&layout));
        }
        for (id, trip) in restored.trips {
            match trip {
                RestoredTrip::Passive(passive) => {
                    self.directory.add(id, Slot::Passive(Box::new(passive)));
                }
                RestoredTrip::Fenced(why) => {
                    self.directory.add(id, Slot::Fenced(why, Recorded::Yes));
                }
                RestoredTrip::Active(mut trip) => {
                    let deadline = trip.map().next_deadline();
                    let number = u32::try_from(self.directory.cells().len())
                        .expect("a directory has fewer than 2^32 trips");
                    if let Some(deadline) = deadline {
                        self.expiry.register(number, &mut trip.registered, deadline);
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
    fn a_snapshot_pauses_while_others_have_something_to_do_and_not_for_ever() {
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
