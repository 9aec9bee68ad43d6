//! A separate queue for reads, served in time slices so that reads cannot starve commands.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};

use tokio::sync::oneshot;

use super::enquiries::EnquiryBatch;
use super::read_loads::Purpose;
use super::{ReadFailure, Shard, ShardMessage};
use crate::ids::{LogPosition, TripId};
use crate::limits::{MAX_READ_STEP_MICROS, MAX_WAITING_READS, READ_SHARE, READ_STEP_MICROS};
use crate::seat_map::SeatMap;
use crate::trips::watch::WatchQueue;

/// A read request.
pub(crate) enum Read {
    /// Read a trip.
    Trip {
        /// The trip.
        trip: TripId,
        /// Whether a stale result is acceptable.
        stale: bool,
        /// Runs on the trip's seat map.
        query: Box<dyn Query>,
    },
    /// Read a trip, including the command at a position.
    Session {
        /// The trip.
        trip: TripId,
        /// The position of a command of this shard.
        position: LogPosition,
        /// Runs on the trip's seat map.
        query: Box<dyn Query>,
        /// Is notified instead if that command was lost.
        lost: oneshot::Sender<()>,
    },
    /// Answer enquiries.
    Enquiries(EnquiryBatch),
    /// Read the directory or the feed.
    Shard(Box<dyn FnOnce(&Shard) + Send>),
    /// Watch a trip.
    Watch {
        /// The trip.
        trip: TripId,
        /// The version that the watcher has.
        has: Option<u64>,
        /// Receives the events.
        queue: WatchQueue,
        /// Whether the trip can be watched.
        reply: oneshot::Sender<Result<(), ReadFailure>>,
    },
}

impl Read {
    fn is_wanted(&self) -> bool {
        match self {
            Self::Trip { query, .. } | Self::Session { query, .. } => query.is_wanted(),
            Self::Enquiries(batch) => batch.is_wanted(),
            Self::Shard(_) => true,
            Self::Watch { reply, .. } => !reply.is_closed(),
        }
    }
}

/// A type-erased query on a seat map.
pub(crate) trait Query: Send {
    /// Whether the caller is still waiting.
    fn is_wanted(&self) -> bool;

    /// Decides whether it loads its trip while the budget is full.
    fn purpose(&self) -> Purpose {
        Purpose::Read
    }

    /// Runs the query or reports the failure. Blocks the shard actor, so it must be fast.
    fn run(self: Box<Self>, map: Result<&SeatMap, ReadFailure>);
}

/// A query closure and its reply channel.
pub(super) struct PendingQuery<T, F> {
    pub(super) query: F,
    pub(super) reply: oneshot::Sender<Result<T, ReadFailure>>,
}

impl<T: Send, F: FnOnce(&SeatMap) -> T + Send> Query for PendingQuery<T, F> {
    fn is_wanted(&self) -> bool {
        !self.reply.is_closed()
    }

    fn run(self: Box<Self>, map: Result<&SeatMap, ReadFailure>) {
        drop(self.reply.send(map.map(self.query)));
    }
}

/// Bounds the queued reads of a shard. Shared with its handles.
#[derive(Default)]
pub(crate) struct ReadLimiter {
    waiting: AtomicUsize,
    /// Number of rejected reads.
    refused: AtomicU64,
    /// Whether the last read was rejected for the trips' memory, rather than for a queue.
    pub(super) lacked_memory: AtomicBool,
}

impl ReadLimiter {
    /// Acquires a permit; `None` if the queue is full.
    pub(super) fn enter(self: &Arc<Self>) -> Option<ReadPermit> {
        let before = self.waiting.fetch_add(1, Ordering::Relaxed);
        let permit = ReadPermit(Arc::clone(self));
        if before < MAX_WAITING_READS {
            return Some(permit);
        }
        self.count_refusal();
        None
    }

    pub(super) fn count_refusal(&self) {
        self.refused.fetch_add(1, Ordering::Relaxed);
        self.lacked_memory.store(false, Ordering::Relaxed);
    }

    pub(super) fn waiting(&self) -> usize {
        self.waiting.load(Ordering::Relaxed)
    }

    pub(super) fn refused(&self) -> u64 {
        self.refused.load(Ordering::Relaxed)
    }
}

/// A slot in the read queue. Released on drop, including when the actor stops.
pub(crate) struct ReadPermit(Arc<ReadLimiter>);

impl Drop for ReadPermit {
    fn drop(&mut self) {
        self.0.waiting.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Reads that the actor has received. While there are any, a `ReadStep` message is pending.
#[derive(Default)]
pub(super) struct ReadQueue {
    reads: VecDeque<(Read, ReadPermit)>,
    /// When that message was sent, in monotonic microseconds.
    since: u64,
}

impl Shard {
    pub(super) fn enqueue_read(&mut self, read: Read, permit: ReadPermit) {
        self.readers.queue.reads.push_back((read, permit));
        if self.readers.queue.reads.len() == 1 {
            self.schedule_read_step();
        }
    }

    /// Serves reads for [`READ_STEP_MICROS`], or longer if other work delayed them.
    pub(super) fn read_step(&mut self) {
        let now = self.clock.micros();
        let others = now.saturating_sub(self.readers.queue.since);
        let until = now + (others / READ_SHARE).clamp(READ_STEP_MICROS, MAX_READ_STEP_MICROS);
        while let Some((read, permit)) = self.readers.queue.reads.pop_front() {
            match read {
                read if !read.is_wanted() => {}
                Read::Enquiries(batch) => {
                    // The rest of a long batch goes last, so that it does not hold up other reads.
                    if let Some(rest) = self.answer_enquiries(batch, until) {
                        self.readers.queue.reads.push_back((Read::Enquiries(rest), permit));
                    }
                }
                read => {
                    drop(permit);
                    self.answer_read(read);
                }
            }
            if self.clock.micros() >= until {
                break;
            }
        }
        if !self.readers.queue.reads.is_empty() {
            self.schedule_read_step();
        }
    }

    fn answer_read(&mut self, read: Read) {
        // The read is retried elsewhere. A dropped one fails as if the replica had stopped.
        if self.is_behind() {
            if let Read::Trip { query, .. } | Read::Session { query, .. } = read {
                query.run(Err(ReadFailure::NotLeader { leader: None, leads: false }));
            }
            return;
        }
        match read {
            Read::Trip { trip, stale, query } => self.read(&trip, stale, query),
            Read::Session { trip, position, query, lost } => {
                self.session_read(&trip, position, query, lost);
            }
            Read::Enquiries(_) => unreachable!("a read step answers them within its time"),
            Read::Shard(read) => read(self),
            Read::Watch { trip, has, queue, reply } => {
                drop(reply.send(self.watch(&trip, has, queue)));
            }
        }
    }

    /// Queues the next read step at the back of the mailbox.
    fn schedule_read_step(&mut self) {
        self.readers.queue.since = self.clock.micros();
        // The actor may be stopping.
        let _ = self.myself.cast(ShardMessage::ReadStep);
    }
}
