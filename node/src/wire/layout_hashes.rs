//! Decides whether names mean the same on two dates of a season.

use actors::seat_map::Layout;
use proto::pb::{GetAvailabilityResponse, LayoutHashes};

pub(crate) fn of_layout(layout: &Layout) -> LayoutHashes {
    LayoutHashes { names: layout.hashes().names, labels: layout.hashes().labels }
}

pub(crate) fn of_trip(trip: &GetAvailabilityResponse) -> LayoutHashes {
    LayoutHashes { names: trip.layout_hash, labels: trip.labels_hash }
}

/// Whether every name means the same in both.
pub(crate) fn agree(one: LayoutHashes, other: LayoutHashes) -> bool {
    one.names == other.names && labels_agree(one.labels, other.labels)
}

/// Missing labels agree with any, because a trip can be opened without its geometry.
pub(crate) fn labels_agree(one: u64, other: u64) -> bool {
    one == other || one == 0 || other == 0
}
