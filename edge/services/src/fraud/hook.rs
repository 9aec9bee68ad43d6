//! The external risk service that the edge's operator can configure. Organisations cannot set its
//! URL, so they cannot direct the edge's requests.

use aws_lc_rs::hmac;
use base::config::fraud as config;
use base::config::fraud::Decision;
use base::error::{Error, Result};
use base::http_client;
use base::outside::{self, Peer};
use gateway::sinks::webhook;
use identity::accounts::users::User;
use reqwest::{Client, Url};
use sales::ids::OrderId;
use secrecy::ExposeSecret as _;
use serde::Deserialize;
use serde_json::json;

use super::checks::Check;

const MAX_ANSWER_BYTES: usize = 16 << 10;
const MAX_REASON_CHARS: usize = 200;

pub(super) struct Hook {
    client: Client,
    url: Url,
    keys: [hmac::Key; 1],
    peer: Peer,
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
            client: http_client::for_peer()?,
            url: http_client::parse_url("edge.fraud.hook_url", url.expose_secret())?,
            keys: [key],
            peer: Peer::new(outside::RISK_HOOK, config.hook_timeout_ms),
            on_error: config.on_hook_error,
        }))
    }

    /// The decision and its reason. A failure is not retried, because the buyer is waiting.
    pub(super) async fn ask(
        &self,
        check: &Check,
        order: OrderId,
        buyer: &User,
    ) -> (Decision, String) {
        match self.post(check, order, buyer).await {
            Ok(Answer { decision, reason }) => {
                let reason = reason.unwrap_or_else(|| decision.to_string());
                let reason = reason.replace(char::is_control, " ");
                (decision, format!("Risk service: {reason:.MAX_REASON_CHARS$}"))
            }
            Err(error) => {
                tracing::warn!(%order, %error, "the risk hook failed");
                metrics::counter!("risk_hook_failures_total").increment(1);
                (self.on_error, "The risk service gave no valid answer".into())
            }
        }
    }

    async fn post(&self, check: &Check, order: OrderId, buyer: &User) -> Result<Answer> {
        let data = json!({
            "order_id": order.to_string(),
            "organisation_id": check.tenant_id,
            "buyer": {"id": buyer.id, "email": buyer.email},
            "facts": check.facts,
        });
        let body = json!({"type": "order.paid", "timestamp": check.created_at, "data": data});
        let request = self.client.post(self.url.clone());
        let request = webhook::sign(request, &self.keys, &check.id, body.to_string());
        Ok(self.peer.call(http_client::request_json(request, MAX_ANSWER_BYTES)).await?)
    }
}
