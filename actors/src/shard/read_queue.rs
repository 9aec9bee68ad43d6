//! Who wants to see something waits in a line of their own. However many they are, they get a small part of the shard's
//! time, and commands have their turn in between.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use tokio::sync::{mpsc, oneshot};

use super::{Page, ReadFailure, Shard, ShardMessage};
use crate::ids::TripId;
use crate::limits::{MAX_READ_STEP_MICROS, MAX_WAITING_READS, READ_SHARE, READ_STEP_MICROS};
use crate::seat_map::SeatMap;
use crate::trips::watch::WatchEvent;

/// What somebody wants to see.
pub(crate) enum Read {
    /// Look at a trip.
    Trip {
        /// The trip.
        trip: TripId,
        /// Whether the answer may be old.
        stale: bool,
        /// What to do with it.
        look: Box<dyn Look>,
    },
    /// List trips.
    List {
        /// Only ids greater than this one.
        after: String,
        /// Only ids that begin so.
        prefix: String,
        /// At most so many.
        limit: usize,
        /// Where the page goes.
        reply: oneshot::Sender<Page>,
    },
    /// Watch a trip.
    Watch {
        /// The trip.
        trip: TripId,
        /// The version that the watcher has.
        has: Option<u64>,
        /// Where events go.
        queue: mpsc::Sender<WatchEvent>,
        /// Whether the trip can be watched.
        reply: oneshot::Sender<Result<(), ReadFailure>>,
    },
}

impl Read {
    fn is_wanted(&self) -> bool {
        match self {
            Self::Trip { look, .. } => look.is_wanted(),
            Self::List { reply, .. } => !reply.is_closed(),
            Self::Watch { reply, .. } => !reply.is_closed(),
        }
    }
}

/// A look at a seat map.
pub(crate) trait Look: Send {
    /// Whether somebody waits for it.
    fn is_wanted(&self) -> bool;

    /// Looks, or learns why it cannot. Runs on the shard's turn: it must be quick.
    fn look(self: Box<Self>, map: Result<&SeatMap, ReadFailure>);
}

/// A look whose result somebody waits for.
pub(super) struct Awaited<T, F> {
    pub(super) look: F,
    pub(super) reply: oneshot::Sender<Result<T, ReadFailure>>,
}

impl<T: Send, F: FnOnce(&SeatMap) -> T + Send> Look for Awaited<T, F> {
    fn is_wanted(&self) -> bool {
        !self.reply.is_closed()
    }

    fn look(self: Box<Self>, map: Result<&SeatMap, ReadFailure>) {
        drop(self.reply.send(map.map(self.look)));
    }
}

/// The reads that wait for a shard, as its handles count them.
#[derive(Default)]
pub(crate) struct Readers {
    waiting: AtomicUsize,
    /// Reads that found as many waiting as may.
    refused: AtomicU64,
}

impl Readers {
    /// A place for one more; `None` when as many wait as may.
    pub(super) fn enter(self: &Arc<Self>) -> Option<Place> {
        let before = self.waiting.fetch_add(1, Ordering::Relaxed);
        let place = Place(Arc::clone(self));
        if before < MAX_WAITING_READS {
            return Some(place);
        }
        self.refused.fetch_add(1, Ordering::Relaxed);
        None
    }

    pub(super) fn waiting(&self) -> usize {
        self.waiting.load(Ordering::Relaxed)
    }

    pub(super) fn refused(&self) -> u64 {
        self.refused.load(Ordering::Relaxed)
    }
}

/// A place among those who wait; free again when it is dropped, also by an actor that stops.
pub(crate) struct Place(Arc<Readers>);

impl Drop for Place {
    fn drop(&mut self) {
        self.0.waiting.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Those who have reached the actor. While there are any, a message to go on with them is under way.
#[derive(Default)]
pub(super) struct Line {
    reads: VecDeque<(Read, Place)>,
    /// When that message was sent, in microseconds of the clock.
    since: u64,
}

impl Shard {
    pub(super) fn line_up(&mut self, read: Read, place: Place) {
        self.line.reads.push_back((read, place));
        if self.line.reads.len() == 1 {
            self.reading_goes_on();
        }
    }

    /// Answers reads for [`READ_STEP_MICROS`], or longer after others had long turns.
    pub(super) fn read_step(&mut self) {
        let now = self.clock.micros();
        let others = now.saturating_sub(self.line.since);
        let until = now + (others / READ_SHARE).clamp(READ_STEP_MICROS, MAX_READ_STEP_MICROS);
        while let Some((read, place)) = self.line.reads.pop_front() {
            drop(place);
            if read.is_wanted() {
                self.answer_read(read);
            }
            if self.clock.micros() >= until {
                break;
            }
        }
        if !self.line.reads.is_empty() {
            self.reading_goes_on();
        }
    }

    fn answer_read(&mut self, read: Read) {
        match read {
            Read::Trip { trip, stale, look } => self.read(&trip, stale, look),
            Read::List { after, prefix, limit, reply } => {
                drop(reply.send(self.list(&after, &prefix, limit)));
            }
            Read::Watch { trip, has, queue, reply } => {
                drop(reply.send(self.watch(&trip, has, queue)));
            }
        }
    }

    /// Takes another turn for reads, behind what is waiting.
    fn reading_goes_on(&mut self) {
        self.line.since = self.clock.micros();
        // When the actor has gone, so has everybody who waits here.
        let _ = self.myself.cast(ShardMessage::ReadStep);
    }
}
