//! `seatgrid backup create`: exports the shards one after the other.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use backup::document;
use backup::manifest::{Backup, MANIFEST, METADATA, Manifest, STARTED, ShardManifest};
use backup::objects::{CHUNK_BYTES, Objects};
use client_sdk::ids::ShardId;
use client_sdk::pb::record_backup_request::Event;
use client_sdk::{Client, pb};
use indicatif::ProgressBar;
use prost::Message as _;

use super::cluster::Cluster;
use super::errors::BackupError;
use super::location::StoreArg;
use super::summary::Summary;
use super::{KeyArg, size_text};
use crate::context::Context;
use crate::escape;
use crate::failure::{Exit, Failure};
use crate::output::progress;

/// Exports of one shard before the backup fails.
const ATTEMPTS: u32 = 4;

/// Time for the shard to elect a leader before the next attempt.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// An export begins with an audit on every replica, whose CPU cost the byte rate does not limit.
/// A throttled backup therefore pauses for as long as the previous shard took, up to this long.
const MAX_PAUSE: Duration = Duration::from_secs(10);

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// A directory or s3://BUCKET/PREFIX that has no backup yet.
    dest: PathBuf,
    /// Write to a new name below DEST, such as DEST/20300107T093000.000Z.
    #[arg(long)]
    timestamped: bool,
    /// Read at most this many MiB per second from the cluster, and pause between shards; 0 for
    /// full speed.
    #[arg(long, value_name = "MIB", default_value_t = 16)]
    max_rate: u32,
    #[command(flatten)]
    key: KeyArg,
    #[command(flatten)]
    store: StoreArg,
}

pub(super) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let key = args.key.read()?;
    let cluster = Cluster::connect(context).await?;
    let mut store = args.store.create(&args.dest).await?;
    if args.timestamped {
        store = store.child(&jiff::Timestamp::now().strftime("%Y%m%dT%H%M%S%.3fZ").to_string());
    }
    let objects = Objects::with_new_id(store, key.as_ref())?;
    let (client, Objects { store, cipher, .. }) = (&cluster.client, &objects);
    let (cluster_id, location) = (client.cluster_id(), escape::inline(&store.location));
    let taken = |what: &str| {
        Failure::with_exit(Exit::Refused, format!("{location} already has {what}"))
            .hint("choose another destination, or use --timestamped")
    };
    if store.get(MANIFEST).await?.is_some() {
        return Err(taken("a backup"));
    }
    // Asked first, so that an unavailable cluster leaves the destination unclaimed.
    let metadata = client.export_metadata().await.map_err(BackupError::from)?.metadata;
    if !document::write_new(store, cipher, STARTED, &cluster_id).await? {
        return Err(taken("an incomplete backup"));
    }
    let incomplete = |failure: Failure| {
        let next = if args.timestamped { "can be deleted" } else { "cannot be used again" };
        failure.prepend_hint(format!("{location} is incomplete and {next}"))
    };
    objects.put(METADATA, metadata.into()).await.map_err(|error| incomplete(error.into()))?;
    let bar = progress(client.shard_count().into(), "{bar:30} {pos}/{len} shards  {msg}");
    let exporter = Exporter { client, objects: &objects, max_rate: args.max_rate, bar };
    let shards = exporter.export_all(context).await;
    exporter.bar.finish_and_clear();
    let manifest = Manifest::new(cluster_id, cluster.history, shards.map_err(incomplete)?);
    if !document::write_new(store, cipher, MANIFEST, &manifest).await? {
        return Err(taken("a backup"));
    }
    let backup = Backup { objects, manifest };
    if let Err(error) = cluster.record(completion(&backup)).await {
        let what = "the backup is complete, but the cluster has not recorded its time";
        context.output.warn(&format!("{what}: {error}"));
    }
    context.print(&Summary::of(&backup))
}

fn completion(backup: &Backup) -> Event {
    Event::Backup(pb::CompletedBackup {
        history: backup.manifest.history,
        time_ms: backup.time_ms(),
        last_indexes: backup.manifest.shards.iter().map(|copy| copy.last_index).collect(),
    })
}

struct Exporter<'a> {
    client: &'a Client,
    objects: &'a Objects,
    max_rate: u32,
    bar: ProgressBar,
}

impl Exporter<'_> {
    async fn export_all(&self, context: &Context) -> Result<Vec<ShardManifest>, Failure> {
        let (mut shards, mut pause) = (Vec::new(), Duration::ZERO);
        for shard in 0..self.client.shard_count() {
            tokio::time::sleep(pause).await;
            let started = Instant::now();
            shards.push(self.export_with_retries(context, shard).await?);
            if self.max_rate > 0 {
                pause = started.elapsed().min(MAX_PAUSE);
            }
            self.bar.inc(1);
        }
        Ok(shards)
    }

    async fn export_with_retries(
        &self,
        context: &Context,
        shard: u32,
    ) -> Result<ShardManifest, Failure> {
        let mut attempt = 1;
        loop {
            let mut copy = ShardManifest::new(shard, attempt);
            match self.export(&mut copy).await {
                Ok(()) => return Ok(copy),
                Err(BackupError::Cluster(error)) if error.is_retryable() && attempt < ATTEMPTS => {}
                Err(error) => return Err(error.into()),
            }
            let status = format!("the export of shard {shard} was interrupted; starting it again");
            self.bar.suspend(|| context.output.status(&status));
            for name in copy.log_names().chain(copy.record_names()) {
                self.objects.store.delete(&name).await?;
            }
            tokio::time::sleep(RETRY_DELAY).await;
            attempt += 1;
        }
    }

    async fn export(&self, copy: &mut ShardManifest) -> Result<(), BackupError> {
        let mut export = self.client.export_shard(ShardId::new(copy.shard), self.max_rate).await?;
        let pb::ExportHeader { snapshot_index, last_index, digest, trips, fenced_trips } =
            *export.header();
        (copy.snapshot_index, copy.last_index) = (snapshot_index, last_index);
        (copy.digest, copy.trips, copy.fenced_trips) = (digest, trips, fenced_trips);
        // Concatenated chunks decode as one.
        let (mut log, mut records) = (Vec::new(), Vec::new());
        loop {
            let chunk = export.next().await?;
            if let Some(chunk) = &chunk {
                let pending = if chunk.entries.is_empty() { &mut records } else { &mut log };
                pending.extend(chunk.encode_to_vec());
                copy.last_time_ms = chunk.entries.last().map_or(copy.last_time_ms, |e| e.time_ms);
            }
            let min_bytes = if chunk.is_some() { CHUNK_BYTES } else { 1 };
            if log.len() >= min_bytes {
                let name = copy.object_name("log", copy.log_objects);
                copy.bytes += self.objects.put(&name, std::mem::take(&mut log)).await?;
                copy.log_objects += 1;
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
