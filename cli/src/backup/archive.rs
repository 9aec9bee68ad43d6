//! `seatgrid backup archive`: appends committed entries to an archive.
//!
//! The archive is the only state, so the command resumes after a crash. It reads committed entries
//! by index, so leader changes do not affect it.

use std::path::PathBuf;
use std::time::Duration;

use backup::objects::CHUNK_BYTES;
use backup::segments::{Archive, Gap, Segment, Source, reach_ms};
use client_sdk::ids::ShardId;
use client_sdk::{Client, pb};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use prost::Message as _;
use serde::Serialize;
use tokio::time::{Instant, sleep};

use super::{KeyArg, location, size_text, time_text};
use crate::context::Context;
use crate::failure::{Exit, Failure};
use crate::output::{Show, progress};
use crate::value;

/// Shards that are archived concurrently. Each has one chunk in memory.
const CONCURRENT_SHARDS: usize = 4;

/// Delay before a replica that lags is read again.
const LAG_DELAY: Duration = Duration::from_millis(50);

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
    #[command(flatten)]
    key: KeyArg,
}

pub(super) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let key = args.key.read()?;
    let client = context.client().await?;
    let source = Source { cluster_id: client.cluster_id(), shards: client.shard_count() };
    let archive =
        Archive::open_or_create(location::create(&args.dest)?, key.as_ref(), &source).await?;
    let resume = |shard| ShardArchiver::resume(&client, &archive, shard);
    let resumed = stream::iter(0..source.shards).map(resume).buffered(CONCURRENT_SHARDS);
    let mut shards: Vec<ShardArchiver<'_>> = resumed.try_collect().await?;
    loop {
        let failures = round(&mut shards).await;
        let report = Report::take(&mut shards);
        if report.entries > 0 {
            context.print(&report)?;
        }
        for failure in failures {
            // The cluster or the store may recover, but a different history is permanent.
            if !args.follow || failure.is_refusal() {
                return Err(failure);
            }
            failure.report(context.output);
        }
        for gap in &report.gaps {
            Failure::new(format!("{}: the nodes had purged them", gap.text()))
                .hint("create a new backup; earlier ones cannot be restored past this point")
                .report(context.output);
        }
        if !args.follow {
            return if report.gaps.is_empty() {
                Ok(())
            } else {
                Err(Failure::silent(Exit::Failed))
            };
        }
        sleep(args.interval).await;
    }
}

/// Archives what every shard has committed. A failure of one does not delay the others.
async fn round(shards: &mut [ShardArchiver<'_>]) -> Vec<Failure> {
    let bar = progress(shards.len() as u64, "{bar:30} {pos}/{len} shards");
    let results = stream::iter(shards).map(ShardArchiver::catch_up);
    let results = results.buffer_unordered(CONCURRENT_SHARDS).inspect(|_| bar.inc(1));
    let results: Vec<_> = results.collect().await;
    bar.finish_and_clear();
    results.into_iter().filter_map(Result::err).collect()
}

struct ShardArchiver<'a> {
    client: &'a Client,
    archive: &'a Archive,
    shard: u32,
    /// The last entry in the archive.
    last: Option<pb::BackupEntry>,
    /// The newest log time in the archive.
    time_ms: u64,
    /// An entry that was committed after the command began.
    start_index: u64,
    /// The work since the last report.
    report: Report,
}

impl<'a> ShardArchiver<'a> {
    async fn resume(client: &'a Client, archive: &'a Archive, shard: u32) -> Result<Self, Failure> {
        let segments = archive.segments(shard).await?;
        let time_ms = segments.iter().map(|segment| segment.time_ms).max().unwrap_or(0);
        let last = match segments.iter().max_by_key(|segment| segment.last) {
            Some(segment) => archive.objects.chunk(&segment.name(shard)).await?.entries.pop(),
            None => None,
        };
        let start_index = client.start_audit(ShardId::new(shard)).await?;
        if last.as_ref().is_some_and(|last| last.index > start_index) {
            return Err(archive.diverged(&format!("it is ahead of shard {shard}")).into());
        }
        Ok(Self { client, archive, shard, last, time_ms, start_index, report: Report::default() })
    }

    /// Archives the entries that are committed now.
    async fn catch_up(&mut self) -> Result<(), Failure> {
        let (mut pending, mut bytes) = (Vec::<pb::BackupEntry>::new(), 0);
        // The last archived entry is read again, to check that the log has the same history.
        let mut from = self.last.as_ref().map_or(1, |last| last.index);
        let (mut goal, mut progressed_at) = (None, Instant::now());
        loop {
            let log = self.client.read_log(ShardId::new(self.shard), from).await?;
            let goal = *goal.get_or_insert(log.applied_index.max(self.start_index));
            let Some(end) = log.entries.last().map(|entry| entry.index) else {
                if self.last.as_ref().is_some_and(|last| last.index >= goal) {
                    return Ok(());
                }
                self.wait_for_replica(progressed_at).await?;
                continue;
            };
            if log.entries[0].index > from {
                self.store(std::mem::take(&mut pending)).await?;
            }
            let entries = match &self.last {
                Some(last) => self.archive.entries_after(self.shard, last, log.entries)?,
                None => log.entries,
            };
            bytes += entries.iter().map(pb::BackupEntry::encoded_len).sum::<usize>();
            pending.extend(entries);
            if bytes >= CHUNK_BYTES || end >= goal {
                self.store(std::mem::take(&mut pending)).await?;
                bytes = 0;
            }
            if end >= goal {
                return Ok(());
            }
            (from, progressed_at) = (end + 1, Instant::now());
        }
    }

    async fn wait_for_replica(&self, since: Instant) -> Result<(), Failure> {
        if since.elapsed() > self.client.options().deadline {
            let message = format!("no replica of shard {} has its newest entries", self.shard);
            return Err(Failure::with_exit(Exit::Unavailable, message));
        }
        sleep(LAG_DELAY).await;
        Ok(())
    }

    /// Appends consecutive entries as one segment.
    async fn store(&mut self, entries: Vec<pb::BackupEntry>) -> Result<(), Failure> {
        let Some(segment) = Segment::of(&entries) else { return Ok(()) };
        let mut chunk = pb::BackupChunk { entries, records: Vec::new() };
        let name = segment.name(self.shard);
        self.report.bytes += self.archive.objects.put(&name, chunk.encode_to_vec()).await?;
        self.report.entries += chunk.entries.len() as u64;
        let before = std::mem::replace(&mut self.last, chunk.entries.pop());
        let gap = before.and_then(|before| Gap::between(self.shard, before.index, segment.first));
        self.report.gaps.extend(gap);
        self.time_ms = self.time_ms.max(segment.time_ms);
        Ok(())
    }
}

/// The result of one round.
#[derive(Default, Serialize)]
struct Report {
    entries: u64,
    bytes: u64,
    /// The latest time that `restore --to` accepts, given a backup after the last gap.
    until_ms: u64,
    gaps: Vec<Gap>,
}

impl Report {
    fn take(shards: &mut [ShardArchiver<'_>]) -> Self {
        let until_ms = reach_ms(shards.iter().map(|shard| shard.time_ms));
        let mut total = Self { until_ms, ..Self::default() };
        for shard in shards {
            let report = std::mem::take(&mut shard.report);
            total.entries += report.entries;
            total.bytes += report.bytes;
            total.gaps.extend(report.gaps);
        }
        total
    }
}

impl Show for Report {
    fn text(&self) -> String {
        let (size, until) = (size_text(self.bytes), time_text(self.until_ms));
        format!("archived {} entries, {size}; the archive reaches {until}", self.entries)
    }
}
