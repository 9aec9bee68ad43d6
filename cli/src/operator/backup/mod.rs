//! `seatgrid backup`: online backups, log archives and restores. See `docs/cluster/backup.md`.

mod archive;
mod cluster;
mod create;
mod errors;
mod export;
mod growth;
mod list;
mod location;
mod prune;
mod replay;
mod restore;
mod summary;
pub(crate) mod trip;
mod verify;

use std::path::PathBuf;

use backup::key::Key;
use client_sdk::pb::record_backup_request::Event;
use indicatif::HumanBytes;
use serde_json::json;

use self::cluster::Cluster;
use crate::base::failure::Failure;
use crate::context::Context;

const MAX_KEY_FILE_BYTES: u64 = 1 << 10;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum BackupCommand {
    /// Back up the running cluster.
    ///
    /// The backup has every command that was acknowledged before this one began.
    Create(create::Args),
    /// List the backups and log archives below a prefix, including incomplete ones.
    List(list::Args),
    /// Read a backup and its log archive, and check every checksum.
    Verify(verify::Args),
    /// Fill the empty data directory of one node of a new cluster.
    ///
    /// Run it for every node, with the same backup, time and configuration, and then start them.
    /// The cluster sells again after `seatgrid cluster reopen`.
    Restore(restore::Args),
    /// Copy committed log entries to an archive, for point-in-time restores.
    Archive(archive::Args),
    /// Remove old backups, and the archived log that only they need.
    ///
    /// The newest complete backup of each cluster always stays. Nothing is removed unless every
    /// checksum of the complete backups that stay is right.
    Prune(prune::Args),
    /// Tell the cluster that archiving has ended for good.
    ///
    /// It stops reporting the archive's age and keeping the log for it. No archive is changed.
    ForgetArchives,
    /// Write a new encryption key to a file.
    Keygen {
        /// The file, which must not exist.
        file: PathBuf,
    },
}

/// The encryption option of all commands.
#[derive(Debug, clap::Args)]
struct KeyArg {
    /// Encrypt or decrypt with the key in this file; see `seatgrid backup keygen`.
    #[arg(long, value_name = "FILE", env = "SEATGRID_BACKUP_KEY_FILE")]
    key_file: Option<PathBuf>,
}

impl KeyArg {
    fn read(&self) -> Result<Option<Key>, Failure> {
        let Some(path) = &self.key_file else { return Ok(None) };
        let failure = |why: &dyn std::error::Error| {
            Failure::usage(format!("key file {}: {why}", path.display()))
                .hint("`seatgrid backup keygen FILE` writes a new key")
        };
        let text = node::text_file::read(path, MAX_KEY_FILE_BYTES).map_err(|why| failure(&why))?;
        Key::parse(&text).map(Some).map_err(|why| failure(&why))
    }
}

pub(crate) async fn run(context: &Context, command: BackupCommand) -> Result<(), Failure> {
    crate::base::connection::create_private_files();
    match command {
        BackupCommand::Create(args) => create::run(context, args).await,
        BackupCommand::Verify(args) => verify::run(context, args).await,
        BackupCommand::Restore(args) => restore::run(context, args).await,
        BackupCommand::Archive(args) => archive::run(context, args).await,
        BackupCommand::List(args) => list::run(context, args).await,
        BackupCommand::Prune(args) => prune::run(context, args).await,
        BackupCommand::ForgetArchives => {
            Cluster::connect(context).await?.record(Event::ForgetArchives(true)).await?;
            let message = "the cluster no longer expects an archiver";
            context.output.done(message, &json!({ "forgotten": true }))
        }
        BackupCommand::Keygen { file } => {
            Key::generate(&file)?;
            let file = file.display().to_string();
            let message = format!("wrote {file}; keep a copy, since a restore needs it");
            context.output.done(&message, &json!({ "key_file": file }))
        }
    }
}

/// Formats a log time with its milliseconds, so that it can be passed to `--to`.
fn time_text(unix_ms: u64) -> String {
    let time =
        i64::try_from(unix_ms).ok().and_then(|ms| jiff::Timestamp::from_millisecond(ms).ok());
    time.map_or_else(|| format!("{unix_ms} ms"), |time| format!("{time:.3}"))
}

fn now_ms() -> u64 {
    crate::base::value::unix_ms(jiff::Timestamp::now())
}

/// Whether a log time is ahead of this machine's clock by more than ordinary clock skew.
fn is_in_future(unix_ms: u64) -> bool {
    unix_ms > now_ms() + 60_000
}

fn size_text(bytes: u64) -> String {
    HumanBytes(bytes).to_string()
}
