//! A shard that may have lost sales is closed: it refuses what a booking service sends.
//!
//! The node says whether its history is closed. The leader refuses before the log, so nothing is
//! stored and the same command can succeed later. It also marks its entries, so that no replica
//! makes a waitlist offer while it applies them.
//!
//! # Example
//! A restore has lost Ann's booking of 1A. Bob's hold of 1A is refused. So is Ann's cancel, which
//! would otherwise be told that her booking does not exist. An operator can load her booking.

use std::sync::atomic::Ordering;

use proto::methods::Role;

use super::{Shard, ShardHandle};
use crate::seat_map::{BodyRef, OpRef};

impl ShardHandle {
    /// Closes or opens the shard. Close it before [`ShardHandle::set_history`].
    pub fn set_closed(&self, is_closed: bool) {
        self.signals.is_closed.store(is_closed, Ordering::Release);
    }

    /// Whether the shard refuses sales.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        self.signals.is_closed.load(Ordering::Acquire)
    }
}

impl Shard {
    pub(super) fn is_closed(&self) -> bool {
        self.signals.is_closed.load(Ordering::Acquire)
    }
}

/// Whether it is a command of a booking service, and not one that only an administrator may send.
pub(super) fn is_sale(body: &BodyRef<'_>) -> bool {
    match &body.op {
        OpRef::Batch(commands) => commands.iter().any(|command| is_sale(&command.body)),
        _ => body.kind().roles().contains(&Role::Booking),
    }
}
