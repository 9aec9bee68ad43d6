//! Payment providers. The buyer pays the provider directly, so no card data reaches the edge.

pub(crate) mod records;
pub(crate) mod sandbox;
pub mod signature;
mod stripe;
pub(crate) mod webhook;

use std::collections::HashMap;

use base::config::{Config, ProviderName};
use base::error::{Code, Error, Result};
use base::jobs::Progress;
use base::store::Store;
use base::time::Time;

use self::records::Payment;
use self::sandbox::Sandbox;
use self::stripe::Stripe;
use crate::app::App;
use crate::ids::{OrderId, PaymentId};

base::job!(pub SyncPayment(PaymentId));

/// The provider's side of a payment.
pub struct Intent {
    id: String,
    client_secret: Option<String>,
    pub amount: i64,
    currency: String,
    pub state: IntentState,
    /// The order that it was created for, if the provider stores that.
    pub booking: Option<OrderId>,
}

pub enum IntentState {
    Open,
    /// The buyer may still try again on the same intent.
    Failed(String),
    Captured,
}

impl Intent {
    pub fn is_captured(&self) -> bool {
        matches!(self.state, IntentState::Captured)
    }

    pub fn matches(&self, payment: &Payment) -> bool {
        self.amount == payment.amount && self.currency.eq_ignore_ascii_case(&payment.currency)
    }
}

/// What became of captured money.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Capture {
    Kept,
    Refunded,
}

pub enum Provider {
    Stripe(Stripe),
    Sandbox(Sandbox),
}

impl Provider {
    pub fn new(config: &Config, store: &Store) -> Result<Option<Self>> {
        match (config.payments.provider, &config.stripe) {
            (None, _) => Ok(None),
            (Some(ProviderName::Sandbox), _) => Ok(Some(Self::Sandbox(Sandbox(store.clone())))),
            (Some(ProviderName::Stripe), Some(keys)) => Ok(Some(Self::Stripe(Stripe::new(keys)?))),
            (Some(ProviderName::Stripe), None) => {
                Err(Error::invalid("edge.stripe", "secret_key and webhook_secret are required"))
            }
        }
    }

    pub fn current(app: &App) -> Result<&Self> {
        app.provider
            .as_ref()
            .ok_or_else(|| Code::UNAVAILABLE.error("no payment provider is configured"))
    }

    /// The provider that took this payment.
    pub fn of<'a>(app: &'a App, payment: &Payment) -> Result<&'a Self> {
        app.provider.as_ref().filter(|provider| provider.name() == payment.provider).ok_or_else(
            || {
                Code::UNAVAILABLE
                    .error(format!("the provider {} is not configured", payment.provider))
            },
        )
    }

    pub fn name(&self) -> ProviderName {
        match self {
            Self::Stripe(_) => ProviderName::Stripe,
            Self::Sandbox(_) => ProviderName::Sandbox,
        }
    }

    /// Idempotent by payment id.
    pub async fn create(&self, payment: &Payment) -> Result<Intent> {
        match self {
            Self::Stripe(stripe) => stripe.create(payment).await,
            Self::Sandbox(sandbox) => sandbox.create(payment).await,
        }
    }

    pub async fn retrieve(&self, intent: &str) -> Result<Intent> {
        match self {
            Self::Stripe(stripe) => stripe.retrieve(intent).await,
            Self::Sandbox(sandbox) => sandbox.retrieve(intent).await,
        }
    }

    /// Makes an intent unpayable, unless it has been captured, and returns its final state.
    pub async fn cancel(&self, intent: &str) -> Result<Intent> {
        match self {
            Self::Stripe(stripe) => stripe.cancel(intent).await,
            Self::Sandbox(sandbox) => sandbox.cancel(intent).await,
        }
    }

    /// The sum of a captured intent's refunds that have not failed.
    pub async fn refunded_amount(&self, intent: &str) -> Result<i64> {
        match self {
            Self::Stripe(stripe) => stripe.refunded_amount(intent).await,
            Self::Sandbox(sandbox) => sandbox.refunded_amount(intent).await,
        }
    }

    /// Refunds until the intent's refunds add up to `total`, or without it to all of the intent.
    pub async fn refund(&self, intent: &str, total: Option<i64>) -> Result<Progress> {
        match self {
            Self::Stripe(stripe) => stripe.refund(intent, total).await,
            Self::Sandbox(sandbox) => sandbox.refund(intent, total).await,
        }
    }

    /// The captured intents that Seatgrid created since the given time, by id.
    pub async fn captures(&self, since: Time) -> Result<HashMap<String, Capture>> {
        match self {
            Self::Stripe(stripe) => stripe.captures(since).await,
            Self::Sandbox(sandbox) => sandbox.captures(since).await,
        }
    }
}
