//! State shared by submitters, readers and the writer. Its lock is never held during I/O.

use super::error::{FlushFailed, Refusal, WalError};
use super::index::Index;
use super::limits::{QUEUED_OP_BYTES, SegmentLayout};
use super::op::{Done, GroupId, Op};
use super::segment::Segment;
use super::stats::WalStats;
use crate::damage::DamageFlag;
use mutants::hook;
use parking_lot::{Condvar, Mutex};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use tokio::sync::Notify;
use tokio::time::Instant;

/// A callback that runs once when the log fails.
pub(super) type OnFailure = Box<dyn FnOnce(Arc<WalError>) + Send>;

/// A queued request for the writer.
pub(super) struct Submission {
    pub(super) group: GroupId,
    pub(super) work: Work,
    /// The serial of the first op.
    pub(super) first_serial: u64,
    /// Bytes counted against the queue limit.
    pub(super) bytes: usize,
    pub(super) done: Done,
}

/// The action for a submission.
pub(super) enum Work {
    Ops(Vec<Op>),
    Remove,
    /// Writes and syncs without adding a record.
    Probe,
    /// Begins a new segment if the current one is damaged.
    Roll,
    /// Only reports an error, in submit order.
    Fail(FlushFailed),
}

/// The shared part of a log.
pub(super) struct Shared {
    pub(super) state: Mutex<State>,
    /// Wakes the WAL thread.
    pub(super) wake: Condvar,
    /// Wakes the host or the manual driver when work is queued.
    pub(super) asked: Notify,
    /// Bytes queued for writing. Updated under the lock and read without it.
    queued_bytes: AtomicUsize,
    max_queued_bytes: usize,
    pub(super) layout: SegmentLayout,
    pub(super) damage: DamageFlag,
}

/// The part behind the lock.
pub(super) struct State {
    pub(super) index: Index,
    /// The segments that hold records.
    pub(super) segments: BTreeMap<u64, Arc<Segment>>,
    /// The newest segment in which damage has been found; 0 if none.
    pub(super) damaged_segment: u64,
    pub(super) queue: Vec<Submission>,
    /// When the oldest submission in the queue arrived.
    pub(super) queued_at: Option<Instant>,
    /// The same for those that are being flushed.
    pub(super) flushing_since: Option<Instant>,
    /// The error that permanently stopped the log, if any.
    pub(super) failure: Option<Arc<WalError>>,
    pub(super) on_failure: Vec<OnFailure>,
    /// The writer has been asked to finish.
    pub(super) closing: bool,
    /// A host or a manual driver flushes instead of the WAL thread.
    pub(super) hosted: bool,
    /// The WAL thread has stopped watching the host until work is queued.
    pub(super) parked: bool,
    pub(super) stats: WalStats,
}

impl Shared {
    pub(super) fn new(
        index: Index,
        segments: &[Arc<Segment>],
        layout: SegmentLayout,
        max_queued_bytes: usize,
        hosted: bool,
    ) -> Self {
        let state = State {
            index,
            segments: segments.iter().map(|segment| (segment.sequence, segment.clone())).collect(),
            damaged_segment: 0,
            queue: Vec::new(),
            queued_at: None,
            flushing_since: None,
            failure: None,
            on_failure: Vec::new(),
            closing: false,
            hosted,
            parked: false,
            stats: WalStats::default(),
        };
        let wake = Condvar::new();
        let asked = Notify::new();
        let queued_bytes = AtomicUsize::new(0);
        let damage = DamageFlag::default();
        Self {
            state: Mutex::new(state),
            wake,
            asked,
            queued_bytes,
            max_queued_bytes,
            layout,
            damage,
        }
    }

    pub(super) fn queued_bytes(&self) -> usize {
        self.queued_bytes.load(Ordering::Relaxed)
    }

    /// Applies ops to the index and queues them, or queues their rejection.
    pub(super) fn submit(&self, group: GroupId, ops: Vec<Op>, done: Done) {
        let bytes = ops.iter().map(|op| op.data_len() + QUEUED_OP_BYTES).sum();
        self.queue(group, bytes, done, |state| {
            state.index.check(group, &ops, self.layout)?;
            let first_serial = state.index.apply(group, &ops);
            Ok((first_serial, Work::Ops(ops)))
        });
    }

    /// Removes a group from the index and queues the removal.
    pub(super) fn remove_group(&self, group: GroupId, done: Done) {
        self.queue(group, QUEUED_OP_BYTES, done, |state| {
            state.index.remove(group);
            Ok((0, Work::Remove))
        });
    }

    pub(super) fn probe(&self) {
        self.queue(0, 0, Box::new(drop), |_| Ok((0, Work::Probe)));
    }

    pub(super) fn roll(&self) {
        self.queue(0, 0, Box::new(drop), |_| Ok((0, Work::Roll)));
    }

    fn queue(
        &self,
        group: GroupId,
        bytes: usize,
        done: Done,
        apply: impl FnOnce(&mut State) -> Result<(u64, Work), FlushFailed>,
    ) {
        let mut state = self.state.lock();
        if state.closing {
            drop(state);
            return done(Err(FlushFailed::Closed));
        }
        let queued = self.queued_bytes();
        let limit = self.max_queued_bytes;
        let applied = match &state.failure {
            Some(failure) => Err(FlushFailed::Stopped(failure.clone())),
            None if queued + bytes > limit && bytes > 0 => {
                Err(Refusal::Busy { queued, limit }.into())
            }
            None => apply(&mut state),
        };
        let (bytes, (first_serial, work)) = match applied {
            Ok(applied) => (bytes, applied),
            Err(failed) => (0, (0, Work::Fail(failed))),
        };
        self.queued_bytes.store(queued + bytes, Ordering::Relaxed);
        hook!(let (done, early) = super::planted::take_callback(done));
        state.queued_at.get_or_insert_with(Instant::now);
        state.queue.push(Submission { group, work, first_serial, bytes, done });
        // The writer can be asleep only if the queue was empty.
        let wakes = state.queue.len() == 1;
        let hosted = state.hosted;
        let parked = state.parked;
        drop(state);
        hook!(super::planted::report_before_flush(early));
        if wakes && hosted {
            self.asked.notify_one();
        }
        if wakes && (parked || !hosted) {
            self.wake.notify_one();
        }
    }

    /// Notes that queued bytes have been flushed or have failed.
    pub(super) fn release(&self, bytes: usize) {
        // Under the lock, since submits add to it under the lock.
        let _state = self.state.lock();
        let queued = self.queued_bytes();
        debug_assert!(queued >= bytes, "released {bytes} of {queued} queued bytes");
        self.queued_bytes.store(queued.saturating_sub(bytes), Ordering::Relaxed);
    }

    /// Stops the log permanently and returns the first failure.
    pub(super) fn fail(&self, error: WalError) -> Arc<WalError> {
        let mut state = self.state.lock();
        if let Some(failure) = &state.failure {
            return failure.clone();
        }
        tracing::error!(%error, hint = error.hint(), "write-ahead log failed and has stopped");
        let failure = Arc::new(error);
        state.failure = Some(failure.clone());
        let callbacks = std::mem::take(&mut state.on_failure);
        drop(state);
        callbacks.into_iter().for_each(|callback| callback(failure.clone()));
        failure
    }
}
