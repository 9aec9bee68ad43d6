//! Accepts tokens of an external OpenID Connect issuer.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use base::error::{Error, Result};
use base::store::Store;
use base::time::Time;
use base::{config, ids, validate};
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::{DecodingKey, dangerous};
use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::issuer_keys::IssuerKeys;
use super::{Principal, invalid_token, sessions, signing};
use crate::accounts::users;

/// Invalid tokens need no account, so each reason for refusing them is logged only this often.
const LOG_INTERVAL: Duration = Duration::from_secs(10);

const UNREADABLE: &str = "it is malformed, or alg is none of RS256, RS384, RS512, PS256, PS384, \
    PS512, ES256, ES384 and EdDSA";

pub(super) struct Oidc {
    config: config::Oidc,
    store: Store,
    pub(super) keys: IssuerKeys,
    logged_at: Mutex<HashMap<&'static str, Instant>>,
}

#[derive(Deserialize)]
struct Claims {
    iss: String,
    sub: String,
    /// RFC 7519 allows fractions of a second.
    exp: f64,
    #[serde(flatten)]
    others: Map<String, Value>,
}

impl Claims {
    fn name(&self, config: &config::Oidc) -> Option<String> {
        let name = self.others.get(config.name_claim.as_deref().unwrap_or("name"))?;
        users::full_name(name.as_str()?).ok()
    }

    fn verified_email(&self, config: &config::Oidc) -> Option<String> {
        let flag = config.email_verified_claim.as_deref().unwrap_or("email_verified");
        // Some issuers send a string instead of a boolean.
        let is_true = |flag: &Value| flag.as_bool().unwrap_or(flag == "true" || flag == "1");
        let is_verified = self.others.get(flag).map_or(config.trust_email, is_true);
        let email = self.others.get(config.email_claim.as_deref().unwrap_or("email"))?;
        validate::email(email.as_str().filter(|_| is_verified)?).ok()
    }
}

impl Oidc {
    pub(super) fn new(config: &config::Oidc, store: &Store) -> Result<Self> {
        let keys = IssuerKeys::new(config)?;
        Ok(Self { config: config.clone(), store: store.clone(), keys, logged_at: Mutex::default() })
    }

    /// `None` for a token that is not a JWT or is the edge's own.
    pub(super) async fn verify(&self, token: &str) -> Result<Option<Principal>> {
        // The unverified issuer only selects the verifier.
        let Ok(unverified) = dangerous::insecure_decode::<Value>(token) else {
            // An unknown algorithm makes the whole header unreadable.
            return match token.split('.').count() {
                3 => Err(self.refuse(UNREADABLE)),
                _ => Ok(None),
            };
        };
        match unverified.claims["iss"].as_str() {
            Some(issuer) if issuer == self.config.issuer => {}
            Some(signing::ISSUER) => return Ok(None),
            _ => return Err(self.refuse("iss differs from edge.oidc.issuer")),
        }
        let header = unverified.header;
        let kid = header.kid.ok_or_else(|| self.refuse("the header has no kid"))?;
        let jwk = self.keys.find(&kid).await?;
        let jwk = jwk.ok_or_else(|| self.refuse("kid is not listed at edge.oidc.jwks_url"))?;
        // jsonwebtoken rejects an algorithm that does not belong to the key's family.
        let rules = signing::validation(header.alg, &self.config.issuer, &self.config.audience);
        let decoded =
            DecodingKey::from_jwk(&jwk).and_then(|key| jsonwebtoken::decode(token, &key, &rules));
        let claims: Claims = decoded.map_err(|error| self.refuse(reason(error.kind())))?.claims;
        self.sign_in(token, &claims).await.map(Some)
    }

    async fn sign_in(&self, token: &str, claims: &Claims) -> Result<Principal> {
        let login = format!("oidc:{}", ids::derive(&[&claims.iss, &claims.sub]));
        let email = claims.verified_email(&self.config);
        let name = claims.name(&self.config).unwrap_or_default();
        let user = users::upsert_external(&self.store, &login, email, &name).await?;
        // ECDSA signatures are malleable, so only the signed part identifies the token.
        let session = ids::hash(token.rsplit_once('.').map_or(token, |(signed, _)| signed));
        let expires_at = Time::from_unix_s(claims.exp as i64);
        sessions::record(&session, &user.id, None, expires_at, expires_at)
            .execute(&self.store.writer)
            .await?;
        Ok(Principal { id: user.id, role: user.role, order: None, session, expires_at })
    }

    fn refuse(&self, reason: &'static str) -> Error {
        let mut logged_at = self.logged_at.lock();
        if logged_at.get(reason).is_none_or(|at| at.elapsed() >= LOG_INTERVAL) {
            logged_at.insert(reason, Instant::now());
            tracing::warn!(reason, "refused an OIDC token");
        }
        invalid_token()
    }
}

fn reason(error: &ErrorKind) -> &'static str {
    match error {
        ErrorKind::InvalidAudience => "aud differs from edge.oidc.audience",
        ErrorKind::ExpiredSignature => "exp has passed",
        ErrorKind::ImmatureSignature => "nbf is in the future",
        ErrorKind::MissingRequiredClaim(_)
        | ErrorKind::InvalidClaimFormat(_)
        | ErrorKind::Json(_) => "aud, sub, exp or nbf is missing or malformed",
        _ => "the signature or algorithm does not match the key",
    }
}
