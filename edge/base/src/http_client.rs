//! Outbound HTTP, for webhooks and the payment, SMS and identity providers.

use std::error::Error as _;
use std::time::Duration;

use reqwest::{
    Client, ClientBuilder, NoProxy, Proxy, RequestBuilder, Response, StatusCode, Url, redirect,
};
use serde::de::DeserializeOwned;

use crate::error::{Error, Result};
use crate::outside::{CallFailure, Class};

const TIMEOUT: Duration = Duration::from_secs(10);
const PROXY_VARIABLES: [&str; 4] = ["HTTPS_PROXY", "https_proxy", "ALL_PROXY", "all_proxy"];

pub fn new() -> Result<Client> {
    builder().build().map_err(Error::internal)
}

/// For requests inside [`Peer::call`](crate::outside::Peer::call), which sets the deadline.
pub fn for_peer() -> Result<Client> {
    without_deadline().build().map_err(Error::internal)
}

pub fn builder() -> ClientBuilder {
    without_deadline().timeout(TIMEOUT)
}

/// Only HTTPS goes through a proxy. A proxy would take a plaintext request off the machine.
fn without_deadline() -> ClientBuilder {
    let direct = Client::builder().redirect(redirect::Policy::none()).no_proxy();
    let mut urls = PROXY_VARIABLES.into_iter().filter_map(|name| std::env::var(name).ok());
    match urls.find_map(|url| Proxy::https(url).ok()) {
        Some(proxy) => direct.proxy(proxy.no_proxy(NoProxy::from_env())),
        None => direct,
    }
}

pub fn parse_url(key: &str, text: &str) -> Result<Url> {
    let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    url.ok_or_else(|| Error::invalid(key, "must be an http:// or https:// URL"))
}

pub fn unreachable(peer: &str, error: reqwest::Error) -> Error {
    Error::unavailable(peer, root_cause(error))
}

/// Leaves out the URL, which may contain a secret.
fn root_cause(error: reqwest::Error) -> String {
    let error = error.without_url();
    let root = std::iter::successors(error.source(), |&cause| cause.source()).last();
    root.unwrap_or(&error).to_string()
}

impl From<reqwest::Error> for CallFailure {
    fn from(error: reqwest::Error) -> Self {
        Class::Transient.because(root_cause(error))
    }
}

/// The class of an error status that has no special meaning in the peer's API.
pub fn classify(status: StatusCode) -> Class {
    match status.as_u16() {
        408 | 409 | 425 | 429 | 500.. => Class::Transient,
        _ => Class::Misconfigured,
    }
}

/// Sends a request that must be answered with 2xx and JSON.
pub async fn request_json<T: DeserializeOwned>(
    request: RequestBuilder,
    max_bytes: usize,
) -> Result<T, CallFailure> {
    let response = request.send().await?;
    match response.status() {
        status if status.is_success() => read_json(response, max_bytes).await,
        status => Err(classify(status).because(format!("HTTP {status}"))),
    }
}

pub async fn read_json<T: DeserializeOwned>(
    mut response: Response,
    max_bytes: usize,
) -> Result<T, CallFailure> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await? {
        body.extend_from_slice(&chunk);
        if body.len() > max_bytes {
            return Err(Class::Misconfigured.because("its answer is too large"));
        }
    }
    serde_json::from_slice(&body)
        .map_err(|error| Class::Misconfigured.because(format!("invalid answer: {error}")))
}
