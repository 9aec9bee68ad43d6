//! Follows the change feed, so that shows match their trips and tickets their bookings.
//!
//! This is not a consumer group: every process has caches to invalidate, and the offsets must be
//! restored together with the database.

use std::collections::BTreeSet;
use std::time::Duration;

use base::error::Result;
use base::jobs::Payload as _;
use base::store::sql;
use base::time::Time;
use client_sdk::ids::{HoldId, ShardId};
use client_sdk::pb::{self, ChangeKind};
use client_sdk::{FeedBatch, FeedStart};
use tokio::time::{Instant, sleep};

use crate::app::{App, Service, Tasks};
use crate::catalog::sync::{self, FollowShow};
use crate::catalog::{offsets, shows};
use crate::orders::bookings::Booking;
use crate::orders::jobs::FollowBooking;

/// Lets the changes of a busy shard accumulate between reads.
const READ_INTERVAL: Duration = Duration::from_millis(100);
const READ_WAIT: Duration = Duration::from_secs(10);
const BATCH_CHANGES: u32 = 10_000;
/// On a node that keeps no feed, every change expires the cursor.
const RESYNC_INTERVAL: Duration = Duration::from_secs(2);
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(10);

pub(crate) const SERVICE: Service = Service { tasks, ..Service::NONE };

fn tasks(tasks: &mut Tasks<'_>) {
    for shard in 0..tasks.app.cluster.client.shard_count() {
        tasks.every("catalog sync", 1000, move |app| follow(app, shard));
    }
}

/// Runs until an error occurs.
async fn follow(app: App, shard: u32) -> Result<()> {
    let mut offset = match offsets::get(&app.store, shard).await? {
        Some(offset) if offset <= end_offset(&app, shard).await? => offset,
        _ => sync_all(&app, shard).await?,
    };
    let mut saved_at = Instant::now();
    loop {
        let read = match read(&app, shard, FeedStart::Offset(offset), READ_WAIT).await {
            Err(error) if error.is(pb::Code::CursorExpired) => {
                offset = sync_all(&app, shard).await?;
                sleep(RESYNC_INTERVAL).await;
                continue;
            }
            read => read?,
        };
        for trip in BTreeSet::from_iter(read.changes.iter().filter_map(redefined_trip)) {
            sync::run(&app, &trip.parse()?, None).await?;
        }
        app.hooks()?.changed(&read.changes).await?;
        for record in &read.changes {
            follow_booking(&app, record).await?;
        }
        offset = read.next_offset;
        if !read.changes.is_empty() && saved_at.elapsed() >= CHECKPOINT_INTERVAL {
            offsets::save(&app.store, shard, offset).await?;
            saved_at = Instant::now();
        }
        if offset >= read.end_offset {
            sleep(READ_INTERVAL).await;
        }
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
        _ => return Ok(()),
    };
    let Ok(booking) = HoldId::from_slice(&change.hold_id) else { return Ok(()) };
    // Hold ids are unique only within a trip.
    let select = "SELECT * FROM bookings
        WHERE id = $1 AND show_id = $2 AND status NOT IN ('cancelled', 'expired')";
    let select = sql!(select, booking, shows::id_of(&record.trip_id));
    let Some(row) = select.optional::<Booking>(&app.store.reader).await? else { return Ok(()) };
    // An archived trip has run, unless its times say otherwise.
    if change.kind() == ChangeKind::Archived && row.ride.starts_at <= Time::from_wire(change.at_ms)
    {
        return Ok(());
    }
    FollowBooking { booking, ended_at_ms }.job(&row.tenant_id).submit(&app.store).await
}

/// An opened trip has no show yet, or one that the deletion of its predecessor has ended.
fn redefined_trip(record: &pb::FeedChange) -> Option<&str> {
    use ChangeKind::{Archived, Deleted, TripCancelled, Updated};
    let kind = record.change.as_ref()?.kind();
    matches!(kind, Updated | TripCancelled | Archived | Deleted).then_some(&record.trip_id)
}

/// Synchronises the recent shows of the shard, and returns the offset to continue from.
async fn sync_all(app: &App, shard: u32) -> Result<u64> {
    let offset = end_offset(app, shard).await?;
    for trip in shows::recent_trips(&app.store).await? {
        if app.cluster.client.shard_of(&trip).get() == shard {
            sync::run(app, &trip, None).await?;
            let show = shows::get(&app.store, &shows::id_of(trip.as_str())).await?;
            FollowShow(show.id).job(&show.tenant_id).unique().submit(&app.store).await?;
        }
    }
    offsets::save(&app.store, shard, offset).await?;
    Ok(offset)
}

async fn end_offset(app: &App, shard: u32) -> Result<u64> {
    Ok(read(app, shard, FeedStart::End, Duration::ZERO).await?.next_offset)
}

async fn read(app: &App, shard: u32, start: FeedStart, wait: Duration) -> Result<FeedBatch> {
    Ok(app.cluster.client.read_feed(ShardId::new(shard), start, BATCH_CHANGES, wait).await?)
}
