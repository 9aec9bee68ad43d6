//! Finds the keys that encrypt personal data.

use secrecy::ExposeSecret as _;
use sqlx::AnyPool;

use crate::config::Config;
use crate::error::{Error, Result};
use crate::ids;
use crate::store::sql;

pub(super) type Secret = [u8; 32];

const SETTING: &str = "edge.encryption.keys";

pub(super) fn missing() -> Error {
    Error::invalid(SETTING, "the database was encrypted with a key that is not configured")
}

/// The key that seals comes first.
pub(super) async fn load(config: &Config, db: &AnyPool) -> Result<Vec<Secret>> {
    if config.encryption.keys.is_empty() {
        return Ok(vec![parse(&shared(db, "key", &ids::secret()).await?)?]);
    }
    config.encryption.keys.iter().map(|key| parse(key.expose_secret())).collect()
}

fn parse(text: &str) -> Result<Secret> {
    let secret = hex::decode(text.trim()).ok().and_then(|bytes| bytes.try_into().ok());
    secret.ok_or_else(|| Error::invalid(SETTING, "a key must be 64 hexadecimal digits"))
}

/// The stored value of this name. The first process stores `initial`.
pub(super) async fn shared(db: &AnyPool, name: &str, initial: &str) -> Result<String> {
    let upsert = "INSERT INTO secrets (name, value) VALUES ($1, $2)
        ON CONFLICT (name) DO UPDATE SET value = secrets.value RETURNING value";
    Ok(sql!(upsert, name, initial).one::<(String,)>(db).await?.0)
}
