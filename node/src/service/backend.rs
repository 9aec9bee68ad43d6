//! What the handlers need to run a call on this node or to forward it.

use std::sync::Arc;

use actors::clock::Clock;
use actors::ids::Timestamp;
use tokio::sync::watch;

use super::layout_files::LayoutFiles;
use super::trip_reservations::TripReservations;
use crate::bundle::pause::BundlePause;
use crate::call_memory::CallMemory;
use crate::faults::Faults;
use crate::peers::Peers;
use crate::shards::ShardTable;
use crate::telemetry::traffic::Traffic;

/// The handles of the request path. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Backend {
    pub(crate) shards: ShardTable,
    pub(crate) peers: Arc<Peers>,
    /// The clock of the shards.
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) faults: Arc<Faults>,
    pub(crate) traffic: Arc<Traffic>,
    pub(crate) bundle_pause: Arc<BundlePause>,
    pub(crate) layout_files: LayoutFiles,
    pub(crate) call_memory: CallMemory,
    pub(crate) trip_reservations: Arc<TripReservations>,
    /// Set when open streams must end.
    pub(crate) closing: watch::Receiver<bool>,
}

impl Backend {
    /// See [`ShardTable::now`].
    pub(super) fn now(&self) -> Timestamp {
        self.shards.now(&*self.clock)
    }
}
