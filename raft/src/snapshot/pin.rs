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
/// The store keeps two generations. While a pin exists, [`crate::Replica::write_snapshot`]
/// postpones the generation that would evict the pinned one.
#[derive(Clone, Debug)]
pub struct SnapshotPin {
    view: SnapshotView,
    state: Arc<PinState>,
}

#[derive(Debug)]
struct PinState {
    generation: u64,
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
        let state = Arc::new(PinState { generation: self.generation(), renewed_at });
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

    /// Whether committing another generation would evict a pinned one.
    pub(crate) fn would_evict_pinned(&self) -> bool {
        let (newest, pins) = (self.newest_number(), self.pins.0.lock());
        let mut live = pins.iter().filter_map(Weak::upgrade);
        live.any(|pin| pin.generation < newest && pin.renewed_at.lock().elapsed() < PIN_TIMEOUT)
    }
}
