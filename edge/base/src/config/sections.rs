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
    // The size limit of a request body.
    max_body_bytes: usize = 1 << 20,
    // Applies separately to reading a connection's first headers, reading a body and handling a
    // request. A write continues after its 504.
    timeout_ms: NonZeroU32 = positive::<15_000>(),
    // The time from a response to the next request's headers. Keep it above the proxy's idle
    // timeout.
    idle_timeout_ms: NonZeroU32 = positive::<75_000>(),
    // Replaces `timeout_ms` for file uploads. A process takes eight at a time, two per organisation
    // or user.
    upload_timeout_ms: NonZeroU32 = positive::<120_000>(),
    // Open connections, including change streams.
    max_connections: NonZeroU32 = positive::<50_000>(),
    // Addresses or CIDR ranges of the proxies, which must set `X-Forwarded-For`. If unset, that is
    // `127.0.0.1` and `::1`. From any other peer the header is ignored.
    trusted_proxies: Option<Vec<String>> = None,
    // Origins that may call the API from a browser. The seat picker's scripts and routes are always
    // open to every origin.
    cors_origins: Vec<String> = Vec::new(),
    // The bearer token for `/metrics`. Without one, nobody can read the metrics.
    metrics_token: Option<SecretString> = None,
});

impl Http {
    pub fn timeout(&self) -> Duration {
        Duration::from_millis(self.timeout_ms.get().into())
    }
}

section!(RateLimits {
    // Whether the limits apply.
    enabled: bool = true,
    // Multiplies every limit.
    scale: NonZeroU32 = positive::<1>(),
    // Failures for one account from one client address.
    login: Rate = Rate::of::<5, 3>(),
    // Failures for one account.
    login_account: Rate = Rate::of::<10, 20>(),
    // Failures from one client address.
    login_address: Rate = Rate::of::<20, 40>(),
    // All logins, password resets and erasures from one client address.
    password: Rate = Rate::of::<120, 60>(),
    // Registrations and new guests from one client address.
    register: Rate = Rate::of::<10, 30>(),
    // Registrations of or changes to one e-mail address, and verification links for one account.
    recipient: Rate = Rate::of::<3, 2>(),
    // Bookings, journeys, season tickets, exchanges and seat changes.
    reserve: Rate = Rate::of::<20, 10>(),
    // Starting a payment.
    order: Rate = Rate::of::<5, 5>(),
    // Cancellations, refunds and returns.
    cancel: Rate = Rate::of::<10, 10>(),
    // New organisations, invitations, data and order exports, changes of address and resent
    // tickets.
    account: Rate = Rate::of::<10, 10>(),
    // The status in a waiting room, or of a queued reservation.
    queue: Rate = Rate::of::<60, 10>(),
    // Catalog reads, searches, plans, a waiting room's number, and a picker token's reads.
    browse: Rate = Rate::of::<1200, 200>(),
    // Other API routes, a picker token's selections, and invalid credentials.
    general: Rate = Rate::of::<100, 100>(),
    // The inventory API, which is unlimited by default.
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
    // The lifetime of an access token.
    access_ttl_s: NonZeroU32 = positive::<900>(),
    // The lifetime of a refresh token.
    refresh_ttl_s: NonZeroU32 = positive::<2_592_000>(),
});

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Oidc {
    /// The expected `iss` claim.
    pub issuer: String,
    /// The expected `aud` claim.
    pub audience: String,
    /// The URL of the issuer's public keys.
    pub jwks_url: String,
    /// The top-level claim with the user's name, by default `name`.
    pub name_claim: Option<String>,
    /// The top-level claim with the address, by default `email`.
    pub email_claim: Option<String>,
    /// The address is used if this claim is true, by default `email_verified`. Entra has the
    /// optional claim `xms_edov`.
    pub email_verified_claim: Option<String>,
    /// Also uses the address if that claim is absent. Set it only if users cannot choose an
    /// unverified address at the issuer.
    #[serde(default)]
    pub trust_email: bool,
    /// The deadline for fetching the keys.
    #[serde(default = "positive::<5000>")]
    pub timeout_ms: NonZeroU32,
}

section!(Checkout {
    // The lifetime of a reservation. The trip's rules give its default and its bounds.
    hold_ttl_ms: Option<u64> = None,
    // The time to complete a payment. The trip's rules give its default and its bounds.
    payment_window_ms: Option<u64> = None,
});

section!(Payments {
    // `stripe`; `external`, for another provider through an adapter; or `sandbox`, which takes no
    // money. A shop needs this or `counter_only`.
    provider: Option<ProviderName> = None,
    // Runs a live shop without a provider. Buyers can then pay only at the counter.
    counter_only: bool = false,
    // Delays each call to the sandbox. See `docs/shop/rush.md`.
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
    /// The API key. A restricted key must write payment intents and refunds, and read disputes.
    pub secret_key: SecretString,
    /// The signing secret of the webhook endpoint.
    pub webhook_secret: SecretString,
    /// The key for the payment form in the browser.
    pub publishable_key: Option<String>,
    /// The default is `https://api.stripe.com`.
    pub api_url: Option<String>,
    /// Stripe's names of methods. Each must support every currency on sale. If empty, Stripe offers
    /// the methods that are enabled in its dashboard.
    #[serde(default = "cards_only")]
    pub payment_methods: Vec<String>,
    /// Separates shops that share an account. The default is derived from the database.
    pub deployment_id: Option<String>,
    /// The rate per process of `refund_payment`, and of `watch_payment`. A job makes one to four
    /// requests.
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
    /// Signs the requests to the adapter and its events. At least 32 bytes.
    pub secret: SecretString,
    /// Separates shops that share an adapter. The default is derived from the database.
    pub deployment_id: Option<String>,
    /// The rate per process of `refund_payment`, and of `watch_payment`.
    #[serde(default = "positive::<5>")]
    pub jobs_per_second: NonZeroU32,
}

section!(Saga {
    // The deadline of a job. A crashed process's job is resumed a second after it.
    step_timeout_ms: NonZeroU32 = positive::<30_000>(),
    // Retries before a job becomes a dead letter.
    max_retries: u32 = 3,
    // The delay of the first retry, and of the job that completes an interrupted confirmation. It
    // triples with each retry, up to 10 minutes.
    retry_delay_ms: NonZeroU32 = positive::<5000>(),
    // The time between runs of reconciliation.
    reconcile_interval_s: NonZeroU32 = positive::<3600>(),
    // Reconciliation compares payments up to this age.
    reconcile_window_s: u32 = 259_200,
});

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Email {
    /// The sender's address.
    pub from: String,
    /// `smtps://user:password@host`, or `smtp://user:password@host:587` for STARTTLS.
    pub smtp_url: Option<SecretString>,
    /// Writes e-mails as files to this directory. Set either this or `smtp_url`.
    pub directory: Option<PathBuf>,
    /// The deadline for sending one e-mail.
    #[serde(default = "positive::<20_000>")]
    pub timeout_ms: NonZeroU32,
    /// The sending rate per process.
    #[serde(default = "positive::<10>")]
    pub per_second: NonZeroU32,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Sms {
    /// The id of the Twilio account.
    pub account_sid: String,
    /// The account's token.
    pub auth_token: SecretString,
    /// The sender's number.
    pub from: String,
    /// The default is `https://api.twilio.com`.
    pub api_url: Option<String>,
    /// The deadline for sending one message.
    #[serde(default = "positive::<10_000>")]
    pub timeout_ms: NonZeroU32,
    /// The sending rate per process.
    #[serde(default = "positive::<1>")]
    pub per_second: NonZeroU32,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Push {
    /// The receiver. Its scheme, host and port must be in `edge.webhook_origins`.
    pub url: SecretString,
    /// Each is `whsec_` and 24 to 64 bytes in base64. List two to rotate.
    pub secrets: Vec<SecretString>,
    /// The deadline for sending one message.
    #[serde(default = "positive::<10_000>")]
    pub timeout_ms: NonZeroU32,
    /// The sending rate per process.
    #[serde(default = "positive::<50>")]
    pub per_second: NonZeroU32,
}

section!(Notifications {
    // A directory of templates that replace or add to the built-in ones.
    templates: Option<PathBuf> = None,
    // How long before departure a reminder is sent; 0 sends none.
    reminder_hours: u16 = 24,
    // Attaches the PDF to e-mails that link to tickets.
    attach_tickets: bool = true,
    // Retries before a message becomes a dead letter.
    max_retries: u32 = 10,
});

section!(WaitingRoom {
    // The lifetime of a pass.
    pass_ttl_s: NonZeroU32 = positive::<300>(),
    // The most unused passes that a room can have at one time.
    max_active: NonZeroU32 = positive::<1000>(),
    // The requests per minute for one show above which its room switches itself on; 0 never does.
    auto_per_minute: u32 = 0,
    // How long that room stays on after the load and the queue have gone.
    auto_cooldown_s: NonZeroU32 = positive::<120>(),
});

section!(Encryption {
    // The keys that encrypt personal data and signing keys, each from `openssl rand -hex 32`. The
    // first encrypts. One is required, except in `seatgrid dev`.
    keys: Vec<SecretString> = Vec::new(),
});
