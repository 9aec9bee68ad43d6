//! Keeps a snapshot generation readable during a slow transfer.

use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::{ShardSnapshots, SnapshotView};

/// A pin expires after this long without renewal, so that a stalled reader cannot fill the disk.
const PIN_TIMEOUT: Duration = Duration::from_secs(60);

/// A snapshot that stays readable, together with the log that follows it.
///
/// Newer snapshots are written as usual. Only the deletion of the records and log entries that they
/// replace waits for the pin.
#[derive(Clone, Debug)]
pub struct SnapshotPin {
    view: SnapshotView,
    state: Arc<PinState>,
}

#[derive(Debug)]
struct PinState {
    generation: u64,
    /// The log after this index is kept.
    last_index: u64,
    renewed_at: Mutex<Instant>,
}

/// The pins of one shard.
#[derive(Debug, Default)]
pub(super) struct Pins(Mutex<Vec<Weak<PinState>>>);

impl SnapshotPin {
    /// The pinned snapshot.
    #[must_use]
    pub fn view(&self) -> &SnapshotView {
        &self.view
    }

    /// Reports progress. A pin expires one minute after the last call.
    pub fn renew(&self) {
        *self.state.renewed_at.lock() = Instant::now();
    }
}

impl SnapshotView {
    pub(crate) fn pin(self) -> SnapshotPin {
        let renewed_at = Mutex::new(Instant::now());
        let last_index = self.manifest().last.map_or(0, |last| last.index);
        let state = Arc::new(PinState { generation: self.generation(), last_index, renewed_at });
        let mut pins = self.shard.pins.0.lock();
        pins.retain(|pin| pin.strong_count() > 0);
        pins.push(Arc::downgrade(&state));
        drop(pins);
        SnapshotPin { view: self, state }
    }
}

impl ShardSnapshots {
    /// Pins the newest snapshot, if there is one.
    #[must_use]
    pub fn pin(&self) -> Option<SnapshotPin> {
        self.current().map(SnapshotView::pin)
    }

    /// The oldest generation that a pin needs.
    pub(super) fn pinned_generation(&self) -> Option<u64> {
        self.oldest_pin().map(|pin| pin.generation)
    }

    /// The index after which a pin needs the log.
    pub(crate) fn pinned_index(&self) -> Option<u64> {
        self.oldest_pin().map(|pin| pin.last_index)
    }

    fn oldest_pin(&self) -> Option<Arc<PinState>> {
        let pins = self.pins.0.lock();
        let live = pins.iter().filter_map(Weak::upgrade);
        live.filter(|pin| pin.renewed_at.lock().elapsed() < PIN_TIMEOUT)
            .min_by_key(|pin| pin.generation)
    }
}
