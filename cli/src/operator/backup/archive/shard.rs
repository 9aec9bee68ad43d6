//! Archives the log of one shard.

use std::time::Duration;

use backup::archive::Archive;
use backup::objects::CHUNK_BYTES;
use backup::segments::{Gap, Segment};
use client_sdk::ids::ShardId;
use client_sdk::{Client, pb};
use prost::Message as _;
use serde::Serialize;
use tokio::time::{Instant, sleep};

use crate::operator::backup::errors::BackupError;

/// Delay before a replica that lags is read again.
const LAG_DELAY: Duration = Duration::from_millis(50);

/// What was archived.
#[derive(Default, Serialize)]
pub(super) struct Work {
    pub(super) entries: u64,
    pub(super) bytes: u64,
    pub(super) gaps: Vec<Gap>,
}

pub(super) struct ShardArchiver<'a> {
    client: &'a Client,
    archive: &'a Archive,
    shard: u32,
    /// The last entry in the archive.
    last: Option<pb::BackupEntry>,
    /// The newest log time in the archive.
    pub(super) time_ms: u64,
    /// The first entry after the last gap, or 0.
    first_index: u64,
    /// An entry that was committed after the command began. `None` until the leader is asked.
    start_index: Option<u64>,
    /// The work since the last report.
    pub(super) work: Work,
}

impl<'a> ShardArchiver<'a> {
    pub(super) async fn resume(
        client: &'a Client,
        archive: &'a Archive,
        shard: u32,
    ) -> Result<Self, BackupError> {
        let segments = archive.segments(shard).await?;
        let time_ms = segments.iter().map(|segment| segment.time_ms).max().unwrap_or(0);
        let last = match segments.iter().max_by_key(|segment| segment.last) {
            Some(segment) => archive.objects.chunk(&segment.name(shard)).await?.entries.pop(),
            None => None,
        };
        let first_index = match Gap::last(shard, &segments, 0) {
            Some(gap) => gap.last_index + 1,
            None => segments.first().map_or(0, |segment| segment.first),
        };
        let start_index = None;
        let work = Work::default();
        Ok(Self { client, archive, shard, last, time_ms, first_index, start_index, work })
    }

    pub(super) fn range(&self) -> pb::ArchivedRange {
        let last_index = self.last.as_ref().map_or(0, |last| last.index);
        pb::ArchivedRange { first_index: self.first_index, last_index }
    }

    /// Commits an entry and returns its index, which must be after the archive's end.
    async fn confirm_end(&mut self) -> Result<u64, BackupError> {
        let index = self.client.start_audit(ShardId::new(self.shard)).await?;
        if self.range().last_index > index {
            let evidence = format!("it is ahead of shard {}", self.shard);
            return Err(self.archive.diverged(&evidence).into());
        }
        Ok(*self.start_index.insert(index))
    }

    /// Archives the entries that are committed now.
    pub(super) async fn catch_up(&mut self) -> Result<(), BackupError> {
        let start_index = match self.start_index {
            Some(index) => index,
            None => self.confirm_end().await?,
        };
        let mut pending = Vec::<pb::BackupEntry>::new();
        let mut bytes = 0;
        // The last archived entry is read again, to check that the log has the same history.
        let mut from = self.last.as_ref().map_or(1, |last| last.index);
        let mut goal = None;
        let mut progressed_at = Instant::now();
        loop {
            let log = self.client.read_log(ShardId::new(self.shard), from).await?;
            let goal = *goal.get_or_insert(log.applied_index.max(start_index));
            let Some(end) = log.entries.last().map(|entry| entry.index) else {
                if self.last.as_ref().is_some_and(|last| last.index >= goal) {
                    // Either this replica lags, or the cluster was recreated.
                    return self.confirm_end().await.map(drop);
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
            from = end + 1;
            progressed_at = Instant::now();
        }
    }

    async fn wait_for_replica(&self, since: Instant) -> Result<(), BackupError> {
        if since.elapsed() > self.client.options().deadline {
            let message = format!("no replica of shard {} has its newest entries", self.shard);
            return Err(client_sdk::Error::Unavailable { message }.into());
        }
        sleep(LAG_DELAY).await;
        Ok(())
    }

    /// Appends consecutive entries as one segment.
    async fn store(&mut self, entries: Vec<pb::BackupEntry>) -> Result<(), BackupError> {
        let Some(segment) = Segment::of(&entries) else { return Ok(()) };
        let mut chunk = pb::BackupChunk { entries, records: Vec::new() };
        let name = segment.name(self.shard);
        self.work.bytes += self.archive.objects.put(&name, chunk.encode_to_vec()).await?;
        self.work.entries += chunk.entries.len() as u64;
        let before = std::mem::replace(&mut self.last, chunk.entries.pop());
        let gap = before.and_then(|before| Gap::between(self.shard, before.index, segment.first));
        if gap.is_some() || self.first_index == 0 {
            self.first_index = segment.first;
        }
        self.work.gaps.extend(gap);
        self.time_ms = self.time_ms.max(segment.time_ms);
        Ok(())
    }
}
