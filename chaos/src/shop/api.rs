//! An HTTP client of one edge. It records every write in the journal.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, ensure};
use parking_lot::Mutex;
use reqwest::Method;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::journal::{Call, Clock, Journal};
use super::rules::{Findings, Rule};
use crate::verify::call::{Kind, Outcome};

/// Longer than the edges' own timeout.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(17);
const READY_TIMEOUT: Duration = Duration::from_secs(4);
const PAGE: usize = 100;

/// The credentials of a user or an API key.
#[derive(Clone, Default)]
pub(super) struct Caller {
    pub(super) id: String,
    pub(super) token: Option<String>,
    pub(super) organisation: Option<&'static str>,
}

/// A response with an error status.
#[derive(Debug)]
struct ErrorResponse {
    status: u16,
    error: Value,
}

impl std::fmt::Display for ErrorResponse {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {}", self.status, self.error)
    }
}

impl std::error::Error for ErrorResponse {}

/// The error code, if the edge refused the request with a 4xx status.
pub(super) fn refusal<T>(result: &Result<T>) -> Option<&str> {
    let failure = result.as_ref().err()?.downcast_ref::<ErrorResponse>()?;
    failure.error["code"].as_str().filter(|_| failure.status < 500)
}

pub(super) fn text(object: &Value, field: &str) -> Result<String> {
    Ok(object[field].as_str().with_context(|| format!("no {field} in {object}"))?.to_owned())
}

#[derive(Clone)]
pub(super) struct Api {
    pub(super) url: String,
    pub(super) http: reqwest::Client,
    pub(super) clock: Clock,
    pub(super) journal: Arc<Mutex<Journal>>,
    pub(super) findings: Arc<Findings>,
}

impl Api {
    /// Whether the edge claims that it can sell.
    pub(super) async fn check_ready(&self) -> Result<()> {
        let request = self.http.get(format!("{}/readyz", self.url)).timeout(READY_TIMEOUT);
        let ready = self.exchange(request).await.context("/readyz")?;
        ensure!(ready["cluster_closed"] != true, "/readyz reports a closed cluster");
        Ok(())
    }

    /// Returns whether the edge acknowledged the event.
    pub(super) async fn post_event(&self, signature: &str, payload: String) -> bool {
        let request = self.request(&Caller::default(), Method::POST, "webhooks/stripe");
        let request = request.header("content-type", "application/json").body(payload);
        self.exchange(request.header("stripe-signature", signature)).await.is_ok()
    }

    pub(super) async fn get(&self, caller: &Caller, path: &str) -> Result<Value> {
        let response = self.exchange(self.request(caller, Method::GET, path)).await;
        response.with_context(|| format!("GET {path}"))
    }

    /// All pages of a list.
    pub(super) async fn list<T: DeserializeOwned>(
        &self,
        caller: &Caller,
        path: &str,
    ) -> Result<Vec<T>> {
        let mut all = Vec::new();
        for page in 1.. {
            let data = self.get(caller, &format!("{path}?per_page={PAGE}&page={page}")).await?;
            all.extend(serde_json::from_value::<Vec<T>>(data)?);
            if all.len() < page * PAGE {
                break;
            }
        }
        Ok(all)
    }

    pub(super) async fn write(
        &self,
        caller: &Caller,
        method: Method,
        path: &str,
        key: &str,
        body: &Value,
    ) -> Result<Value> {
        let invoked_ms = self.clock.now_ms();
        let route = format!("{method} {path}");
        let request = self.request(caller, method, path).header("idempotency-key", key).json(body);
        let response = self.exchange(request).await;
        let (outcome, result) = match &response {
            Ok(data) => (Outcome::Ok, text(data, "id").unwrap_or_default()),
            Err(error) if refusal(&response).is_some() => (Outcome::Refused, error.to_string()),
            Err(error) if error.is::<ErrorResponse>() => (Outcome::Failed, error.to_string()),
            Err(error) => (Outcome::Unknown, format!("{error:#}")),
        };
        let kind = match path.rsplit('/').next() {
            Some("reserve") => Kind::Hold,
            Some("confirm") => Kind::Confirm,
            Some("cancel") => Kind::Cancel,
            _ => Kind::Other,
        };
        let time = jiff::Timestamp::now().to_string();
        let completed_ms = self.clock.now_ms();
        let edge = self.url.clone();
        let request = format!("{route} {body}");
        let call = Call { time, edge, request, kind, outcome, invoked_ms, completed_ms, result };
        self.journal.lock().calls.push(call);
        response.context(route)
    }

    fn request(&self, caller: &Caller, method: Method, path: &str) -> reqwest::RequestBuilder {
        let mut request = self.http.request(method, format!("{}/api/v1/{path}", self.url));
        if let Some(token) = &caller.token {
            request = request.bearer_auth(token);
        }
        if let Some(organisation) = caller.organisation {
            request = request.header("x-organisation", organisation);
        }
        request.timeout(REQUEST_TIMEOUT)
    }

    async fn exchange(&self, request: reqwest::RequestBuilder) -> Result<Value> {
        let response = request.send().await?;
        let status = response.status().as_u16();
        let url = response.url().clone();
        let mut body: Value = response.json().await?;
        let typed = if status == 500 { Err(anyhow!("{url}: 500 {body}")) } else { Ok(()) };
        self.findings.check(Rule::Answers, typed);
        match status {
            ..300 => Ok(body["data"].take()),
            _ => Err(ErrorResponse { status, error: body["error"].take() }.into()),
        }
    }
}
