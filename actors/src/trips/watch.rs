//! Trip watchers and their events.

use std::sync::Arc;

use tokio::sync::mpsc;
use tokio::sync::mpsc::error::TrySendError;

use crate::limits::MAX_WATCHERS_PER_TRIP;
use crate::seat_map::{Change, Layout, SeatMap};

/// An event sent to a watcher.
#[derive(Clone, Debug)]
pub enum WatchEvent {
    /// The trip's full current state.
    Snapshot(Box<SeatMap>),
    /// The next change, with the layout for resolving seat names.
    Change(Change, Arc<Layout>),
}

/// A watcher's queue and the last version sent to it.
#[derive(Debug)]
struct Watcher {
    queue: mpsc::Sender<WatchEvent>,
    /// `None` before the first snapshot.
    has: Option<u64>,
}

/// The watchers of one trip.
#[derive(Debug, Default)]
pub(crate) struct Watchers(Vec<Watcher>);

impl Watchers {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Number of watchers, including any that disconnected since the last event.
    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    /// Adds a watcher; false when there are too many.
    pub(crate) fn add(&mut self, queue: mpsc::Sender<WatchEvent>, has: Option<u64>) -> bool {
        if self.0.len() >= MAX_WATCHERS_PER_TRIP {
            return false;
        }
        self.0.push(Watcher { queue, has });
        true
    }

    /// Sends each watcher its missing changes until its queue is full. A watcher gets a snapshot if
    /// those changes have left the journal.
    pub(crate) fn send(&mut self, map: &SeatMap) {
        self.0.retain_mut(|watcher| watcher.send(map));
    }
}

impl Watcher {
    /// Returns false if the receiver is closed.
    fn send(&mut self, map: &SeatMap) -> bool {
        if self.has == Some(map.version()) {
            return !self.queue.is_closed();
        }
        let known = self.has.filter(|&has| has <= map.version());
        let Some(changes) = known.and_then(|has| map.changes_since(has)) else {
            let snapshot = WatchEvent::Snapshot(Box::new(map.clone()));
            return self.try_send(snapshot, map.version()).unwrap_or(true);
        };
        for change in changes {
            let version = change.version;
            let event = WatchEvent::Change(change.clone(), Arc::clone(&map.trip().layout));
            match self.try_send(event, version) {
                Some(true) => {}
                Some(false) => return false,
                None => return true,
            }
        }
        true
    }

    /// Returns `None` if the queue is full, otherwise whether the receiver is open.
    fn try_send(&mut self, event: WatchEvent, version: u64) -> Option<bool> {
        match self.queue.try_send(event) {
            Ok(()) => {
                self.has = Some(version);
                Some(true)
            }
            Err(TrySendError::Closed(_)) => Some(false),
            Err(TrySendError::Full(_)) => None,
        }
    }
}
