//! Probes and the metrics endpoint.

use axum::extract::State;
use axum::http::HeaderMap;
use base::error::{Code, Result};
use base::http::{Data, Empty};
use base::ids;
use base::jobs::{self, JobState};
use gateway::sinks;
use gateway::waiting_room;
use identity::auth;
use metrics::gauge;
use secrecy::ExposeSecret as _;
use serde::Serialize;
use tokio::time::timeout;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::readiness::{self, CHECK_TIMEOUT};
use super::telemetry;
use crate::layers::{App, Routes};
use crate::shop;

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(healthz)).routes(routes!(readyz)).routes(routes!(get_metrics))
}

/// Check that the process is running
#[utoipa::path(get, path = "/healthz", responses((status = 200, body = Data<Empty>)))]
async fn healthz() -> Data<Empty> {
    Empty {}.into()
}

#[derive(Serialize, ToSchema)]
struct Ready {
    /// A restore has closed the cluster, so sales get 503 `CLUSTER_CLOSED` until an operator
    /// reopens it. The edge stays ready, because reads and check-in work.
    cluster_closed: bool,
}

/// Check the database and the cluster
#[utoipa::path(get, path = "/readyz", responses((status = 200, body = Data<Ready>)))]
async fn readyz(State(app): State<App>) -> Result<Data<Ready>> {
    let checked = readiness::check(&app).await;
    let cluster_closed = app.cluster.closure.is_closed();
    checked.map_err(|error| error.detail("cluster_closed", cluster_closed))?;
    Ok(Ready { cluster_closed }.into())
}

/// Read Prometheus metrics with the metrics token
#[utoipa::path(get, path = "/metrics", responses((status = 200, body = String)))]
async fn get_metrics(State(app): State<App>, headers: HeaderMap) -> Result<String> {
    check_metrics_token(&app, &headers)?;
    // The other metrics are needed most when the database or the cluster does not answer.
    let both = futures::future::join(update_gauges(&app), sinks::status::update_gauges(&app));
    match timeout(CHECK_TIMEOUT, both).await {
        Ok((Ok(()), ())) => {}
        Ok((Err(error), ())) => tracing::warn!(%error, "cannot update database gauges"),
        Err(_) => tracing::warn!("timed out updating gauges"),
    }
    Ok(telemetry::render())
}

/// The metrics have sales figures. Loopback is no exception, because a proxy connects from there.
fn check_metrics_token(app: &App, headers: &HeaderMap) -> Result<()> {
    let token = app.config.http.metrics_token.as_ref().map_or("", |token| token.expose_secret());
    if token.is_empty() {
        return Err(Code::UNAUTHORIZED.error("set edge.http.metrics_token to read the metrics"));
    }
    // Comparing hashes reveals nothing about the token through timing.
    if auth::bearer(headers).map(ids::hash) != Some(ids::hash(token)) {
        return Err(Code::UNAUTHORIZED.error("the metrics token is missing or wrong"));
    }
    Ok(())
}

async fn update_gauges(app: &App) -> Result<()> {
    if let Some(own) = app.certificate.get().and_then(|store| store.stats().certificate) {
        // Expiry of the certificate in `[edge.tls]`.
        gauge!("seatgrid_edge_tls_certificate_expiry_timestamp_seconds")
            .set(own.expires_at_s as f64);
    }
    gauge!("upstream_watches").set(app.watches.len() as f64);
    shop::update_gauges(&app.store).await?;
    gauge!("waiting_room_depth").set(waiting_room::queue::depth(&app.store).await? as f64);
    gauge!("dlq_size").set(jobs::count_due(&app.store, JobState::Dead).await? as f64);
    let lag = jobs::count_due(&app.store, JobState::Pending).await? as f64;
    gauge!("outbox_lag").set(lag);
    gauge!("kafka_consumer_lag").set(lag);
    Ok(())
}
