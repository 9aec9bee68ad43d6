//! Group commit: writes queued ops as one batch, syncs once and runs the callbacks.

use super::batch::{self, BatchBuffer};
use super::disk_state::DiskState;
use super::error::{Damage, FlushFailed, WalError};
use super::format;
use super::index::Flushed;
use super::limits::{MAX_BATCH_BYTES, SEGMENT_HEADER_BYTES, whole_sectors};
use super::op::{Done, GroupId, Op};
use super::pool::Preparer;
use super::record::{Kind, Record};
use super::recovery::Opened;
use super::segment::Segment;
use super::shared::{Shared, Submission, Work};
use crate::disk::{Disk, LockGuard};
use mutants::{Mutant, planted};
use std::path::Path;
use std::sync::Arc;

/// The writer's state: where the log ends, and the batch that is being filled.
pub(super) struct Writer {
    shared: Arc<Shared>,
    disk: Arc<dyn Disk>,
    preparer: Preparer,
    /// The state of all groups, including the current batch.
    disk_state: DiskState,
    active: Arc<Segment>,
    /// Where in the active segment the next batch begins.
    end: usize,
    /// The number of the next batch.
    number: u64,
    batch: BatchBuffer,
    /// The entries in the batch.
    entries: Vec<Flushed>,
    /// Callbacks for the current batch.
    waiting: Vec<Waiting>,
    /// The batch may have freed old segments.
    frees: bool,
    /// The batch is the first of its segment.
    begins_segment: bool,
    /// A mark follows the last batch.
    marked: bool,
    _lock: LockGuard,
}

/// The directory of a log, locked against other processes.
pub(super) struct LockedDirectory<'a> {
    pub(super) disk: Arc<dyn Disk>,
    pub(super) path: &'a Path,
    /// See [`super::Options::owner`].
    pub(super) owner: u64,
    pub(super) lock: LockGuard,
}

/// A callback waiting for the batch to be synced.
struct Waiting {
    done: Done,
    /// Bytes counted against the queue limit.
    bytes: usize,
    /// The result to report if the flush succeeds.
    result: Result<(), FlushFailed>,
}

impl Writer {
    /// Continues an opened log, or begins a new one.
    pub(super) fn new(
        opened: Opened,
        shared: Arc<Shared>,
        mut preparer: Preparer,
        dir: LockedDirectory<'_>,
    ) -> Result<Self, WalError> {
        let LockedDirectory { disk, path, owner, lock } = dir;
        let is_new = opened.segments.is_empty();
        let active = match opened.segments.last() {
            Some(active) => active.clone(),
            None => preparer.take(1)?,
        };
        let mut writer = Self {
            shared,
            disk,
            preparer,
            disk_state: opened.disk_state,
            active,
            end: opened.end,
            number: opened.next_batch,
            batch: BatchBuffer::default(),
            entries: Vec::new(),
            waiting: Vec::new(),
            frees: true,
            begins_segment: false,
            marked: !is_new,
            _lock: lock,
        };
        writer.shared.state.lock().stats.position = writer.position();
        if is_new {
            writer.begin_segment();
            writer.write_batch()?;
            format::write(&*writer.disk, path, owner, writer.shared.layout)?;
        }
        writer.preparer.request(writer.active.sequence + 1);
        writer.recycle();
        Ok(writer)
    }

    /// Flushes everything queued and returns whether there was work.
    pub(super) fn step(&mut self) -> bool {
        let mut state = self.shared.state.lock();
        let queue = std::mem::take(&mut state.queue);
        state.flushing_since = state.queued_at.take();
        let failure = state.failure.clone();
        drop(state);
        if queue.is_empty() {
            return false;
        }
        let mut queue = queue.into_iter();
        if let Some(failure) = failure {
            self.fail_pending(&failure, queue);
        } else if let Err(error) =
            queue.try_for_each(|it| self.put(it)).and_then(|()| guarded(|| self.flush()))
        {
            self.stop(error, queue);
        }
        self.shared.state.lock().flushing_since = None;
        true
    }

    /// Writes what is still queued, and a mark, so that the next start knows that everything was
    /// flushed.
    pub(super) fn finish(mut self) {
        while self.step() {}
        self.mark();
        if self.shared.state.lock().failure.is_none() {
            let Segment { file, path, .. } = &*self.active;
            or_stop(&self.shared, || file.sync_data().map_err(WalError::io("flush", path)));
        }
        self.shared.state.lock().segments.clear();
    }

    /// Adds a submission to the batch, flushing whenever the batch is full.
    fn put(&mut self, submission: Submission) -> Result<(), WalError> {
        let Submission { group, work, first_serial, bytes, done } = submission;
        let (result, put) = match work {
            Work::Ops(ops) => {
                let mut numbered = (first_serial..).zip(&ops);
                let put = || numbered.try_for_each(|(serial, op)| self.put_op(group, op, serial));
                (Ok(()), guarded(put))
            }
            Work::Remove => (Ok(()), guarded(|| self.put_removal(group))),
            Work::Probe => (Ok(()), guarded(|| self.probe())),
            Work::Roll => (Ok(()), guarded(|| self.roll_past_damage())),
            Work::Fail(failed) => (Err(failed), Ok(())),
        };
        self.waiting.push(Waiting { done, bytes, result });
        put
    }

    fn put_op(&mut self, group: GroupId, op: &Op, serial: u64) -> Result<(), WalError> {
        self.make_room(op.record_bytes())?;
        let at = self.batch.push(self.active.seed, &Record::of(group, op));
        let offset = (self.end + at) as u32;
        match op {
            Op::Entry { index, .. } => {
                self.entries.push(Flushed { group, index: *index, serial, offset });
            }
            Op::TruncateFrom { .. } | Op::PurgeTo { .. } => self.frees = true,
            Op::Meta { .. } => {}
        }
        // Should not fail: the index validated the same ops in the same order.
        self.disk_state.apply(group, op, self.active.sequence).map_err(|refusal| {
            self.active.damaged(offset as usize, Damage::OutOfOrder { group, refusal })
        })
    }

    fn put_removal(&mut self, group: GroupId) -> Result<(), WalError> {
        let record = Record::bare(Kind::Remove, group, 0);
        self.make_room(record.disk_bytes())?;
        self.batch.push(self.active.seed, &record);
        self.disk_state.remove(group);
        self.frees = true;
        Ok(())
    }

    /// Makes room for a record by flushing the batch, rolling to the next segment, or both.
    fn make_room(&mut self, record_bytes: usize) -> Result<(), WalError> {
        let end = self.shared.layout.end();
        let fits = |end_of_batch: usize, batch: &BatchBuffer| {
            end_of_batch + whole_sectors(batch.len() + record_bytes) <= end
        };
        if !self.batch.is_empty()
            && (!fits(self.end, &self.batch) || self.batch.len() + record_bytes > MAX_BATCH_BYTES)
        {
            self.flush()?;
        }
        if !fits(self.end, &self.batch) {
            self.roll()?;
            assert!(fits(self.end, &self.batch), "a record takes less than half a segment");
        }
        Ok(())
    }

    /// Moves on to the next segment. The batch must be empty.
    fn roll(&mut self) -> Result<(), WalError> {
        self.active = self.preparer.take(self.active.sequence + 1)?;
        self.end = SEGMENT_HEADER_BYTES;
        self.marked = false;
        self.begin_segment();
        Ok(())
    }

    /// The active segment is never recycled, so the writer must leave a damaged one.
    fn roll_past_damage(&mut self) -> Result<(), WalError> {
        let damaged = self.shared.state.lock().damaged_segment;
        while self.active.sequence <= damaged {
            self.flush()?;
            self.roll()?;
            self.frees = true;
        }
        Ok(())
    }

    /// Starts a segment with a checkpoint, so that older segments are needed only for their
    /// entries.
    fn begin_segment(&mut self) {
        let seed = self.active.seed;
        let batch = &mut self.batch;
        debug_assert!(batch.is_empty(), "the checkpoint is the first of its batch");
        self.disk_state.checkpoint(|record| {
            batch.push(seed, record);
        });
        self.begins_segment = true;
        let mut state = self.shared.state.lock();
        state.segments.insert(self.active.sequence, self.active.clone());
    }

    /// Writes and syncs the batch, then runs its callbacks.
    fn flush(&mut self) -> Result<(), WalError> {
        if !self.batch.is_empty() {
            self.write_batch()?;
        }
        let waiting = std::mem::take(&mut self.waiting);
        self.shared.release(waiting.iter().map(|waiting| waiting.bytes).sum());
        for Waiting { done, result, .. } in waiting {
            run_callback(&self.shared, done, result);
        }
        if self.frees {
            self.recycle();
        }
        if std::mem::take(&mut self.begins_segment) {
            // Must follow the sync: recovery takes the next segment's existence as proof of it.
            self.preparer.request(self.active.sequence + 1);
        }
        Ok(())
    }

    /// Writes and syncs the batch.
    fn write_batch(&mut self) -> Result<(), WalError> {
        let segment = &self.active;
        let records = u64::from(self.batch.records());
        let bytes = self.batch.seal(segment.seed, segment.sequence, self.number, self.end as u32);
        let written = bytes.len();
        assert!(self.end + written <= self.shared.layout.end(), "a batch ends before the mark");
        let began = self.disk.monotonic();
        let result = segment.file.write_at(bytes, self.end as u64);
        result.map_err(WalError::io("write", &segment.path))?;
        if !planted(Mutant::SkipsTheFlush) {
            segment.file.sync_data().map_err(WalError::io("flush", &segment.path))?;
        }
        let took = self.disk.monotonic().saturating_sub(began);
        self.batch.clear();
        self.end += written;
        self.number += 1;
        self.marked = false;
        let position = self.position();
        let mut state = self.shared.state.lock();
        state.index.flushed(segment.sequence, &self.entries);
        state.stats.flushed(written as u64, records, took);
        state.stats.position = position;
        self.entries.clear();
        Ok(())
    }

    /// Where the log ends: see [`WalStats::position`](super::WalStats::position).
    fn position(&self) -> u64 {
        let segments_before = self.active.sequence - 1;
        segments_before * u64::from(self.shared.layout.segment_bytes) + self.end as u64
    }

    /// Recycles the leading segments that have no live entries.
    fn recycle(&mut self) {
        self.frees = false;
        let oldest = self.disk_state.oldest().map_or(self.active.sequence, |(segment, _)| segment);
        let mut state = self.shared.state.lock();
        let kept = state.segments.split_off(&oldest);
        let free = std::mem::replace(&mut state.segments, kept);
        state.stats.segments_recycled += free.len() as u64;
        drop(state);
        free.into_values().for_each(|segment| self.preparer.recycle(segment));
        self.shared.clear_damage();
    }

    /// Writes a mark when idle. It is not synced: without it, recovery merely treats the last batch
    /// as possibly torn.
    pub(super) fn mark(&mut self) {
        if self.marked || self.shared.state.lock().failure.is_some() {
            return;
        }
        self.marked = true;
        or_stop(&self.shared, || self.write_mark());
    }

    fn write_mark(&self) -> Result<(), WalError> {
        let segment = &self.active;
        let mark = batch::mark(segment.seed, segment.sequence, self.number, self.end as u32);
        let written = segment.file.write_at(&mark.0, self.end as u64);
        written.map_err(WalError::io("write", &segment.path))
    }

    /// Writes the mark again, because an fsync without dirty data may not reach the disk. A batch
    /// that is being filled will test the disk itself.
    fn probe(&self) -> Result<(), WalError> {
        if !self.batch.is_empty() {
            return Ok(());
        }
        self.write_mark()?;
        self.active.file.sync_data().map_err(WalError::io("flush", &self.active.path))
    }

    /// Stops the log and fails all pending submissions in order.
    fn stop(&mut self, error: WalError, rest: impl Iterator<Item = Submission>) {
        let failure = self.shared.fail(error);
        self.fail_pending(&failure, rest);
    }

    fn fail_pending(&mut self, failure: &Arc<WalError>, rest: impl Iterator<Item = Submission>) {
        self.batch.clear();
        self.entries.clear();
        let waiting = std::mem::take(&mut self.waiting).into_iter();
        let waiting = waiting.map(|waiting| (waiting.done, waiting.bytes));
        for (done, bytes) in waiting.chain(rest.map(|rest| (rest.done, rest.bytes))) {
            self.shared.release(bytes);
            run_callback(&self.shared, done, Err(FlushFailed::Stopped(failure.clone())));
        }
    }
}

/// Turns a panic into a fatal WAL error. Otherwise the thread would exit without running the
/// pending callbacks.
fn guarded(work: impl FnOnce() -> Result<(), WalError>) -> Result<(), WalError> {
    std::panic::catch_unwind(std::panic::AssertUnwindSafe(work)).unwrap_or(Err(WalError::Panicked))
}

/// Runs `work` and stops the log if it fails or panics.
fn or_stop(shared: &Shared, work: impl FnOnce() -> Result<(), WalError>) {
    if let Err(error) = guarded(work) {
        shared.fail(error);
    }
}

/// Runs a callback. A panic stops the log, but the remaining callbacks still run.
fn run_callback(shared: &Shared, done: Done, result: Result<(), FlushFailed>) {
    or_stop(shared, || {
        done(result);
        Ok(())
    });
}
