//! Requests to Stripe: their deadline, the rate limit and the meaning of an error.

use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use base::breaker::Breaker;
use base::error::{Error, Result};
use base::time::Time;
use base::{config, http_client};
use reqwest::{Method, RequestBuilder, StatusCode};
use secrecy::{ExposeSecret as _, SecretString};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::objects::{List, Object};
use crate::payments::failure::{Failure, PROVIDER};

const DEFAULT_URL: &str = "https://api.stripe.com";
const API_VERSION: &str = "2024-06-20";
/// Of one request, including its response body.
const TIMEOUT: Duration = Duration::from_secs(10);
/// The longest pauses before the retries of a call that got 429.
const RATE_LIMIT_PAUSES_MS: [u64; 5] = [200, 400, 800, 1200, 1600];
/// For this long after a 429, background jobs leave the account's limit to buyers.
const THROTTLED_FOR_MS: u64 = 1000;
/// Stripe has this endpoint, but compatible servers such as localstripe do not.
pub(super) const DISPUTES: &str = "disputes";

pub(super) struct Transport {
    url: String,
    key: SecretString,
    http: reqwest::Client,
    breaker: Breaker,
    throttled_until_ms: AtomicI64,
}

impl Transport {
    pub(super) fn new(config: &config::Stripe) -> Result<Self> {
        Ok(Self {
            url: config.api_url.as_deref().unwrap_or(DEFAULT_URL).trim_end_matches('/').into(),
            key: config.secret_key.clone(),
            http: http_client::new()?,
            breaker: Breaker::new(PROVIDER),
            throttled_until_ms: AtomicI64::new(0),
        })
    }

    pub(super) fn is_throttled(&self) -> bool {
        !Time(self.throttled_until_ms.load(Ordering::Relaxed)).has_passed()
    }

    pub(super) async fn get(&self, path: &str) -> Result<Object> {
        decode(self.send(self.request(Method::GET, path)).await?)
    }

    pub(super) async fn post(
        &self,
        path: &str,
        key: &str,
        form: &[(&str, String)],
    ) -> Result<Object> {
        let request = self.request(Method::POST, path).header("Idempotency-Key", key).form(form);
        decode(self.send(request).await?)
    }

    /// The objects created since the given time, oldest first. Stripe lists the newest first.
    pub(super) async fn list(
        &self,
        path: &str,
        intent: Option<&str>,
        since: Time,
    ) -> Result<Vec<Object>> {
        let mut objects = Vec::<Object>::new();
        loop {
            let after = objects.last().map(|object| object.id.as_str());
            let query =
                [("payment_intent", intent), ("limit", Some("100")), ("starting_after", after)];
            let response = self.send(self.request(Method::GET, path).query(&query)).await?;
            if path == DISPUTES && response.0 == StatusCode::NOT_FOUND {
                return Ok(objects);
            }
            let List { mut data, has_more } = decode(response)?;
            data.retain(|object| object.created >= since.unix_s());
            let is_last = !has_more || data.is_empty();
            objects.append(&mut data);
            if is_last {
                objects.reverse();
                return Ok(objects);
            }
        }
    }

    fn request(&self, method: Method, path: &str) -> RequestBuilder {
        self.http
            .request(method, format!("{}/v1/{path}", self.url))
            .timeout(TIMEOUT)
            .bearer_auth(self.key.expose_secret())
            .header("Stripe-Version", API_VERSION)
    }

    async fn send(&self, request: RequestBuilder) -> Result<(StatusCode, Value)> {
        let mut pauses = RATE_LIMIT_PAUSES_MS.into_iter();
        loop {
            let invalid = || fail(Failure::Credentials, "the key or the URL is malformed");
            let copy = request.try_clone().ok_or_else(invalid)?;
            let response = Box::pin(self.breaker.call(exchange(copy))).await?;
            if response.0 != StatusCode::TOO_MANY_REQUESTS {
                return Ok(response);
            }
            let until = Time::now().plus_ms(THROTTLED_FOR_MS);
            self.throttled_until_ms.store(until.0, Ordering::Relaxed);
            let Some(most) = pauses.next() else { return Ok(response) };
            tokio::time::sleep(Duration::from_millis(rand::random_range(most / 2..=most))).await;
        }
    }
}

/// Fails only on an outage, because every error here counts towards opening the breaker.
async fn exchange(request: RequestBuilder) -> Result<(StatusCode, Value)> {
    let unreachable = |error| {
        let cause = http_client::unreachable(PROVIDER, error).cause;
        fail(Failure::Unavailable, &cause.unwrap_or_default())
    };
    let response = request.send().await.map_err(unreachable)?;
    let status = response.status();
    let bytes = response.bytes().await.map_err(unreachable)?;
    let body = serde_json::from_slice(&bytes).unwrap_or_default();
    if status.is_server_error() { Err(classify(status, &body)) } else { Ok((status, body)) }
}

fn decode<T: DeserializeOwned>((status, body): (StatusCode, Value)) -> Result<T> {
    if !status.is_success() {
        return Err(classify(status, &body));
    }
    serde_json::from_value(body)
        .map_err(|error| fail(Failure::Unavailable, &format!("unexpected response: {error}")))
}

fn classify(status: StatusCode, body: &Value) -> Error {
    let error = &body["error"];
    let failure = match status.as_u16() {
        401 | 403 => Failure::Credentials,
        429 => Failure::RateLimited,
        500 => Failure::ServerError,
        // The key belongs to an earlier request for another amount, which left no object.
        400 if error["type"] == "idempotency_error" => Failure::ServerError,
        // Without an error object, the response is a proxy's.
        400 | 402 | 404 if error.is_object() => Failure::Refused,
        _ => Failure::Unavailable,
    };
    fail(failure, &format!("HTTP {status}: {}", error["message"].as_str().unwrap_or_default()))
}

fn fail(failure: Failure, cause: &str) -> Error {
    failure.counter().increment(1);
    match failure {
        Failure::Credentials => tracing::error!(cause, "Stripe rejects edge.stripe.secret_key"),
        Failure::Refused => tracing::warn!(cause, "Stripe refused a request"),
        _ => {}
    }
    failure.error(cause)
}
