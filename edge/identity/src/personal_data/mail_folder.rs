//! The directory that takes the place of a mail server: one file for each message.
//!
//! A file's first header names the user whose message it is, so that erasure finds it.

use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, ErrorKind};
use std::path::Path;

use base::error::{Error, Result};
use base::store::{Transaction, row, sql};
use tokio::task::spawn_blocking;

use crate::app::App;

const OWNER_HEADER: &str = "X-Seatgrid-User: ";
/// The owner of a message to an address, such as an invitation.
const NO_USER: &str = "none";

/// Renames into place, so that a reader never sees part of a message.
pub async fn write(
    directory: &Path,
    id: &str,
    user: Option<&str>,
    message: &[u8],
) -> io::Result<()> {
    let mut content = format!("{OWNER_HEADER}{}\r\n", user.unwrap_or(NO_USER)).into_bytes();
    content.extend_from_slice(message);
    let partial = directory.join(format!(".{id}.tmp"));
    tokio::fs::DirBuilder::new().recursive(true).mode(0o700).create(directory).await?;
    tokio::fs::write(&partial, content).await?;
    tokio::fs::rename(partial, directory.join(format!("{id}.eml"))).await
}

/// The keyed hash of an account's address.
pub(super) struct Address {
    email_index: String,
    is_verified: bool,
}
row!(Address: email_index, is_verified);

impl Address {
    pub(super) async fn of(tx: &mut Transaction, user: &str) -> Result<Option<Self>> {
        let select = "SELECT email_index,
                CAST(CASE WHEN email_verified_at IS NULL THEN 0 ELSE 1 END AS BIGINT) AS is_verified
            FROM users WHERE id = $1 AND email_index IS NOT NULL";
        sql!(select, user).optional(&mut **tx).await
    }
}

/// Deletes the messages of an erased user. Some are found only by the account's former `address`.
pub(super) async fn erase(app: App, user: String, address: Option<Address>) -> Result<()> {
    let Some(directory) = app.config.email.as_ref().and_then(|it| it.directory.clone()) else {
        return Ok(());
    };
    let is_theirs = move |headers: &Headers| {
        let index = app.store.vault.index(&headers.to);
        let own_address = address.as_ref().filter(|it| it.email_index == index);
        match headers.owner.as_deref() {
            // Anybody can register with an address, so only a verified one makes these the user's.
            Some(NO_USER) => own_address.is_some_and(|it| it.is_verified),
            Some(owner) => owner == user,
            // A file of an earlier release has only its recipient.
            None => own_address.is_some(),
        }
    };
    let deleted = spawn_blocking(move || delete(&directory, is_theirs)).await;
    let deleted = deleted.map_err(Error::internal)?;
    deleted.map_err(|error| Error::internal(format!("edge.email.directory: {error}")))
}

fn delete(directory: &Path, is_wanted: impl Fn(&Headers) -> bool) -> io::Result<()> {
    if !directory.try_exists()? {
        return Ok(());
    }
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        // A crash can leave a partial file.
        if path.extension().is_none_or(|it| it != "eml" && it != "tmp") {
            continue;
        }
        let result = match Headers::read(&path) {
            Ok(headers) if is_wanted(&headers) => fs::remove_file(&path),
            other => other.map(drop),
        };
        // Another program may have collected the file meanwhile.
        if result.as_ref().is_err_and(|error| error.kind() != ErrorKind::NotFound) {
            return result;
        }
    }
    Ok(())
}

#[derive(Default)]
struct Headers {
    owner: Option<String>,
    to: String,
}

impl Headers {
    fn read(path: &Path) -> io::Result<Self> {
        let mut headers = Self::default();
        for line in BufReader::new(File::open(path)?).split(b'\n') {
            let line = line?;
            let line = String::from_utf8_lossy(line.trim_ascii_end());
            if line.is_empty() {
                break;
            } else if let Some(owner) = line.strip_prefix(OWNER_HEADER) {
                headers.owner = Some(owner.to_owned());
            } else if let Some(to) = line.strip_prefix("To: ") {
                to.clone_into(&mut headers.to);
            }
        }
        Ok(headers)
    }
}
