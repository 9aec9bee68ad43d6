//! Any other provider, through an adapter that implements `docs/shop/external-payments.md`.

mod objects;

use std::collections::HashSet;

use base::config::{self, Config, ProviderName};
use base::error::{Error, Result};
use base::store::Store;
use base::time::Time;
use reqwest::Method;
use secrecy::ExposeSecret as _;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use self::objects::{AdapterPayment, Event, Page, check_id, check_refund};
use super::records::Payment;
use super::statement::{Activity, Creator, Intent, ProviderRefund, Statement};
use super::transport::{Transport, one_line};
use super::{deployment_id, signature};

pub(super) const SIGNATURE: &str = "seatgrid-signature";
const EVENT_PATH: &str = "/api/v1/webhooks/external";
const MIN_SECRET_BYTES: usize = 32;

pub struct External {
    pub(super) config: config::External,
    deployment: String,
    shop_url: String,
    transport: Transport,
}

impl External {
    pub(super) fn new(edge: &Config, store: &Store) -> Result<Self> {
        let Some(config) = edge.external.clone() else {
            return Err(Error::invalid("edge.external", "url and secret are required"));
        };
        if config.url.contains(['?', '#']) {
            return Err(Error::invalid("edge.external.url", "must have no query or fragment"));
        }
        if config.secret.expose_secret().len() < MIN_SECRET_BYTES {
            let reason = format!("must be at least {MIN_SECRET_BYTES} bytes long");
            return Err(Error::invalid("edge.external.secret", reason));
        }
        let configured = config.deployment_id.as_deref();
        let deployment = deployment_id("edge.external.deployment_id", configured, store)?;
        let transport = Transport::new(ProviderName::External)?;
        Ok(Self { config, deployment, shop_url: edge.public_url(), transport })
    }

    pub(super) fn is_throttled(&self) -> bool {
        self.transport.is_throttled()
    }

    pub(super) async fn create(&self, payment: &Payment) -> Result<Intent> {
        let id = payment.id;
        let order = payment.booking_id;
        let body = json!({
            "idempotency_key": payment.provider_key(),
            "order_id": order,
            "deployment_id": self.deployment,
            "amount": payment.amount,
            "currency": payment.currency,
            "return_url": format!("{}/#/bookings/{order}?payment={id}", self.shop_url),
        });
        let created: AdapterPayment = self.call("/payments", Some(body)).await?;
        let redirect_url = self.valid(created.redirect_url())?;
        let intent = self.valid(created.into_statement(&self.deployment))?.intent;
        // Reconciliation relies on the two ids.
        let is_own = intent.creator == Creator::ThisDeployment && intent.order == Some(order);
        if !is_own || !intent.matches(payment) {
            let cause = "order_id, deployment_id, amount or currency differs from the request";
            return Err(self.transport.unexpected(cause));
        }
        Ok(Intent { redirect_url: Some(redirect_url), ..intent })
    }

    pub(super) async fn statement(&self, id: &str) -> Result<Statement> {
        self.statement_of(id, self.call(&format!("/payments/{id}"), None).await?)
    }

    pub(super) async fn cancel(&self, id: &str) -> Result<Intent> {
        let answer = self.call(&format!("/payments/{id}/cancel"), Some(json!({}))).await?;
        Ok(self.statement_of(id, answer)?.intent)
    }

    pub(super) async fn refund(
        &self,
        read: &Statement,
        amount: i64,
        journal: &str,
        generation: u32,
    ) -> Result<ProviderRefund> {
        let path = format!("/payments/{}/refunds", read.intent.id);
        let key = read.refund_key(generation);
        let body = json!({"idempotency_key": key, "amount": amount, "journal": journal});
        let mut refund: ProviderRefund = self.call(&path, Some(body)).await?;
        self.valid(check_refund(&mut refund, read.intent.amount))?;
        // A concurrent request may have used the key for another amount. The retry reads it.
        let is_known = read.refunds.iter().any(|it| it.id == refund.id);
        if refund.amount != amount || refund.outside || is_known {
            return Err(self.transport.unexpected("the refund is not the requested one"));
        }
        Ok(refund)
    }

    pub(super) async fn note_paid_manually(&self, id: &str, total: i64) -> Result<()> {
        let path = format!("/payments/{id}/paid-manually");
        self.call::<Value>(&path, Some(json!({"amount": total}))).await.map(drop)
    }

    pub(super) async fn activity(&self, since: Time) -> Result<Activity> {
        let first = format!("/payments?changed_since={}", since.unix_s().max(0));
        let mut all = Activity::default();
        let mut seen = HashSet::new();
        let mut path = first.clone();
        loop {
            let Page { payments, next_cursor } = self.call::<Page>(&path, None).await?;
            let seen_before = seen.len();
            for payment in payments {
                let id = one_line(payment["id"].as_str().unwrap_or_default());
                let is_own = payment["deployment_id"] == *self.deployment;
                let is_new = seen.insert(id.clone());
                let read = serde_json::from_value(payment).map_err(|e| Error::invalid("JSON", e));
                let read = read.and_then(|it: AdapterPayment| it.into_statement(&self.deployment));
                let Statement { intent, refunds, disputes, .. } = match read {
                    Ok(statement) => statement,
                    Err(error) => {
                        all.invalid.extend(is_own.then(|| (id, one_line(&error.to_string()))));
                        continue;
                    }
                };
                all.refunds.extend(refunds.into_iter().map(|it| (intent.id.clone(), it)));
                all.disputes.extend(disputes.into_iter().map(|it| (intent.id.clone(), it)));
                if is_new && is_own {
                    all.intents.push(intent);
                }
            }
            let Some(cursor) = next_cursor else { return Ok(all) };
            self.valid(check_id("next_cursor", &cursor))?;
            // An adapter that ignores the cursor would be read forever.
            if seen.len() == seen_before {
                return Err(self.transport.unexpected("a page has a cursor but no new payment"));
            }
            path = format!("{first}&cursor={cursor}");
        }
    }

    /// Verifies an event, and returns the adapter's id of the payment that it names.
    pub(super) fn payment_of_event(&self, header: &str, body: &[u8]) -> Result<String> {
        let signed = signed_bytes(&Method::POST, EVENT_PATH, body);
        signature::verify(self.secret(), header, &signed, Time::now().unix_s())?;
        let event: Event = serde_json::from_slice(body).map_err(|e| Error::invalid("body", e))?;
        check_id("payment_id", &event.payment_id)?;
        Ok(event.payment_id)
    }

    /// Sends a POST if there is a body, and otherwise a GET.
    async fn call<T: DeserializeOwned>(&self, path: &str, body: Option<Value>) -> Result<T> {
        let method = if body.is_some() { Method::POST } else { Method::GET };
        let body = body.map(|json| json.to_string()).unwrap_or_default();
        let signed = signed_bytes(&method, path, body.as_bytes());
        let header = signature::sign(self.secret(), &signed, Time::now().unix_s());
        let url = format!("{}{path}", self.config.url.trim_end_matches('/'));
        let mut request = self.transport.request(method, url).header(SIGNATURE, header);
        if !body.is_empty() {
            request = request.header("content-type", "application/json").body(body);
        }
        self.transport.call(request).await
    }

    fn statement_of(&self, id: &str, answer: AdapterPayment) -> Result<Statement> {
        let statement = self.valid(answer.into_statement(&self.deployment))?;
        if statement.intent.id != id {
            return Err(self.transport.unexpected("id differs from the request"));
        }
        Ok(statement)
    }

    /// An invalid value in a response is the adapter's fault, not that of the edge's caller.
    fn valid<T>(&self, checked: Result<T>) -> Result<T> {
        checked.map_err(|error| self.transport.unexpected(error))
    }

    fn secret(&self) -> &str {
        self.config.secret.expose_secret()
    }
}

/// With the method and the path, a signature is valid for no other call, in either direction.
fn signed_bytes(method: &Method, path: &str, body: &[u8]) -> Vec<u8> {
    [format!("{method} {path}\n").as_bytes(), body].concat()
}
