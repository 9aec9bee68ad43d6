//! The tables below `[edge]`.

use std::num::NonZeroU32;
use std::path::PathBuf;
use std::time::Duration;

use secrecy::SecretString;
use serde::{Deserialize, Serialize};

/// Declares a table in which every key has a default.
macro_rules! section {
    ($(#[$attribute:meta])* $name:ident { $($key:ident: $type:ty = $default:expr),* $(,)? }) => {
        #[derive(Clone, Debug, Deserialize)]
        #[serde(default, deny_unknown_fields)]
        $(#[$attribute])*
        pub struct $name { $(pub $key: $type,)* }

        impl Default for $name {
            fn default() -> Self {
                Self { $($key: $default,)* }
            }
        }
    };
}
pub(super) use section;

pub(super) fn positive<const N: u32>() -> NonZeroU32 {
    const { NonZeroU32::new(N).expect("defaults are positive") }
}

section!(Http {
    max_body_bytes: usize = 1 << 20,
    timeout_ms: NonZeroU32 = positive::<15_000>(),
    idle_timeout_ms: NonZeroU32 = positive::<75_000>(),
    upload_timeout_ms: NonZeroU32 = positive::<120_000>(),
    max_connections: NonZeroU32 = positive::<50_000>(),
    trusted_proxies: Vec<String> = Vec::new(),
    cors_origins: Vec<String> = Vec::new(),
    metrics_token: Option<SecretString> = None,
});

impl Http {
    pub fn timeout(&self) -> Duration {
        Duration::from_millis(self.timeout_ms.get().into())
    }
}

section!(RateLimits {
    enabled: bool = true,
    scale: NonZeroU32 = positive::<1>(),
    login: Rate = Rate::of::<5, 3>(),
    login_account: Rate = Rate::of::<10, 20>(),
    login_address: Rate = Rate::of::<20, 40>(),
    password: Rate = Rate::of::<120, 60>(),
    register: Rate = Rate::of::<10, 30>(),
    recipient: Rate = Rate::of::<3, 2>(),
    reserve: Rate = Rate::of::<20, 10>(),
    order: Rate = Rate::of::<5, 5>(),
    cancel: Rate = Rate::of::<10, 10>(),
    account: Rate = Rate::of::<10, 10>(),
    queue: Rate = Rate::of::<60, 10>(),
    browse: Rate = Rate::of::<1200, 200>(),
    general: Rate = Rate::of::<100, 100>(),
    gateway: Option<Rate> = None,
});

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rate {
    pub per_minute: NonZeroU32,
    pub burst: NonZeroU32,
}

impl Rate {
    #[must_use]
    pub fn times(self, scale: NonZeroU32) -> Self {
        Self {
            per_minute: self.per_minute.saturating_mul(scale),
            burst: self.burst.saturating_mul(scale),
        }
    }

    fn of<const PER_MINUTE: u32, const BURST: u32>() -> Self {
        Self { per_minute: positive::<PER_MINUTE>(), burst: positive::<BURST>() }
    }
}

section!(Auth {
    access_ttl_s: NonZeroU32 = positive::<900>(),
    refresh_ttl_s: NonZeroU32 = positive::<2_592_000>(),
});

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Oidc {
    pub issuer: String,
    pub audience: String,
    pub jwks_url: String,
    pub name_claim: Option<String>,
    pub email_claim: Option<String>,
    pub email_verified_claim: Option<String>,
    #[serde(default)]
    pub trust_email: bool,
    #[serde(default = "positive::<5000>")]
    pub timeout_ms: NonZeroU32,
}

section!(Checkout {
    hold_ttl_ms: Option<u64> = None,
    payment_window_ms: Option<u64> = None,
});

section!(Payments {
    provider: Option<ProviderName> = None,
    sandbox_latency_ms: u32 = 0,
});

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ProviderName {
    Stripe,
    Sandbox,
    External,
}
crate::text_enum!(ProviderName);

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Stripe {
    pub secret_key: SecretString,
    pub webhook_secret: SecretString,
    pub publishable_key: Option<String>,
    pub api_url: Option<String>,
    /// If empty, Stripe offers the methods that are enabled in its dashboard.
    #[serde(default = "cards_only")]
    pub payment_methods: Vec<String>,
    pub deployment_id: Option<String>,
    #[serde(default = "positive::<5>")]
    pub jobs_per_second: NonZeroU32,
}

fn cards_only() -> Vec<String> {
    vec!["card".into()]
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct External {
    /// The payment adapter's base URL.
    pub url: String,
    /// Signs the requests to the adapter and its events.
    pub secret: SecretString,
    pub deployment_id: Option<String>,
    #[serde(default = "positive::<5>")]
    pub jobs_per_second: NonZeroU32,
}

section!(Saga {
    step_timeout_ms: NonZeroU32 = positive::<30_000>(),
    max_retries: u32 = 3,
    retry_delay_ms: NonZeroU32 = positive::<5000>(),
    reconcile_interval_s: NonZeroU32 = positive::<3600>(),
    reconcile_window_s: u32 = 259_200,
});

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Email {
    pub from: String,
    pub smtp_url: Option<SecretString>,
    pub directory: Option<PathBuf>,
    #[serde(default = "positive::<20_000>")]
    pub timeout_ms: NonZeroU32,
    #[serde(default = "positive::<10>")]
    pub per_second: NonZeroU32,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Sms {
    pub account_sid: String,
    pub auth_token: SecretString,
    pub from: String,
    pub api_url: Option<String>,
    #[serde(default = "positive::<10_000>")]
    pub timeout_ms: NonZeroU32,
    #[serde(default = "positive::<1>")]
    pub per_second: NonZeroU32,
}

section!(Notifications {
    templates: Option<PathBuf> = None,
    reminder_hours: u16 = 24,
    attach_tickets: bool = true,
    max_retries: u32 = 10,
});

section!(WaitingRoom {
    pass_ttl_s: NonZeroU32 = positive::<300>(),
    max_active: NonZeroU32 = positive::<1000>(),
    auto_per_minute: u32 = 0,
    auto_cooldown_s: NonZeroU32 = positive::<120>(),
});

section!(Encryption {
    keys: Vec<SecretString> = Vec::new(),
});
