//! Replaces `shop.rs` in a gateway build: one page with the first sample trip in the picker.

use std::net::SocketAddr;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::ConnectInfo;
use axum::http::Request;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::response::{ErrorResponse, Html};
use axum::routing::get;
use edge::{Error, Server};
use proto::ids::TripId;
use serde_json::{Value, json};
use tower::ServiceExt as _;

use super::Credentials;
use crate::base::failure::Failure;
use crate::developer::dev::samples::SAMPLES;

pub(super) fn settings(_dir: &str) -> toml::Table {
    toml::Table::new()
}

/// Serves the page at `/`, unless there are no sample trips.
pub(super) async fn offer(
    server: Server,
    credentials: &Credentials,
    trips: &[TripId],
) -> Result<Server, Failure> {
    let Some(trip) = trips.first().map(TripId::to_string) else { return Ok(server) };
    Ok(server.map_router(|api| {
        let page = Page { api: api.clone(), api_key: credentials.api_key.clone(), trip };
        let show = async move |peer| ([(CACHE_CONTROL, "no-store")], page.render(peer).await);
        // `api` has its own page if another crate in the build has enabled the edge's shop.
        Router::new().route("/", get(show)).fallback_service(api)
    }))
}

#[derive(Clone)]
struct Page {
    api: Router,
    api_key: String,
    trip: String,
}

impl Page {
    /// Creates a token for a new buyer through the API, as an integrator's server does.
    async fn render(self, peer: ConnectInfo<SocketAddr>) -> Result<Html<String>, ErrorResponse> {
        let request = Request::post("/api/v1/picker-tokens")
            .header("x-api-key", &self.api_key)
            .header(CONTENT_TYPE, "application/json")
            .extension(peer)
            .body(Body::from(self.terms().to_string()));
        let Ok(response) = self.api.oneshot(request.map_err(Error::internal)?).await;
        if !response.status().is_success() {
            return Err(response.into());
        }
        let body = to_bytes(response.into_body(), usize::MAX).await.map_err(Error::internal)?;
        let created: Value = serde_json::from_slice(&body).map_err(Error::internal)?;
        Ok(Html(format!(
            include_str!("picker.html"),
            title = SAMPLES[0].title,
            trip = self.trip,
            token = created["data"]["token"].as_str().unwrap_or_default(),
        )))
    }

    fn terms(&self) -> Value {
        let price = |&(zone, base, leg)| json!({"zone": zone, "amount": base, "per_leg": leg});
        let prices = Vec::from_iter(SAMPLES[0].prices.iter().map(price));
        json!({
            "trips": [{"trip_id": self.trip, "prices": prices}],
            "currency": "EUR",
            "max_places": 4,
            "buyer_id": format!("visitor-{:08x}", rand::random::<u32>()),
        })
    }
}
