//! `seatgrid backup verify`: reads every object of a backup and of the archive after it.

use std::path::PathBuf;

use backup::archive::Archive;
use backup::manifest::{Backup, METADATA, ShardManifest};
use backup::segments::{Continuation, Gap, reach_ms};
use client_sdk::pb;
use futures::TryStreamExt as _;
use indicatif::ProgressBar;
use prost::Message as _;
use serde::Serialize;

use super::location::StoreArg;
use super::summary::Summary;
use super::{KeyArg, time_text};
use crate::base::failure::Failure;
use crate::base::output::{Show, optional, pairs, progress};
use crate::context::Context;

pub(super) const BYTES_BAR: &str = "{bar:30} {bytes}/{total_bytes}  {msg}";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The backup: a directory or s3://BUCKET/PREFIX.
    source: PathBuf,
    /// The log archive, if it is not in the backup's folder or beside it.
    #[arg(long, value_name = "SOURCE")]
    archive: Option<PathBuf>,
    #[command(flatten)]
    key: KeyArg,
    #[command(flatten)]
    store: StoreArg,
}

pub(super) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let key = args.key.read()?;
    let backup = Backup::open(args.store.open(&args.source).await?, key.as_ref()).await?;
    let archives = args.store.archives_of(&backup, args.archive.as_deref(), key.as_ref()).await?;
    let archive = archives.into_iter().next();
    let continuations = match &archive {
        Some(archive) => archive.continuations(&backup).await?,
        None => Vec::new(),
    };
    let summary = Summary::of(&backup);
    let bar = progress(summary.bytes, BYTES_BAR);
    let read = async {
        backup.objects.get(METADATA).await?;
        for (number, copy) in backup.manifest.shards.iter().enumerate() {
            bar.set_message(format!("shard {number}"));
            let last = read_copy(&backup, copy, &bar).await?;
            if let Some(archive) = &archive {
                bar.set_message(format!("archive of shard {number}"));
                read_archive(archive, copy.shard, &continuations[number], last).await?;
            }
        }
        if let Some(archive) = &archive {
            for time_ms in archive.metadata_times().await? {
                archive.metadata(time_ms).await?;
            }
        }
        Ok::<_, Failure>(())
    };
    let read = read.await;
    bar.finish_and_clear();
    read?;
    let until_ms = reach_ms(continuations.iter().map(|shard| shard.time_ms));
    let report = Report {
        backup: summary,
        has_archive: archive.is_some(),
        archive: archive.as_ref().map(|it| it.objects.store.location.clone()),
        has_recorded_end: archive.is_some_and(|archive| archive.recorded_end(0).is_some()),
        until_ms: Some(until_ms).filter(|&until_ms| until_ms >= backup.time_ms()),
        gaps: continuations.iter().filter_map(|shard| shard.gap).collect(),
    };
    context.print(&report)?;
    let Some(gap) = report.gaps.first() else { return Ok(()) };
    let usable = match report.until_ms {
        Some(until_ms) => format!("up to {}", time_text(until_ms)),
        None => "with `--to backup`".to_owned(),
    };
    let hint = format!("create a new backup; this one can only be restored {usable}");
    Err(Failure::new(gap.text()).hint(hint))
}

/// Checks every object of a backup, without its archive.
pub(super) async fn read_backup(backup: &Backup, bar: &ProgressBar) -> Result<(), Failure> {
    backup.objects.get(METADATA).await?;
    for copy in &backup.manifest.shards {
        read_copy(backup, copy, bar).await?;
    }
    Ok(())
}

/// Returns the last entry.
async fn read_copy(
    backup: &Backup,
    copy: &ShardManifest,
    bar: &ProgressBar,
) -> Result<pb::BackupEntry, Failure> {
    let mut last = pb::BackupEntry { index: copy.snapshot_index, ..pb::BackupEntry::default() };
    let mut is_consecutive = true;
    let mut chunks = backup.objects.chunks(copy.record_names().chain(copy.log_names()));
    while let Some(chunk) = chunks.try_next().await? {
        bar.inc(chunk.encoded_len() as u64);
        for entry in chunk.entries {
            is_consecutive &= entry.index.checked_sub(1) == Some(last.index);
            last = entry;
        }
    }
    if !is_consecutive || last.index != copy.last_index {
        let shard = format!("shard {}", copy.shard);
        return Err(backup
            .objects
            .store
            .damaged(&shard, "its log does not match the manifest")
            .into());
    }
    Ok(last)
}

async fn read_archive(
    archive: &Archive,
    shard: u32,
    continuation: &Continuation,
    mut last: pb::BackupEntry,
) -> Result<(), Failure> {
    let names = continuation.segments.iter().map(|segment| segment.name(shard));
    let mut chunks = archive.objects.chunks(names);
    while let Some(chunk) = chunks.try_next().await? {
        last = archive.entries_after(shard, &last, chunk.entries)?.pop().unwrap_or(last);
    }
    Ok(())
}

#[derive(Serialize)]
struct Report {
    #[serde(flatten)]
    backup: Summary,
    has_archive: bool,
    /// The location of the archive that was read.
    archive: Option<String>,
    /// Whether lost last segments would have been detected.
    has_recorded_end: bool,
    /// The latest time that `restore --to` accepts.
    until_ms: Option<u64>,
    gaps: Vec<Gap>,
}

impl Show for Report {
    fn text(&self) -> String {
        let reach = self.has_archive.then(|| match self.until_ms {
            Some(until_ms) => format!("reaches {}", time_text(until_ms)),
            None => "does not reach past the backup on every shard".to_owned(),
        });
        let mut lines = self.backup.lines();
        lines.push(("archive", optional(reach)));
        lines.push(("archive in", optional(self.archive.as_ref())));
        lines.extend(self.gaps.iter().map(|gap| ("incomplete", gap.text())));
        if self.has_archive && !self.has_recorded_end {
            let text = "the archive has no end.json, so lost last segments cannot be detected";
            lines.push(("warning", text.to_owned()));
        }
        lines.push(("checksums", "ok".to_owned()));
        pairs(&lines)
    }
}
