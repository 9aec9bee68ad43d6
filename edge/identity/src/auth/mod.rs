//! Accounts and credentials. The gateway identifies the caller; extractors enforce access.

mod access;
mod account_routes;
mod admin_routes;
pub mod api_keys;
mod credentials;
mod issuer_keys;
mod oidc;
pub mod reset;
mod sessions;
pub mod signing;
pub mod stored_responses;
pub mod verification;
mod verification_routes;

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::http::HeaderMap;
use axum::http::header::AUTHORIZATION;
use base::cache::Cache;
use base::config::Config;
use base::error::{Code, Error, Result};
use base::http::header;
use base::ids;
use base::store::{Store, Table, Transaction};

use self::credentials::Credentials;
use self::oidc::Oidc;
use crate::app::{App, Routes, Service, Tasks};

pub use self::access::{
    Admin, Booker, Caller, Gate, Manager, Organizer, Principal, Reader, SignedIn,
};
pub use self::sessions::{Session, create_rehearsal_buyers, start_guest_session};

/// Verifying a signature costs more than the rest of a request, so results are cached. Expiry and
/// revocation are still checked on every request.
const VERIFIED_TOKENS: u64 = 200_000;
const VERIFIED_TTL: Duration = Duration::from_secs(900);
/// How soon the removal of an issuer's key takes effect.
const EXTERNAL_TTL: Duration = Duration::from_secs(60);

pub const SERVICE: Service = Service {
    direct_routes: routes,
    tasks,
    personal: PERSONAL,
    erase_at_once: stored_responses::ERASE,
    expired: EXPIRED,
    audit_labels: &["SELECT name, 0 FROM api_keys WHERE id = $1 AND tenant_id = $2"],
    ..Service::NONE
};

const EXPIRED: &[&str] = &[
    "DELETE FROM sessions WHERE expires_at < $1 AND access_expires_at < $1",
    "DELETE FROM refresh_tokens WHERE expires_at < $1",
    "DELETE FROM reset_tokens WHERE expires_at < $1",
    "DELETE FROM verification_tokens WHERE expires_at < $1",
    "DELETE FROM signing_keys WHERE expires_at < $1",
    "DELETE FROM idempotency_keys WHERE expires_at < $1",
    base::store::created::EXPIRED,
];

const PERSONAL: &[Table] = &[
    Table { name: "signing_keys", key: "kid", sealed: &["pkcs8_hex"], ..Table::NONE },
    Table {
        name: "users",
        sealed: &["email", "pending_email", "full_name", "phone"],
        ..Table::NONE
    },
    Table {
        name: "sessions",
        export: Some("SELECT expires_at, revoked_at FROM sessions WHERE user_id = $1"),
        ..Table::NONE
    },
    Table {
        name: "verification_tokens",
        export: Some("SELECT expires_at FROM verification_tokens WHERE user_id = $1"),
        erase: &["DELETE FROM verification_tokens WHERE user_id = $1"],
        ..Table::NONE
    },
    Table {
        name: "idempotency_keys",
        sealed: &["body"],
        erase: stored_responses::ERASE,
        ..Table::NONE
    },
];

fn tasks(tasks: &mut Tasks<'_>) {
    tasks.every("credential refresh", 1000, async |app: App| {
        app.auth.credentials.reload().await.map(drop)
    });
    tasks.every("OIDC key refresh", issuer_keys::REFRESH_MS, async |app: App| {
        let Some(oidc) = &app.auth.oidc else { return Ok(()) };
        oidc.keys.refresh().await
    });
}

fn routes() -> Routes {
    account_routes::routes().merge(admin_routes::routes())
}

/// Registration and the routes that depend on messages. `gateway_only` leaves them out.
pub fn shop_routes() -> Routes {
    account_routes::shop_routes()
}

/// Like [`shop_routes`], but their responses hold no token and can be stored for a retry.
pub fn stored_shop_routes() -> Routes {
    verification_routes::routes()
}

pub fn bearer(headers: &HeaderMap) -> Option<&str> {
    let (scheme, token) = header(headers, AUTHORIZATION)?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

/// Ends the user's sessions and reset links.
pub async fn revoke_access(tx: &mut Transaction, user: &str) -> Result<()> {
    reset::revoke_all(tx, user).await?;
    sessions::revoke_all(user).execute(&mut **tx).await.map(drop)
}

pub(crate) fn spent_link() -> Error {
    Error::invalid("token", "is invalid, used or expired")
}

fn invalid_token() -> Error {
    Code::UNAUTHORIZED.error("the token is invalid, expired or revoked")
}

pub struct Authenticator {
    pub credentials: Credentials,
    oidc: Option<Oidc>,
    verified: Cache<(Arc<Principal>, Signer)>,
}

/// Decides how long a verified signature is trusted.
#[derive(Clone)]
enum Signer {
    /// As long as the edge has the key with this id.
    Own(Arc<str>),
    External {
        verified_at: Instant,
    },
}

impl Authenticator {
    pub async fn new(config: &Config, store: &Store) -> Result<Self> {
        signing::ensure_key(store).await?;
        Ok(Self {
            credentials: Credentials::load(store).await?,
            oidc: config.oidc.as_ref().map(|oidc| Oidc::new(oidc, store)).transpose()?,
            verified: Cache::new(VERIFIED_TOKENS, Some(VERIFIED_TTL)),
        })
    }

    pub async fn identify(&self, headers: &HeaderMap) -> Caller {
        let identified = match bearer(headers).or_else(|| header(headers, "x-api-key")) {
            None => Err(Code::UNAUTHORIZED.error("send credentials as Authorization: Bearer")),
            Some(key) if key.starts_with(api_keys::PREFIX) => self.api_key(key).await,
            Some(token) => self.user(token).await,
        };
        identified.unwrap_or_else(Caller::Anonymous)
    }

    /// Whether a key that opened a stream has not been revoked since.
    pub fn is_active(&self, key: &api_keys::ApiKey) -> bool {
        self.credentials.current().api_keys.contains_key(&key.hash)
    }

    /// `None` once the key is revoked.
    pub async fn api_key_by_id(&self, id: &str) -> Result<Option<Arc<api_keys::ApiKey>>> {
        self.credentials
            .find(|known| known.api_keys.values().find(|key| key.id == id).cloned())
            .await
    }

    async fn api_key(&self, key: &str) -> Result<Caller> {
        let hash = ids::hash(key);
        let found = self.credentials.find(|known| known.api_keys.get(&hash).cloned()).await?;
        found.map(Caller::Key).ok_or_else(|| Code::UNAUTHORIZED.error("the API key is not valid"))
    }

    async fn user(&self, token: &str) -> Result<Caller> {
        let user = match self.verified.get(token).await {
            Some((user, Signer::Own(kid))) if self.credentials.has_key(&kid) => user,
            Some((user, Signer::External { verified_at }))
                if verified_at.elapsed() < EXTERNAL_TTL =>
            {
                user
            }
            _ => Box::pin(self.verify(token)).await?,
        };
        if user.expires_at.has_passed()
            || self.credentials.current().revoked.contains(&user.session)
        {
            return Err(invalid_token());
        }
        Ok(Caller::User(user))
    }

    async fn verify(&self, token: &str) -> Result<Arc<Principal>> {
        let external = match &self.oidc {
            Some(oidc) => oidc.verify(token).await?,
            None => None,
        };
        let (user, signer) = match external {
            Some(user) => (user, Signer::External { verified_at: Instant::now() }),
            None => {
                let user = sessions::verify(&self.credentials, token).await?;
                (user, Signer::Own(signing::key_id(token)?.into()))
            }
        };
        let user = Arc::new(user);
        self.verified.insert(token.to_owned(), (user.clone(), signer)).await;
        Ok(user)
    }
}
