//! Finds the exchanges of a booking that the feed has reported, and the order may not have followed.
//!
//! A lookup has only a booking's last exchange. The places of an earlier one would look cancelled,
//! and be refunded. Each report is either in the job that the follower has made of it, or in the
//! feed after the follower's checkpoint.

use std::time::Duration;

use base::error::{Error, Result};
use base::jobs::Payload as _;
use base::store::sql;
use client_sdk::FeedStart;
use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb;

use super::bookings::Booking;
use super::jobs::FollowBooking;
use super::successors::Link;
use crate::app::App;
use crate::catalog::offsets::{self, Checkpoint};

const BATCH_CHANGES: u32 = 10_000;

/// A link can be listed twice.
#[base::boxed]
pub(super) async fn read(app: &App, trip: &TripId, booking: &Booking) -> Result<Vec<Link>> {
    // The follower stores its jobs before its checkpoint, so this order of reads misses none.
    let checkpoint = offsets::get(&app.store, app.cluster.client.shard_of(trip).get()).await?;
    let mut links = in_jobs(app, booking).await?;
    if let Some(checkpoint) = checkpoint {
        links.extend(in_feed(app, trip, booking, &checkpoint).await?);
    }
    Ok(links)
}

async fn in_jobs(app: &App, booking: &Booking) -> Result<Vec<Link>> {
    let select =
        "SELECT payload FROM jobs WHERE kind = $1 AND subject = $2 AND payload IS NOT NULL";
    let select = sql!(select, FollowBooking::KIND, booking.id);
    let payloads: Vec<(String,)> = select.all(&app.store.reader).await?;
    let mut links = Vec::new();
    for (payload,) in payloads {
        let job: FollowBooking = serde_json::from_str(&payload).map_err(Error::internal)?;
        links.extend(job.replaced_by);
    }
    Ok(links)
}

async fn in_feed(
    app: &App,
    trip: &TripId,
    booking: &Booking,
    checkpoint: &Checkpoint,
) -> Result<Vec<Link>> {
    let gate = app.cluster.gate();
    let client = app.cluster.in_history(gate.history);
    let shard = app.cluster.client.shard_of(trip);
    let mut start = if checkpoint.run == gate.run {
        FeedStart::Offset(checkpoint.next_offset.cast_unsigned())
    } else {
        checkpoint.start_by_time()
    };
    let is_own = |record: &&pb::FeedChange| {
        let hold = record.change.as_ref().and_then(|it| HoldId::from_slice(&it.hold_id).ok());
        record.trip_id == trip.as_str() && hold == Some(booking.hold())
    };
    let mut links = Vec::new();
    let mut first_end = None;
    loop {
        let read = client.read_feed(shard, start, BATCH_CHANGES, Duration::ZERO).await;
        let read = match read.map_err(Error::from) {
            Err(error) if error.is(pb::Code::CursorExpired) => return Ok(links),
            read => read?,
        };
        links.extend(read.changes.iter().filter(is_own).filter_map(Link::of_change));
        // Later changes are newer than the lookup, and a busy feed never ends.
        if read.next_offset >= *first_end.get_or_insert(read.end_offset) {
            return Ok(links);
        }
        start = FeedStart::Offset(read.next_offset);
    }
}
