//! Carries W3C trace context between processes, without depending on a tracing backend.
//!
//! Spans are ordinary [`tracing`] spans with the target [`TARGET`]. A program that exports them
//! installs a [`Propagator`]. Until then, each function here costs one atomic load.

use std::sync::OnceLock;

use tonic::metadata::MetadataMap;
use tracing::Span;

/// The tracing target of the spans that make up a distributed trace. Their level is INFO.
pub const TARGET: &str = "seatgrid::trace";

/// The name of the HTTP header and the gRPC metadata key.
pub const TRACEPARENT: &str = "traceparent";

/// The field number of `PipelineCommand.traceparent`.
const COMMAND_FIELD: u32 = 18;

/// Longer values are ignored. A version 00 value has 55 bytes.
const MAX_TRACEPARENT_BYTES: usize = 128;

static PROPAGATOR: OnceLock<Box<dyn Propagator>> = OnceLock::new();

/// Connects Seatgrid to a tracing backend such as OpenTelemetry.
pub trait Propagator: Send + Sync + 'static {
    /// The `traceparent` of the current span, or `None` if there is none or it is not sampled.
    fn current(&self) -> Option<String>;

    /// Makes `traceparent` the parent of a span that has not been entered. Only servers need this.
    fn set_parent(&self, _span: &Span, _traceparent: &str) {}
}

/// Turns tracing on for this process. Returns `false` if a propagator is already installed.
pub fn install(propagator: impl Propagator) -> bool {
    PROPAGATOR.set(Box::new(propagator)).is_ok()
}

/// Whether a propagator is installed.
#[inline]
#[must_use]
pub fn is_enabled() -> bool {
    PROPAGATOR.get().is_some()
}

/// The `traceparent` of the current span, if it is sampled.
#[inline]
#[must_use]
pub fn current() -> Option<String> {
    PROPAGATOR.get()?.current().filter(|value| value.len() <= MAX_TRACEPARENT_BYTES)
}

/// Creates a span if the current one is sampled, so that background work starts no traces.
#[inline]
pub fn child(create: impl FnOnce() -> Span) -> Span {
    current().map_or_else(Span::none, |_| create())
}

/// Creates a span below `traceparent`, if tracing is on. An invalid value starts a new trace.
#[inline]
pub fn resume(traceparent: &str, create: impl FnOnce() -> Span) -> Span {
    let Some(propagator) = PROPAGATOR.get() else { return Span::none() };
    let span = create();
    if traceparent.len() <= MAX_TRACEPARENT_BYTES {
        propagator.set_parent(&span, traceparent);
    }
    span
}

/// Adds the current span to the metadata of a call.
pub fn inject(metadata: &mut MetadataMap) {
    if let Some(value) = current().and_then(|value| value.parse().ok()) {
        metadata.insert(TRACEPARENT, value);
    }
}

/// Adds the current span to the encoded fields of a `PipelineCommand`.
#[inline]
pub fn inject_into_command(fields: &mut Vec<u8>) {
    if let Some(traceparent) = current() {
        prost::encoding::string::encode(COMMAND_FIELD, &traceparent, fields);
    }
}
