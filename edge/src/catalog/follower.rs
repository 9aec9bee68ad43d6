//! Follows the change feed, so that shows match their trips and waitlist offers are noticed.
//!
//! This is not a consumer group: every process has caches to invalidate, and the offsets must be
//! restored together with the database.

use std::collections::BTreeSet;
use std::time::Duration;

use client_sdk::ids::{HoldId, ShardId, TripId};
use client_sdk::pb::{self, ChangeKind};
use client_sdk::{FeedBatch, FeedStart};
use tokio::time::{Instant, sleep};

use super::{cancellation, sync};
use crate::app::App;
use crate::error::Result;
use crate::store::sql;
use crate::waitlist;

/// Lets the changes of a busy shard accumulate between reads.
const READ_INTERVAL: Duration = Duration::from_millis(100);
const READ_WAIT: Duration = Duration::from_secs(10);
const BATCH_CHANGES: u32 = 10_000;
/// On a node that keeps no feed, every change expires the cursor.
const RESYNC_INTERVAL: Duration = Duration::from_secs(2);
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(10);

/// Runs until an error occurs.
pub(crate) async fn follow(app: App, shard: u32) -> Result<()> {
    let select = sql!("SELECT next_offset FROM catalog_offsets WHERE shard = $1", shard);
    let stored = select.optional(&app.store.reader).await?.map(|(n,): (i64,)| n.cast_unsigned());
    let mut offset = match stored {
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
        waitlist::notice(&app, &read.changes).await?;
        let cancelled = read.changes.iter().filter_map(cancelled_hold).collect();
        cancellation::end_each(&app, cancelled).await?;
        offset = read.next_offset;
        if !read.changes.is_empty() && saved_at.elapsed() >= CHECKPOINT_INTERVAL {
            save(&app, shard, offset).await?;
            saved_at = Instant::now();
        }
        if offset >= read.end_offset {
            sleep(READ_INTERVAL).await;
        }
    }
}

fn cancelled_hold(record: &pb::FeedChange) -> Option<HoldId> {
    let change = record.change.as_ref().filter(|change| change.kind() == ChangeKind::Cancelled)?;
    HoldId::from_slice(&change.hold_id).ok()
}

/// An opened trip has no show yet, or one that the deletion of its predecessor has ended.
fn redefined_trip(record: &pb::FeedChange) -> Option<&str> {
    use ChangeKind::{Archived, Deleted, TripCancelled, Updated};
    let kind = record.change.as_ref()?.kind();
    matches!(kind, Updated | TripCancelled | Archived | Deleted).then_some(&record.trip_id)
}

/// Synchronises every show of the shard, and returns the offset to continue from.
async fn sync_all(app: &App, shard: u32) -> Result<u64> {
    let offset = end_offset(app, shard).await?;
    let trips: Vec<(String,)> = sql!("SELECT trip_id FROM shows").all(&app.store.reader).await?;
    for (trip,) in trips {
        let trip: TripId = trip.parse()?;
        if app.cluster.client.shard_of(&trip).get() == shard {
            sync::run(app, &trip, None).await?;
        }
    }
    save(app, shard, offset).await?;
    Ok(offset)
}

async fn end_offset(app: &App, shard: u32) -> Result<u64> {
    Ok(read(app, shard, FeedStart::End, Duration::ZERO).await?.next_offset)
}

async fn read(app: &App, shard: u32, start: FeedStart, wait: Duration) -> Result<FeedBatch> {
    Ok(app.cluster.client.read_feed(ShardId::new(shard), start, BATCH_CHANGES, wait).await?)
}

async fn save(app: &App, shard: u32, offset: u64) -> Result<()> {
    let upsert = "INSERT INTO catalog_offsets (shard, next_offset) VALUES ($1, $2)
        ON CONFLICT (shard) DO UPDATE SET next_offset = $2";
    sql!(upsert, shard, offset.cast_signed()).execute(&app.store.writer).await.map(drop)
}
