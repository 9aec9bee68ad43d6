//! Makes a command depend on the revision of its hold or booking.

use proto::ids::{Fence, HoldId, TripId};
use proto::pb;
use proto::pb::pipeline_command::Command;

use super::{BeginPayment, Cancel, CancelWith, Confirm, Extend, Release, Request, Swap, SwapWith};
use crate::error::Error;

/// A request that fails with `VERSION_MISMATCH` if its hold has changed since it was read.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct IfRevision<R> {
    /// The request.
    pub request: R,
    /// The [`revision`](pb::GetHoldResponse::revision) that the hold must have, or 0 to skip the
    /// check.
    pub revision: u64,
}

macro_rules! with_revision {
    ($($name:ident),*) => {$(
        impl $name {
            /// See [`CancelWith::if_revision`].
            #[must_use]
            pub fn if_revision(self, revision: u64) -> IfRevision<Self> {
                IfRevision { request: self, revision }
            }
        }

        impl Request for IfRevision<$name> {
            fn trip(&self) -> &TripId {
                &self.request.trip
            }

            fn into_command(self) -> Command {
                let Command::$name(mut request) = self.request.into_command() else {
                    unreachable!("a request becomes the command of its own name")
                };
                request.if_revision = self.revision;
                Command::$name(request)
            }
        }
    )*};
}

with_revision!(Extend, BeginPayment, Confirm, Release);

impl Cancel {
    /// See [`CancelWith::if_revision`].
    #[must_use]
    pub fn if_revision(self, revision: u64) -> CancelWith {
        CancelWith::from(self).if_revision(revision)
    }

    /// Requires the fencing token and the revision of this lookup, so that it cancels nothing of a
    /// booking that has changed since.
    #[must_use]
    pub fn as_read(self, booking: &pb::GetHoldResponse) -> CancelWith {
        self.fence(Fence::new(booking.fence)).if_revision(booking.revision)
    }
}

impl CancelWith {
    /// Fails with `VERSION_MISMATCH` unless the booking has this
    /// [`revision`](pb::GetHoldResponse::revision). 0 skips the check. A retry of a command that
    /// has run gets its first result.
    #[must_use]
    pub fn if_revision(mut self, revision: u64) -> Self {
        self.if_revision = revision;
        self
    }
}

/// Cancels the whole booking, unless it has changed since this lookup.
impl TryFrom<&pb::GetHoldResponse> for CancelWith {
    type Error = Error;

    fn try_from(booking: &pb::GetHoldResponse) -> Result<Self, Error> {
        let id = if booking.split_of.is_empty() { &booking.hold_id } else { &booking.split_of };
        Ok(Cancel::all(&TripId::new(&booking.trip_id)?, HoldId::from_slice(id)?).as_read(booking))
    }
}

impl Swap {
    /// See [`CancelWith::if_revision`].
    #[must_use]
    pub fn if_revision(self, revision: u64) -> SwapWith {
        SwapWith::from(self).if_revision(revision)
    }
}

impl SwapWith {
    /// See [`CancelWith::if_revision`].
    #[must_use]
    pub fn if_revision(mut self, revision: u64) -> Self {
        self.if_revision = revision;
        self
    }
}
