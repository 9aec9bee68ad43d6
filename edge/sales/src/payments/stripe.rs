//! Stripe's PaymentIntents and Refunds APIs.

use std::collections::HashMap;

use base::breaker::Breaker;
use base::error::{Code, Error, Result};
use base::jobs::Progress;
use base::time::Time;
use base::{config, http_client};
use reqwest::{Method, RequestBuilder};
use secrecy::ExposeSecret as _;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::records::Payment;
use super::{Capture, Intent, IntentState};

const DEFAULT_URL: &str = "https://api.stripe.com";
/// In this version, the payment methods enabled in the dashboard are offered by default.
const API_VERSION: &str = "2024-06-20";
const NAME: &str = "the payment provider";
/// Stripe's unit for these differs from the ISO 4217 minor unit by a factor of 100.
const UNSUPPORTED_CURRENCIES: [&str; 3] = ["ISK", "MGA", "UGX"];

pub struct Stripe {
    pub(super) config: config::Stripe,
    http: reqwest::Client,
    breaker: Breaker,
}

/// A PaymentIntent or a Refund.
#[derive(Deserialize)]
struct Object {
    id: String,
    created: i64,
    amount: i64,
    currency: String,
    status: String,
    client_secret: Option<String>,
    payment_intent: Option<String>,
    #[serde(default)]
    metadata: Value,
    #[serde(default)]
    last_payment_error: Value,
}

impl Object {
    fn succeeded(&self) -> bool {
        self.status == "succeeded"
    }

    fn failed(&self) -> bool {
        matches!(self.status.as_str(), "failed" | "canceled")
    }
}

impl From<Object> for Intent {
    fn from(object: Object) -> Self {
        let error = &object.last_payment_error;
        let state = match object.status.as_str() {
            "succeeded" => IntentState::Captured,
            "canceled" => IntentState::Failed("The payment was cancelled.".into()),
            "requires_payment_method" if !error.is_null() => {
                IntentState::Failed(error["message"].as_str().unwrap_or("Declined.").into())
            }
            _ => IntentState::Open,
        };
        let booking =
            object.metadata["seatgrid_booking_id"].as_str().and_then(|id| id.parse().ok());
        let Object { id, client_secret, amount, currency, .. } = object;
        Self { id, client_secret, amount, currency, state, booking }
    }
}

#[derive(Deserialize)]
struct List {
    data: Vec<Object>,
    has_more: bool,
}

fn total(refunds: &[Object]) -> i64 {
    refunds.iter().filter(|refund| !refund.failed()).map(|refund| refund.amount).sum()
}

impl Stripe {
    pub(super) fn new(config: &config::Stripe) -> Result<Self> {
        if [&config.secret_key, &config.webhook_secret].iter().any(|s| s.expose_secret().is_empty())
        {
            return Err(Error::invalid("edge.stripe", "secret_key or webhook_secret is empty"));
        }
        Ok(Self { config: config.clone(), http: http_client::new()?, breaker: Breaker::new(NAME) })
    }

    pub(super) async fn create(&self, payment: &Payment) -> Result<Intent> {
        let refused = || Code::PAYMENT_FAILED.error("the payment provider refused the payment");
        if UNSUPPORTED_CURRENCIES.contains(&payment.currency.as_str()) {
            return Err(refused().caused_by(format!("{} is not supported", payment.currency)));
        }
        let form = [
            ("amount", payment.amount.to_string()),
            ("currency", payment.currency.to_ascii_lowercase()),
            ("metadata[seatgrid_payment_id]", payment.id.to_string()),
            ("metadata[seatgrid_booking_id]", payment.booking_id.to_string()),
        ];
        let created = self.post("payment_intents", &payment.id.to_string(), &form).await;
        created
            .map(Intent::from)
            .map_err(|e| if e.is_outage() { e } else { refused().caused_by(e) })
    }

    pub(super) async fn retrieve(&self, intent: &str) -> Result<Intent> {
        let request = self.request(Method::GET, &format!("payment_intents/{intent}"));
        Ok(self.send::<Object>(request).await?.into())
    }

    pub(super) async fn cancel(&self, intent: &str) -> Result<Intent> {
        let path = format!("payment_intents/{intent}");
        let found: Object = self.send(self.request(Method::GET, &path)).await?;
        if found.succeeded() || found.failed() {
            return Ok(found.into());
        }
        Ok(self.post(&format!("{path}/cancel"), &format!("cancel-{intent}"), &[]).await?.into())
    }

    pub(super) async fn refunded_amount(&self, intent: &str) -> Result<i64> {
        Ok(total(&self.refunds(intent).await?))
    }

    /// Reads the refunds first, because Stripe forgets an idempotency key after a day.
    pub(super) async fn refund(&self, intent: &str, target: Option<i64>) -> Result<Progress> {
        let refunds = self.refunds(intent).await?;
        let mut settled = refunds.iter().all(|refund| refund.succeeded() || refund.failed());
        let captured = self.retrieve(intent).await?.amount;
        let due = target.unwrap_or(captured).min(captured) - total(&refunds);
        if due > 0 {
            // A bank that has rejected the refund would reject it again, on every poll.
            if let Some(failed) = refunds.iter().find(|refund| refund.status == "failed") {
                let message = format!("refund {} failed; resolve it in Stripe", failed.id);
                return Err(Code::PAYMENT_FAILED.error(message));
            }
            let key = format!("refund-{intent}-{}", refunds.len());
            let form = [("payment_intent", intent.to_owned()), ("amount", due.to_string())];
            settled &= self.post("refunds", &key, &form).await?.succeeded();
        }
        Ok(if settled { Progress::Done } else { Progress::waiting() })
    }

    pub(super) async fn captures(&self, since: Time) -> Result<HashMap<String, Capture>> {
        let mut kept = HashMap::new();
        self.list("payment_intents", &[], since, |intent| {
            if intent.succeeded() && intent.metadata["seatgrid_payment_id"].is_string() {
                kept.insert(intent.id, intent.amount);
            }
        })
        .await?;
        self.list("refunds", &[], since, |refund| {
            let amount = refund.payment_intent.as_ref().and_then(|id| kept.get_mut(id));
            if let Some(amount) = amount.filter(|_| !refund.failed()) {
                *amount -= refund.amount;
            }
        })
        .await?;
        let capture = |amount| if amount > 0 { Capture::Kept } else { Capture::Refunded };
        Ok(kept.into_iter().map(|(id, amount)| (id, capture(amount))).collect())
    }

    async fn refunds(&self, intent: &str) -> Result<Vec<Object>> {
        let mut refunds = Vec::new();
        self.list("refunds", &[("payment_intent", intent)], Time(0), |r| refunds.push(r)).await?;
        Ok(refunds)
    }

    /// Visits the objects created since the given time. Stripe lists the newest first.
    async fn list(
        &self,
        path: &str,
        filter: &[(&str, &str)],
        since: Time,
        mut visit: impl FnMut(Object),
    ) -> Result<()> {
        let mut after: Option<String> = None;
        loop {
            let paging = [("limit", Some("100")), ("starting_after", after.as_deref())];
            let request = self.request(Method::GET, path).query(filter).query(&paging);
            let List { mut data, has_more } = self.send(request).await?;
            data.retain(|object| object.created >= since.unix_s());
            after = data.last().map(|object| object.id.clone());
            data.into_iter().for_each(&mut visit);
            if !has_more || after.is_none() {
                return Ok(());
            }
        }
    }

    async fn post(&self, path: &str, key: &str, form: &[(&str, String)]) -> Result<Object> {
        self.send(self.request(Method::POST, path).header("Idempotency-Key", key).form(form)).await
    }

    fn request(&self, method: Method, path: &str) -> RequestBuilder {
        let base = self.config.api_url.as_deref().unwrap_or(DEFAULT_URL).trim_end_matches('/');
        self.http
            .request(method, format!("{base}/v1/{path}"))
            .bearer_auth(self.config.secret_key.expose_secret())
            .header("Stripe-Version", API_VERSION)
    }

    async fn send<T: DeserializeOwned>(&self, request: RequestBuilder) -> Result<T> {
        self.breaker.call(http_client::fetch(NAME, request)).await
    }
}
