//! `seatgrid backup restore`: feeds a backup and its archive to [`node::backup::Restore`].

use std::path::PathBuf;

use backup::archive::Archive;
use backup::key::Key;
use backup::manifest::{Backup, METADATA, ShardManifest};
use backup::segments::{Continuation, reach_ms};
use futures::TryStreamExt as _;
use indicatif::ProgressBar;
use node::backup::{Replay, Restore, RestoreError};
use prost::Message as _;
use serde::Serialize;

use super::location::StoreArg;
use super::verify::BYTES_BAR;
use super::{KeyArg, time_text};
use crate::commands::node::{read_config, read_options};
use crate::commands::unsafe_recover::FenceArg;
use crate::context::Context;
use crate::failure::{Exit, Failure};
use crate::output::{Show, progress, table, table_text};
use crate::{escape, value};

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The backup: a directory or s3://BUCKET/PREFIX.
    source: PathBuf,
    /// Configuration file of the new cluster. Only the number of shards must be as before.
    #[arg(long, default_value = "cluster.toml", env = "SEATGRID_CONFIG")]
    config: PathBuf,
    /// This node's id in the configuration.
    #[arg(long)]
    id: u64,
    /// This node's data directory, which must be empty or missing.
    #[arg(long, env = "SEATGRID_DATA_DIR", default_value = "seatgrid-data")]
    data_dir: PathBuf,
    /// Replay the log archive up to this time, such as 2030-01-07T09:30:00Z, or `latest`.
    #[arg(long, value_name = "TIME", value_parser = target)]
    to: Option<Target>,
    /// The log archive, if it is not in the same place as the backup.
    #[arg(long, value_name = "SOURCE", requires = "to")]
    archive: Option<PathBuf>,
    #[command(flatten)]
    key: KeyArg,
    #[command(flatten)]
    store: StoreArg,
    #[command(flatten)]
    fence: FenceArg,
}

/// Where the replay of an archive ends.
#[derive(Clone, Copy, Debug)]
enum Target {
    /// After the last entry with at most this log time.
    Time(u64),
    /// At the end of each shard's archive.
    Latest,
}

fn target(text: &str) -> Result<Target, String> {
    if text == "latest" {
        return Ok(Target::Latest);
    }
    let expected = "expected `latest` or a time such as 2030-01-07T09:30:00Z";
    let time: jiff::Timestamp = text.parse().map_err(|_| expected)?;
    Ok(Target::Time(value::unix_ms(time)))
}

pub(super) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let (config, options) = (read_config(&args.config)?, read_options(&args.config)?);
    let key = args.key.read()?;
    let backup = Backup::open(args.store.open(&args.source).await?, key.as_ref()).await?;
    let (shards, configured) = (backup.manifest.shards.len(), *config.cluster.shards.get_ref());
    if shards != configured as usize {
        let message =
            format!("the backup has {shards} shards, but the configuration has {configured}");
        let hint = format!("set `shards = {shards}` under [cluster]");
        return Err(Failure::with_exit(Exit::Refused, message).hint(hint));
    }
    if options.nodes(&config).is_ok_and(|nodes| !nodes.contains_key(&args.id)) {
        let hint = "a backup has no members: add the node to [[cluster.nodes]] on every node, or \
                    restore the listed nodes and then start this one empty with --join";
        return Err(Failure::usage(format!("the configuration has no node {}", args.id)).hint(hint));
    }
    let plan = match args.to {
        Some(target) => Some(Plan::new(&backup, target, &args, key.as_ref()).await?),
        None => None,
    };
    let metadata = backup.objects.get(METADATA).await?;
    let restore = Restore::begin(&config, &options, args.id, &args.data_dir)?;
    let restore = restore.after_fence(args.fence.after_fence);
    let copies = backup.manifest.shards.iter().filter(|copy| restore.hosts(copy.shard));
    let bar = progress(copies.clone().map(|copy| copy.bytes).sum(), BYTES_BAR);
    let restored = async {
        let mut shards = Vec::new();
        for copy in copies {
            shards.push(restore_shard(&restore, &backup, copy, plan.as_ref(), &bar).await?);
        }
        Ok::<_, Failure>(shards)
    };
    let shards = restored.await;
    bar.finish_and_clear();
    let shards = shards?;
    restore.finish(&metadata)?;
    context.print(&Report { backup: backup.objects.cipher.id().to_owned(), node: args.id, shards })
}

/// The part of an archive to replay.
struct Plan {
    archive: Archive,
    /// Indexed by shard id.
    continuations: Vec<Continuation>,
    until_ms: u64,
}

impl Plan {
    /// Checks all shards, also those of other nodes, so that every node refuses the same times.
    async fn new(
        backup: &Backup,
        target: Target,
        args: &Args,
        key: Option<&Key>,
    ) -> Result<Self, Failure> {
        let refused = |message: String| Failure::with_exit(Exit::Refused, message);
        if let Target::Time(time_ms) = target
            && time_ms < backup.time_ms()
        {
            let (time, earliest) = (time_text(time_ms), time_text(backup.time_ms()));
            let message = format!("cannot restore to {time}: the backup is from {earliest}");
            return Err(refused(message).hint("use an earlier backup"));
        }
        let archive = args.store.archive_of(backup, args.archive.as_deref(), key).await?;
        let archive = archive
            .ok_or_else(|| backup::Error::NoArchive(backup.objects.store.location.clone()))?;
        let continuations = archive.continuations(backup).await?;
        let until_ms = match target {
            Target::Time(time_ms) => time_ms,
            Target::Latest => u64::MAX,
        };
        let reach_ms = reach_ms(continuations.iter().map(|shard| shard.time_ms));
        let mut short = continuations.iter().filter(|shard| shard.time_ms <= until_ms);
        let (why, other) = match (short.find_map(|shard| shard.gap), target) {
            (Some(gap), _) => (gap.text(), "use a later backup"),
            (None, Target::Time(time_ms)) if time_ms > reach_ms => {
                ("the archive ends before it".to_owned(), "use `--to latest`")
            }
            (None, _) => return Ok(Self { archive, continuations, until_ms }),
        };
        let hint = if reach_ms >= backup.time_ms() {
            format!("{other}, or a time up to {}", time_text(reach_ms))
        } else {
            format!("{other}, or omit --to")
        };
        Err(refused(format!("cannot restore to that time: {why}")).hint(hint))
    }

    async fn replay(&self, shard: u32, replay: &mut Replay<'_>) -> Result<(), Failure> {
        let segments = &self.continuations[shard as usize].segments;
        let mut chunks = self.archive.objects.chunks(segments.iter().map(|it| it.name(shard)));
        while let Some(chunk) = chunks.try_next().await? {
            let mut entries = self.archive.entries_after(shard, replay.last(), chunk.entries)?;
            let later = entries.iter().position(|entry| entry.time_ms > self.until_ms);
            entries.truncate(later.unwrap_or(entries.len()));
            replay.apply(entries).await?;
            if later.is_some() {
                break;
            }
        }
        Ok(())
    }
}

async fn restore_shard(
    restore: &Restore,
    backup: &Backup,
    copy: &ShardManifest,
    plan: Option<&Plan>,
    bar: &ProgressBar,
) -> Result<RestoredShard, Failure> {
    let shard = copy.shard;
    bar.set_message(format!("shard {shard}"));
    let mut loader = restore.shard(shard).await?;
    let mut records = backup.objects.chunks(copy.record_names());
    while let Some(chunk) = records.try_next().await? {
        bar.inc(chunk.encoded_len() as u64);
        loader.put(chunk.records)?;
    }
    let mut replay = loader.finish(copy.snapshot_index).await?;
    let mut log = backup.objects.chunks(copy.log_names());
    while let Some(chunk) = log.try_next().await? {
        bar.inc(chunk.encoded_len() as u64);
        replay.apply(chunk.entries).await?;
    }
    let digest = replay.digest(copy.last_index).await?;
    // A trip that a panic disabled on the source may replay without one.
    if digest != copy.digest && copy.fenced_trips == 0 {
        let message = format!(
            "shard {shard} has digest {digest:016x} after the restore, but had {:016x}",
            copy.digest
        );
        let version = escape::inline(&backup.manifest.version);
        let hint = format!("restore with release {version}, which made the backup");
        return Err(Failure::new(message).hint(hint));
    }
    if let Some(plan) = plan {
        bar.set_message(format!("archive of shard {shard}"));
        plan.replay(shard, &mut replay).await?;
    }
    let (index, time_ms, trips) = (replay.last().index, replay.time_ms(), replay.trips().await);
    replay.finish(backup.objects.cipher.id()).await?;
    Ok(RestoredShard {
        shard,
        index,
        time_ms,
        trips,
        digest,
        digest_matches: digest == copy.digest,
    })
}

impl From<RestoreError> for Failure {
    fn from(error: RestoreError) -> Self {
        let exit = match error {
            RestoreError::NotEmpty(_) | RestoreError::Busy(_) => Exit::Refused,
            RestoreError::Config(_) => Exit::Usage,
            _ => Exit::Failed,
        };
        let failure = Self::with_exit(exit, escape::inline(&error.to_string()));
        match error.hint() {
            Some(hint) => failure.hint(hint),
            None => failure,
        }
    }
}

#[derive(Serialize)]
struct Report {
    backup: String,
    node: u64,
    shards: Vec<RestoredShard>,
}

#[derive(Serialize)]
struct RestoredShard {
    shard: u32,
    /// The last entry that was replayed, and the log time then.
    index: u64,
    time_ms: u64,
    trips: usize,
    /// The digest at the backup's last index, computed from the restored state.
    digest: u64,
    digest_matches: bool,
}

impl Show for Report {
    fn text(&self) -> String {
        let mut rows = table(["SHARD", "INDEX", "TIME", "TRIPS", "DIGEST"]);
        for shard in &self.shards {
            let digest = if shard.digest_matches { "matches" } else { "differs: fenced trips" };
            rows.add_row([
                shard.shard.to_string(),
                shard.index.to_string(),
                time_text(shard.time_ms),
                shard.trips.to_string(),
                digest.to_owned(),
            ]);
        }
        let next = "restore the other nodes in the same way, then start all of them";
        format!("{}\n\nrestored node {}; {next}", table_text(&rows), self.node)
    }
}
