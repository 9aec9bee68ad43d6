//! Rollback of a batch, at a cost that depends on the batch and not on the trip.

use proto::ids::{HoldId, LogPosition};

use super::map::SeatMap;
use crate::seat_map::model::Record;

/// Everything that the commands of a batch can change. The idempotency log saves its own pages.
pub(in crate::seat_map) struct Savepoint {
    ids: Vec<HoldId>,
    /// Those of `ids` that were live.
    records: Vec<Record>,
    version: u64,
    last_change: u64,
    next_change: u64,
    decided_at: LogPosition,
    frozen: bool,
    closed: bool,
}

impl SeatMap {
    /// Begins changes that end with [`SeatMap::commit`] or [`SeatMap::roll_back`]. They may create,
    /// change or end only the records with these ids.
    pub(in crate::seat_map) fn savepoint(&mut self, mut ids: Vec<HoldId>) -> Savepoint {
        ids.sort_unstable();
        ids.dedup();
        self.registry.idempotency_mut().begin_undo();
        let live = ids.iter().filter_map(|&id| self.registry.live_slot(id));
        Savepoint {
            records: live.map(|slot| self.registry.record(slot).clone()).collect(),
            ids,
            version: self.version,
            last_change: self.last_change,
            next_change: self.journal.next_number(),
            decided_at: self.decided_at,
            frozen: self.frozen,
            closed: self.closed,
        }
    }

    pub(in crate::seat_map) fn commit(&mut self, _: Savepoint) {
        self.registry.idempotency_mut().discard_undo();
    }

    pub(in crate::seat_map) fn roll_back(&mut self, saved: Savepoint) {
        for id in saved.ids {
            let Some(slot) = self.registry.live_slot(id) else { continue };
            self.free_places(slot, &self.registry.record(slot).places.clone());
            if self.deadlines.get(slot).is_some() {
                self.deadlines.remove(slot);
            }
            self.registry.remove(slot);
            self.forget_displaced(id);
        }
        self.registry.undo_idempotency();
        saved.records.into_iter().for_each(|record| self.restore_record(record));
        self.journal.forget_from(saved.next_change);
        self.version = saved.version;
        self.last_change = saved.last_change;
        self.decided_at = saved.decided_at;
        self.frozen = saved.frozen;
        self.closed = saved.closed;
        if let Some(waitlist) = &mut self.waitlist {
            waitlist.mark_scanned();
        }
        // The index may have been emptied and filled again, which loses a seating that is overdue.
        self.schedule_seating();
    }

    /// Adds a live record whose places are free, without a change record.
    pub(in crate::seat_map) fn restore_record(&mut self, record: Record) {
        let places = record.places.clone();
        let deadline = record.timer();
        let slot = self.registry.insert(record);
        self.take_places(slot, &places);
        if self.registry.record(slot).sold_ride().is_some() {
            self.note_ride(slot);
        }
        if let Some(deadline) = deadline {
            self.deadlines.insert(slot, deadline);
        }
    }
}
