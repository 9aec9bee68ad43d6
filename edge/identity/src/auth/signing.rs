//! Ed25519 keys, and the JWTs that the edge signs with them.

use std::sync::Arc;

use aws_lc_rs::signature::Ed25519KeyPair;
use base::config::Config;
use base::error::{Error, Result};
use base::ids;
use base::store::{Sealed, Statement, Store, sql};
use base::time::Time;
use jsonwebtoken::jwk::{Jwk, PublicKeyUse};
use jsonwebtoken::{Algorithm, DecodingKey, EncodingKey, Header, Validation};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::credentials::Credentials;
use super::invalid_token;
use crate::audit::{self, Actor};

pub(super) const ISSUER: &str = "seatgrid";
/// Tolerated clock difference between the issuer and this process, for `nbf`.
const CLOCK_SKEW_S: u32 = 30;

pub(super) struct SigningKey {
    kid: String,
    private: EncodingKey,
    public: DecodingKey,
    pub(super) jwk: Jwk,
}

/// The claims specific to one kind of token. The audience keeps kinds from being interchanged.
pub trait TokenKind: Serialize + DeserializeOwned {
    const AUDIENCE: &'static str;
}

#[derive(Serialize, Deserialize)]
pub struct Claims<T> {
    iss: String,
    aud: String,
    pub sub: String,
    nbf: i64,
    pub(super) exp: i64,
    #[serde(flatten)]
    pub custom: T,
}

impl Credentials {
    pub fn sign<T: TokenKind>(
        &self,
        user: &str,
        valid: std::ops::Range<Time>,
        custom: T,
    ) -> Result<String> {
        let known = self.current();
        let key = known.signing_keys.first().ok_or_else(|| Error::internal("no signing key"))?;
        let mut header = Header::new(Algorithm::EdDSA);
        header.kid = Some(key.kid.clone());
        let claims = Claims {
            iss: ISSUER.into(),
            aud: T::AUDIENCE.into(),
            sub: user.into(),
            nbf: valid.start.unix_s(),
            exp: valid.end.unix_s(),
            custom,
        };
        jsonwebtoken::encode(&header, &claims, &key.private).map_err(Error::internal)
    }

    pub(super) fn has_key(&self, kid: &str) -> bool {
        self.current().signing_keys.iter().any(|key| key.kid == kid)
    }

    pub async fn verify<T: TokenKind>(&self, token: &str) -> Result<Claims<T>> {
        let kid = key_id(token)?;
        let key = self.find(|known| known.signing_keys.iter().find(|key| key.kid == kid).cloned());
        let key = key.await?.ok_or_else(invalid_token)?;
        // The library reads the system clock, which a test cluster's shop is ahead of.
        let mut rules = validation(Algorithm::EdDSA, ISSUER, T::AUDIENCE);
        rules.validate_nbf = false;
        let is_current = |Claims { nbf, exp, .. }: &Claims<T>| {
            *nbf <= Time::now().plus_s(CLOCK_SKEW_S).unix_s()
                && !Time::from_unix_s(*exp).has_passed()
        };
        match jsonwebtoken::decode::<Claims<T>>(token, &key.public, &rules) {
            Ok(token) if is_current(&token.claims) => Ok(token.claims),
            _ => Err(invalid_token()),
        }
    }
}

pub(super) fn key_id(token: &str) -> Result<String> {
    jsonwebtoken::decode_header(token).ok().and_then(|header| header.kid).ok_or_else(invalid_token)
}

pub(super) fn validation(algorithm: Algorithm, issuer: &str, audience: &str) -> Validation {
    let mut rules = Validation::new(algorithm);
    rules.set_required_spec_claims(&["iss", "aud", "sub", "exp"]);
    rules.set_issuer(&[issuer]);
    rules.set_audience(&[audience]);
    rules.validate_nbf = true;
    rules.leeway = CLOCK_SKEW_S.into();
    rules
}

/// The keys that may have signed an unexpired token, newest first.
pub(super) async fn load(store: &Store) -> Result<Vec<Arc<SigningKey>>> {
    let select = "SELECT kid, pkcs8_hex FROM signing_keys
        WHERE expires_at IS NULL OR expires_at > $1 ORDER BY generation DESC";
    let decode = |(kid, sealed): (String, String)| {
        let pkcs8 = store.vault.open(&Sealed(sealed))?;
        let private = EncodingKey::from_ed_der(&hex::decode(pkcs8).map_err(Error::internal)?);
        let jwk = public_jwk(&kid, &private)?;
        let public = DecodingKey::from_jwk(&jwk).map_err(Error::internal)?;
        Ok(Arc::new(SigningKey { kid, private, public, jwk }))
    };
    sql!(select, Time::now()).all(&store.reader).await?.into_iter().map(decode).collect()
}

pub(super) async fn ensure_key(store: &Store) -> Result<()> {
    if last_generation(store).await? == 0 {
        insert_key(store, 1)?.execute(&store.writer).await?;
    }
    Ok(())
}

/// Adds a key. Older keys keep verifying until their tokens have expired.
pub(super) async fn rotate(store: &Store, config: &Config, actor: Actor<'_>) -> Result<()> {
    let generation = last_generation(store).await? + 1;
    let mut tx = store.begin().await?;
    insert_key(store, generation)?.execute(&mut *tx).await?;
    retire_before(config, generation).execute(&mut *tx).await?;
    audit::record(&mut tx, actor, "signing_key.rotate", &generation.to_string(), json!({})).await?;
    tx.commit().await
}

/// Encrypts the keys that an earlier release has stored in clear. Its backups still have them, so
/// they are also retired.
#[base::boxed]
pub async fn replace_clear_keys(store: &Store, config: &Config) -> Result<()> {
    let select = "SELECT generation, pkcs8_hex FROM signing_keys
        WHERE pkcs8_hex NOT LIKE 'enc1.%' ORDER BY generation";
    let clear: Vec<(i64, String)> = sql!(select).all(&store.reader).await?;
    let Some(&(last, _)) = clear.last() else { return Ok(()) };
    // Processes that start together run the same statements, and only the first changes a row.
    let encrypt = "UPDATE signing_keys SET pkcs8_hex = $3 WHERE generation = $1 AND pkcs8_hex = $2";
    let mut tx = store.begin().await?;
    for (generation, pkcs8) in clear {
        let sealed = store.vault.seal(&pkcs8);
        sql!(encrypt, generation, pkcs8, sealed).execute(&mut *tx).await?;
    }
    insert_key(store, last + 1)?.execute(&mut *tx).await?;
    retire_before(config, last + 1).execute(&mut *tx).await?;
    tx.commit().await?;
    store.truncate_log().await
}

fn retire_before(config: &Config, generation: i64) -> Statement {
    let longest_ttl_s = config.auth.access_ttl_s.max(config.waiting_room.pass_ttl_s).get();
    let expires_at = Time::now().plus_s(longest_ttl_s).plus_s(CLOCK_SKEW_S);
    let retire =
        "UPDATE signing_keys SET expires_at = $2 WHERE generation < $1 AND expires_at IS NULL";
    sql!(retire, generation, expires_at)
}

async fn last_generation(store: &Store) -> Result<i64> {
    sql!("SELECT COALESCE(MAX(generation), 0) FROM signing_keys").count(&store.reader).await
}

fn insert_key(store: &Store, generation: i64) -> Result<Statement> {
    let insert = "INSERT INTO signing_keys (generation, kid, pkcs8_hex) VALUES ($1, $2, $3)
        ON CONFLICT DO NOTHING";
    Ok(sql!(insert, generation, ids::new(), store.vault.seal(&generate_key()?)))
}

/// A new Ed25519 key, as hexadecimal PKCS#8.
pub fn generate_key() -> Result<String> {
    // jsonwebtoken derives a JWK only from PKCS#8 version 1.
    let pkcs8 = Ed25519KeyPair::generate().and_then(|pair| pair.to_pkcs8v1());
    pkcs8.map(hex::encode).map_err(Error::internal)
}

pub fn public_jwk(kid: &str, private: &EncodingKey) -> Result<Jwk> {
    let mut jwk = Jwk::from_encoding_key(private, Algorithm::EdDSA).map_err(Error::internal)?;
    jwk.common.key_id = Some(kid.to_owned());
    jwk.common.public_key_use = Some(PublicKeyUse::Signature);
    Ok(jwk)
}
