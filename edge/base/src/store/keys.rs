//! Finds the keys that encrypt personal data.
//!
//! Without a configured key, one is generated: in a file next to a SQLite database, or inside a
//! PostgreSQL database, since its processes share nothing else.

use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use secrecy::ExposeSecret as _;

use super::{Sealed, Store};
use crate::config::Config;
use crate::error::{Error, Result};
use crate::ids;
use crate::store::{self, Pool, sql};

pub type Secret = [u8; 32];

const SETTING: &str = "edge.encryption.keys";
/// Rows of the table `secrets`.
pub const GENERATED_KEY: &str = "key";
pub const INDEX_KEY: &str = "index";

pub fn missing() -> Error {
    let reason = "the database was encrypted with a key that is missing here \
        (for SQLite, the default is the file DATABASE.key)";
    Error::invalid(SETTING, reason)
}

/// The configured keys, then the generated one if there is one.
#[crate::boxed]
pub async fn load(config: &Config, db: &Pool) -> Result<Vec<Secret>> {
    let configured = config.encryption.keys.iter().map(|key| parse(key.expose_secret()));
    let mut keys = configured.collect::<Result<Vec<_>>>()?;
    let generate = keys.is_empty() && stored(db, INDEX_KEY).await?.is_none();
    let generated = match store::sqlite_file(config)? {
        Some(database) => {
            let file = database.with_added_extension("key");
            let failed = |error| Error::invalid(SETTING, format!("{}: {error}", file.display()));
            key_file(&file, generate).map_err(failed)?
        }
        None if generate => Some(shared(db, GENERATED_KEY, &ids::secret()).await?),
        None => stored(db, GENERATED_KEY).await?,
    };
    keys.extend(generated.as_deref().map(parse).transpose()?.filter(|key| !keys.contains(key)));
    Ok(keys)
}

/// The caller holds the database's lock file.
fn key_file(file: &Path, generate: bool) -> io::Result<Option<String>> {
    match fs::read_to_string(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound && !generate => return Ok(None),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        read => return read.map(Some),
    }
    // The key must be durable before anything is encrypted with it.
    let key = ids::secret();
    let partial = file.with_added_extension("tmp");
    let mut output =
        fs::File::options().write(true).create(true).truncate(true).mode(0o600).open(&partial)?;
    writeln!(output, "{key}")?;
    output.sync_all()?;
    fs::rename(partial, file)?;
    let directory = std::path::absolute(file)?.with_file_name(".");
    fs::File::open(directory)?.sync_all()?;
    tracing::info!(file = %file.display(), "generated the encryption key; keep a copy of it");
    Ok(Some(key))
}

fn parse(text: &str) -> Result<Secret> {
    let bytes = hex::decode(text.trim_start_matches('\u{feff}').trim()).ok();
    let secret = bytes.and_then(|bytes| Secret::try_from(bytes).ok());
    secret.ok_or_else(|| Error::invalid(SETTING, "a key must be 64 hexadecimal digits"))
}

pub async fn stored(db: &Pool, name: &str) -> Result<Option<String>> {
    let select = sql!("SELECT value FROM secrets WHERE name = $1", name);
    Ok(select.optional::<(String,)>(db).await?.map(|(value,)| value))
}

/// The stored value of this name. The first process stores `initial`.
#[crate::boxed]
pub async fn shared(db: &Pool, name: &str, initial: &str) -> Result<String> {
    if let Some(value) = stored(db, name).await? {
        return Ok(value);
    }
    let upsert = "INSERT INTO secrets (name, value) VALUES ($1, $2)
        ON CONFLICT (name) DO UPDATE SET value = secrets.value RETURNING value";
    Ok(sql!(upsert, name, initial).one::<(String,)>(db).await?.0)
}

/// Stores the index key as sealed with a new key, and drops the generated key.
#[crate::boxed]
pub async fn replace(store: &Store, new: &Sealed) -> Result<()> {
    let mut tx = store.begin().await?;
    sql!("UPDATE secrets SET value = $2 WHERE name = $1", INDEX_KEY, new).execute(&mut *tx).await?;
    sql!("DELETE FROM secrets WHERE name = $1", GENERATED_KEY).execute(&mut *tx).await?;
    tx.commit().await
}
