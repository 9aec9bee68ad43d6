//! The checksummed or encrypted objects of one backup or archive.

use bytes::Bytes;
use client_sdk::pb;
use futures::{Stream, StreamExt as _, stream};
use prost::Message as _;

use super::key::{self, Cipher, Key};
use super::store::Store;
use crate::failure::Failure;

/// Size at which a chunk is stored. Each is one request, and is held in memory.
pub(super) const CHUNK_BYTES: usize = 4 << 20;

/// Objects that are read concurrently.
const READ_AHEAD: usize = 2;

/// A store, and the cipher of the objects in it.
pub(super) struct Objects {
    pub(super) store: Store,
    pub(super) cipher: Cipher,
}

impl Objects {
    /// For a new backup or archive.
    pub(super) fn with_new_id(store: Store, key: Option<&Key>) -> Result<Self, Failure> {
        Ok(Self { store, cipher: Cipher::new(&hex::encode(key::random::<16>()?), key) })
    }

    /// Stores an object and returns the size of its content.
    pub(super) async fn put(&self, name: &str, content: Vec<u8>) -> Result<u64, Failure> {
        let bytes = content.len() as u64;
        self.store.put(name, self.cipher.seal(name, content)?).await?;
        Ok(bytes)
    }

    /// Reads and checks an object that must exist.
    pub(super) async fn get(&self, name: &str) -> Result<Bytes, Failure> {
        let Some(object) = self.store.get(name).await? else {
            let message = format!("{} is incomplete: {name} is missing", self.store.location);
            return Err(Failure::new(message).hint("use another copy, or an earlier backup"));
        };
        self.cipher.open(name, &object).ok_or_else(|| self.store.damaged(name, "checksum mismatch"))
    }

    pub(super) async fn chunk(&self, name: &str) -> Result<pb::BackupChunk, Failure> {
        let chunk = pb::BackupChunk::decode(self.get(name).await?);
        chunk.map_err(|error| self.store.damaged(name, &error.to_string()))
    }

    /// Reads chunks in the order of their names.
    pub(super) fn chunks<'a>(
        &'a self,
        names: impl Iterator<Item = String> + 'a,
    ) -> impl Stream<Item = Result<pb::BackupChunk, Failure>> + Unpin + 'a {
        stream::iter(names)
            .map(move |name| async move { self.chunk(&name).await })
            .buffered(READ_AHEAD)
    }
}
