//! The Prometheus recorder and per-request metrics.
//!
//! `docs/reference/metrics.md` is generated from each help text and the comment above it.

use std::collections::HashMap;
use std::sync::LazyLock;
use std::time::Duration;

use axum::http::Method;
use base::store::Fault;
use metrics::{Counter, Histogram, counter, describe_counter, describe_gauge, describe_histogram};
use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusHandle};
use parking_lot::RwLock;

const BUCKETS_S: [f64; 13] =
    [0.001, 0.0025, 0.005, 0.01, 0.02, 0.05, 0.1, 0.25, 0.5, 1.0, 5.0, 10.0, 15.0];
const METHODS: [&str; 7] = ["GET", "POST", "PUT", "DELETE", "HEAD", "OPTIONS", "PATCH"];
/// Histogram samples are buffered until upkeep folds them into buckets.
const UPKEEP_INTERVAL: Duration = Duration::from_secs(1);

static RECORDER: LazyLock<PrometheusHandle> = LazyLock::new(|| {
    let builder = PrometheusBuilder::new().set_buckets(&BUCKETS_S).expect("there are buckets");
    let recorder = builder.build_recorder();
    let handle = recorder.handle();
    if metrics::set_global_recorder(recorder).is_err() {
        tracing::warn!("another metrics recorder is installed; /metrics will be empty");
    }
    describe();
    base::outside::register_metrics();
    tokio::spawn(async {
        loop {
            tokio::time::sleep(UPKEEP_INTERVAL).await;
            RECORDER.run_upkeep();
        }
    });
    handle
});

fn describe() {
    describe_counter!("http_requests_total", "HTTP requests");
    describe_histogram!("http_request_duration_seconds", "Latency until the response headers");
    describe_counter!("waitlist_joins_total", "Parties that joined a waitlist");
    describe_counter!("waitlist_offers_total", "Waitlist offers sent to buyers");
    describe_counter!("waitlist_missed_offers_total", "Offers that expired before they were sent");
    describe_counter!("booking_reservations_total", "Reservations granted");
    describe_counter!("booking_reservation_failures", "Reservations refused or failed");
    describe_counter!("circuit_breaker_rejections_total", "Calls rejected by an open breaker");
    describe_counter!("db_pool_timeouts_total", "Statements that got no database connection");
    // See `docs/shop/database.md`.
    describe_counter!("db_errors_total", "Database calls that failed, by kind of fault");
    describe_counter!("db_unknown_commits_total", "Commits whose outcome could not be found out");
    describe_counter!("http_untrusted_forwarded_total", "Requests through an untrusted proxy");
    describe_gauge!("edge_ready", "1 if /readyz succeeds");
    describe_gauge!("edge_check_ok", "1 if this readiness check passes");
    describe_gauge!("waiting_room_depth", "Users in the waiting rooms of all shows");
    describe_counter!("waiting_room_activations_total", "Waiting rooms switched on by load");
    describe_gauge!("active_reservations", "Unpaid reservations that have not expired");
    describe_gauge!("reserve_queue_depth", "Reservations accepted with 202 and not processed");
    // The status is `allowed`, `pending` or `denied`.
    describe_counter!("risk_checks_total", "Paid orders screened, by first result");
    describe_counter!("risk_hook_failures_total", "Calls to the risk hook without a valid answer");
    // The kind of rule is `pricing` or `fraud`.
    describe_counter!("rule_failures_total", "Price and risk rules whose evaluation failed");
    describe_gauge!("outbox_lag", "Jobs that are due and not running");
    describe_gauge!("kafka_consumer_lag", "Alias of outbox_lag");
    describe_gauge!("payment_issues_open", "Refunds, disputes and payments that need staff");
    crate::shop::register_metrics();
    describe_gauge!("dlq_size", "Jobs that are out of retries");
    describe_gauge!("reconciliation_unresolved", "Unresolved findings of the last run here");
    describe_gauge!("upstream_watches", "Trips watched for change streams");
    describe_counter!("sink_delivered_total", "Messages acknowledged by a sink's target");
    describe_counter!("sink_failures_total", "Failed attempts of a sink");
    describe_gauge!("sink_paused", "Whether a sink waits for an admin to resume it");
    describe_gauge!("sink_failing", "Whether this process is retrying a sink's operation");
    // The lag includes changes that the sink's filters will drop.
    describe_gauge!("sink_lag", "Changes that a sink has not committed");
    describe_gauge!("sink_cursor_expired", "Shards on which a sink's offset is no longer retained");
    describe_gauge!("sink_dead_letters", "Webhook messages that ran out of retries");
    counter!("booking_reservations_total").increment(0);
    counter!("booking_reservation_failures", "code" => "SEAT_TAKEN").increment(0);
    counter!("circuit_breaker_rejections_total").increment(0);
    counter!("waiting_room_activations_total").increment(0);
    counter!("db_pool_timeouts_total").increment(0);
    counter!("db_unknown_commits_total").increment(0);
    counter!("http_untrusted_forwarded_total").increment(0);
    Fault::ALL.into_iter().for_each(|fault| fault.counter().increment(0));
    metrics::gauge!("reconciliation_unresolved").set(0);
}

pub(super) fn render() -> String {
    RECORDER.render()
}

type ByMethodAndStatus = HashMap<(&'static str, u16), (Counter, Histogram)>;

/// Metric handles by route, kept so that a request allocates no labels.
pub(super) struct RequestMetrics(RwLock<HashMap<String, ByMethodAndStatus>>);

impl RequestMetrics {
    pub(super) fn new() -> Self {
        LazyLock::force(&RECORDER);
        Self(RwLock::default())
    }

    pub(super) fn record(&self, method: &Method, route: &str, status: u16, latency: Duration) {
        let method = METHODS.into_iter().find(|known| method == known).unwrap_or("OTHER");
        let known = self.0.read().get(route).and_then(|all| all.get(&(method, status)).cloned());
        let (count, histogram) = known.unwrap_or_else(|| {
            let labels = [
                ("method", method.into()),
                ("route", route.into()),
                ("status", status.to_string()),
            ];
            let handles = (
                counter!("http_requests_total", &labels),
                metrics::histogram!("http_request_duration_seconds", &labels),
            );
            self.0
                .write()
                .entry(route.into())
                .or_default()
                .insert((method, status), handles.clone());
            handles
        });
        count.increment(1);
        histogram.record(latency);
    }
}
