//! The admin HTTP server: liveness, readiness and metrics.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::middleware::from_fn_with_state;
use axum::routing::get;
use metrics_exporter_prometheus::PrometheusBuilder;

use super::Monitor;
use crate::security::guard_admin_port;

/// Routes `/healthz` (liveness), `/readyz` (every shard has a leader), `/readyz/node` (this node
/// can serve), `/readyz/caught-up` (and it has caught up since its start) and `/metrics`.
pub(crate) fn router(monitor: Arc<Monitor>) -> Router {
    let guard = from_fn_with_state(Arc::clone(&monitor.readiness.access), guard_admin_port);
    Router::new()
        .route("/healthz", get(|| async { "ok\n" }))
        .route("/readyz", get(ready))
        .route("/readyz/node", get(node_ready))
        .route("/readyz/caught-up", get(caught_up))
        .route("/metrics", get(metrics_text))
        .with_state(monitor)
        .layer(guard)
}

async fn ready(State(monitor): State<Arc<Monitor>>) -> (StatusCode, String) {
    readiness(monitor.readiness.why_not_ready())
}

async fn node_ready(State(monitor): State<Arc<Monitor>>) -> (StatusCode, String) {
    readiness(monitor.readiness.why_not_serving())
}

async fn caught_up(State(monitor): State<Arc<Monitor>>) -> (StatusCode, String) {
    let is_behind = !monitor.has_caught_up.load(Ordering::Relaxed);
    let behind = || is_behind.then(|| "catching up with the leaders".to_owned());
    let why = monitor.readiness.why_refusing_calls().or_else(behind);
    readiness(why.or_else(|| monitor.readiness.why_not_serving()))
}

fn readiness(obstacle: Option<String>) -> (StatusCode, String) {
    match obstacle {
        None => (StatusCode::OK, "ready\n".to_owned()),
        Some(why) => (StatusCode::SERVICE_UNAVAILABLE, format!("not ready: {why}\n")),
    }
}

/// Collects the metrics from their components at scrape time. Each scrape has its own recorder,
/// because a shared one would keep the series of shards that have moved away.
pub(super) async fn metrics_text(State(monitor): State<Arc<Monitor>>) -> String {
    let reading = monitor.reading().await;
    let traffic = &monitor.traffic;
    let targets = monitor.control.targets(&monitor.control.directory.map()).await;
    let recorder = PrometheusBuilder::new().build_recorder();
    metrics::with_local_recorder(&recorder, || {
        super::metrics::describe();
        reading.publish(traffic);
        reading.overloads(traffic);
        super::health::publish(&reading.status, &monitor.control.survey());
        super::health::publish_warnings(&reading.status);
        super::membership::publish(&monitor.control, &targets);
        monitor.tls.publish();
        monitor.readiness.access.publish();
        crate::backup::Records::read(&monitor.control.metadata.state()).publish();
    });
    let mut text = recorder.handle().render();
    reading.write_histograms(traffic, &mut text);
    reading.write_group_lag(&mut text);
    text
}
