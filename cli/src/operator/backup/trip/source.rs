//! Reads one trip from a backup, by replaying its shard in a temporary directory.

use std::path::Path;

use actors::seat_map::SeatMap;
use actors::seat_map::codec::DecodeError;
use actors::seat_map::restore::TripChanges;
use backup::archive::Archive;
use backup::manifest::Backup;
use client_sdk::Client;
use client_sdk::ids::TripId;
use client_sdk::pb::Code;
use futures::TryStreamExt as _;
use node::backup::{Replay, Restore};
use node::{Config, StartOptions};

use super::Args;
use crate::base::escape;
use crate::base::failure::{Exit, Failure};
use crate::base::output::{Output, progress};
use crate::operator::backup::cluster::Cluster;
use crate::operator::backup::replay::{ReplayPlan, Target};
use crate::operator::backup::restore::replay_shard;
use crate::operator::backup::time_text;
use crate::operator::backup::verify::BYTES_BAR;

const NODE: u64 = 1;

/// A trip as a backup has it.
pub(super) struct Source {
    pub(super) trip: SeatMap,
    /// Its later changes from the log archive, if the cluster's feed no longer has them.
    pub(super) archived: Option<TripChanges>,
    /// The offset in its shard's feed that follows those.
    pub(super) feed_offset: u64,
    /// The log time of its shard.
    pub(super) time_ms: u64,
    /// Whether the cluster was restored or recovered since.
    pub(super) is_earlier_history: bool,
    pub(super) is_before_version_6: bool,
    /// Whether the cluster's log has brought a damaged trip to the state after its last command.
    pub(super) is_last_state: bool,
}

impl Source {
    pub(super) async fn read(
        cluster: &Cluster,
        location: &Path,
        args: &Args,
        is_damaged: bool,
        output: Output,
    ) -> Result<Self, Failure> {
        let key = args.key.read()?;
        let backup = Backup::open(args.store.open(location).await?, key.as_ref()).await?;
        check_origin(cluster, &backup).await?;
        let archive = args.archive.as_deref();
        let plan = match args.to {
            None | Some(Target::Backup) => None,
            Some(to) => {
                let found = args.store.archive_of(&backup, archive, key.as_ref()).await?;
                Some(ReplayPlan::new(&backup, to, found).await?)
            }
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
        if copy.damaged_trips.iter().any(|trip| trip == args.trip.as_str()) {
            let message = format!("the backup lacks trip {}, which was damaged", args.trip);
            let hint = "use an earlier backup; `seatgrid backup list` says which lack it";
            return Err(Failure::with_exit(Exit::NotFound, message).hint(hint));
        }
        let bar = progress(copy.bytes, BYTES_BAR);
        let replayed = replay_shard(&restore, &backup, copy, plan.as_ref(), &bar).await;
        bar.finish_and_clear();
        let (mut replay, _) = replayed?;
        let time_ms = replay.time_ms();
        let Some(trip) = replay.trip(args.trip.clone()).await? else {
            let message = format!("there was no trip {} at {}", args.trip, time_text(time_ms));
            let hint = "use a backup or --to from after it was opened and before it was deleted";
            return Err(Failure::with_exit(Exit::NotFound, message).hint(hint));
        };
        let is_before_version_6 = !replay.can_restore_trips().await?;

        let mut source = Self {
            trip,
            archived: None,
            feed_offset: replay.feed_end().await?,
            time_ms,
            is_earlier_history: backup.manifest.history < cluster.history,
            is_before_version_6,
            is_last_state: false,
        };

        let next = cluster.client.export_trip_changes(&args.trip, source.feed_offset).await;
        let feed_has_all = next.as_ref().is_ok_and(|page| !page.lacks_changes);
        let is_feed_short = next.is_err_and(|error| error.code() == Code::CursorExpired);
        if is_feed_short
            && let Some(archive) = args.store.archive_of(&backup, archive, key.as_ref()).await?
        {
            let read = source.read_archive(&archive, &backup, copy.shard, &mut replay, &args.trip);
            // The plan reports the gap that this leaves, and can still be forced.
            if let Err(failure) = read.await {
                let text = failure.as_text();
                let cause = text.lines().next().unwrap_or_default();
                output.warn(&format!("the archive is used only up to this {cause}"));
            }
        }
        // With --to, the operator has chosen another state than the last one.
        let wants_last_state = is_damaged && args.to.is_none() && !source.is_earlier_history;
        if wants_last_state && !feed_has_all {
            source.read_log(&cluster.client, &mut replay, &args.trip).await?;
        }
        Ok(source)
    }

    /// Replays the commands that the nodes have skipped, for which the feed has no changes. Leaves
    /// the source as it is unless their log reaches back to the replay.
    async fn read_log(
        &mut self,
        client: &Client,
        replay: &mut Replay<'_>,
        trip: &TripId,
    ) -> Result<(), Failure> {
        let shard = client.shard_of(trip);
        // The leader proposes no command for a damaged trip, so later entries do not matter.
        let end = client.read_log(shard, u64::MAX).await?.applied_index;
        while replay.last().index < end {
            let next = replay.last().index + 1;
            let log = client.read_log(shard, next).await?;
            if log.entries.first().is_none_or(|first| first.index != next) {
                return Ok(());
            }
            replay.apply(log.entries).await?;
        }
        if let Some(last_state) = replay.trip(trip.clone()).await? {
            self.trip = last_state;
            self.archived = None;
            self.feed_offset = replay.feed_end().await?;
            self.time_ms = replay.time_ms();
            self.is_last_state = true;
        }
        Ok(())
    }

    /// Replays the rest of the shard's archive, and collects the trip's changes.
    async fn read_archive(
        &mut self,
        archive: &Archive,
        backup: &Backup,
        shard: u32,
        replay: &mut Replay<'_>,
        trip: &TripId,
    ) -> Result<(), Failure> {
        let changes = self.archived.insert(TripChanges::default());
        let continuations = archive.continuations(backup).await?;
        let segments = &continuations[shard as usize].segments;
        let mut chunks = archive.objects.chunks(segments.iter().map(|it| it.name(shard)));
        while let Some(chunk) = chunks.try_next().await? {
            let entries = archive.entries_after(shard, replay.last(), chunk.entries)?;
            replay.apply(entries).await?;
            // The feed of the replay is limited too, so it is read after each chunk.
            let later = replay.trip_changes(trip, self.feed_offset).await?;
            changes.add(&later).map_err(undecodable)?;
            self.feed_offset = replay.feed_end().await?;
        }
        Ok(())
    }
}

pub(super) fn undecodable(error: DecodeError) -> Failure {
    Failure::new(format!("cannot read the cluster's copy of the trip: {error}"))
        .hint("use the `seatgrid` of the release that the nodes run")
}

/// Refuses a backup that the cluster cannot descend from.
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
    if manifest.history > cluster.history {
        let then = manifest.history;
        let now = cluster.history;
        let message = format!("the backup is of history {then}, but the cluster is in {now}");
        return Err(refused(message).hint("check that --endpoints names the restored cluster"));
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
