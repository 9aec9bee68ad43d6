//! Outbound HTTP, for the payment, SMS and identity providers.

use std::error::Error as _;
use std::time::Duration;

use reqwest::{Client, RequestBuilder, StatusCode, redirect};
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::error::{Error, Result};

const TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) fn new() -> Result<Client> {
    let builder = Client::builder().timeout(TIMEOUT).redirect(redirect::Policy::none());
    builder.build().map_err(Error::internal)
}

/// Sends a request and decodes its JSON response.
pub(crate) async fn fetch<T: DeserializeOwned>(peer: &str, request: RequestBuilder) -> Result<T> {
    let failed = |error: reqwest::Error| {
        let root = std::iter::successors(error.source(), |&cause| cause.source()).last();
        Error::unavailable(peer, root.unwrap_or(&error))
    };
    let response = request.send().await.map_err(failed)?;
    let status = response.status();
    if status.is_success() {
        return response.json().await.map_err(failed);
    }
    let body: Value = response.json().await.unwrap_or_default();
    let message = body["error"]["message"].as_str().or(body["message"].as_str()).unwrap_or("");
    // Stripe answers 409 while another request with the same idempotency key is running.
    let transient = [StatusCode::TOO_MANY_REQUESTS, StatusCode::CONFLICT].contains(&status);
    Err(if transient || status.is_server_error() {
        Error::unavailable(peer, format!("HTTP {status} {message}"))
    } else {
        Error::internal(format!("{peer} answered HTTP {status} {message}"))
    })
}
