//! Former names of exported modules and types.

/// Former name of [`crate::request`].
#[deprecated(note = "renamed to `request`")]
pub mod ask {
    pub use crate::request::{Answer, AnswerSink, Failure, NEVER, Waiter};

    /// Former name of [`crate::request::CommandRequest`].
    pub type Ask = crate::request::CommandRequest;
}

/// Former name of [`crate::telemetry::spans`].
#[deprecated(note = "renamed to `telemetry::spans`")]
pub mod line {
    pub use crate::telemetry::spans::{hold_of, is_followed};
}

/// Former name of [`crate::telemetry::metrics`].
#[deprecated(note = "renamed to `telemetry::metrics`")]
pub mod measures {
    use crate::telemetry::metrics;
    pub use crate::telemetry::metrics::{ENTRY_STEPS, MICROS_STEPS, NAMES, name};

    /// Former name of [`metrics::ShardMetrics`].
    pub type Measures = metrics::ShardMetrics;

    /// Former name of [`metrics::Histogram`].
    pub type Steps<const N: usize> = metrics::Histogram<N>;
}
