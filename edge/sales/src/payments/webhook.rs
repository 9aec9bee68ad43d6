//! Receives Stripe's events. An event only says which payment to read from Stripe again.

use axum::extract::State;
use axum::http::HeaderMap;
use base::crash;
use base::error::{Error, Result};
use base::http::{Data, Empty, header};
use base::time::Time;
use bytes::Bytes;
use secrecy::ExposeSecret as _;
use serde_json::Value;
use utoipa_axum::routes;

use super::{Provider, job_for_event, records, signature};
use crate::app::{App, Routes};

pub(crate) fn routes() -> Routes {
    Routes::new().routes(routes!(receive_stripe_event))
}

/// Receive a signed Stripe event
#[utoipa::path(post, path = "/api/v1/webhooks/stripe",
    params(("Stripe-Signature" = String, Header)),
    request_body(content = Object, content_type = "application/json"),
    responses((status = 200, body = Data<Empty>)))]
async fn receive_stripe_event(
    State(app): State<App>,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Data<Empty>> {
    let Some(Provider::Stripe(stripe)) = &app.provider else {
        return Err(Error::not_found("Stripe configuration"));
    };
    let signature = header(&headers, "stripe-signature").unwrap_or_default();
    let secret = stripe.config.webhook_secret.expose_secret();
    signature::verify(secret, signature, &body, Time::now().unix_s())?;
    let event: Value = serde_json::from_slice(&body).map_err(|e| Error::invalid("body", e))?;
    let object = &event["data"]["object"];
    // Events about other objects of the account are acknowledged, so that Stripe does not retry.
    if let Some(intent) = object["payment_intent"].as_str().or(object["id"].as_str())
        && let Some(payment) = records::by_intent(&app.store, intent).await?
    {
        job_for_event(&payment).submit(&app.store).await?;
        crash::point("webhook_recorded");
    }
    Ok(Empty {}.into())
}
