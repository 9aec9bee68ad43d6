//! The SDK's tracing span for holds. See [`proto::spans`].

use proto::code::meaning;
use proto::ids::{HoldId, ShardId, TripId};
use proto::pb::pipeline_command::Command;
use proto::spans::{SDK_HOLD, TARGET};
use tracing::field::Empty;
use tracing::{Level, Span, span_enabled, trace_span};

use crate::error::Error;
use crate::pipeline::{CommandRef, Sendable};

/// Starts a span that lasts until the hold's reply arrives.
pub(crate) fn start_hold(shard: impl FnOnce() -> ShardId, trip: &TripId, hold: HoldId) -> Span {
    trace_span!(target: TARGET, SDK_HOLD, %hold, %trip, shard = shard().get(), outcome = Empty)
}

/// Records the hold's outcome on its span.
pub(crate) fn record_outcome<T>(span: &Span, answer: &Result<T, Error>) {
    if !span.is_disabled() {
        span.record("outcome", answer.as_ref().err().map_or("OK", |e| meaning(e.code()).name));
    }
}

/// Traces a hold submitted through a lane. Repeats if the window was full and it is resubmitted.
#[inline]
pub(crate) fn lane_submit(shard: ShardId, command: Sendable<'_>) {
    if span_enabled!(target: TARGET, Level::TRACE) {
        trace_submit(shard, command);
    }
}

#[cold]
fn trace_submit(shard: ShardId, command: Sendable<'_>) {
    let (hold, trip) = match command.command {
        CommandRef::Seats(hold) => (&hold.hold_id[..], hold.trip_id),
        CommandRef::Any(Command::Hold(hold)) => (&hold.hold_id[..], hold.trip_id.as_str()),
        CommandRef::Any(Command::HoldBest(hold)) => (&hold.hold_id[..], hold.trip_id.as_str()),
        CommandRef::Any(Command::HoldQuantity(hold)) => (&hold.hold_id[..], hold.trip_id.as_str()),
        CommandRef::Any(_) | CommandRef::End(_) => return,
    };
    // An invalid id is not traced. The node will reject it.
    if let Ok(hold) = HoldId::from_slice(hold) {
        let _ = trace_span!(target: TARGET, SDK_HOLD, %hold, %trip, shard = shard.get());
    }
}
