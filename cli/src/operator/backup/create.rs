//! `seatgrid backup create`: stores the shards and the metadata as of one moment.

use std::path::PathBuf;
use std::time::Duration;

use backup::document;
use backup::manifest::{Backup, MANIFEST, METADATA, Manifest, STARTED};
use backup::objects::Objects;
use client_sdk::pb;
use client_sdk::pb::record_backup_request::Event;

use super::KeyArg;
use super::cluster::Cluster;
use super::export::Exporter;
use super::location::{StoreArg, TIMESTAMPED_NAME};
use super::summary::{Summary, warn_of_damaged_trips};
use crate::base::escape;
use crate::base::failure::{Exit, Failure};
use crate::base::output::progress;
use crate::context::Context;

/// How long the nodes keep their log after each report, and the interval of those.
const KEEP_LOG_MS: u64 = 60_000;
const REPORT_INTERVAL: Duration = Duration::from_secs(10);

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
        store = store.child(&jiff::Timestamp::now().strftime(TIMESTAMPED_NAME).to_string());
    }
    let objects = Objects::with_new_id(store, key.as_ref())?;
    let client = &cluster.client;
    let Objects { store, cipher, .. } = &objects;
    let cluster_id = client.cluster_id();
    let location = escape::inline(&store.location);
    let taken = |what: &str| {
        Failure::with_exit(Exit::Refused, format!("{location} already has {what}"))
            .hint("choose another destination, or use --timestamped")
    };
    if store.get(MANIFEST).await?.is_some() {
        return Err(taken("a backup"));
    }
    // Asked first, so that an unavailable cluster leaves the destination unclaimed.
    let uid = cluster.uid().await?;
    let addresses = cluster.addresses().await?;
    if !document::write_new(store, cipher, STARTED, &cluster_id).await? {
        return Err(taken("an incomplete backup"));
    }
    let incomplete = |failure: Failure| {
        let next = if args.timestamped { "can be deleted" } else { "cannot be used again" };
        failure.prepend_hint(format!("{location} is incomplete and {next}"))
    };
    if let Some(uid) = uid {
        let written = backup::identity::write(&objects, backup::identity::OF_BACKUP, uid).await;
        written.map_err(|error| incomplete(error.into()))?;
    }
    let written = backup::lineage::write_addresses(&objects, &addresses).await;
    written.map_err(|error| incomplete(error.into()))?;
    let bar = progress(client.shard_count().into(), "{bar:30} {pos}/{len} shards  {msg}");
    let exporter = Exporter { client, objects: &objects, max_rate: args.max_rate, bar };
    let exported = keeping_log(&cluster, cipher.id(), exporter.export_all(context)).await;
    exporter.bar.finish_and_clear();
    let (shards, metadata) = exported.map_err(incomplete)?;
    objects.put(METADATA, metadata).await.map_err(|error| incomplete(error.into()))?;
    let manifest = Manifest::new(cluster_id, cluster.history, shards);
    if !document::write_new(store, cipher, MANIFEST, &manifest).await? {
        return Err(taken("a backup"));
    }
    let backup = Backup { objects, manifest };
    if let Err(error) = cluster.record(completion(&backup)).await {
        let what = "the backup is complete, but the cluster has not recorded its time";
        context.output.warn(&format!("{what}: {error}"));
    }
    warn_of_damaged_trips(context.output, &backup);
    context.print(&Summary::of(&backup))
}

fn completion(backup: &Backup) -> Event {
    Event::Backup(pb::CompletedBackup {
        history: backup.manifest.history,
        time_ms: backup.time_ms(),
        last_indexes: backup.manifest.shards.iter().map(|copy| copy.last_index).collect(),
    })
}

/// Runs `work` while the nodes keep their log. Without that, it only repeats more exports.
async fn keeping_log<T>(cluster: &Cluster, id: &str, work: impl Future<Output = T>) -> T {
    let report = |keep_log_ms| {
        let running = pb::RunningBackup { id: id.to_owned(), keep_log_ms };
        cluster.client.record_backup(Event::Running(running))
    };
    let keep_reporting = async {
        loop {
            tokio::time::sleep(REPORT_INTERVAL).await;
            let _ = report(KEEP_LOG_MS).await;
        }
    };
    let _ = report(KEEP_LOG_MS).await;
    let result = tokio::select! {
        result = work => result,
        never = keep_reporting => never,
    };
    let _ = report(0).await;
    result
}
