//! The admin HTTP server: liveness, readiness and metrics.

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::get;
use metrics_exporter_prometheus::PrometheusBuilder;

use crate::state::NodeState;
use crate::telemetry;

/// Routes `/healthz` (liveness), `/readyz` (every shard has a leader), `/readyz/node` (this node
/// can serve) and `/metrics` (Prometheus text).
pub(crate) fn router(node: NodeState) -> Router {
    Router::new()
        .route("/healthz", get(|| async { "ok\n" }))
        .route("/readyz", get(ready))
        .route("/readyz/node", get(node_ready))
        .route("/metrics", get(metrics_text))
        .with_state(node)
}

async fn ready(State(node): State<NodeState>) -> (StatusCode, &'static str) {
    readiness(node.is_ready(), "not ready: starting, draining, or a shard has no leader\n")
}

async fn node_ready(State(node): State<NodeState>) -> (StatusCode, &'static str) {
    readiness(node.can_serve(), "not ready: starting, draining, or not in touch with any leader\n")
}

fn readiness(is_ready: bool, otherwise: &'static str) -> (StatusCode, &'static str) {
    if is_ready {
        (StatusCode::OK, "ready\n")
    } else {
        (StatusCode::SERVICE_UNAVAILABLE, otherwise)
    }
}

/// Collects the metrics from their components at scrape time. Each scrape has its own recorder,
/// because a shared one would keep the series of shards that have moved away.
pub(super) async fn metrics_text(State(node): State<NodeState>) -> String {
    let (reading, traffic) = (node.reading().await, &node.traffic);
    let targets = node.control.targets(&node.control.directory.map()).await;
    let recorder = PrometheusBuilder::new().build_recorder();
    metrics::with_local_recorder(&recorder, || {
        telemetry::describe();
        reading.publish(traffic);
        reading.overloads(traffic);
        super::health::publish(&reading.status, &node.control.survey());
        super::membership::publish(&node.control, &targets);
        node.tls.publish();
        node.access.publish();
        crate::backup::Records::read(&node.metadata.state()).publish();
    });
    let mut text = recorder.handle().render();
    reading.write_histograms(traffic, &mut text);
    reading.write_group_lag(&mut text);
    text
}
