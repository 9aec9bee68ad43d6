//! Whether a shop is live, a test or a drill. This follows from its settings.

use secrecy::ExposeSecret as _;
use serde::{Deserialize, Serialize};

use super::{Config, ProviderName};

const STRIPE_TEST_KEYS: [&str; 2] = ["sk_test_", "rk_test_"];

/// A database that has payments keeps its mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Mode {
    /// Takes real money, online or only at the counter.
    Live,
    /// Uses Stripe's test keys.
    Test,
    /// Uses the built-in sandbox.
    Sandbox,
    /// Rehearses a restore on copies of both stores.
    Drill,
}
crate::text_enum!(Mode);

impl Config {
    /// `None` for a gateway, and for settings that do not say how buyers pay.
    #[doc(hidden)]
    pub fn mode(&self) -> Option<Mode> {
        if self.gateway_only {
            return None;
        }
        if self.drill {
            return Some(Mode::Drill);
        }
        match self.payments.provider {
            Some(ProviderName::Sandbox) => Some(Mode::Sandbox),
            Some(ProviderName::Stripe) if self.has_stripe_test_key() => Some(Mode::Test),
            Some(ProviderName::Stripe | ProviderName::External) => Some(Mode::Live),
            None if self.payments.counter_only => Some(Mode::Live),
            None => None,
        }
    }

    /// Whether this is a shop that takes real money.
    #[doc(hidden)]
    pub fn is_live(&self) -> bool {
        self.mode() == Some(Mode::Live)
    }

    fn has_stripe_test_key(&self) -> bool {
        let Some(stripe) = &self.stripe else { return false };
        let key = stripe.secret_key.expose_secret();
        STRIPE_TEST_KEYS.iter().any(|prefix| key.starts_with(prefix))
    }

    /// Removes every peer that a drill could change or tell about an order. A drill usually starts
    /// from the live settings, and nothing tells a test peer from a live one.
    pub(super) fn disconnect_peers(&mut self) {
        if self.payments.provider != Some(ProviderName::Sandbox) {
            self.payments.provider = None;
        }
        self.stripe = None;
        self.external = None;
        self.email = None;
        self.sms = None;
        self.push = None;
        self.sinks.clear();
        self.fraud.hook_url = None;
        self.fraud.hook_secret = None;
        self.tickets.storage = Some("none".into());
        self.tickets.redirect = false;
    }
}
