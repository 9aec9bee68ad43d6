//! Requests to the shop, with retries.

use std::error::Error;
use std::path::Path;
use std::time::Duration;

use reqwest::header::RETRY_AFTER;
use reqwest::{Certificate, Client, Method, RequestBuilder, Response, Url, redirect};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::stats::{Stats, Step};
use crate::base::escape;
use crate::base::failure::{Exit, Failure};

const TIMEOUT: Duration = Duration::from_secs(30);
/// Shorter than the time after which an edge closes a connection that has sent nothing.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_DELAY: Duration = Duration::from_secs(1);
const MAX_ATTEMPTS: u32 = 10;

pub(super) struct Shop {
    client: Client,
    /// The API root of each edge.
    roots: Vec<String>,
    pub(super) stats: Stats,
}

/// Why a request failed.
#[derive(Debug, Deserialize, thiserror::Error)]
#[error("{code}: {message}")]
pub(super) struct Problem {
    pub(super) code: String,
    message: String,
    /// Set if the same request may succeed later.
    #[serde(skip)]
    retry_after: Option<Duration>,
}

impl Problem {
    pub(super) fn new(code: &str, message: impl Into<String>) -> Self {
        Self { code: code.to_owned(), message: message.into(), retry_after: None }
    }

    async fn of(response: Response) -> Self {
        #[derive(Deserialize)]
        struct Body {
            error: Problem,
        }
        let status = response.status();
        let seconds =
            response.headers().get(RETRY_AFTER).and_then(|it| it.to_str().ok()?.parse().ok());
        let problem = match response.json::<Body>().await {
            Ok(body) => body.error,
            Err(_) => Self::new(&format!("HTTP_{}", status.as_u16()), "not an answer of the shop"),
        };
        let is_temporary = status.is_server_error()
            || matches!(
                problem.code.as_str(),
                "RATE_LIMITED" | "IDEMPOTENCY_IN_FLIGHT" | "HTTP_429"
            );
        let delay = seconds.map_or(RETRY_DELAY, Duration::from_secs);
        Self { retry_after: is_temporary.then_some(delay), ..problem }
    }
}

impl From<reqwest::Error> for Problem {
    fn from(error: reqwest::Error) -> Self {
        let code = if error.is_timeout() { "NO_ANSWER" } else { "CONNECTION" };
        let cause = std::iter::successors(error.source(), |&cause| cause.source()).last();
        Self {
            retry_after: Some(RETRY_DELAY),
            ..Self::new(code, cause.unwrap_or(&error).to_string())
        }
    }
}

impl Shop {
    /// `ca` has certificates to trust besides the system's.
    pub(super) fn new(urls: &[Url], ca: Option<&Path>) -> Result<Self, Failure> {
        let failed = |error| Failure::new(format!("cannot set up HTTP: {error}"));
        let read = |path: &Path| {
            std::fs::read(path)
                .map_err(|error| Failure::usage(format!("{}: {error}", path.display())))
        };
        let pem = ca.map(read).transpose()?.unwrap_or_default();
        let client = Client::builder()
            .tls_certs_merge(Certificate::from_pem_bundle(&pem).map_err(failed)?)
            .redirect(redirect::Policy::none())
            .no_proxy()
            .timeout(TIMEOUT)
            .pool_idle_timeout(IDLE_TIMEOUT)
            .build()
            .map_err(failed)?;
        let roots = urls.iter().map(|url| format!("{}/api/v1", url.as_str().trim_end_matches('/')));
        Ok(Self { client, roots: roots.collect(), stats: Stats::default() })
    }

    pub(super) async fn ensure_sandbox(&self) -> Result<(), Failure> {
        for (edge, root) in self.roots.iter().enumerate() {
            if self.read::<Value>(edge, "shop").await?["payment_provider"] != "sandbox" {
                let failure = Failure::with_exit(
                    Exit::Refused,
                    format!("{root} does not use sandbox payments"),
                );
                return Err(failure.hint("rehearse on a staging shop, or leave out --url"));
            }
        }
        Ok(())
    }

    /// A read before the sale, which is neither measured nor retried.
    pub(super) async fn read<T: DeserializeOwned>(
        &self,
        edge: usize,
        path: &str,
    ) -> Result<T, Failure> {
        let read = async { data(send(self.request(edge, Method::GET, path)).await?).await };
        read.await.map_err(|problem| {
            let message = escape::inline(&format!("{}/{path}: {problem}", self.roots[edge]));
            Failure::with_exit(Exit::Unavailable, message).hint(
                "--url must name a running edge of this release with the settings in --config",
            )
        })
    }

    /// A buyer stays with one edge.
    pub(super) fn request(&self, buyer: usize, method: Method, path: &str) -> RequestBuilder {
        self.client.request(method, format!("{}/{path}", self.roots[buyer % self.roots.len()]))
    }

    pub(super) async fn call<T: DeserializeOwned>(
        &self,
        step: Step,
        request: RequestBuilder,
    ) -> Result<T, Problem> {
        Box::pin(self.with_retries(step, request, data)).await
    }

    /// Receives the body without parsing it.
    pub(super) async fn download(
        &self,
        step: Step,
        request: RequestBuilder,
    ) -> Result<(), Problem> {
        Box::pin(self.with_retries(step, request, discard)).await
    }

    async fn with_retries<T, F: Future<Output = Result<T, Problem>>>(
        &self,
        step: Step,
        request: RequestBuilder,
        read: fn(Response) -> F,
    ) -> Result<T, Problem> {
        let mut attempts = 0;
        loop {
            attempts += 1;
            let request = request
                .try_clone()
                .ok_or_else(|| Problem::new("INVALID_ANSWER", "not a valid URL or header"))?;
            let started = Instant::now();
            let result = async { read(send(request).await?).await }.await;
            let code = result.as_ref().err().map(|problem| problem.code.as_str());
            self.stats.record(step, started.elapsed(), code);
            match result {
                Err(Problem { retry_after: Some(delay), .. }) if attempts < MAX_ATTEMPTS => {
                    sleep(delay).await
                }
                result => return result,
            }
        }
    }
}

async fn send(request: RequestBuilder) -> Result<Response, Problem> {
    let response = request.send().await?;
    if response.status().is_success() { Ok(response) } else { Err(Problem::of(response).await) }
}

async fn data<T: DeserializeOwned>(response: Response) -> Result<T, Problem> {
    #[derive(Deserialize)]
    struct Body<T> {
        data: T,
    }
    let body = serde_json::from_slice::<Body<T>>(&response.bytes().await?);
    body.map(|body| body.data).map_err(|error| Problem::new("INVALID_ANSWER", error.to_string()))
}

async fn discard(mut response: Response) -> Result<(), Problem> {
    while response.chunk().await?.is_some() {}
    Ok(())
}
