//! Finds the log archives of a backup, so that a restore does not overlook their sales.

use futures::{StreamExt as _, stream};

use crate::Error;
use crate::archive::Archive;
use crate::key::Key;
use crate::manifest::Backup;
use crate::store::Store;

const CONCURRENT_DIRECTORIES: usize = 8;

/// The archive in the backup's folder, and those in or directly below `folders` that have entries
/// after the backup. Copies of one archive count once.
pub async fn archives(
    backup: &Backup,
    folders: Vec<Store>,
    key: Option<&Key>,
) -> Result<Vec<Archive>, Error> {
    let mut found = Vec::from_iter(Archive::of_backup(backup, None, key).await?);
    let mut key_error = None;
    let places = stream::iter(places(folders).await?);
    let mut opened = places
        .map(|place| Archive::of_backup(backup, Some(place), key))
        .buffered(CONCURRENT_DIRECTORIES);
    while let Some(result) = opened.next().await {
        match result {
            Ok(Some(archive)) if continues(&archive, backup) => add(&mut found, archive),
            Ok(_) | Err(Error::NoArchive(_) | Error::Foreign { .. }) => {}
            // The folder of another user, or `lost+found`.
            Err(Error::Store { is_transient: false, .. }) => {}
            Err(error @ (Error::Encrypted(_) | Error::NotEncrypted(_) | Error::WrongKey(_))) => {
                key_error = Some(error);
            }
            // A damaged archive may be the one of this backup.
            Err(error) => return Err(error),
        }
    }
    match key_error {
        // The same holds for one with another key, unless the backup's archive was found.
        Some(error) if found.is_empty() => Err(error),
        _ => Ok(found),
    }
}

/// The folders and their subfolders.
async fn places(folders: Vec<Store>) -> Result<Vec<Store>, Error> {
    let mut places = Vec::new();
    for folder in folders {
        match folder.contents().await {
            Ok(contents) => {
                places.extend(contents.directories.iter().map(|name| folder.child(name)));
                places.push(folder);
            }
            Err(error) if error.is_transient() => return Err(error),
            // The credentials may cover only the backup.
            Err(_) => {}
        }
    }
    Ok(places)
}

/// Whether the archive may have entries after the backup. An earlier release recorded no end.
fn continues(archive: &Archive, backup: &Backup) -> bool {
    let mut copies = backup.manifest.shards.iter();
    copies.any(|copy| archive.recorded_end(copy.shard).is_none_or(|end| end > copy.last_index))
}

/// Adds an archive, or keeps the longer of two copies of it.
fn add(found: &mut Vec<Archive>, archive: Archive) {
    let id = archive.objects.cipher.id();
    match found.iter().position(|known| known.objects.cipher.id() == id) {
        None => found.push(archive),
        Some(at) if archive.ends > found[at].ends => found[at] = archive,
        Some(_) => {}
    }
}
