//! Finds the keys that encrypt personal data and the signing keys.
//!
//! They come from the settings, because a key beside the database would be in every copy of it.
//! Earlier releases generated one, in a file next to a SQLite database or inside a PostgreSQL
//! database. Such a key only decrypts, until the rotation has moved every value to the new one.

use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use secrecy::ExposeSecret as _;

use super::vault::Key;
use super::{Sealed, Store};
use crate::config::Config;
use crate::error::{Error, Result};
use crate::store::{self, Pool, sql};
use crate::{crash, ids};

pub type Secret = [u8; 32];

const SETTING: &str = "edge.encryption.keys";
/// Rows of the table `secrets`.
pub const GENERATED_KEY: &str = "key";
pub const INDEX_KEY: &str = "index";
/// Extensions of the files beside a SQLite database.
const GENERATED_FILE: &str = "key";
const DEVELOPMENT_FILE: &str = "dev-key";

pub fn missing() -> Error {
    let reason = "the database was encrypted with a key that is missing here; add that key to the \
        list. Release 0.5.0 kept the key of a SQLite database in the file DATABASE.key";
    Error::invalid(SETTING, reason)
}

fn not_set() -> Error {
    let reason = "is not set. Generate a key with `openssl rand -hex 32`, save it apart from the \
        database and its backups, and pass it as SEATGRID_EDGE__ENCRYPTION__KEYS from now on. If \
        an earlier release has generated a key, the edge moves the data to yours";
    Error::invalid(SETTING, reason)
}

/// The keys from outside the database. There is at least one, and the first encrypts.
pub(super) fn load(config: &Config) -> Result<Vec<Key>> {
    let configured = config.encryption.keys.iter().map(|key| parse(key.expose_secret()));
    let mut secrets = configured.collect::<Result<Vec<_>>>()?;
    let database = store::sqlite_file(config)?;
    if let Some(database) = &database
        && let Some(development) = read_file(&database.with_added_extension(DEVELOPMENT_FILE))?
        && !secrets.contains(&development)
    {
        secrets.push(development);
    }
    let current = *secrets.first().ok_or_else(not_set)?;
    if let Some(file) = database.map(|database| database.with_added_extension(GENERATED_FILE))
        && let Some(generated) = read_file(&file)?
    {
        // The file is never deleted: the setting may be filled from it, and old backups need it.
        if generated == current {
            let reason = format!(
                "the first key is also in {}, beside the database; move that file to a place that \
                is not backed up with the database",
                file.display()
            );
            return Err(Error::invalid(SETTING, reason));
        }
        secrets.push(generated);
    }
    Ok(secrets.iter().map(Key::new).collect())
}

fn read_file(file: &Path) -> Result<Option<Secret>> {
    match fs::read_to_string(file) {
        Ok(text) => parse(&text).map(Some).map_err(|_| file_error(file, "does not hold a key")),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(file_error(file, error)),
    }
}

fn file_error(file: &Path, reason: impl std::fmt::Display) -> Error {
    Error::invalid(SETTING, format!("{}: {reason}", file.display()))
}

/// Gives the SQLite database of `seatgrid dev` a key file, unless a key is configured.
pub fn provide_for_development(config: &Config) -> Result<()> {
    let Some(database) = store::sqlite_file(config)? else { return Ok(()) };
    let file = database.with_added_extension(DEVELOPMENT_FILE);
    if !config.encryption.keys.is_empty() || file.exists() {
        return Ok(());
    }
    let generated = database.with_added_extension(GENERATED_FILE);
    create_file(&file, &generated).map_err(|error| file_error(&file, error))
}

/// Takes over the key in `generated` if there is one. The file is durable before it is used.
fn create_file(file: &Path, generated: &Path) -> io::Result<()> {
    let directory = std::path::absolute(file)?.with_file_name("");
    if generated.exists() {
        fs::rename(generated, file)?;
    } else {
        fs::create_dir_all(&directory)?;
        let partial = file.with_added_extension("tmp");
        let mut options = fs::File::options();
        let mut output =
            options.write(true).create(true).truncate(true).mode(0o600).open(&partial)?;
        writeln!(output, "{}", ids::secret())?;
        output.sync_all()?;
        fs::rename(partial, file)?;
    }
    fs::File::open(directory)?.sync_all()
}

/// Returns the key that an earlier release has stored in the database, if it is still needed.
///
/// One statement encrypts it with the current key. From then on a dump is protected, however long
/// the rotation takes, and a process with another key cannot start a second rotation.
#[crate::boxed]
pub(super) async fn protect_generated(db: &Pool, keys: &[Key]) -> Result<Option<Key>> {
    let current = keys.first().ok_or_else(not_set)?;
    let mut value = stored(db, GENERATED_KEY).await?;
    if let Some(clear) = &value
        && let Ok(secret) = parse(clear)
    {
        if Key::new(&secret).prefix == current.prefix {
            let reason = "the first key is stored in the database, and so in its dumps; put a new \
                key from `openssl rand -hex 32` first";
            return Err(Error::invalid(SETTING, reason));
        }
        let update = "UPDATE secrets SET value = $3 WHERE name = $1 AND value = $2";
        sql!(update, GENERATED_KEY, clear.as_str(), current.seal(clear)).execute(db).await?;
        crash::point("generated_key_encrypted");
        // Another process may have been first.
        value = stored(db, GENERATED_KEY).await?;
    }
    let Some(sealed) = value.map(Sealed) else { return Ok(None) };
    let clear = keys.iter().find_map(|key| key.open(&sealed)).ok_or_else(missing)?;
    Ok(Some(Key::new(&parse(&clear)?)))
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
