//! The external risk service that the edge's operator can configure. Organisations cannot set its
//! URL, so they cannot direct the edge's requests.

use std::time::Duration;

use aws_lc_rs::hmac;
use base::config::fraud as config;
use base::config::fraud::Decision;
use base::error::{Error, Result};
use base::http_client;
use gateway::sinks::webhook;
use identity::accounts::users::User;
use reqwest::{Client, Url};
use secrecy::ExposeSecret as _;
use serde::Deserialize;
use serde_json::json;

use super::checks::Check;

const NAME: &str = "the risk hook";
const MAX_ANSWER_BYTES: usize = 16 << 10;
const MAX_REASON_CHARS: usize = 200;

pub(super) struct Hook {
    client: Client,
    url: Url,
    keys: [hmac::Key; 1],
    timeout: Duration,
    on_error: Decision,
}

#[derive(Deserialize)]
struct Answer {
    decision: Decision,
    reason: Option<String>,
}

impl Hook {
    pub(super) fn new(config: &config::Fraud) -> Result<Option<Self>> {
        let Some(url) = &config.hook_url else { return Ok(None) };
        let key = config.hook_secret.as_ref().and_then(webhook::signing_key).ok_or_else(|| {
            let reason = "must be whsec_ and 24 to 64 bytes in base64";
            Error::invalid("edge.fraud.hook_secret", reason)
        })?;
        Ok(Some(Self {
            client: http_client::new()?,
            url: http_client::parse_url("edge.fraud.hook_url", url.expose_secret())?,
            keys: [key],
            timeout: Duration::from_millis(config.hook_timeout_ms.get().into()),
            on_error: config.on_hook_error,
        }))
    }

    /// The decision and its reason. A failure is not retried, because the buyer is waiting.
    pub(super) async fn ask(&self, check: &Check, buyer: &User) -> (Decision, String) {
        match self.post(check, buyer).await {
            Ok(Answer { decision, reason }) => {
                let reason = reason.unwrap_or_else(|| decision.to_string());
                let reason = reason.replace(char::is_control, " ");
                (decision, format!("Risk service: {reason:.MAX_REASON_CHARS$}"))
            }
            Err(error) => {
                tracing::warn!(order = %check.order_id, %error, "the risk hook failed");
                metrics::counter!("risk_hook_failures_total").increment(1);
                (self.on_error, "The risk service gave no valid answer".into())
            }
        }
    }

    async fn post(&self, check: &Check, buyer: &User) -> Result<Answer> {
        let data = json!({
            "order_id": check.order_id.to_string(),
            "organisation_id": check.tenant_id,
            "buyer": {"id": buyer.id, "email": buyer.email},
            "facts": check.facts,
        });
        let body = json!({"type": "order.paid", "timestamp": check.created_at, "data": data});
        let request = self.client.post(self.url.clone()).timeout(self.timeout);
        let request = webhook::sign(request, &self.keys, &check.id, body.to_string());
        let failed = |error| http_client::unreachable(NAME, error);
        let response = request.send().await.map_err(failed)?;
        if !response.status().is_success() {
            return Err(Error::unavailable(NAME, format!("HTTP {}", response.status())));
        }
        let (mut response, mut answer) = (response, Vec::new());
        while let Some(chunk) = response.chunk().await.map_err(failed)? {
            answer.extend_from_slice(&chunk);
            if answer.len() > MAX_ANSWER_BYTES {
                return Err(Error::unavailable(NAME, "its answer is too large"));
            }
        }
        serde_json::from_slice(&answer).map_err(|error| Error::unavailable(NAME, error))
    }
}
