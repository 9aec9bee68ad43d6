//! Follows the change feed, so that shows match their trips and tickets their bookings.
//!
//! This is not a consumer group: every process has caches to invalidate, and the offsets must be
//! restored together with the database.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use base::cluster::Gate;
use base::error::Result;
use base::jobs::Payload as _;
use base::time::Time;
use client_sdk::ids::{HoldId, ShardId, TripId};
use client_sdk::pb::{self, ChangeKind};
use client_sdk::{FeedBatch, FeedStart};
use tokio::time::{Instant, sleep};

use crate::app::{App, Service, Tasks};
use crate::catalog::offsets::{self, Checkpoint};
use crate::catalog::sync::{self, FollowShow};
use crate::catalog::{definitions, shows};
use crate::orders::bookings;
use crate::orders::issues::unconfirmed_trip;
use crate::orders::jobs::FollowBooking;
use crate::orders::successors::Link;

/// Lets the changes of a busy shard accumulate between reads.
const READ_INTERVAL: Duration = Duration::from_millis(100);
const READ_WAIT: Duration = Duration::from_secs(10);
const BATCH_CHANGES: u32 = 10_000;
/// On a node that keeps no feed, every change expires the cursor.
const RESYNC_INTERVAL: Duration = Duration::from_secs(2);
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(10);
const BACKFILL_INTERVAL_MS: u64 = 600_000;

pub(crate) const SERVICE: Service = Service { tasks, ..Service::NONE };

fn tasks(tasks: &mut Tasks<'_>) {
    tasks.every("copying trip definitions", BACKFILL_INTERVAL_MS, definitions::backfill);
    for shard in 0..tasks.app.cluster.client.shard_count() {
        tasks.every("catalog sync", 1000, move |app| follow(app, shard));
    }
}

/// Runs until an error occurs or a reconciliation begins.
async fn follow(app: App, shard: u32) -> Result<()> {
    app.cluster.until_agreed().await;
    let gate = app.cluster.gate();
    let follower = Follower { app: &app, shard, gate: gate.clone(), outdated: BTreeSet::new() };
    tokio::select! {
        result = follower.run() => result,
        () = app.cluster.next_run(&gate.run) => Ok(()),
    }
}

struct Follower<'a> {
    app: &'a App,
    shard: u32,
    /// As it was at the start.
    gate: Arc<Gate>,
    /// Trips whose shows have yet to be synchronised.
    outdated: BTreeSet<TripId>,
}

impl Follower<'_> {
    async fn run(mut self) -> Result<()> {
        let app = self.app;
        let mut start = match offsets::get(&app.store, self.shard).await? {
            Some(saved) if saved.run != self.gate.run => saved.start_by_time(),
            Some(saved) if saved.next_offset.cast_unsigned() <= self.end_offset().await? => {
                FeedStart::Offset(saved.next_offset.cast_unsigned())
            }
            _ => self.sync_all().await?,
        };
        let mut saved_at = Instant::now();
        let mut is_after_gap = false;
        loop {
            let wait = if self.outdated.is_empty() { READ_WAIT } else { READ_INTERVAL };
            let read = match self.read(start, wait).await {
                Err(client_sdk::Error::CursorExpired { first_offset, .. }) => {
                    let end = self.sync_all().await?;
                    // Only the feed tells a deleted trip from an archived one, so the changes
                    // after the gap are read too, unless they also expire.
                    start = if is_after_gap { end } else { FeedStart::Offset(first_offset) };
                    is_after_gap = true;
                    sleep(RESYNC_INTERVAL).await;
                    continue;
                }
                read => read?,
            };
            for trip in read.changes.iter().filter_map(redefined_trip) {
                self.outdated.insert(trip.parse()?);
            }
            self.sync_outdated().await?;
            for record in &read.changes {
                if let Some(definition) = &record.definition {
                    sync::keep_correction(app, &record.trip_id, definition).await?;
                }
            }
            app.hooks()?.changed(&read.changes).await?;
            for record in &read.changes {
                follow_booking(app, record).await?;
                follow_damaged_trip(app, record).await?;
                follow_trip_cancellation(app, record).await?;
            }
            start = FeedStart::Offset(read.next_offset);
            if let Some(last) = read.changes.last().and_then(|record| record.change.as_ref())
                && saved_at.elapsed() >= CHECKPOINT_INTERVAL
            {
                self.save(read.next_offset, Time::from_wire(last.at_ms)).await?;
                saved_at = Instant::now();
            }
            if read.next_offset >= read.end_offset {
                is_after_gap = false;
                sleep(READ_INTERVAL).await;
            }
        }
    }

    /// Leaves blocked and damaged trips for later, so that they do not hold up the others.
    async fn sync_outdated(&mut self) -> Result<()> {
        let gate = self.app.cluster.gate();
        for trip in std::mem::take(&mut self.outdated) {
            if gate.blocked.contains(&trip) {
                self.outdated.insert(trip);
                continue;
            }
            match sync::run(self.app, &trip, None).await {
                Err(error) if error.is(pb::Code::TripDamaged) => {
                    self.outdated.insert(trip);
                }
                synced => synced?,
            }
        }
        Ok(())
    }

    /// Synchronises the recent shows of the shard, and returns where to continue.
    async fn sync_all(&mut self) -> Result<FeedStart> {
        let app = self.app;
        let now = Time::now();
        let offset = self.end_offset().await?;
        let mut trips = shows::recent_trips(&app.store).await?;
        trips.retain(|trip| app.cluster.client.shard_of(trip).get() == self.shard);
        self.outdated.extend(trips.iter().cloned());
        self.sync_outdated().await?;
        for trip in trips {
            let show = shows::get(&app.store, &shows::id_of(trip.as_str())).await?;
            FollowShow(show.id).job(&show.tenant_id).unique().submit(&app.store).await?;
        }
        self.save(offset, Some(now)).await?;
        Ok(FeedStart::Offset(offset))
    }

    async fn save(&self, offset: u64, followed_until: Option<Time>) -> Result<()> {
        if !self.outdated.is_empty() {
            return Ok(());
        }
        let next_offset = offset.cast_signed();
        let run = self.gate.run.clone();
        offsets::save(self.app, self.shard, Checkpoint { next_offset, run, followed_until }).await
    }

    async fn end_offset(&self) -> Result<u64> {
        Ok(self.read(FeedStart::End, Duration::ZERO).await?.next_offset)
    }

    async fn read(&self, start: FeedStart, wait: Duration) -> Result<FeedBatch, client_sdk::Error> {
        let client = self.app.cluster.in_history(self.gate.history);
        client.read_feed(ShardId::new(self.shard), start, BATCH_CHANGES, wait).await
    }
}

/// Enqueues a job if the change moves or takes places of a booking that the shop takes for live.
async fn follow_booking(app: &App, record: &pb::FeedChange) -> Result<()> {
    let Some(change) = &record.change else { return Ok(()) };
    let ended_at_ms = match change.kind() {
        ChangeKind::Cancelled | ChangeKind::Transferred | ChangeKind::Archived => {
            Some(change.at_ms)
        }
        ChangeKind::SwappedIn => None,
        // No change follows for a booking that is left without any place.
        ChangeKind::SwappedOut if change.seats.is_empty() && change.quantity == 0 => None,
        _ => return Ok(()),
    };
    let id = if record.split_of.is_empty() { &change.hold_id } else { &record.split_of };
    let Ok(hold) = HoldId::from_slice(id) else { return Ok(()) };
    let row = bookings::by_hold(&app.store, &shows::id_of(&record.trip_id), hold).await?;
    let Some(row) = row else { return Ok(()) };
    let replaced_by = Link::of_change(record);
    // The shop keeps the money of a transferred booking, which counts only while it has places.
    let is_cancellation = change.kind() == ChangeKind::Cancelled && replaced_by.is_none();
    let ends_transfer = row.was_transferred() && is_cancellation;
    if row.has_ended() && !ends_transfer {
        return Ok(());
    }
    // An archived trip has run, unless its times say otherwise.
    let has_run = row.ride.starts_at.is_none()
        || Time::from_wire(change.at_ms).is_some_and(|at| row.ride.has_started(at));
    if change.kind() == ChangeKind::Archived && has_run {
        return Ok(());
    }
    let job = FollowBooking { booking: row.id, ended_at_ms, replaced_by };
    job.job(&row.tenant_id).submit(&app.store).await
}

/// The deletion of a damaged trip has no changes for its bookings, so it stands for all of them. A
/// booking that a restore brings back keeps its tickets, as it does after any other deletion.
async fn follow_damaged_trip(app: &App, record: &pb::FeedChange) -> Result<()> {
    let Some(change) = &record.change else { return Ok(()) };
    // Any other deletion has a later version than the opening, which has 1.
    if change.kind() != ChangeKind::Deleted || change.version > 1 {
        return Ok(());
    }
    let Some(show) = shows::find(&app.store, &shows::id_of(&record.trip_id)).await? else {
        return Ok(());
    };
    // The show can also have bookings of earlier and later trips with this id.
    let deleted_at = change.position.unwrap_or_default().index;
    let published = show.terms.published_incarnation.filter(|&it| it < deleted_at);
    let incarnations = published.unwrap_or(0)..deleted_at;
    for row in bookings::sold(&app.store, &show.id).await? {
        if row.ride.incarnation.is_none_or(|own| incarnations.contains(&own)) {
            let ended_at_ms = Some(change.at_ms);
            let job = FollowBooking { booking: row.id, ended_at_ms, replaced_by: None };
            job.job(&row.tenant_id).submit(&app.store).await?;
        }
    }
    Ok(())
}

async fn follow_trip_cancellation(app: &App, record: &pb::FeedChange) -> Result<()> {
    if let Some(change) = &record.change
        && change.kind() == ChangeKind::TripCancelled
        && let Some(at) = Time::from_wire(change.at_ms)
    {
        unconfirmed_trip::ask(app, &record.trip_id, at).await?;
    }
    Ok(())
}

/// An opened trip has no show yet, or one that the deletion of its predecessor has ended.
fn redefined_trip(record: &pb::FeedChange) -> Option<&str> {
    use ChangeKind::{Archived, Closed, Deleted, Frozen, Thawed, TripCancelled, Updated};
    let kind = record.change.as_ref()?.kind();
    matches!(kind, Updated | TripCancelled | Archived | Deleted | Frozen | Thawed | Closed)
        .then_some(&record.trip_id)
}
