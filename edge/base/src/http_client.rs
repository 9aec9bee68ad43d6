//! Outbound HTTP, for webhooks and the payment, SMS and identity providers.

use std::error::Error as _;
use std::time::Duration;

use reqwest::{Client, ClientBuilder, RequestBuilder, StatusCode, Url, redirect};
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::error::{Error, Result};

const TIMEOUT: Duration = Duration::from_secs(10);

pub fn new() -> Result<Client> {
    builder().build().map_err(Error::internal)
}

pub fn builder() -> ClientBuilder {
    Client::builder().timeout(TIMEOUT).redirect(redirect::Policy::none())
}

pub fn parse_url(key: &str, text: &str) -> Result<Url> {
    let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    url.ok_or_else(|| Error::invalid(key, "must be an http:// or https:// URL"))
}

/// Names the root cause but not the URL, which may contain a secret.
pub fn unreachable(peer: &str, error: reqwest::Error) -> Error {
    let error = error.without_url();
    let root = std::iter::successors(error.source(), |&cause| cause.source()).last();
    Error::unavailable(peer, root.unwrap_or(&error))
}

/// Sends a request and decodes its JSON response.
pub async fn fetch<T: DeserializeOwned>(peer: &str, request: RequestBuilder) -> Result<T> {
    let failed = |error| unreachable(peer, error);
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
