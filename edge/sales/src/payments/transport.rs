//! Requests to a provider: their deadline, the rate limit and the meaning of an error.

use std::fmt::Display;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use base::breaker::Breaker;
use base::config::ProviderName;
use base::error::{Error, Result};
use base::http_client;
use base::time::Time;
use reqwest::{Method, RequestBuilder, StatusCode};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::failure::{PROVIDER, ProviderFailure};

/// Of one request, including its response body.
const TIMEOUT: Duration = Duration::from_secs(10);
const MAX_RESPONSE_BYTES: usize = 8 << 20;
const MAX_TEXT_CHARS: usize = 500;
/// The longest pauses before the retries of a call that got 429.
const RATE_LIMIT_PAUSES_MS: [u64; 5] = [200, 400, 800, 1200, 1600];
/// For this long after a 429, background jobs leave the account's limit to buyers.
const THROTTLED_FOR_MS: u64 = 1000;

pub(super) struct Response {
    pub(super) status: StatusCode,
    body: Value,
    /// Whether Stripe had stored it under the request's idempotency key.
    is_replay: bool,
}

pub(super) struct Transport {
    provider: ProviderName,
    http: reqwest::Client,
    breaker: Breaker,
    throttled_until_ms: AtomicI64,
}

impl Transport {
    pub(super) fn new(provider: ProviderName) -> Result<Self> {
        Ok(Self {
            provider,
            http: http_client::new()?,
            breaker: Breaker::new(PROVIDER),
            throttled_until_ms: AtomicI64::new(0),
        })
    }

    pub(super) fn is_throttled(&self) -> bool {
        !Time(self.throttled_until_ms.load(Ordering::Relaxed)).has_passed()
    }

    pub(super) fn request(&self, method: Method, url: String) -> RequestBuilder {
        self.http.request(method, url).timeout(TIMEOUT)
    }

    pub(super) async fn call<T: DeserializeOwned>(&self, request: RequestBuilder) -> Result<T> {
        let response = self.send(request).await?;
        self.decode(response)
    }

    pub(super) async fn send(&self, request: RequestBuilder) -> Result<Response> {
        let mut pauses = RATE_LIMIT_PAUSES_MS.into_iter();
        loop {
            let invalid =
                || self.fail(ProviderFailure::Credentials, "the key or the URL is malformed");
            let copy = request.try_clone().ok_or_else(invalid)?;
            let response = Box::pin(self.breaker.call(self.exchange(copy))).await?;
            if response.status != StatusCode::TOO_MANY_REQUESTS {
                return Ok(response);
            }
            let until = Time::now().plus_ms(THROTTLED_FOR_MS);
            self.throttled_until_ms.store(until.0, Ordering::Relaxed);
            let Some(most) = pauses.next() else { return Ok(response) };
            tokio::time::sleep(Duration::from_millis(rand::random_range(most / 2..=most))).await;
        }
    }

    pub(super) fn decode<T: DeserializeOwned>(&self, response: Response) -> Result<T> {
        if !response.status.is_success() {
            return Err(self.classify(&response));
        }
        serde_json::from_value(response.body).map_err(|error| self.unexpected(error))
    }

    /// The error for a response that cannot be used. The request may have been executed.
    pub(super) fn unexpected(&self, cause: impl Display) -> Error {
        self.fail(ProviderFailure::Unavailable, &format!("unexpected response: {cause}"))
    }

    /// Fails only on an outage, because every error here counts towards opening the breaker.
    async fn exchange(&self, request: RequestBuilder) -> Result<Response> {
        let unreachable = |error| {
            let cause = http_client::unreachable(PROVIDER, error).cause;
            self.fail(ProviderFailure::Unavailable, &cause.unwrap_or_default())
        };
        let mut response = request.send().await.map_err(unreachable)?;
        let status = response.status();
        let mut bytes = Vec::<u8>::new();
        while let Some(chunk) = response.chunk().await.map_err(unreachable)? {
            bytes.extend_from_slice(&chunk);
            if bytes.len() > MAX_RESPONSE_BYTES {
                return Err(self.unexpected("the body is larger than 8 MiB"));
            }
        }
        let body: Value = serde_json::from_slice(&bytes).unwrap_or_default();
        let is_replay =
            response.headers().get("idempotent-replayed").is_some_and(|it| it == "true");
        let response = Response { status, body, is_replay };
        if status.is_server_error() { Err(self.classify(&response)) } else { Ok(response) }
    }

    fn classify(&self, Response { status, body, is_replay }: &Response) -> Error {
        let error = &body["error"];
        // An adapter stores no errors under an idempotency key, so a retry never needs a new one.
        let stores_errors = self.provider == ProviderName::Stripe;
        let failure = match status.as_u16() {
            401 | 403 => ProviderFailure::Credentials,
            429 => ProviderFailure::RateLimited,
            500 if stores_errors => ProviderFailure::ServerError,
            // The key belongs to an earlier request for another amount, which left no object.
            400 if stores_errors && error["type"] == "idempotency_error" => {
                ProviderFailure::ServerError
            }
            // A restore has lost the earlier refusal, whose cause may be gone.
            400 | 402 | 404 if stores_errors && *is_replay => ProviderFailure::ServerError,
            // Without an error object, the response is a proxy's.
            400 | 402 | 404 if error.is_object() => ProviderFailure::Refused,
            _ => ProviderFailure::Unavailable,
        };
        let message = error["message"].as_str().unwrap_or_default();
        self.fail(failure, &format!("HTTP {status}: {message}"))
    }

    fn fail(&self, failure: ProviderFailure, cause: &str) -> Error {
        failure.counter().increment(1);
        let line = one_line(cause);
        let cause = line.as_str();
        match (failure, self.provider) {
            (ProviderFailure::Credentials, ProviderName::Stripe) => {
                tracing::error!(cause, "Stripe rejects edge.stripe.secret_key");
            }
            (ProviderFailure::Credentials, _) => {
                tracing::error!(cause, "the payment adapter rejects edge.external.secret");
            }
            (ProviderFailure::Refused, ProviderName::Stripe) => {
                tracing::warn!(cause, "Stripe refused a request");
            }
            (ProviderFailure::Refused, _) => {
                tracing::warn!(cause, "the payment adapter refused a request")
            }
            _ => {}
        }
        failure.error(cause)
    }
}

/// Makes a provider's text fit to be stored and shown.
pub(super) fn one_line(text: &str) -> String {
    text.chars().take(MAX_TEXT_CHARS).map(|c| if c.is_control() { ' ' } else { c }).collect()
}
