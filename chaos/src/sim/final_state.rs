//! Compares a replica of the idle cluster with the oracle.

use std::ops::Bound;
use std::time::Duration;

use actors::feed::{Cursor, FeedError};
use actors::ids::TripId;
use actors::seat_map::{HoldFilter, SeatMap};
use actors::shard::{HoldSearch, ReadFailure, ShardHandle};
use tokio::time::Instant;

use crate::world::World;

/// Time allowed for a replica to reach the latest position.
const EVEN_WITHIN: Duration = Duration::from_secs(2);

/// Checks a replica's trips, search index and feed. Fails if it is not idle or cannot be read. If
/// the shard `archives`, no trip may be left that its policy archives.
pub(super) async fn check(
    world: &World,
    node: u64,
    handle: &ShardHandle,
    archives: bool,
) -> Result<(), String> {
    let shard = handle.shard();
    let live = handle.count().await.live_holds;
    if live > 0 {
        return Err(format!("{live} holds never expired"));
    }
    let listed = handle.list(String::new(), String::new(), usize::MAX).await;
    let listed = listed.map_err(|why| format!("cannot list trips: {why:?}"))?;
    let trips: Vec<_> = listed.trips.into_iter().map(|(trip, _)| trip).collect();
    let info = handle.feed_info().await.map_err(|why| format!("cannot read the feed: {why:?}"))?;
    world.oracle.shard_at_rest(node, shard, &trips, &info);
    for trip in trips {
        let map = read_when_caught_up(world, handle, &trip).await;
        let map = map.map_err(|why| format!("cannot read trip {trip}: {why:?}"))?;
        let at = map.position();
        let digest = map.digest();
        world.trace.line(format_args!("node {node} {trip} at {at}: {digest:016x}"));
        world.oracle.at_rest(node, shard, &trip, &map);
        if archives && map.archive_at().is_some() {
            return Err(format!("trip {trip} was never archived"));
        }
        check_searches(handle, &trip, &map).await?;
    }
    check_feed(world, node, handle, info.end_offset).await
}

/// A search for the buyer and the reference of each booking must read its trip.
async fn check_searches(handle: &ShardHandle, trip: &TripId, map: &SeatMap) -> Result<(), String> {
    let bookings = map.list_holds(&HoldFilter::default(), usize::MAX);
    let bookings = Vec::from_iter(bookings.into_iter().map(|it| (it.hold, it.options.reference)));
    for (booking, reference) in bookings {
        let mut filter = HoldFilter::default();
        filter.buyer = Some(booking.buyer);
        filter.reference = Some(reference);
        let prefix = trip.to_string();
        let search = HoldSearch { filter, prefix, first: Bound::Unbounded, limit: 1 };
        let found = handle.candidates(search).await;
        if !found.as_ref().is_ok_and(|found| found.trips.contains(trip)) {
            return Err(format!(
                "a search misses booking {} of trip {trip}: {found:?}",
                booking.id
            ));
        }
    }
    Ok(())
}

async fn check_feed(
    world: &World,
    node: u64,
    handle: &ShardHandle,
    end: u64,
) -> Result<(), String> {
    let mut offset = 0;
    while offset < end {
        offset = match handle.read_feed(Cursor::Offset(offset), usize::MAX).await {
            Ok(batch) if batch.next_offset > offset => {
                world.oracle.feed_read(node, handle.shard(), offset, &batch.changes);
                batch.next_offset
            }
            Err(FeedError::Expired { first_offset }) if world.variant.has_short_feed => {
                first_offset
            }
            other => return Err(format!("cannot read the feed at {offset}: {other:?}")),
        };
    }
    Ok(())
}

/// Reads a replica's trip once it reaches the latest position, which maintenance commands keep
/// advancing. On timeout, returns its current state.
async fn read_when_caught_up(
    world: &World,
    handle: &ShardHandle,
    trip: &TripId,
) -> Result<SeatMap, ReadFailure> {
    let deadline = Instant::now() + EVEN_WITHIN;
    loop {
        // The memory budget must not hide a trip from this check.
        let map = handle.read(trip.clone(), true, Clone::clone).await?;
        let newest = world.oracle.newest(handle.shard(), trip);
        if Some(map.position()) >= newest || Instant::now() >= deadline {
            return Ok(map);
        }
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
}
