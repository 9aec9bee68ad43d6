//! `seatgrid backup restore`: feeds a backup and its archive to [`node::backup::Restore`].

use std::path::PathBuf;

use backup::manifest::{Backup, METADATA, ShardManifest};
use futures::TryStreamExt as _;
use indicatif::ProgressBar;
use node::backup::{Replay, Restore, RestoreError, had_archive};
use prost::Message as _;
use serde::Serialize;

use super::location::StoreArg;
use super::replay::{ReplayPlan, Target, target};
use super::verify::BYTES_BAR;
use super::{KeyArg, is_in_future, now_ms, time_text};
use crate::base::failure::{Exit, Failure};
use crate::base::output::{Show, progress, table, table_text};
use crate::base::{escape, value};
use crate::context::Context;
use crate::operator::cluster::reopen::{numbered, remaining_steps};
use crate::operator::cluster::unsafe_recover::FenceArg;
use crate::process::node_config::{read_config, read_options};

/// How long restoring all nodes may take. An earlier time to go back to is a typing error.
const MAX_RESTORE_MS: u64 = 86_400_000;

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
    /// Replay the log archive up to this time, such as 2030-01-07T09:30:00Z. `backup` drops all
    /// archived sales. The default is `latest` if there is an archive; with several nodes, that is
    /// refused while an archiver adds to it.
    #[arg(long, value_name = "TIME", value_parser = target)]
    to: Option<Target>,
    /// The log archive, if it is not in the backup's folder or beside it.
    #[arg(long, value_name = "SOURCE")]
    archive: Option<PathBuf>,
    /// Set log time that is in the future back to this time, which should be the present. Bookings
    /// stay; the change feed and the idempotency records of ended commands are dropped.
    #[arg(long, value_name = "TIME")]
    set_time_back: Option<jiff::Timestamp>,
    /// Mark the new cluster as a drill. Only edges with `edge.drill = true` use it.
    #[arg(long)]
    drill: bool,
    #[command(flatten)]
    key: KeyArg,
    #[command(flatten)]
    store: StoreArg,
    #[command(flatten)]
    fence: FenceArg,
}

pub(super) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let config = read_config(&args.config)?;
    let options = read_options(&args.config)?;
    let key = args.key.read()?;
    let backup = Backup::open(args.store.open(&args.source).await?, key.as_ref()).await?;
    let shards = backup.manifest.shards.len();
    let configured = *config.cluster.shards.get_ref();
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
    let mut metadata: Vec<u8> = backup.objects.get(METADATA).await?.into();
    let archive = match args.to {
        Some(Target::Backup) => None,
        _ => args.store.archive_of(&backup, args.archive.as_deref(), key.as_ref()).await?,
    };
    let to = match args.to {
        Some(to) => to,
        None if archive.is_some() => Target::Latest,
        None if had_archive(&metadata, backup.manifest.history) => return Err(archive_not_found()),
        None => Target::Backup,
    };
    // A single node has no other to differ from.
    if matches!(to, Target::Latest)
        && options.nodes(&config).is_ok_and(|nodes| nodes.len() > 1)
        && let Some(archive) = &archive
    {
        super::growth::await_end(&backup, archive, context.output).await?;
    }
    let plan = match to {
        Target::Backup => None,
        _ => Some(ReplayPlan::new(&backup, to, archive).await?),
    };
    let back_to_ms = args.set_time_back.map(value::unix_ms);
    let now = time_text(now_ms());
    if back_to_ms.is_some_and(|ms| is_in_future(ms) || ms + MAX_RESTORE_MS < now_ms()) {
        let failure = Failure::usage("--set-time-back must be within the last 24 hours");
        return Err(failure.hint(format!("use the present time, {now}, on every node")));
    }
    if back_to_ms.is_some()
        && plan.as_ref().map_or(backup.time_ms(), ReplayPlan::end_ms) <= now_ms()
    {
        let failure = Failure::with_exit(Exit::Refused, "log time is not ahead on any shard");
        return Err(failure.hint("restore every node without --set-time-back"));
    }
    if let Some(plan) = &plan {
        metadata = plan.metadata(&backup, metadata, context.output).await?;
    }
    let restore = Restore::begin(&config, &options, args.id, &args.data_dir)?;
    let restore = restore.after_fence(args.fence.after_fence).drill(args.drill);
    let restore = restore.predecessor(backup.cluster_uid().await?);
    let copies = backup.manifest.shards.iter().filter(|copy| restore.hosts(copy.shard));
    let bar = progress(copies.clone().map(|copy| copy.bytes).sum(), BYTES_BAR);
    let restored = async {
        let mut shards = Vec::new();
        for copy in copies {
            shards.push(
                restore_shard(&restore, &backup, copy, plan.as_ref(), back_to_ms, &bar).await?,
            );
        }
        Ok::<_, Failure>(shards)
    };
    let shards = restored.await;
    bar.finish_and_clear();
    let shards = shards?;
    restore.finish(&metadata)?;
    super::summary::warn_of_damaged_trips(context.output, &backup);
    if shards.iter().any(|shard| is_in_future(shard.time_ms)) {
        context.output.warn(&format!(
            "log time is ahead of this machine's clock; to correct it, restore every node into an \
             empty directory with `--set-time-back {now}`"
        ));
    }
    let copied_until_ms = backup.manifest.shards.iter().map(|copy| copy.last_time_ms).min();
    let archived_until_ms = plan.as_ref().map(ReplayPlan::complete_until_ms);
    let sales_until_ms = archived_until_ms.or(copied_until_ms).unwrap_or(0);
    context.print(&Report {
        backup: backup.objects.cipher.id().to_owned(),
        archive: plan.as_ref().map(|plan| plan.location().to_owned()),
        node: args.id,
        shards,
        damaged_trips: backup.manifest.damaged_trips(),
        sales_until_ms,
        next_steps: next_steps(sales_until_ms, plan.is_some()),
    })
}

fn archive_not_found() -> Failure {
    let message =
        "the cluster was archiving its log, but no archive beside the backup continues it";
    let hint = "pass the archive as --archive, or drop all later sales with `--to backup`";
    Failure::with_exit(Exit::Refused, message).hint(hint)
}

fn next_steps(sales_until_ms: u64, has_archive: bool) -> Vec<String> {
    let start = "Restore the other nodes in the same way. Stop all nodes of the old cluster, and \
                 start the restored ones.";
    let mut steps = vec![start.to_owned()];
    // Only a backup by itself is one moment on all shards.
    if has_archive {
        let check = "If you sell bundles, find partial ones with `seatgrid bundle check`.";
        steps.push(check.to_owned());
    }
    steps.extend(remaining_steps(&time_text(sales_until_ms)));
    steps
}

async fn restore_shard(
    restore: &Restore,
    backup: &Backup,
    copy: &ShardManifest,
    plan: Option<&ReplayPlan>,
    back_to_ms: Option<u64>,
    bar: &ProgressBar,
) -> Result<RestoredShard, Failure> {
    let shard = copy.shard;
    let (mut replay, digest) = replay_shard(restore, backup, copy, plan, bar).await?;
    if let Some(unix_ms) = back_to_ms {
        replay.set_time_back(unix_ms).await?;
    }
    let index = replay.last().index;
    let time_ms = replay.time_ms();
    let trips = replay.trips().await;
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

/// Replays a shard to the end of its backup, or of `plan`. Also returns its digest at the former.
pub(super) async fn replay_shard<'a>(
    restore: &'a Restore,
    backup: &Backup,
    copy: &ShardManifest,
    plan: Option<&ReplayPlan>,
    bar: &ProgressBar,
) -> Result<(Replay<'a>, u64), Failure> {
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
    Ok((replay, digest))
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
    /// The location of the archive that was replayed.
    archive: Option<String>,
    node: u64,
    shards: Vec<RestoredShard>,
    /// The trips that the backup lacks.
    damaged_trips: Vec<String>,
    /// Every shard of the cluster has all sales up to this log time.
    sales_until_ms: u64,
    next_steps: Vec<String>,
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
        let source = match &self.archive {
            Some(archive) => format!("the backup and the archive in {}", escape::inline(archive)),
            None => "the backup alone".to_owned(),
        };
        format!(
            "{}\n\nRestored node {} from {source}. It has the sales up to {}. Next:\n{}",
            table_text(&rows),
            self.node,
            time_text(self.sales_until_ms),
            numbered(&self.next_steps)
        )
    }
}
