//! The admin HTTP server: liveness, readiness and metrics.

use std::sync::atomic::Ordering;

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::get;
use metrics_exporter_prometheus::PrometheusBuilder;

use crate::state::NodeState;
use crate::telemetry;

/// Routes `/healthz` (liveness), `/readyz` (every shard has a leader), `/readyz/node` (this node
/// can serve), `/readyz/caught-up` (and it has caught up since its start) and `/metrics`.
pub(crate) fn router(node: NodeState) -> Router {
    Router::new()
        .route("/healthz", get(|| async { "ok\n" }))
        .route("/readyz", get(ready))
        .route("/readyz/node", get(node_ready))
        .route("/readyz/caught-up", get(caught_up))
        .route("/metrics", get(metrics_text))
        .with_state(node)
}

async fn ready(State(node): State<NodeState>) -> (StatusCode, String) {
    readiness(&node, node.is_ready(), "not ready: starting, draining, or a shard has no leader\n")
}

async fn node_ready(State(node): State<NodeState>) -> (StatusCode, String) {
    readiness(
        &node,
        node.can_serve(),
        "not ready: starting, draining, or not in touch with any leader\n",
    )
}

async fn caught_up(State(node): State<NodeState>) -> (StatusCode, String) {
    match node.has_caught_up.load(Ordering::Relaxed) {
        true => node_ready(State(node)).await,
        false => readiness(&node, false, "not ready: catching up with the leaders\n"),
    }
}

fn readiness(node: &NodeState, is_ready: bool, otherwise: &str) -> (StatusCode, String) {
    if is_ready {
        return (StatusCode::OK, "ready\n".to_owned());
    }
    let why = node.stall().map_or(otherwise.to_owned(), |stall| format!("not ready: {stall}\n"));
    (StatusCode::SERVICE_UNAVAILABLE, why)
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
