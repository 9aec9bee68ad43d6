//! Follows one shard's change feed for the occupancy projection.
//!
//! This is not a consumer group: the offset must commit together with the projection's rows.

use std::time::Duration;

use base::error::Result;
use base::store::sql;
use base::time::Time;
use client_sdk::ids::{ShardId, TripId};
use client_sdk::{FeedBatch, FeedStart, pb};
use tokio::time::{Instant, sleep};

use super::cursor::{self, Cursor};
use super::occupancy;
use crate::app::App;

const READ_CHANGES: u32 = 5000;
/// Also how soon an idle shard notices a rebuild.
const READ_WAIT: Duration = Duration::from_secs(2);
/// Lets the changes of a busy shard accumulate, since every batch is a commit.
const READ_INTERVAL: Duration = Duration::from_millis(500);
/// Bounds how long a transaction keeps reservations waiting on SQLite.
const WRITES_PER_BATCH: usize = 100;
const RELIST_INTERVAL: Duration = Duration::from_secs(2);
/// On a node that keeps no feed, every change expires the cursor.
const RESTART_INTERVAL: Duration = Duration::from_secs(1);

/// Runs until an error occurs.
pub(super) async fn follow(app: App, shard: u32) -> Result<()> {
    let source = cursor::of_shard(shard);
    let cursor = Cursor::read(&app.store, &source).await?;
    if was_restored(&app, shard, &cursor).await? {
        restart(&app, shard, cursor).await?;
    }
    let mut relisted_at = Instant::now();
    loop {
        let cursor = Cursor::read(&app.store, &source).await?;
        if cursor.history.cast_unsigned() != app.cluster.history() {
            return Ok(());
        }
        let Some(offset) = cursor.position.map(i64::cast_unsigned) else {
            restart(&app, shard, cursor).await?;
            continue;
        };
        let batch =
            match read(&app, shard, FeedStart::Offset(offset), READ_CHANGES, READ_WAIT).await {
                Err(error) if error.is(pb::Code::CursorExpired) => {
                    tracing::warn!(shard, "reports missed changes; bookings will be listed again");
                    restart(&app, shard, cursor).await?;
                    sleep(RESTART_INTERVAL).await;
                    continue;
                }
                batch => batch?,
            };
        if batch.end_offset < offset {
            // The next run checks for a restore.
            return Ok(());
        }
        if batch.next_offset > offset && !apply(&app, cursor, &batch).await? {
            continue;
        }
        if relisted_at.elapsed() >= RELIST_INTERVAL {
            occupancy::relist(&app, shard).await?;
            relisted_at = Instant::now();
        }
        sleep(READ_INTERVAL).await;
    }
}

/// Returns false if there is more to read at once.
async fn apply(app: &App, mut cursor: Cursor, batch: &FeedBatch) -> Result<bool> {
    let mut relevant = batch.changes.iter().filter(|record| occupancy::is_relevant(record));
    let changes = Vec::from_iter(relevant.by_ref().take(WRITES_PER_BATCH));
    let next = relevant.next().map_or(batch.next_offset, |record| record.offset);
    let last = batch.changes.iter().rfind(|record| record.offset + 1 == next);
    cursor.position = Some(next.cast_signed());
    cursor.last_change_at = last.and_then(time_of);
    // Another process was first.
    let Some(mut tx) = cursor.begin(&app.store).await? else { return Ok(true) };
    occupancy::apply(&app.config, &mut tx, batch.shard.get(), &changes).await?;
    tx.commit().await?;
    Ok(next >= batch.end_offset)
}

/// Whether the feed no longer has the history that was read, because offsets were reused.
async fn was_restored(app: &App, shard: u32, cursor: &Cursor) -> Result<bool> {
    if cursor.history.cast_unsigned() != app.cluster.history() {
        return Ok(true);
    }
    let Some(last) = cursor.position.and_then(|next| next.cast_unsigned().checked_sub(1)) else {
        return Ok(false);
    };
    if last >= end_offset(app, shard).await? {
        return Ok(true);
    }
    match read(app, shard, FeedStart::Offset(last), 1, Duration::ZERO).await {
        Err(error) if error.is(pb::Code::CursorExpired) => Ok(false),
        batch => {
            let times = batch?.changes.first().and_then(time_of).zip(cursor.last_change_at);
            Ok(times.is_some_and(|(now, then)| now != then))
        }
    }
}

/// Goes back to the oldest change. If older ones are gone, each trip is stale until the feed
/// shows its opening or its bookings are listed.
async fn restart(app: &App, shard: u32, mut cursor: Cursor) -> Result<()> {
    cursor.history = app.cluster.history().cast_signed();
    let oldest = read(app, shard, FeedStart::Oldest, 1, Duration::ZERO).await?;
    let first = oldest.changes.first().map_or(oldest.next_offset, |record| record.offset);
    let mut stale = Vec::new();
    if first > 0 {
        let select = sql!("SELECT trip_id FROM shows WHERE trip_state IN ('open', 'unpriced')");
        for (trip,) in select.all::<(String,)>(&app.store.reader).await? {
            let trip: TripId = trip.parse()?;
            if app.cluster.client.shard_of(&trip).get() == shard {
                stale.push(trip);
            }
        }
    }
    cursor.position = Some(first.cast_signed());
    cursor.last_change_at = None;
    let Some(mut tx) = cursor.begin(&app.store).await? else { return Ok(()) };
    for trip in &stale {
        occupancy::mark_stale(&mut tx, shard, trip).await?;
    }
    tx.commit().await
}

pub(super) async fn end_offset(app: &App, shard: u32) -> Result<u64> {
    Ok(read(app, shard, FeedStart::End, 1, Duration::ZERO).await?.next_offset)
}

async fn read(
    app: &App,
    shard: u32,
    start: FeedStart,
    most: u32,
    wait: Duration,
) -> Result<FeedBatch> {
    Ok(app.cluster.current().read_feed(ShardId::new(shard), start, most, wait).await?)
}

fn time_of(record: &pb::FeedChange) -> Option<Time> {
    Time::from_wire(record.change.as_ref()?.at_ms)
}
