//! Repairs one version of a record in place, with bytes from a peer.
//!
//! The checksum of a value is stored apart from the value: in sled, or for a part in its record.
//! Replicas encode the same state of a trip to the same bytes. So bytes that match the local
//! checksum are those that were written, whichever generation of which replica they come from.
//! This also works when every replica is damaged, as long as it is in different records.
//!
//! A bad block is never overwritten, because the file system may have to read it first.

use std::io;

use bytes::Bytes;
use sled::IVec;

use super::{ShardSnapshots, SnapshotError, record};

impl ShardSnapshots {
    /// The record that a version belongs to.
    pub(crate) fn key_of(sled_key: &[u8]) -> Option<&[u8]> {
        record::split_version_key(sled_key).map(|(key, _)| key)
    }

    /// The values and parts that verify, from all versions of a record.
    pub(crate) fn pieces_of(&self, key: &[u8]) -> Result<Vec<Bytes>, SnapshotError> {
        if key.len() > super::MAX_KEY_BYTES {
            return Err(SnapshotError::KeyTooLong(key.len()));
        }
        let failed = |error| self.store.failed(error);
        let mut pieces = Vec::new();
        for (sled_key, head) in self.records.versions(&record::key_prefix(key)).map_err(failed)? {
            let stored = self.records.whole(head).map_err(failed)?;
            let Ok(Some(value)) = self.check(&sled_key, &stored) else { continue };
            pieces.push(Bytes::copy_from_slice(value.bytes));
            let parts = value.parts.iter().filter_map(|part| self.part(&sled_key, part).ok());
            pieces.extend(parts.map(Bytes::from));
        }
        Ok(pieces)
    }

    /// Overwrites the damaged value or parts of a version with those of `pieces` that match their
    /// checksums. Returns whether the version is no longer damaged.
    pub(crate) async fn patch(
        &self,
        sled_key: IVec,
        pieces: Vec<Bytes>,
    ) -> Result<bool, SnapshotError> {
        // A writer may delete the file, and give its number to another.
        let write_lock = self.lock().await;
        let shard = self.clone();
        self.blocking(move || {
            let _write_lock = write_lock;
            let failed = |error| shard.store.failed(error);
            let Some(head) = shard.records.head(&sled_key).map_err(failed)? else {
                return Ok(true);
            };
            let patched = shard
                .patch_value(&sled_key, &head, &pieces)
                .and_then(|()| shard.patch_parts(&sled_key, &head, &pieces));
            // This includes an fsync, so a failure must stop the store.
            patched.map_err(failed).inspect_err(|why| shard.stop(why))?;
            Ok(shard.verify_version(&sled_key, head).is_ok())
        })
        .await
    }

    /// The value follows the list of its parts, whose locations only this replica has.
    fn patch_value(&self, sled_key: &[u8], head: &IVec, pieces: &[Bytes]) -> sled::Result<()> {
        let Some(place) = record::location_of(head) else { return Ok(()) };
        let Some(local) = self.records.long().read(place)? else { return Ok(()) };
        let verifies =
            |body: &[u8]| record::decode_value(sled_key, &record::join_head(head, body)).is_ok();
        if verifies(&local) {
            return Ok(());
        }
        for piece in pieces {
            let Some(list_bytes) = local.len().checked_sub(piece.len()) else { continue };
            let body = [&local[..list_bytes], piece].concat();
            if verifies(&body) {
                return Ok(self.records.long().overwrite(place, &body)?);
            }
        }
        Ok(())
    }

    fn patch_parts(&self, sled_key: &[u8], head: &IVec, pieces: &[Bytes]) -> sled::Result<()> {
        let heap = self.records.long();
        let patch = |part: super::parts::Part| -> io::Result<()> {
            let place = part.place();
            if heap.read(place)?.is_none_or(|local| part.is(&local)) {
                return Ok(());
            }
            let matches = |piece: &&Bytes| piece.len() == place.bytes as usize && part.is(piece);
            pieces.iter().find(matches).map_or(Ok(()), |piece| heap.overwrite(place, piece))
        };
        Ok(self.records.parts(sled_key, head)?.into_iter().try_for_each(patch)?)
    }
}
