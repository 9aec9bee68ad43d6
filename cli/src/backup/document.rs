//! The JSON files that describe a backup or an archive. They are readable without a key.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::key::{Cipher, Key};
use super::store::Store;
use crate::failure::{Exit, Failure};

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
pub(super) async fn write_new<T: Serialize>(
    store: &Store,
    cipher: &Cipher,
    name: &str,
    content: &T,
) -> Result<bool, Failure> {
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
pub(super) async fn read<T: Serialize + DeserializeOwned>(
    store: &Store,
    name: &str,
    key: Option<&Key>,
) -> Result<Option<(T, Cipher)>, Failure> {
    let Some(bytes) = store.get(name).await? else { return Ok(None) };
    let damaged = |error: serde_json::Error| store.damaged(name, &error.to_string());
    let location = &store.location;
    let Version { format } = serde_json::from_slice(&bytes).map_err(damaged)?;
    if format != FORMAT {
        let message = format!("{location} has format {format}, but this release reads {FORMAT}");
        return Err(Failure::new(message).hint("use the release that wrote it, or a later one"));
    }
    let document: Document<T> = serde_json::from_slice(&bytes).map_err(damaged)?;
    let cipher = Cipher::new(&document.id, key);
    let (problem, hint) = match (&document.key_check, cipher.key_check()) {
        (Some(_), None) => ("is encrypted", "pass its key with --key-file"),
        // Accepting it would let an unauthenticated backup replace an encrypted one.
        (None, Some(_)) => ("is not encrypted", "omit --key-file if you trust it"),
        (Some(stored), Some(given)) if *stored != given => {
            ("was encrypted with another key", "check --key-file")
        }
        _ if cipher.has_checksum(name, &encode(&document.content)?, &document.checksum) => {
            return Ok(Some((document.content, cipher)));
        }
        _ => return Err(store.damaged(name, "checksum mismatch")),
    };
    Err(Failure::with_exit(Exit::Refused, format!("{location} {problem}")).hint(hint))
}

fn encode(value: &impl Serialize) -> Result<Vec<u8>, Failure> {
    serde_json::to_vec_pretty(value)
        .map_err(|error| Failure::new(format!("cannot encode a manifest: {error}")))
}
