//! Copies the shards one after the other, and then extends each copy's log to a common cut.

use std::time::{Duration, Instant};

use actors::entry::EntryReader;
use actors::left_out_trip;
use backup::manifest::ShardManifest;
use backup::objects::{CHUNK_BYTES, Objects};
use client_sdk::ids::ShardId;
use client_sdk::{Client, pb};
use indicatif::ProgressBar;
use prost::Message as _;

use super::errors::BackupError;
use super::size_text;
use crate::base::escape;
use crate::base::failure::Failure;
use crate::context::Context;

/// Delay before a replica that lags is read again.
const LAG_DELAY: Duration = Duration::from_millis(50);

/// Exports of one shard from its leader, and cuts, before the backup fails.
const ATTEMPTS: u32 = 4;

/// Time for the shard to elect a leader before the next attempt.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// An export begins with an audit on every replica, whose CPU cost the byte rate does not limit.
/// A throttled backup therefore pauses for as long as the previous shard took, up to this long.
const MAX_PAUSE: Duration = Duration::from_secs(10);

/// The replica that exports a shard.
#[derive(Clone, Copy)]
enum Source<'a> {
    Leader,
    /// With its endpoint.
    Follower(&'a str),
    LeaderDespiteDamage,
}

fn has_command_for(entry: &pb::BackupEntry, trips: &[String]) -> bool {
    if trips.is_empty() {
        return false;
    }
    let Ok(mut commands) = EntryReader::new(&entry.payload) else { return false };
    let mut ids = std::iter::from_fn(|| commands.next().ok().flatten().map(|(trip, _)| trip));
    ids.any(|id| trips.iter().any(|trip| trip == id))
}

pub(super) struct Exporter<'a> {
    pub(super) client: &'a Client,
    pub(super) objects: &'a Objects,
    pub(super) max_rate: u32,
    pub(super) bar: ProgressBar,
}

impl Exporter<'_> {
    /// Also returns the metadata at the cut.
    pub(super) async fn export_all(
        &self,
        context: &Context,
    ) -> Result<(Vec<ShardManifest>, Vec<u8>), Failure> {
        let mut shards = Vec::new();
        let mut pause = Duration::ZERO;
        for shard in 0..self.client.shard_count() {
            tokio::time::sleep(pause).await;
            let started = Instant::now();
            shards.push(self.export_with_retries(context, shard, 1).await?);
            if self.max_rate > 0 {
                pause = started.elapsed().min(MAX_PAUSE);
            }
            self.bar.inc(1);
        }
        for _ in 0..ATTEMPTS {
            self.bar.set_message("copying the changes since");
            let cut = self.client.take_cut().await.map_err(BackupError::from)?;
            let mut is_complete = cut.shards.len() == shards.len();
            for (copy, end) in shards.iter_mut().zip(&cut.shards) {
                if !self.extend(copy, end).await? {
                    self.discard(copy).await?;
                    *copy = self.export_with_retries(context, copy.shard, copy.attempt + 1).await?;
                    is_complete = false;
                }
            }
            if is_complete {
                return Ok((shards, cut.metadata.into()));
            }
        }
        let hint = "raise --max-rate or retention.archive_mib, or free disk space on the nodes";
        Err(Failure::new("the nodes purge their log faster than the backup copies it").hint(hint))
    }

    /// Appends the log up to `end`. Returns false if the nodes no longer have all of it, or if a
    /// replay of the copy would not reach the digest of `end`.
    async fn extend(
        &self,
        copy: &mut ShardManifest,
        end: &pb::ExportHeader,
    ) -> Result<bool, BackupError> {
        if copy.skipped_digest != end.skipped_digest {
            return Ok(false);
        }
        let mut log = Vec::new();
        let mut progressed_at = Instant::now();
        while copy.last_index < end.last_index {
            let next = copy.last_index + 1;
            let mut entries = self.client.read_log(ShardId::new(copy.shard), next).await?.entries;
            if entries.is_empty() && progressed_at.elapsed() < self.client.options().deadline {
                tokio::time::sleep(LAG_DELAY).await;
                continue;
            }
            entries.retain(|entry| entry.index <= end.last_index);
            let Some(last) = entries.last().filter(|_| entries[0].index == next) else {
                return Ok(false);
            };
            // The trip was repaired, restored or deleted since the export.
            if entries.iter().any(|entry| has_command_for(entry, &copy.damaged_trips)) {
                return Ok(false);
            }
            copy.last_index = last.index;
            copy.last_time_ms = last.time_ms;
            let chunk = pb::BackupChunk { entries, records: Vec::new() }.encode_to_vec();
            let mib = Duration::from_secs(chunk.len() as u64) / (1 << 20);
            tokio::time::sleep(mib.checked_div(self.max_rate).unwrap_or_default()).await;
            log.extend(chunk);
            if log.len() >= CHUNK_BYTES || copy.last_index == end.last_index {
                self.store_log(copy, &mut log).await?;
            }
            progressed_at = Instant::now();
        }
        copy.digest = end.digest;
        copy.trips = end.trips;
        copy.fenced_trips = end.fenced_trips;
        Ok(true)
    }

    async fn store_log(
        &self,
        copy: &mut ShardManifest,
        log: &mut Vec<u8>,
    ) -> Result<(), BackupError> {
        let name = copy.object_name("log", copy.log_objects);
        copy.bytes += self.objects.put(&name, std::mem::take(log)).await?;
        copy.log_objects += 1;
        Ok(())
    }

    async fn discard(&self, copy: &ShardManifest) -> Result<(), BackupError> {
        for name in copy.log_names().chain(copy.record_names()) {
            self.objects.store.delete(&name).await?;
        }
        Ok(())
    }

    /// Exports a shard from its leader. After the first failure it tries each follower, because the
    /// leader's own copy may be damaged. Then it returns to the leader, which may be a new one,
    /// and does without the trips that no replica can read.
    async fn export_with_retries(
        &self,
        context: &Context,
        shard: u32,
        mut attempt: u32,
    ) -> Result<ShardManifest, Failure> {
        let mut followers = Vec::new();
        let mut leader_failures = 0;
        loop {
            let mut copy = ShardManifest::new(shard, attempt);
            let follower: Option<String> = followers.pop();
            let source = match &follower {
                Some(endpoint) => Source::Follower(endpoint),
                None if leader_failures == 0 => Source::Leader,
                None => Source::LeaderDespiteDamage,
            };
            let error = match self.export(&mut copy, source).await {
                Ok(()) => return Ok(copy),
                Err(BackupError::Cluster(error)) => error,
                Err(error) => return Err(error.into()),
            };
            // A follower may be down. Only the leader's error is final.
            if follower.is_none() {
                leader_failures += 1;
                if !error.is_retryable() || leader_failures == ATTEMPTS {
                    return Err(BackupError::Cluster(error).into());
                }
                if leader_failures == 1 {
                    followers = self.followers(shard).await;
                }
            }
            let source = followers.last().map_or("the leader", String::as_str);
            let status = format!(
                "the export of shard {shard} was interrupted; starting it again from {source} \
                 ({error})"
            );
            self.bar.suspend(|| context.output.status(&escape::inline(&status)));
            self.discard(&copy).await?;
            tokio::time::sleep(RETRY_DELAY).await;
            attempt += 1;
        }
    }

    /// The endpoints of a shard's voters other than its leader; none if no node answers.
    async fn followers(&self, shard: u32) -> Vec<String> {
        let Ok(topology) = self.client.topology().await else { return Vec::new() };
        let Some(info) = topology.shards.iter().find(|it| it.shard == shard) else {
            return Vec::new();
        };
        let is_follower = |id: u64| id != info.leader && info.voters.contains(&id);
        let nodes = topology.nodes.iter().filter(|node| is_follower(node.node_id));
        nodes.map(|node| node.endpoint.clone()).collect()
    }

    async fn export(
        &self,
        copy: &mut ShardManifest,
        source: Source<'_>,
    ) -> Result<(), BackupError> {
        let shard = ShardId::new(copy.shard);
        let Self { client, max_rate, .. } = *self;
        let mut export = match source {
            Source::Leader => client.export_shard(shard, max_rate).await?,
            Source::Follower(node) => client.export_shard_from(node, shard, max_rate).await?,
            Source::LeaderDespiteDamage => client.export_damaged_shard(shard, max_rate).await?,
        };
        let header = *export.header();
        copy.snapshot_index = header.snapshot_index;
        copy.last_index = header.last_index;
        copy.digest = header.digest;
        copy.trips = header.trips;
        copy.fenced_trips = header.fenced_trips;
        copy.skipped_digest = header.skipped_digest;
        // Concatenated chunks decode as one.
        let mut log = Vec::new();
        let mut records = Vec::new();
        loop {
            let chunk = export.next().await?;
            if let Some(chunk) = &chunk {
                let pending = if chunk.entries.is_empty() { &mut records } else { &mut log };
                pending.extend(chunk.encode_to_vec());
                let marks = chunk.records.iter().map(|it| left_out_trip(&it.key, &it.value));
                copy.damaged_trips.extend(marks.flatten().map(str::to_owned));
                copy.last_time_ms = chunk.entries.last().map_or(copy.last_time_ms, |e| e.time_ms);
            }
            let min_bytes = if chunk.is_some() { CHUNK_BYTES } else { 1 };
            if log.len() >= min_bytes {
                self.store_log(copy, &mut log).await?;
            }
            if records.len() >= min_bytes {
                let name = copy.object_name("records", copy.record_objects);
                copy.bytes += self.objects.put(&name, std::mem::take(&mut records)).await?;
                copy.record_objects += 1;
            }
            self.bar.set_message(format!("shard {}: {}", copy.shard, size_text(copy.bytes)));
            if chunk.is_none() {
                return Ok(());
            }
        }
    }
}
