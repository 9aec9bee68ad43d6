//! Receives the provider's events. An event only says which payment to read again.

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

use super::{Provider, external, job_for_event, records, signature};
use crate::app::{App, Routes};

pub(crate) fn routes() -> Routes {
    Routes::new().routes(routes!(receive_stripe_event)).routes(routes!(receive_external_event))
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
    read_again(&app, object["payment_intent"].as_str().or(object["id"].as_str())).await
}

/// Receive a signed event of the payment adapter, with the `payment_id` that has changed
#[utoipa::path(post, path = "/api/v1/webhooks/external",
    params(("Seatgrid-Signature" = String, Header)),
    request_body(content = Object, content_type = "application/json"),
    responses((status = 200, body = Data<Empty>)))]
async fn receive_external_event(
    State(app): State<App>,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Data<Empty>> {
    let Some(Provider::External(adapter)) = &app.provider else {
        return Err(Error::not_found("payment adapter configuration"));
    };
    let signature = header(&headers, external::SIGNATURE).unwrap_or_default();
    let intent = adapter.payment_of_event(signature, &body)?;
    read_again(&app, Some(intent.as_str())).await
}

/// Events about other objects of the account are acknowledged, so that the provider does not retry.
async fn read_again(app: &App, intent: Option<&str>) -> Result<Data<Empty>> {
    if let Some(intent) = intent
        && let Some(payment) = records::by_intent(&app.store, intent).await?
    {
        job_for_event(&payment).submit(&app.store).await?;
        crash::point("webhook_recorded");
    }
    Ok(Empty {}.into())
}
