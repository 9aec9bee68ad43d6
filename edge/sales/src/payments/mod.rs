//! Payment providers. The buyer pays the provider directly, so no card data reaches the edge.

pub mod amounts;
mod balance;
mod external;
pub mod failure;
pub mod records;
pub(crate) mod sandbox;
pub mod signature;
pub(crate) mod statement;
mod stripe;
mod transport;
pub(crate) mod webhook;

use std::num::NonZeroU32;

use base::config::{Config, ProviderName};
use base::error::{Code, Error, Result};
use base::jobs::{NewJob, Payload as _};
use base::store::Store;
use base::time::Time;
use base::validate;

use self::external::External;
use self::records::Payment;
use self::sandbox::Sandbox;
use self::statement::{Activity, Intent, ProviderRefund, Statement};
use self::stripe::Stripe;
use crate::app::App;
use crate::ids::PaymentId;

base::job!(pub SyncPayment(PaymentId) = "sync_payment");
base::job!(pub WatchPayment(PaymentId) = "watch_payment");

/// Before the capture a buyer is waiting. Later events are paced.
fn job_for_event(payment: &Payment) -> NewJob {
    if payment.status.is_captured() {
        WatchPayment(payment.id).job(&payment.tenant_id).unique()
    } else {
        SyncPayment(payment.id).job(&payment.tenant_id).restarting()
    }
}

/// Distinguishes this shop's payments from those of others on the same account.
fn deployment_id(key: &str, configured: Option<&str>, store: &Store) -> Result<String> {
    match configured {
        Some(id) => validate::line(key, id, 1..=100),
        None => Ok(default_deployment_id(store)),
    }
}

/// Derived from the index key, which never changes and is also in backups of an earlier release.
pub(crate) fn default_deployment_id(store: &Store) -> String {
    format!("sg_{:.16}", store.vault.index("deployment id"))
}

pub enum Provider {
    Stripe(Box<Stripe>),
    Sandbox(Sandbox),
    External(Box<External>),
}

impl Provider {
    pub fn new(config: &Config, store: &Store) -> Result<Option<Self>> {
        match (config.payments.provider, &config.stripe) {
            (None, _) => Ok(None),
            (Some(ProviderName::Sandbox), _) => {
                Ok(Some(Self::Sandbox(Sandbox::new(config, store))))
            }
            (Some(ProviderName::Stripe), Some(keys)) => {
                Ok(Some(Self::Stripe(Box::new(Stripe::new(keys, store)?))))
            }
            (Some(ProviderName::Stripe), None) => {
                Err(Error::invalid("edge.stripe", "secret_key and webhook_secret are required"))
            }
            (Some(ProviderName::External), _) => {
                Ok(Some(Self::External(Box::new(External::new(config, store)?))))
            }
        }
    }

    /// Like [`Self::of`], this fails while the shop may move no money.
    pub fn current(app: &App) -> Result<&Self> {
        app.cluster.ensure_agreed()?;
        app.provider
            .as_ref()
            .ok_or_else(|| Code::UNAVAILABLE.error("no payment provider is configured"))
    }

    /// The provider that took this payment.
    pub fn of<'a>(app: &'a App, payment: &Payment) -> Result<&'a Self> {
        app.cluster.ensure_agreed()?;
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
            Self::External(_) => ProviderName::External,
        }
    }

    /// Idempotent for a stored payment.
    pub async fn create(&self, payment: &Payment) -> Result<Intent> {
        match self {
            Self::Stripe(stripe) => stripe.create(payment).await,
            Self::Sandbox(sandbox) => sandbox.create(payment).await,
            Self::External(external) => external.create(payment).await,
        }
    }

    pub async fn statement(&self, intent: &str) -> Result<Statement> {
        match self {
            Self::Stripe(stripe) => stripe.statement(intent).await,
            Self::Sandbox(sandbox) => sandbox.statement(intent).await,
            Self::External(external) => external.statement(intent).await,
        }
    }

    /// Makes an intent unpayable, unless it is captured or processing, and returns its state.
    pub async fn cancel(&self, intent: &str) -> Result<Intent> {
        match self {
            Self::Stripe(stripe) => stripe.cancel(intent).await,
            Self::Sandbox(sandbox) => sandbox.cancel(intent).await,
            Self::External(external) => external.cancel(intent).await,
        }
    }

    /// Idempotent for the same statement and `generation`.
    pub async fn refund(
        &self,
        read: &Statement,
        amount: i64,
        journal: &str,
        generation: u32,
    ) -> Result<ProviderRefund> {
        match self {
            Self::Stripe(stripe) => stripe.refund(read, amount, journal, generation).await,
            Self::Sandbox(sandbox) => sandbox.refund(read, amount).await,
            Self::External(external) => external.refund(read, amount, journal, generation).await,
        }
    }

    /// The sandbox would lose them with the database.
    pub(crate) fn keeps_journals(&self) -> bool {
        !matches!(self, Self::Sandbox(_))
    }

    /// Stores with the intent what staff have paid. The sandbox would lose it with the database.
    pub async fn note_paid_manually(&self, payment: &Payment) -> Result<()> {
        match (self, &payment.transaction_id) {
            (Self::Stripe(stripe), Some(id)) => {
                stripe.note_paid_manually(id, payment.paid_manually).await
            }
            (Self::External(external), Some(id)) => {
                external.note_paid_manually(id, payment.paid_manually).await
            }
            _ => Ok(()),
        }
    }

    /// What was created since the given time, or can have failed since.
    pub async fn activity(&self, since: Time) -> Result<Activity> {
        match self {
            Self::Stripe(stripe) => stripe.activity(since).await,
            Self::Sandbox(sandbox) => sandbox.activity(since).await,
            Self::External(external) => external.activity(since).await,
        }
    }

    /// The limit on each kind of job that no buyer waits for.
    pub fn jobs_per_second(&self) -> Option<NonZeroU32> {
        match self {
            Self::Stripe(stripe) => Some(stripe.config.jobs_per_second),
            Self::Sandbox(_) => None,
            Self::External(external) => Some(external.config.jobs_per_second),
        }
    }

    /// Whether this process has just hit the provider's rate limit.
    pub fn is_throttled(&self) -> bool {
        match self {
            Self::Stripe(stripe) => stripe.is_throttled(),
            Self::Sandbox(_) => false,
            Self::External(external) => external.is_throttled(),
        }
    }
}
