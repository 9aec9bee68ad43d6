//! The random identity of the cluster that a backup or an archive was taken from.
//!
//! Clusters may share their configured id, so only this tells them apart. It is a document of its
//! own, because older releases refuse a manifest with a field that they do not know.

use std::num::NonZeroU64;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::objects::Objects;
use crate::store::Store;
use crate::{Error, document};

/// The document of a backup.
pub const OF_BACKUP: &str = "backup-cluster.json";

/// The document of an archive, which may share its location with a backup.
pub(crate) const OF_ARCHIVE: &str = "archive-cluster.json";

pub(crate) fn text(cluster_uid: NonZeroU64) -> String {
    format!("{cluster_uid:016x}")
}

/// Records the identity in the document `name`.
pub async fn write(objects: &Objects, name: &str, cluster_uid: NonZeroU64) -> Result<(), Error> {
    document::replace(&objects.store, &objects.cipher, name, &text(cluster_uid)).await
}

/// The identity of the backup or archive with this `id`.
pub(crate) async fn read(store: &Store, name: &str, id: &str) -> Result<Option<String>, Error> {
    read_beside(store, name, id).await
}

/// An optional document of the backup or archive with this `id`. One that is damaged, or was left
/// by an earlier one at this location, counts as missing.
pub(crate) async fn read_beside<T: Serialize + DeserializeOwned>(
    store: &Store,
    name: &str,
    id: &str,
) -> Result<Option<T>, Error> {
    match document::peek::<T>(store, name).await {
        Ok(found) => Ok(found.filter(|it| it.id == id).map(|it| it.content)),
        Err(error) if error.is_transient() => Err(error),
        Err(_) => Ok(None),
    }
}
