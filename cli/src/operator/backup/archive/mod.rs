//! `seatgrid backup archive`: appends committed entries to an archive.
//!
//! The archive is the only state, so the command resumes after a crash. It reads committed entries
//! by index, so leader changes do not affect it.

mod lease;
mod metadata;
mod progress;
mod shard;

use std::num::NonZeroU64;
use std::path::PathBuf;
use std::time::Duration;

use backup::archive::{Archive, Source};
use backup::key::Key;
use backup::segments::reach_ms;
use backup::store::Store;
use client_sdk::pb;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use serde::Serialize;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use self::lease::LeaseWriter;
use self::metadata::MetadataArchiver;
use self::progress::Reporter;
use self::shard::{ShardArchiver, Work};
use super::cluster::Cluster;
use super::errors::BackupError;
use super::location::StoreArg;
use super::{KeyArg, size_text, time_text};
use crate::base::failure::{Exit, Failure};
use crate::base::output::Show;
use crate::base::{output, value};
use crate::context::Context;

/// Shards that are archived concurrently. Each has one chunk in memory.
const CONCURRENT_SHARDS: usize = 4;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// A directory or s3://BUCKET/PREFIX. It may also hold a backup.
    dest: PathBuf,
    /// Keep running, and archive new entries as they are committed.
    #[arg(long)]
    follow: bool,
    /// With --follow, the pause between two rounds. A disaster can lose about this much.
    #[arg(long, value_parser = value::positive_duration, default_value = "5s")]
    interval: Duration,
    /// Write to DEST/history-ID, and start a new archive after a restore or unsafe recovery.
    #[arg(long)]
    per_history: bool,
    /// How long the nodes keep unarchived entries after this command has ended, within
    /// `retention.archive_mib`. The default covers a daily timer that misses a run.
    #[arg(long, value_name = "DURATION", value_parser = value::duration, default_value = "50h")]
    keep_log: Duration,
    /// With --follow, exit if no shard could be archived for this long; 0s retries without limit.
    #[arg(long, value_name = "DURATION", value_parser = value::duration, default_value = "15m")]
    give_up_after: Duration,
    #[command(flatten)]
    key: KeyArg,
    #[command(flatten)]
    store: StoreArg,
}

impl Args {
    fn gives_up(&self, failing_since: Instant) -> bool {
        !self.give_up_after.is_zero() && failing_since.elapsed() >= self.give_up_after
    }
}

pub(super) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let key = args.key.read()?;
    let mut cluster = Cluster::connect(context).await?;
    let store = args.store.create(&args.dest).await?;
    loop {
        match archive_history(context, &args, &cluster, store.clone(), key.as_ref()).await {
            Err(failure) if args.per_history && failure.has_code(pb::Code::HistoryChanged) => {}
            result => return result,
        }
        cluster = reconnect(context, &args).await?;
        let next = "its archive needs a new backup";
        context.output.warn(&format!("the cluster is now in history {}; {next}", cluster.history));
    }
}

/// Waits until the cluster serves its new history.
async fn reconnect(context: &Context, args: &Args) -> Result<Cluster, Failure> {
    let started = Instant::now();
    loop {
        match Cluster::connect(context).await {
            Err(failure) if args.follow && failure.reports_outage() && !args.gives_up(started) => {
                context.output.report(&failure);
            }
            result => return result,
        }
        sleep(args.interval).await;
    }
}

async fn archive_history(
    context: &Context,
    args: &Args,
    cluster: &Cluster,
    store: Store,
    key: Option<&Key>,
) -> Result<(), Failure> {
    let Cluster { client, history } = cluster;
    let source = Source::new(client.cluster_id(), client.shard_count(), *history);
    let archive = match args.per_history {
        true => Archive::open_or_create_below(store, key, &source).await,
        false => Archive::open_or_create(store, key, &source).await,
    };
    let archive = archive.map_err(|error| explain(error.into()))?;
    let uid = cluster.uid().await.map_err(explain)?;
    archive.check_cluster_uid(uid).await.map_err(|error| explain(error.into()))?;
    let resume = |shard| ShardArchiver::resume(client, &archive, shard);
    let resumed = stream::iter(0..source.shards).map(resume).buffered(CONCURRENT_SHARDS);
    let shards = resumed.try_collect().await.map_err(explain)?;
    let keep_log = args.keep_log;
    let (progress, reports) = watch::channel(pb::ArchiveProgress {
        id: archive.objects.cipher.id().to_owned(),
        history: *history,
        keep_log_ms: u64::try_from(keep_log.as_millis()).unwrap_or(u64::MAX),
        shards: vec![pb::ArchivedRange::default(); source.shards as usize],
        time_ms: 0,
    });
    let metadata = MetadataArchiver::new(client, &archive);
    let mut archiver =
        Archiver { context, archive: &archive, shards, metadata, ends: Vec::new(), progress, uid };
    let mut reporter = Reporter::new(cluster, reports, context.output);
    archiver.publish();
    if !keep_log.is_zero() {
        reporter.report().await;
    }
    if args.follow {
        return tokio::select! {
            result = archiver.follow(args, cluster) => result,
            never = reporter.keep_reporting() => match never {},
        };
    }
    let round = archiver.round().await?;
    if let Some(error) = round.errors.into_iter().next() {
        return Err(explain(error));
    }
    reporter.report().await;
    if round.has_gaps { Err(Failure::silent(Exit::Failed)) } else { Ok(()) }
}

/// Adds the next step for an archiver, which differs from that for a reader of the archive.
fn explain(error: BackupError) -> Failure {
    use backup::Error::{Damaged, Foreign, Missing};
    const NEXT: &str = "archive to a new destination, then create a new backup";
    let hint = match &error {
        BackupError::Store(Damaged { .. } | Missing { .. }) => NEXT.to_owned(),
        _ if error.is_history_changed() || matches!(error, BackupError::Store(Foreign { .. })) => {
            format!("{NEXT}; --per-history changes the destination after each restore")
        }
        _ => return error.into(),
    };
    Failure::from(error).hint(hint)
}

/// The client does not follow to a new cluster, so the archiver would retry for ever.
async fn ensure_not_replaced(cluster: &Cluster) -> Result<(), Failure> {
    let client = &cluster.client;
    if client.newest_topology().await.is_ok() || client.other_topology().await.is_none() {
        return Ok(());
    }
    let message = "the endpoints lead to another cluster with the same id";
    let hint = "if that is intended, archive to a new destination, then create a new backup";
    Err(Failure::with_exit(Exit::Refused, message).hint(hint))
}

/// Archives all shards in one history.
struct Archiver<'a> {
    context: &'a Context,
    archive: &'a Archive,
    shards: Vec<ShardArchiver<'a>>,
    metadata: MetadataArchiver<'a>,
    /// The last indexes that this process has recorded in the archive.
    ends: Vec<u64>,
    progress: watch::Sender<pb::ArchiveProgress>,
    /// The cluster's identity, until it is recorded.
    uid: Option<NonZeroU64>,
}

#[derive(Default)]
struct Round {
    /// Transient errors.
    errors: Vec<BackupError>,
    /// Whether any shard has caught up.
    has_progress: bool,
    has_gaps: bool,
}

impl Archiver<'_> {
    /// Returns only with an error.
    async fn follow(&mut self, args: &Args, cluster: &Cluster) -> Result<(), Failure> {
        let mut failing_since = None;
        let mut lease = LeaseWriter::new(self.archive, args.interval);
        loop {
            let started = Instant::now();
            let mut round = self.round().await?;
            if round.has_progress {
                round.errors.extend(lease.renew(started.elapsed()).await.err().map(Into::into));
            }
            if !round.has_progress {
                ensure_not_replaced(cluster).await?;
            }
            failing_since = failing_since.or(Some(started)).filter(|_| !round.has_progress);
            for failure in round.errors.into_iter().map(explain) {
                if failing_since.is_some_and(|since| args.gives_up(since)) {
                    let hint = "nothing was archived within --give-up-after; start it again";
                    return Err(failure.prepend_hint(hint.to_owned()));
                }
                self.context.output.report(&failure);
            }
            sleep(args.interval).await;
        }
    }

    /// Archives what every shard has committed, and prints it. Fails if a retry cannot help.
    async fn round(&mut self) -> Result<Round, Failure> {
        let mut round = Round::default();
        match self.archive.check_exists().await {
            Ok(()) => {
                round.errors = self.catch_up().await;
                round.has_progress = round.errors.len() < self.shards.len();
            }
            Err(error) => round.errors.push(error.into()),
        }
        // Only now is it known that this cluster continues an archive without an identity.
        if let Some(uid) = self.uid.filter(|_| round.errors.is_empty()) {
            match self.archive.set_cluster_uid(uid).await {
                Ok(()) => self.uid = None,
                Err(error) => round.errors.push(error.into()),
            }
        }
        if round.has_progress
            && let Err(error) = self.record_end().await
        {
            round.errors.push(error.into());
        }
        // After the shards, so that the copy is at least as new as their entries.
        if round.has_progress {
            round.errors.extend(self.metadata.catch_up(self.context.output).await.err());
        }
        self.publish();
        let report = self.take_report();
        if report.work.entries > 0 {
            self.context.print(&report)?;
        }
        for gap in &report.work.gaps {
            round.has_gaps = true;
            let failure = Failure::new(format!("{}: the nodes had purged them", gap.text()))
                .hint("create a new backup; earlier ones cannot be restored past this point");
            self.context.output.report(&failure);
        }
        match round.errors.iter().position(|error| !error.is_transient()) {
            Some(at) => Err(explain(round.errors.swap_remove(at))),
            None => Ok(round),
        }
    }

    /// A failure of one shard does not stop the others.
    async fn catch_up(&mut self) -> Vec<BackupError> {
        let bar = output::progress(self.shards.len() as u64, "{bar:30} {pos}/{len} shards");
        let results = stream::iter(&mut self.shards).map(ShardArchiver::catch_up);
        let results = results.buffer_unordered(CONCURRENT_SHARDS).inspect(|_| bar.inc(1));
        let results: Vec<_> = results.collect().await;
        bar.finish_and_clear();
        results.into_iter().filter_map(Result::err).collect()
    }

    async fn record_end(&mut self) -> Result<(), backup::Error> {
        let ends = Vec::from_iter(self.shards.iter().map(|shard| shard.range().last_index));
        if ends != self.ends {
            self.archive.record_end(ends.clone()).await?;
            self.ends = ends;
        }
        Ok(())
    }

    /// Passes the progress to the reporter.
    fn publish(&self) {
        let shards = Vec::from_iter(self.shards.iter().map(ShardArchiver::range));
        if shards != self.progress.borrow().shards {
            let time_ms = reach_ms(self.shards.iter().map(|shard| shard.time_ms));
            self.progress.send_modify(|it| {
                it.shards = shards;
                it.time_ms = time_ms;
            });
        }
    }

    fn take_report(&mut self) -> Report {
        let mut total = Work::default();
        for shard in &mut self.shards {
            let work = std::mem::take(&mut shard.work);
            total.entries += work.entries;
            total.bytes += work.bytes;
            total.gaps.extend(work.gaps);
        }
        let progress = self.progress.borrow();
        let location = &self.archive.objects.store.location;
        Report {
            work: total,
            until_ms: progress.time_ms,
            location: location.clone(),
            history: progress.history,
        }
    }
}

/// The result of one round.
#[derive(Serialize)]
struct Report {
    #[serde(flatten)]
    work: Work,
    /// The latest time that `restore --to` accepts, given a backup after the last gap.
    until_ms: u64,
    location: String,
    history: u64,
}

impl Show for Report {
    fn text(&self) -> String {
        let size = size_text(self.work.bytes);
        let until = time_text(self.until_ms);
        format!("archived {} entries, {size}; the archive reaches {until}", self.work.entries)
    }
}
