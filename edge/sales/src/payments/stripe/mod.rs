//! Stripe's PaymentIntents, Refunds and Disputes APIs.

mod api;
mod objects;

use base::error::{Error, Result};
use base::store::Store;
use base::time::Time;
use base::{config, ids};
use secrecy::ExposeSecret as _;

use self::api::{Api, DISPUTES};
use self::objects::Object;
use super::amounts::to_stripe;
use super::deployment_id;
use super::failure::ProviderFailure;
use super::records::Payment;
use super::statement::{Activity, Creator, Intent, ProviderRefund, Statement};

/// A refund can fail up to 30 days after it was made.
const REFUND_FAILURE_WINDOW_S: u32 = 30 * 86_400;
const WITH_CHARGE: &str = "expand[0]=latest_charge.refunds";

pub struct Stripe {
    pub(super) config: config::Stripe,
    deployment: String,
    api: Api,
}

impl Stripe {
    pub(super) fn new(config: &config::Stripe, store: &Store) -> Result<Self> {
        if [&config.secret_key, &config.webhook_secret].iter().any(|s| s.expose_secret().is_empty())
        {
            return Err(Error::invalid("edge.stripe", "secret_key or webhook_secret is empty"));
        }
        let configured = config.deployment_id.as_deref();
        let deployment = deployment_id("edge.stripe.deployment_id", configured, store)?;
        Ok(Self { config: config.clone(), deployment, api: Api::new(config)? })
    }

    pub(super) fn is_throttled(&self) -> bool {
        self.api.transport.is_throttled()
    }

    pub(super) async fn create(&self, payment: &Payment) -> Result<Intent> {
        let methods = &self.config.payment_methods;
        let names =
            Vec::from_iter((0..methods.len()).map(|n| format!("payment_method_types[{n}]")));
        let mut form = vec![
            ("amount", to_stripe(payment.amount, &payment.currency).to_string()),
            ("currency", payment.currency.to_ascii_lowercase()),
            ("metadata[seatgrid_payment_id]", payment.id.to_string()),
            ("metadata[seatgrid_booking_id]", payment.booking_id.to_string()),
            ("metadata[seatgrid_deployment]", self.deployment.clone()),
        ];
        form.extend(names.iter().map(String::as_str).zip(methods.iter().cloned()));
        let created = self.api.post("payment_intents", &payment.provider_key(), &form).await?;
        Ok(created.into_intent(&self.deployment))
    }

    /// Takes one request, unless the payment has disputes or refunds.
    pub(super) async fn statement(&self, id: &str) -> Result<Statement> {
        let found = self.api.get(&format!("payment_intents/{id}?{WITH_CHARGE}")).await?;
        let has_disputes = found.may_have_disputes();
        let has_refunds = found.may_have_refunds();
        let intent = found.into_intent(&self.deployment);
        let mut refunds = vec![];
        let mut disputes = vec![];
        if intent.is_captured() && has_disputes {
            disputes = self.disputes(Some(id), Time(0)).await?;
        }
        if intent.is_captured() && has_refunds {
            refunds = self.api.list("refunds", Some(id), Time(0)).await?;
        }
        Ok(Statement {
            intent,
            journals: refunds.iter().filter_map(Object::journal).collect(),
            refunds: refunds.into_iter().map(Object::into_refund).collect(),
            disputes: disputes.into_iter().map(Object::into_dispute).collect(),
        })
    }

    pub(super) async fn cancel(&self, id: &str) -> Result<Intent> {
        let found = self.retrieve(id).await?;
        if !found.is_payable() {
            return Ok(found);
        }
        // Cancelling twice is harmless, and a new key cannot replay an error.
        match self.api.post(&format!("payment_intents/{id}/cancel"), &ids::new(), &[]).await {
            Ok(cancelled) => Ok(cancelled.into_intent(&self.deployment)),
            // The buyer may have paid since the read.
            Err(error) => Some(self.retrieve(id).await?).filter(|it| !it.is_payable()).ok_or(error),
        }
    }

    pub(super) async fn refund(
        &self,
        read: &Statement,
        amount: i64,
        journal: &str,
        generation: u32,
    ) -> Result<ProviderRefund> {
        let Intent { id, currency, .. } = &read.intent;
        let key = read.refund_key(generation);
        let parts = objects::journal_fields(journal);
        let mut form = vec![
            ("payment_intent", id.clone()),
            ("amount", to_stripe(amount, currency).to_string()),
            ("metadata[seatgrid_deployment]", self.deployment.clone()),
        ];
        form.extend(parts.iter().map(|(name, part)| (name.as_str(), part.clone())));
        Ok(self.api.post("refunds", &key, &form).await?.into_refund())
    }

    pub(super) async fn note_paid_manually(&self, id: &str, total: i64) -> Result<()> {
        let form = [("metadata[seatgrid_paid_manually]", total.to_string())];
        self.api.post(&format!("payment_intents/{id}"), &ids::new(), &form).await.map(drop)
    }

    pub(super) async fn activity(&self, since: Time) -> Result<Activity> {
        let mut all = Activity::default();
        let earlier = since.minus_s(REFUND_FAILURE_WINDOW_S);
        for object in self.api.list("payment_intents", None, since).await? {
            all.intents.push(object.into_intent(&self.deployment));
        }
        all.intents.retain(|intent| intent.creator != Creator::Other);
        for mut object in self.api.list("refunds", None, earlier).await? {
            all.refunds.extend(object.payment_intent.take().map(|id| (id, object.into_refund())));
        }
        all.refunds.retain(|(_, it)| it.has_failed() || it.created_at.unix_s() >= since.unix_s());
        for mut object in self.disputes(None, earlier).await? {
            all.disputes.extend(object.payment_intent.take().map(|id| (id, object.into_dispute())));
        }
        Ok(all)
    }

    async fn retrieve(&self, id: &str) -> Result<Intent> {
        Ok(self.api.get(&format!("payment_intents/{id}")).await?.into_intent(&self.deployment))
    }

    /// A restricted key that cannot read disputes raises the alert, but does not stop sales.
    async fn disputes(&self, intent: Option<&str>, since: Time) -> Result<Vec<Object>> {
        match self.api.list(DISPUTES, intent, since).await {
            Err(error) if ProviderFailure::of(&error) == Some(ProviderFailure::Credentials) => {
                Ok(Vec::new())
            }
            listed => listed,
        }
    }
}
