//! Request types, one per command.
//!
//! A request's idempotency key is fixed when it is built. Resending the same request, after
//! [`Error::Unknown`](crate::Error::Unknown) or a restart, returns the original result while the
//! cluster retains it.
//!
//! The client tracks calls with unknown outcomes for a few minutes and marks them as retries when
//! they are resent. For this to work, resend a request only after the previous call has ended.

mod batch;
mod bundle;
mod change;
mod class;
mod enquiry;
mod exchange;
mod hold;
pub(crate) mod id;
mod manage;
mod options;
mod revision;
mod stock;
mod trip;
mod waitlist;

use std::time::Duration;

use bytes::Bytes;
use proto::ids::{CommandId, HoldId, Legs};
use proto::pb;
use proto::pb::pipeline_command::Command;

pub use self::batch::Batch;
pub(crate) use self::bundle::lead_trip;
pub use self::bundle::{
    BeginBundlePayment, CancelBundle, ConfirmBundle, ExtendBundle, HoldBundle, HoldSeason,
    ReleaseBundle,
};
pub use self::change::{
    BeginPayment, Cancel, CancelWith, Confirm, Extend, Release, Swap, SwapWith,
};
pub use self::class::*;
pub use self::enquiry::Enquiry;
pub use self::exchange::{Exchange, ReplacedBooking};
pub use self::hold::{Hold, HoldBest, HoldQuantity};
pub use self::manage::*;
pub use self::options::HoldWith;
pub use self::revision::IfRevision;
pub use self::stock::{Block, BlockWith, SaleAction, SetSale, Unblock, UnblockWith};
pub use self::trip::{OpenTrip, OpenTripWith, source_tag};
pub use self::waitlist::*;

/// A request that can be sent on a pipeline.
pub(crate) trait Request {
    /// The trip, used for routing.
    fn trip(&self) -> &proto::ids::TripId;

    /// Converts to the protobuf command.
    fn into_command(self) -> Command;
}

pub(crate) fn hold_bytes(id: HoldId) -> Bytes {
    Bytes::copy_from_slice(id.as_bytes())
}

fn command_bytes(id: CommandId) -> Bytes {
    Bytes::copy_from_slice(id.as_bytes())
}

pub(crate) fn wire_legs(legs: Option<Legs>) -> Option<pb::Legs> {
    legs.map(|legs| pb::Legs { from: legs.from().into(), to: legs.to().into() })
}

/// Converts to milliseconds, with 0 for `None`. Rounds up to at least 1, since 0 selects the
/// default.
fn wire_ms(time: Option<Duration>) -> u64 {
    let ms = |time: Duration| u64::try_from(time.as_nanos().div_ceil(1_000_000));
    time.map_or(0, |time| ms(time).unwrap_or(u64::MAX).max(1))
}

fn strings(names: impl IntoIterator<Item = impl Into<String>>) -> Vec<String> {
    names.into_iter().map(Into::into).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_time_that_was_not_given_is_the_default() {
        assert_eq!(wire_ms(None), 0);
        assert_eq!(wire_ms(Some(Duration::ZERO)), 1);
        assert_eq!(wire_ms(Some(Duration::from_nanos(1))), 1);
        assert_eq!(wire_ms(Some(Duration::from_micros(1_001))), 2);
        assert_eq!(wire_ms(Some(Duration::MAX)), u64::MAX);
    }
}
