//! The SDK's spans: for distributed traces ([`proto::trace`]), and for following a hold through the
//! log ([`proto::spans`]).

use proto::code::meaning;
use proto::ids::{HoldId, ShardId, TripId};
use proto::pb::pipeline_command::Command;
use proto::spans::{SDK_HOLD, TARGET};
use proto::trace;
use tracing::field::Empty;
use tracing::{Level, Span, info_span, span_enabled, trace_span};

use crate::error::Error;
use crate::pipeline::{CommandRef, Sendable};

/// The client span of a pipelined command, including its retries.
#[inline]
pub(crate) fn command(shard: ShardId, command: &Command) -> Span {
    trace::child(|| client_span(shard, command.kind().label()))
}

/// The client span of a unary call, including its retries.
pub(crate) fn call(shard: ShardId) -> Span {
    trace::child(|| client_span(shard, "call"))
}

#[cold]
fn client_span(shard: ShardId, label: &str) -> Span {
    let name = format!("sdk.{label}");
    info_span!(
        target: trace::TARGET, "sdk",
        otel.name = name, otel.kind = "client", otel.status_code = Empty, rpc.system = "grpc",
        seatgrid.shard = i64::from(shard.get()), seatgrid.outcome = Empty,
    )
}

/// Records the outcome on a client span. A refusal is not an error of the system.
#[inline]
pub(crate) fn record_result<T>(span: &Span, answer: &Result<T, Error>) {
    if !span.is_disabled() {
        let error = answer.as_ref().err();
        span.record("seatgrid.outcome", error.map_or("OK", |e| meaning(e.code()).name));
        if error.is_some_and(|error| !matches!(error, Error::Refused(_))) {
            span.record("otel.status_code", "error");
        }
    }
}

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
        CommandRef::Any(_) | CommandRef::End(_) | CommandRef::Enquire(_) => return,
    };
    // An invalid id is not traced. The node will reject it.
    if let Ok(hold) = HoldId::from_slice(hold) {
        let _ = trace_span!(target: TARGET, SDK_HOLD, %hold, %trip, shard = shard.get());
    }
}
