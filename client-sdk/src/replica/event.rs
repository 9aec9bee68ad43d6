//! The events from which a trip is rebuilt.

use proto::pb;

/// An event from a [`Watch`](crate::Watch).
#[derive(Clone, Debug, PartialEq)]
#[expect(clippy::large_enum_variant, reason = "almost every event is a change")]
pub enum Event {
    /// The trip's full state. Sent at the start, after an update of the trip, and whenever missed
    /// changes are no longer retained. Versions restart if the trip was deleted and opened again,
    /// and can go back after a restore.
    Snapshot(Box<pb::GetTripResponse>),
    /// The next change.
    Change(pb::Change),
}

/// A change does not directly follow the view's version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("version gap: received change {found} after {after}")]
pub struct Gap {
    /// The version of the view.
    pub after: u64,
    /// The version of the change.
    pub found: u64,
}

/// Whether this is a trip's last change.
pub(crate) fn removes_trip(change: &pb::Change) -> bool {
    matches!(change.kind(), pb::ChangeKind::Deleted | pb::ChangeKind::Archived)
        && change.hold_id.is_empty()
}
