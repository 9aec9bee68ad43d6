//! The JSON files that describe a backup or an archive. They are readable without a key.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::Error;
use crate::key::{Cipher, Key};
use crate::store::Store;

/// Version of the layout and the encodings of backups and archives.
const FORMAT: u32 = 1;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Document<T> {
    format: u32,
    /// Random, and bound to every object.
    id: String,
    /// Set if the objects are encrypted.
    key_check: Option<String>,
    content: T,
    /// Covers `id` and `content`.
    checksum: String,
}

/// The field that all formats have.
#[derive(Deserialize)]
struct Version {
    format: u32,
}

/// Writes a document. Returns `false` if it exists.
pub async fn write_new<T: Serialize>(
    store: &Store,
    cipher: &Cipher,
    name: &str,
    content: &T,
) -> Result<bool, Error> {
    store.put_new(name, seal(cipher, name, content)?).await
}

/// Writes a document over any that exists.
pub(crate) async fn replace<T: Serialize>(
    store: &Store,
    cipher: &Cipher,
    name: &str,
    content: &T,
) -> Result<(), Error> {
    store.put(name, seal(cipher, name, content)?).await
}

fn seal<T: Serialize>(cipher: &Cipher, name: &str, content: &T) -> Result<Vec<u8>, Error> {
    let document = Document {
        format: FORMAT,
        id: cipher.id().to_owned(),
        key_check: cipher.key_check(),
        content,
        checksum: cipher.checksum(name, &encode(content)?),
    };
    encode(&document)
}

/// Reads and checks a document, and returns the cipher of its objects.
pub(crate) async fn read<T: Serialize + DeserializeOwned>(
    store: &Store,
    name: &str,
    key: Option<&Key>,
) -> Result<Option<(T, Cipher)>, Error> {
    let Some(document) = load::<T>(store, name).await? else { return Ok(None) };
    let location = store.location.clone();
    let cipher = Cipher::new(&document.id, key);
    match (&document.key_check, cipher.key_check()) {
        (Some(_), None) => Err(Error::Encrypted(location)),
        // Accepting it would let an unauthenticated backup replace an encrypted one.
        (None, Some(_)) => Err(Error::NotEncrypted(location)),
        (Some(stored), Some(given)) if *stored != given => Err(Error::WrongKey(location)),
        _ => {
            check(store, name, &document, &cipher)?;
            Ok(Some((document.content, cipher)))
        }
    }
}

/// A document that was read without a key.
pub(crate) struct Peeked<T> {
    pub(crate) id: String,
    /// If set, the content is not authenticated.
    pub(crate) is_encrypted: bool,
    pub(crate) content: T,
}

/// Reads a document, and checks it if that needs no key.
pub(crate) async fn peek<T: Serialize + DeserializeOwned>(
    store: &Store,
    name: &str,
) -> Result<Option<Peeked<T>>, Error> {
    let Some(document) = load::<T>(store, name).await? else { return Ok(None) };
    let is_encrypted = document.key_check.is_some();
    if !is_encrypted {
        check(store, name, &document, &Cipher::new(&document.id, None))?;
    }
    Ok(Some(Peeked { id: document.id, is_encrypted, content: document.content }))
}

async fn load<T: DeserializeOwned>(
    store: &Store,
    name: &str,
) -> Result<Option<Document<T>>, Error> {
    let Some(bytes) = store.get(name).await? else { return Ok(None) };
    let damaged = |error: serde_json::Error| store.damaged(name, &error.to_string());
    let location = store.location.clone();
    let Version { format } = serde_json::from_slice(&bytes).map_err(damaged)?;
    if format != FORMAT {
        return Err(Error::Format { location, found: format, supported: FORMAT });
    }
    serde_json::from_slice(&bytes).map(Some).map_err(damaged)
}

fn check<T: Serialize>(
    store: &Store,
    name: &str,
    document: &Document<T>,
    cipher: &Cipher,
) -> Result<(), Error> {
    let is_intact = cipher.has_checksum(name, &encode(&document.content)?, &document.checksum);
    if is_intact { Ok(()) } else { Err(store.damaged(name, "checksum mismatch")) }
}

/// A field that was added to the format is omitted while it is 0, so that older checksums hold.
pub(crate) fn is_zero(value: &u64) -> bool {
    *value == 0
}

fn encode(value: &impl Serialize) -> Result<Vec<u8>, Error> {
    serde_json::to_vec_pretty(value).map_err(Error::Encode)
}
