//! Trip watchers and their events.

use std::cell::OnceCell;
use std::sync::Arc;

use tokio::sync::mpsc;

use crate::limits::MAX_WATCHERS_PER_TRIP;
use crate::seat_map::{Change, Layout, OwnerState, SeatMap};

/// An event sent to a watcher.
#[derive(Clone, Debug)]
pub enum WatchEvent {
    /// The trip's full current state.
    Snapshot(Box<SeatMap>),
    /// The next change, with the layout for resolving seat names.
    Change(Change, Arc<Layout>),
}

/// Like [`WatchEvent`], with a shared snapshot and the state of a change's owner.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum TripEvent {
    /// The trip's full current state.
    Snapshot(Arc<SeatMap>),
    /// The next change, with the layout for resolving seat names.
    Change(Change, Option<OwnerState>, Arc<Layout>),
}

impl From<TripEvent> for WatchEvent {
    fn from(event: TripEvent) -> Self {
        match event {
            TripEvent::Snapshot(map) => Self::Snapshot(Box::new(Arc::unwrap_or_clone(map))),
            TripEvent::Change(change, _, layout) => Self::Change(change, layout),
        }
    }
}

/// Where a watcher's events go.
#[derive(Debug)]
pub(crate) enum WatchQueue {
    Plain(mpsc::Sender<WatchEvent>),
    Full(mpsc::Sender<TripEvent>),
}

/// A watcher's queue and the last version sent to it.
#[derive(Debug)]
struct Watcher {
    queue: WatchQueue,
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
    pub(crate) fn add(&mut self, queue: WatchQueue, has: Option<u64>) -> bool {
        if self.0.len() >= MAX_WATCHERS_PER_TRIP {
            return false;
        }
        self.0.push(Watcher { queue, has });
        true
    }

    /// Sends each watcher its missing changes until its queue is full. A watcher gets a snapshot if
    /// those changes have left the journal.
    pub(crate) fn send(&mut self, map: &SeatMap) {
        let snapshot = OnceCell::new();
        self.0.retain_mut(|Watcher { queue, has }| match queue {
            WatchQueue::Plain(queue) => send(queue, has, map, &snapshot),
            WatchQueue::Full(queue) => send(queue, has, map, &snapshot),
        });
    }
}

/// Returns false if the receiver is closed. All watchers share one `snapshot`.
fn send<T: From<TripEvent>>(
    queue: &mpsc::Sender<T>,
    has: &mut Option<u64>,
    map: &SeatMap,
    snapshot: &OnceCell<Arc<SeatMap>>,
) -> bool {
    if *has == Some(map.version()) || queue.capacity() == 0 {
        return !queue.is_closed();
    }
    if let Some(entries) = has.and_then(|has| map.entries_since(has)) {
        for (change, owner) in entries {
            let Ok(slot) = queue.try_reserve() else { break };
            let layout = Arc::clone(&map.trip().layout);
            slot.send(TripEvent::Change(change.clone(), owner.cloned(), layout).into());
            *has = Some(change.version);
        }
    } else if let Ok(slot) = queue.try_reserve() {
        let snapshot = snapshot.get_or_init(|| Arc::new(map.clone()));
        slot.send(TripEvent::Snapshot(Arc::clone(snapshot)).into());
        *has = Some(map.version());
    }
    !queue.is_closed()
}
