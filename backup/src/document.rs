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
    let document = Document {
        format: FORMAT,
        id: cipher.id().to_owned(),
        key_check: cipher.key_check(),
        content,
        checksum: cipher.checksum(name, &encode(content)?),
    };
    store.put_new(name, encode(&document)?).await
}

/// Reads and checks a document, and returns the cipher of its objects.
pub async fn read<T: Serialize + DeserializeOwned>(
    store: &Store,
    name: &str,
    key: Option<&Key>,
) -> Result<Option<(T, Cipher)>, Error> {
    let Some(bytes) = store.get(name).await? else { return Ok(None) };
    let damaged = |error: serde_json::Error| store.damaged(name, &error.to_string());
    let location = store.location.clone();
    let Version { format } = serde_json::from_slice(&bytes).map_err(damaged)?;
    if format != FORMAT {
        return Err(Error::Format { location, found: format, supported: FORMAT });
    }
    let document: Document<T> = serde_json::from_slice(&bytes).map_err(damaged)?;
    let cipher = Cipher::new(&document.id, key);
    match (&document.key_check, cipher.key_check()) {
        (Some(_), None) => Err(Error::Encrypted(location)),
        // Accepting it would let an unauthenticated backup replace an encrypted one.
        (None, Some(_)) => Err(Error::NotEncrypted(location)),
        (Some(stored), Some(given)) if *stored != given => Err(Error::WrongKey(location)),
        _ if cipher.has_checksum(name, &encode(&document.content)?, &document.checksum) => {
            Ok(Some((document.content, cipher)))
        }
        _ => Err(store.damaged(name, "checksum mismatch")),
    }
}

fn encode(value: &impl Serialize) -> Result<Vec<u8>, Error> {
    serde_json::to_vec_pretty(value).map_err(Error::Encode)
}
