//! The trips that await reconciliation.

use base::error::Result;
use base::store::{Store, Transaction, sql};
use base::time::Time;
use client_sdk::ids::TripId;

/// How long after its last departure a show can still matter to its passengers.
pub const RECENT_S: u32 = 7 * 86_400;

/// A trip that is still blocked by an earlier run keeps its target.
pub(super) async fn add_recent(tx: &mut Transaction, run: &str) -> Result<()> {
    sql!("UPDATE blocked_trips SET run = $1", run).execute(&mut **tx).await?;
    let insert = "INSERT INTO blocked_trips (trip_id, tenant_id, run, listed_until)
        SELECT trip_id, tenant_id, $1, listed_until FROM shows
        WHERE listed_until > $2 OR listed_until IS NULL ON CONFLICT DO NOTHING";
    sql!(insert, run, Time::now().minus_s(RECENT_S)).execute(&mut **tx).await.map(drop)
}

/// The next departures come first, and past trips last.
pub async fn list(store: &Store) -> Result<Vec<TripId>> {
    let select = "SELECT trip_id FROM blocked_trips
        ORDER BY COALESCE(listed_until, $1) < $1, COALESCE(listed_until, $1)";
    let trips = sql!(select, Time::now()).all::<(String,)>(&store.reader).await?;
    trips.into_iter().map(|(trip,)| Ok(trip.parse()?)).collect()
}

/// What an interrupted attempt has stored with [`set_target`].
pub async fn target(store: &Store, trip: &TripId) -> Result<Option<String>> {
    let select = "SELECT target FROM blocked_trips WHERE trip_id = $1 AND target IS NOT NULL";
    Ok(sql!(select, trip).optional::<(String,)>(&store.reader).await?.map(|(target,)| target))
}

pub async fn set_target(store: &Store, trip: &TripId, target: &str) -> Result<()> {
    let update = "UPDATE blocked_trips SET target = $2 WHERE trip_id = $1 AND target IS NULL";
    sql!(update, trip, target).execute(&store.writer).await.map(drop)
}

/// Does nothing if another run has begun.
pub async fn remove(store: &Store, trip: &TripId, run: &str) -> Result<()> {
    let delete = "DELETE FROM blocked_trips WHERE trip_id = $1 AND run = $2";
    sql!(delete, trip, run).execute(&store.writer).await.map(drop)
}
