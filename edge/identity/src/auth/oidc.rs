//! Accepts tokens of an external OpenID Connect issuer.

use std::time::{Duration, Instant};

use base::error::Result;
use base::store::Store;
use base::time::Time;
use base::{config, http_client, ids, validate};
use jsonwebtoken::jwk::{AlgorithmParameters, Jwk, JwkSet};
use jsonwebtoken::{DecodingKey, dangerous};
use serde::Deserialize;
use tokio::sync::Mutex;

use super::{Principal, invalid_token, sessions, signing};
use crate::accounts::users;

/// How long a key that the issuer has withdrawn stays in use.
const KEYS_TTL: Duration = Duration::from_secs(300);
/// Limits the requests to the issuer that unknown key ids can cause.
const MIN_FETCH_INTERVAL: Duration = Duration::from_secs(5);

pub(super) struct Oidc {
    config: config::Oidc,
    store: Store,
    http: reqwest::Client,
    /// When the keys were last requested, and the last good set or else the error.
    keys: Mutex<Option<(Instant, Result<JwkSet>)>>,
}

#[derive(Deserialize)]
struct Claims {
    iss: String,
    sub: String,
    exp: i64,
    name: Option<String>,
    email: Option<String>,
    /// Some issuers send a string instead of a boolean.
    #[serde(default)]
    email_verified: serde_json::Value,
}

impl Oidc {
    pub(super) fn new(config: &config::Oidc, store: &Store) -> Result<Self> {
        let (config, store) = (config.clone(), store.clone());
        Ok(Self { config, store, http: http_client::new()?, keys: Mutex::default() })
    }

    /// Whether the token names this issuer. This only selects the verifier.
    pub(super) fn claims_issuer(&self, token: &str) -> bool {
        dangerous::insecure_decode::<Claims>(token)
            .is_ok_and(|token| token.claims.iss == self.config.issuer)
    }

    pub(super) async fn verify(&self, token: &str) -> Result<Principal> {
        let header = jsonwebtoken::decode_header(token).map_err(|_| invalid_token())?;
        let jwk = self.key(&header.kid.ok_or_else(invalid_token)?).await?;
        // jsonwebtoken rejects an algorithm that does not belong to the key's family.
        let rules = signing::validation(header.alg, &self.config.issuer, &self.config.audience);
        let decoded =
            DecodingKey::from_jwk(&jwk).and_then(|key| jsonwebtoken::decode(token, &key, &rules));
        let claims: Claims = decoded.map_err(|_| invalid_token())?.claims;

        let login = format!("oidc:{}", ids::derive(&[&claims.iss, &claims.sub]));
        let verified = claims.email_verified == true || claims.email_verified == "true";
        let email =
            claims.email.filter(|_| verified).and_then(|email| validate::email(&email).ok());
        let name = claims.name.and_then(|name| users::full_name(&name).ok()).unwrap_or_default();
        let user = users::upsert_external(&self.store, &login, email, &name).await?;
        // ECDSA signatures are malleable, so only the signed part identifies the token.
        let session = ids::hash(token.rsplit_once('.').map_or(token, |(signed, _)| signed));
        let expires_at = Time::from_unix_s(claims.exp);
        sessions::record(&session, &user.id, expires_at, expires_at)
            .execute(&self.store.writer)
            .await?;
        Ok(Principal { id: user.id, role: user.role, session, expires_at })
    }

    async fn key(&self, kid: &str) -> Result<Jwk> {
        let find = |keys: &Result<JwkSet>| {
            let key = keys.as_ref().map_err(Clone::clone)?.find(kid);
            // A published symmetric key would let any reader sign tokens.
            let key = key.filter(|key| !matches!(key.algorithm, AlgorithmParameters::OctetKey(_)));
            key.cloned().ok_or_else(invalid_token)
        };
        let mut cached = self.keys.lock().await;
        if let Some((at, keys)) = &*cached {
            let key = find(keys);
            if at.elapsed() < if key.is_ok() { KEYS_TTL } else { MIN_FETCH_INTERVAL } {
                return key;
            }
        }
        let fetched =
            http_client::fetch("the OIDC issuer", self.http.get(&self.config.jwks_url)).await;
        let keys =
            fetched.or_else(|error| cached.take().and_then(|(_, keys)| keys.ok()).ok_or(error));
        find(&cached.insert((Instant::now(), keys)).1)
    }
}
