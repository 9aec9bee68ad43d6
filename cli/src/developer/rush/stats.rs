//! Latencies, refusals and errors by step.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use hdrhistogram::Histogram;
use serde::Serialize;

const MAX_LATENCY_US: u64 = 3_600_000_000;

/// A kind of request, in the order of a purchase.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Step {
    Join,
    Poll,
    Layout,
    SeatMap,
    Reserve,
    StartPayment,
    Pay,
    ConfirmDeclined,
    Confirm,
    Leave,
}

impl Step {
    fn name(self) -> &'static str {
        match self {
            Self::Join => "join",
            Self::Poll => "poll",
            Self::Layout => "layout",
            Self::SeatMap => "seat_map",
            Self::Reserve => "reserve",
            Self::StartPayment => "start_payment",
            Self::Pay => "pay",
            Self::ConfirmDeclined => "confirm_declined",
            Self::Confirm => "confirm",
            Self::Leave => "leave",
        }
    }

    /// Whether a correct shop can give this answer.
    fn is_refusal(self, code: &str) -> bool {
        matches!(code, "SEAT_TAKEN" | "INSUFFICIENT_STOCK" | "QUEUE_REQUIRED" | "RATE_LIMITED")
            || (self, code) == (Self::ConfirmDeclined, "PAYMENT_FAILED")
    }
}

struct Samples {
    latencies_us: Histogram<u64>,
    codes: BTreeMap<String, u64>,
}

#[derive(Default)]
pub(super) struct Stats(Mutex<BTreeMap<Step, Samples>>);

#[derive(Serialize)]
pub(super) struct StepReport {
    pub(super) step: &'static str,
    /// Every attempt counts, also in the latencies.
    pub(super) requests: u64,
    pub(super) p50_ms: f64,
    pub(super) p99_ms: f64,
    pub(super) max_ms: f64,
    pub(super) refusals: BTreeMap<String, u64>,
    pub(super) errors: BTreeMap<String, u64>,
}

impl Stats {
    pub(super) fn record(&self, step: Step, latency: Duration, code: Option<&str>) {
        let mut steps = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let samples = steps.entry(step).or_insert_with(|| Samples {
            latencies_us: Histogram::new_with_max(MAX_LATENCY_US, 3).expect("the bounds are valid"),
            codes: BTreeMap::new(),
        });
        samples.latencies_us.saturating_record(latency.as_micros() as u64);
        if let Some(code) = code {
            *samples.codes.entry(code.to_owned()).or_default() += 1;
        }
    }

    pub(super) fn report(&self) -> Vec<StepReport> {
        let steps = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        Vec::from_iter(steps.iter().map(|(step, Samples { latencies_us, codes })| {
            let [p50_ms, p99_ms, max_ms] =
                [0.5, 0.99, 1.0].map(|it| latencies_us.value_at_quantile(it) as f64 / 1000.0);
            let (refusals, errors) =
                codes.clone().into_iter().partition(|it| step.is_refusal(&it.0));
            let step = step.name();
            let requests = latencies_us.len();
            StepReport { step, requests, p50_ms, p99_ms, max_ms, refusals, errors }
        }))
    }
}
