//! Service metrics: open streams, window rejections and request latency.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use actors::request::{Answer, AnswerSink};
use actors::seat_map::ReplyStatus;
use actors::telemetry::metrics::{Histogram, MICROS_STEPS};

/// Node-wide counters. Pipelines sample latency once per message to limit contention.
#[derive(Debug, Default)]
pub(crate) struct Traffic {
    pipelines: AtomicU64,
    window_refusals: AtomicU64,
    forwarded_calls: AtomicU64,
    recovered_bundles: AtomicU64,
    answer_counts: [AtomicU64; MICROS_STEPS],
    answer_micros: AtomicU64,
}

impl Traffic {
    /// Counts a pipeline as open until the returned guard is dropped.
    pub(crate) fn pipeline(self: &Arc<Self>) -> OpenPipeline {
        self.pipelines.fetch_add(1, Ordering::Relaxed);
        OpenPipeline(Arc::clone(self))
    }

    /// Counts a command rejected by a full pipeline window.
    pub(crate) fn window_refused(&self) {
        self.window_refusals.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts an attempt to forward a call.
    pub(crate) fn forwarded(&self) {
        self.forwarded_calls.fetch_add(1, Ordering::Relaxed);
    }

    /// Attempts to forward a call.
    pub(crate) fn forwarded_calls(&self) -> u64 {
        self.forwarded_calls.load(Ordering::Relaxed)
    }

    /// Counts a bundle whose interrupted command this node has settled.
    pub(crate) fn recovered_bundle(&self) {
        self.recovered_bundles.fetch_add(1, Ordering::Relaxed);
    }

    /// Bundles whose interrupted command this node has settled.
    pub(crate) fn recovered_bundles(&self) -> u64 {
        self.recovered_bundles.load(Ordering::Relaxed)
    }

    /// Records the latency of a command that arrived at `since`.
    pub(crate) fn answered(&self, since: Instant) {
        let micros = u64::try_from(since.elapsed().as_micros()).unwrap_or(u64::MAX);
        let step = Histogram::<MICROS_STEPS>::of(micros);
        self.answer_counts[step].fetch_add(1, Ordering::Relaxed);
        self.answer_micros.fetch_add(micros, Ordering::Relaxed);
    }

    /// Open pipelines.
    pub(crate) fn pipelines(&self) -> u64 {
        self.pipelines.load(Ordering::Relaxed)
    }

    /// Commands rejected by a full pipeline window.
    pub(crate) fn window_refusals(&self) -> u64 {
        self.window_refusals.load(Ordering::Relaxed)
    }

    /// The request latency histogram, in microseconds.
    pub(crate) fn answer_micros(&self) -> Histogram<MICROS_STEPS> {
        let mut steps = Histogram::default();
        for (step, count) in steps.counts.iter_mut().zip(&self.answer_counts) {
            *step = count.load(Ordering::Relaxed);
        }
        steps.sum = self.answer_micros.load(Ordering::Relaxed);
        steps
    }
}

/// Counts an open pipeline until it is dropped.
pub(crate) struct OpenPipeline(Arc<Traffic>);

impl Drop for OpenPipeline {
    fn drop(&mut self) {
        self.0.pipelines.fetch_sub(1, Ordering::Relaxed);
    }
}

/// A sink that records the latency of one sampled command.
pub(crate) struct Timed {
    pub(crate) sink: Arc<dyn AnswerSink>,
    pub(crate) since: Instant,
    pub(crate) traffic: Arc<Traffic>,
}

impl AnswerSink for Timed {
    fn answer(&self, tag: u32, answer: Answer) {
        self.traffic.answered(self.since);
        self.sink.answer(tag, answer);
    }

    fn answer_with_status(&self, tag: u32, answer: Answer, status: Box<ReplyStatus>) {
        self.traffic.answered(self.since);
        self.sink.answer_with_status(tag, answer, status);
    }
}
