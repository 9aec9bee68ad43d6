//! Reads one trip from a backup, by replaying its shard in a temporary directory.

use std::path::Path;

use actors::seat_map::SeatMap;
use backup::manifest::Backup;
use node::backup::Restore;
use node::{Config, StartOptions};

use super::Args;
use crate::base::escape;
use crate::base::failure::{Exit, Failure};
use crate::base::output::progress;
use crate::operator::backup::cluster::Cluster;
use crate::operator::backup::replay::ReplayPlan;
use crate::operator::backup::restore::replay_shard;
use crate::operator::backup::time_text;
use crate::operator::backup::verify::BYTES_BAR;

const NODE: u64 = 1;

/// A trip as a backup has it.
pub(super) struct Source {
    pub(super) trip: SeatMap,
    /// The offset of the next change in its shard's feed.
    pub(super) feed_offset: u64,
    /// The log time of its shard.
    pub(super) time_ms: u64,
}

impl Source {
    pub(super) async fn read(
        cluster: &Cluster,
        location: &Path,
        args: &Args,
    ) -> Result<Self, Failure> {
        let key = args.key.read()?;
        let backup = Backup::open(args.store.open(location).await?, key.as_ref()).await?;
        check_origin(cluster, &backup).await?;
        let archive = args.archive.as_deref();
        let plan = match args.to {
            Some(to) => {
                Some(ReplayPlan::new(&backup, to, &args.store, archive, key.as_ref()).await?)
            }
            None => None,
        };
        let parent = args.work_dir.clone().unwrap_or_else(std::env::temp_dir);
        let directory = tempfile::Builder::new().prefix("seatgrid-trip-").tempdir_in(&parent);
        let directory = directory.map_err(|error| {
            Failure::new(format!("cannot create a directory in {}: {error}", parent.display()))
                .hint("choose another with --work-dir")
        })?;
        let config = single_node(backup.manifest.shards.len());
        let restore = Restore::begin(&config, &StartOptions::default(), NODE, directory.path())?;
        let copy = &backup.manifest.shards[cluster.client.shard_of(&args.trip).get() as usize];
        let bar = progress(copy.bytes, BYTES_BAR);
        let replayed = replay_shard(&restore, &backup, copy, plan.as_ref(), &bar).await;
        bar.finish_and_clear();
        let (replay, _) = replayed?;
        let time_ms = replay.time_ms();
        let Some(trip) = replay.trip(args.trip.clone()).await? else {
            let message = format!("there was no trip {} at {}", args.trip, time_text(time_ms));
            let hint = "use a backup or --to from after it was opened and before it was deleted";
            return Err(Failure::with_exit(Exit::NotFound, message).hint(hint));
        };
        Ok(Self { trip, feed_offset: replay.feed_end().await?, time_ms })
    }
}

/// Positions, fences and feed offsets mean something only in one history of one cluster.
async fn check_origin(cluster: &Cluster, backup: &Backup) -> Result<(), Failure> {
    let client = &cluster.client;
    let manifest = &backup.manifest;
    let refused = |message| Failure::with_exit(Exit::Refused, message);
    // A restore of the whole cluster also gives it a new identity.
    let uids = backup.cluster_uid().await?.zip(cluster.uid().await?);
    let uids = uids.filter(|_| manifest.history == cluster.history);
    if manifest.cluster_id != client.cluster_id()
        || manifest.shards.len() != client.shard_count() as usize
        || uids.is_some_and(|(then, now)| then != now)
    {
        let name = escape::inline(&manifest.cluster_id);
        let message = format!("the backup is of another cluster, named {name}");
        return Err(refused(message).hint("check --from and --endpoints"));
    }
    if manifest.history != cluster.history {
        let then = manifest.history;
        let now = cluster.history;
        let message = format!("the backup is of history {then}, but the cluster is in {now}");
        return Err(refused(message).hint("use a backup from after its last restore or recovery"));
    }
    Ok(())
}

/// A cluster that is never started, so nothing listens on its addresses or dials them.
fn single_node(shards: usize) -> Config {
    let text = format!(
        "[cluster]\nid = \"trip-restore\"\nshards = {shards}\n[[cluster.nodes]]\nid = {NODE}\n\
         client = \"127.0.0.1:1\"\npeer = \"127.0.0.1:2\"\nadmin = \"127.0.0.1:3\"\n"
    );
    Config::parse(Path::new(""), &text).expect("a running cluster has this many shards")
}
