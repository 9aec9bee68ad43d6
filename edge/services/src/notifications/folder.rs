//! The directory that takes the place of a mail server: one file for each message.
//!
//! A file's first header names the user whose message it is, so that erasure finds it.

use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, ErrorKind};
use std::path::Path;

use base::error::{Error, Result};
use base::store::{Table, row, sql};
use lettre::Message;
use tokio::task::spawn_blocking;

use crate::app::App;

const OWNER_HEADER: &str = "X-Seatgrid-User: ";
/// The owner of a message to an address, such as an invitation.
const NO_USER: &str = "none";

pub(super) const TABLE: Table = Table {
    name: "erased_addresses",
    key: "user_id",
    erase: &["DELETE FROM erased_addresses WHERE user_id = $1"],
    ..Table::NONE
};

/// Runs while the account still has its address.
pub(super) const REMEMBER_ADDRESS: &str =
    "INSERT INTO erased_addresses (user_id, email_index, is_verified)
    SELECT id, email_index, CASE WHEN email_verified_at IS NULL THEN 0 ELSE 1 END FROM users
    WHERE id = $1 AND email_index IS NOT NULL ON CONFLICT DO NOTHING";

/// Renames into place, so that a reader never sees part of a message.
pub(super) async fn write(
    directory: &Path,
    id: &str,
    user: Option<&str>,
    message: &Message,
) -> io::Result<()> {
    let mut content = format!("{OWNER_HEADER}{}\r\n", user.unwrap_or(NO_USER)).into_bytes();
    content.extend(message.formatted());
    let partial = directory.join(format!(".{id}.tmp"));
    tokio::fs::DirBuilder::new().recursive(true).mode(0o700).create(directory).await?;
    tokio::fs::write(&partial, content).await?;
    tokio::fs::rename(partial, directory.join(format!("{id}.eml"))).await
}

struct ErasedAddress {
    email_index: String,
    is_verified: bool,
}
row!(ErasedAddress: email_index, is_verified);

/// Deletes the messages of an erased user.
pub(super) async fn erase(app: App, user: String) -> Result<()> {
    let Some(directory) = app.config.email.as_ref().and_then(|it| it.directory.clone()) else {
        return Ok(());
    };
    let select = sql!("SELECT * FROM erased_addresses WHERE user_id = $1", user);
    let address: Option<ErasedAddress> = select.optional(&app.store.reader).await?;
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
