//! The checksummed or encrypted objects of one backup or archive.

use bytes::Bytes;
use futures::{Stream, StreamExt as _, stream};
use prost::Message as _;
use proto::pb;

use crate::Error;
use crate::key::{self, Cipher, Key};
use crate::store::Store;

/// Size at which a chunk is stored. Each is one request, and is held in memory.
pub const CHUNK_BYTES: usize = 4 << 20;

/// Objects that are read concurrently.
const READ_AHEAD: usize = 2;

/// A store, and the cipher of the objects in it.
#[non_exhaustive]
pub struct Objects {
    pub store: Store,
    pub cipher: Cipher,
}

impl Objects {
    /// For a new backup or archive.
    pub fn with_new_id(store: Store, key: Option<&Key>) -> Result<Self, Error> {
        Ok(Self { store, cipher: Cipher::new(&hex::encode(key::random::<16>()?), key) })
    }

    /// Stores an object and returns the size of its content.
    pub async fn put(&self, name: &str, content: Vec<u8>) -> Result<u64, Error> {
        let bytes = content.len() as u64;
        self.store.put(name, self.cipher.seal(name, content)?).await?;
        Ok(bytes)
    }

    /// Reads and checks an object that must exist.
    pub async fn get(&self, name: &str) -> Result<Bytes, Error> {
        let object = self.store.get(name).await?.ok_or_else(|| self.store.missing(name))?;
        self.cipher.open(name, &object).ok_or_else(|| self.store.damaged(name, "checksum mismatch"))
    }

    pub async fn chunk(&self, name: &str) -> Result<pb::BackupChunk, Error> {
        let chunk = pb::BackupChunk::decode(self.get(name).await?);
        chunk.map_err(|error| self.store.damaged(name, &error.to_string()))
    }

    /// Reads chunks in the order of their names.
    pub fn chunks<'a>(
        &'a self,
        names: impl Iterator<Item = String> + 'a,
    ) -> impl Stream<Item = Result<pb::BackupChunk, Error>> + Unpin + 'a {
        stream::iter(names)
            .map(move |name| async move { self.chunk(&name).await })
            .buffered(READ_AHEAD)
    }
}
