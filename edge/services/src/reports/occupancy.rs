//! Keeps `report_bookings` equal to the confirmed holds of the trips that have a show.
//!
//! The feed alone is not enough in four cases: it has dropped changes that were not read, a trip
//! was published after its first sale, an update may have renumbered the stops, or a displaced
//! booking has got other segments. The trip is then stale, and its bookings are listed once.

use std::collections::BTreeMap;

use base::cluster::RECONCILING;
use base::config::Config;
use base::crash;
use base::error::Result;
use base::store::{Statement, Step, Transaction, Write, Writes, fields, row, sql, text_enum};
use base::time::Time;
use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb::{self, ChangeKind as Kind};
use sales::catalog::shows::Show;
use sales::orders::reads;
use sales::orders::ride::Ride;
use serde::{Deserialize, Serialize};

use super::cursor::{self, Cursor};
use super::{among, past_trips};
use crate::app::App;

const RELISTED_PER_ROUND: u32 = 100;
const PAGE_SIZE: u32 = 1000;

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum State {
    Stale,
    /// The rows include every change up to the trip's `version`.
    Listed,
    /// Cancelled or deleted, so only its row in `report_past_trips` counts.
    Withdrawn,
}
text_enum!(State);

#[derive(Clone, Copy, PartialEq, Eq)]
struct Tracking {
    shows: i64,
    state: Option<State>,
    version: Option<i64>,
}
row!(Tracking: shows, state, version);

pub(super) fn is_relevant(record: &pb::FeedChange) -> bool {
    let kind = record.change.as_ref().map_or(Kind::Unspecified, pb::Change::kind);
    let of_booking =
        [Kind::Confirmed, Kind::Reacquired, Kind::Cancelled, Kind::SwappedOut, Kind::SwappedIn];
    let of_trip = [Kind::Opened, Kind::Updated, Kind::TripCancelled, Kind::Archived, Kind::Deleted];
    // A ride that is over stays counted, although a new vehicle has no place for it.
    let has_ride = record.change.as_ref().is_some_and(|change| change.ride.is_some());
    if record.former_places && !has_ride && kind != Kind::Cancelled {
        return false;
    }
    of_booking.contains(&kind) || of_trip.contains(&kind)
}

pub(super) async fn apply(
    config: &Config,
    tx: &mut Transaction,
    shard: u32,
    records: &[&pb::FeedChange],
) -> Result<()> {
    let mut by_trip = BTreeMap::<&str, Vec<&pb::Change>>::new();
    for record in records {
        by_trip.entry(&record.trip_id).or_default().extend(&record.change);
    }
    let trips = Vec::from_iter(by_trip.keys().copied());
    if trips.is_empty() {
        return Ok(());
    }
    let has_started = format!("AND starts_at <= ${}", trips.len() + 1);
    let started = among("SELECT * FROM shows WHERE trip_id", &trips, &has_started);
    let started: Vec<Show> = started.bind(&Time::now()).all(&mut **tx).await?;
    let started = |trip: &str| started.iter().find(|show| show.trip_id.as_str() == trip);
    // An import opens thousands of trips, and all that those need is to have no rows.
    let mut opened = Vec::new();
    by_trip.retain(|&trip, changes| {
        let is_new = started(trip).is_none()
            && changes.last().is_some_and(|change| change.kind() == Kind::Opened);
        opened.extend(is_new.then_some(trip));
        !is_new
    });
    if !opened.is_empty() {
        among("DELETE FROM report_bookings WHERE trip_id", &opened, "").execute(&mut **tx).await?;
        among("DELETE FROM report_trips WHERE trip_id", &opened, "").execute(&mut **tx).await?;
    }
    for (trip, changes) in by_trip {
        let trip: TripId = trip.parse()?;
        let select = "SELECT (SELECT COUNT(*) FROM shows WHERE trip_id = $1) AS shows,
            (SELECT state FROM report_trips WHERE trip_id = $1) AS state,
            (SELECT version FROM report_trips WHERE trip_id = $1) AS version";
        let before: Tracking = sql!(select, trip).one(&mut **tx).await?;
        let mut tracking = before;
        let mut sold = Sold::new();
        for change in changes {
            // Any other change may read or write those rows.
            if change.kind() != Kind::Confirmed {
                put(tx, &trip, &mut sold).await?;
            }
            if let Some(show) = started(trip.as_str())
                && tracking.state != Some(State::Withdrawn)
                && keep_finished(config, tx, show, change).await?
            {
                continue;
            }
            tracking.state = match tracking.shows {
                0 => without_show(tracking.state, change),
                _ => with_show(tx, &trip, tracking, change, &mut sold).await?,
            };
        }
        if !sold.is_empty() {
            put(tx, &trip, &mut sold).await?;
            crash::point("occupancy_projected");
        }
        if tracking != before {
            set_state(shard, &trip, tracking.state, 0).execute(&mut **tx).await?;
        }
    }
    Ok(())
}

/// Keeps the rides that were over before the change. Returns true if it must not be applied.
async fn keep_finished(
    config: &Config,
    tx: &mut Transaction,
    show: &Show,
    change: &pb::Change,
) -> Result<bool> {
    // An incarnation is the position of its opening, so the show describes a later trip.
    if show.terms.incarnation >= change.position.map(|position| position.index) {
        return Ok(false);
    }
    let at = Time(change.at_ms.cast_signed());
    let legs = change.legs.unwrap_or_default();
    match change.kind() {
        Kind::Opened | Kind::TripCancelled | Kind::Deleted => {
            past_trips::save(config, tx, show, at).await.map(|()| false)
        }
        Kind::Cancelled
            if Ride::new(show, legs.from as u16, legs.to as u16, config).is_over(at) =>
        {
            // The shop frees the seats of a payment that arrived too late.
            let hold = HoldId::from_slice(&change.hold_id).ok();
            Ok(!reads::has_ended(tx, hold).await?)
        }
        _ => Ok(false),
    }
}

/// Only notes that there are bookings, in case the trip is published later.
fn without_show(state: Option<State>, change: &pb::Change) -> Option<State> {
    match change.kind() {
        Kind::Confirmed | Kind::Reacquired => Some(State::Stale),
        Kind::Opened | Kind::TripCancelled | Kind::Archived | Kind::Deleted => None,
        _ => state,
    }
}

/// Returns the trip's next state.
async fn with_show(
    tx: &mut Transaction,
    trip: &TripId,
    Tracking { state, version, .. }: Tracking,
    change: &pb::Change,
    sold: &mut Sold,
) -> Result<Option<State>> {
    let hold = hex::encode(&change.hold_id);
    let places = i64::from(change.quantity.max(change.seats.len() as u32));
    let is_listed = state == Some(State::Listed) && Some(change.version.cast_signed()) <= version;
    // An unpaid hold has no row, so its swaps change nothing.
    let add = "UPDATE report_bookings SET places = places + $3 WHERE trip_id = $1 AND hold_id = $2";
    let stale = if state == Some(State::Withdrawn) { state } else { Some(State::Stale) };
    let write = match change.kind() {
        Kind::Opened => return clear(trip).execute(&mut **tx).await.map(|_| None),
        Kind::TripCancelled | Kind::Deleted => return Ok(Some(State::Withdrawn)),
        Kind::Archived if hold.is_empty() => return Ok(state.filter(|&it| it == State::Withdrawn)),
        _ if is_listed => return Ok(state),
        Kind::Updated => {
            let any = sql!("SELECT places FROM report_bookings WHERE trip_id = $1 LIMIT 1", trip);
            let is_sold = any.optional::<(i64,)>(&mut **tx).await?.is_some();
            return Ok(if is_sold { stale } else { state });
        }
        _ if change.ride.is_some() && change.kind() != Kind::Archived => return Ok(stale),
        Kind::SwappedIn => {
            let has_row = sql!(add, trip, hold, places).execute(&mut **tx).await? > 0;
            crash::point("occupancy_projected");
            let is_new_segment = !has_row && change.state() == pb::SeatState::Sold;
            return Ok(if is_new_segment { stale } else { state });
        }
        Kind::SwappedOut => sql!(add, trip, hold, -places),
        // The booking had no place in the present vehicle, so the change does not count its places.
        Kind::Cancelled if places == 0 && state != Some(State::Withdrawn) => {
            return Ok(Some(State::Stale));
        }
        Kind::Cancelled => {
            sql!(add, trip, hold, -places).execute(&mut **tx).await?;
            let delete = "DELETE FROM report_bookings
                WHERE trip_id = $1 AND hold_id = $2 AND places <= 0";
            sql!(delete, trip, hold)
        }
        // Archiving repeats every booking as it ended, which also settles a stale trip.
        _ => {
            sold.insert(hold, (change.legs.unwrap_or_default(), places));
            return Ok(state);
        }
    };
    write.execute(&mut **tx).await?;
    crash::point("occupancy_projected");
    Ok(state)
}

pub(super) async fn mark_stale(tx: &mut Transaction, shard: u32, trip: &TripId) -> Result<()> {
    set_state(shard, trip, Some(State::Stale), 0).execute(&mut **tx).await.map(drop)
}

/// Replaces the rows of stale trips with their bookings in the cluster.
pub(super) async fn relist(app: &App, shard: u32) -> Result<()> {
    let select = "SELECT shows.trip_id FROM report_trips
        JOIN shows ON shows.trip_id = report_trips.trip_id
        WHERE shard = $1 AND state = 'stale' ORDER BY random() LIMIT $2";
    let stale: Vec<(String,)> =
        sql!(select, shard, RELISTED_PER_ROUND).all(&app.store.reader).await?;
    for (trip,) in stale {
        let trip: TripId = trip.parse()?;
        // Read before the list, so that the rows have no change that the list lacks.
        let cursor = Cursor::read(&app.store, &cursor::of_shard(shard)).await?;
        let listed = match list(app, &trip).await {
            Ok(None) => continue,
            Err(error) if error.code == RECONCILING => return Ok(()),
            Err(error) if error.is(pb::Code::TripNotFound) => None,
            listed => listed?,
        };
        let Some(mut tx) = cursor.begin(&app.store).await? else { return Ok(()) };
        let still = "SELECT COUNT(*) FROM report_trips WHERE trip_id = $1 AND state = 'stale'";
        if sql!(still, trip).count(&mut *tx).await? == 1 {
            replace(&mut tx, shard, &trip, listed).await?;
        }
        tx.commit().await?;
    }
    Ok(())
}

/// A trip that has left the cluster keeps its rows.
async fn replace(
    tx: &mut Transaction,
    shard: u32,
    trip: &TripId,
    listed: Option<pb::ListHoldsResponse>,
) -> Result<()> {
    let Some(pb::ListHoldsResponse { holds, version, .. }) = listed else {
        return set_state(shard, trip, None, 0).execute(&mut **tx).await.map(drop);
    };
    clear(trip).execute(&mut **tx).await?;
    // A booking without any place gets its row with its first one.
    let seated = holds.into_iter().filter(|hold| !hold.place_segments().is_empty());
    let sold = seated.map(|hold| {
        let places = hold.quantity.max(hold.seats.len() as u32).into();
        (hex::encode(&hold.hold_id), (hold.legs.unwrap_or_default(), places))
    });
    let mut sold = Sold::from_iter(sold);
    put(tx, trip, &mut sold).await?;
    set_state(shard, trip, Some(State::Listed), version).execute(&mut **tx).await.map(drop)
}

/// All pages as one. `None` if the trip changed between them; the next round tries again.
async fn list(app: &App, trip: &TripId) -> Result<Option<pb::ListHoldsResponse>> {
    let page = |page_token: String| {
        let request = pb::ListHoldsRequest {
            trip_id: trip.to_string(),
            states: vec![pb::HoldState::Confirmed.into()],
            page_size: PAGE_SIZE,
            page_token,
            ..Default::default()
        };
        app.cluster.call(trip, move |client| client.list_holds_page(request))
    };
    let mut all = page(String::new()).await?;
    while !all.next_page_token.is_empty() {
        let next = page(std::mem::take(&mut all.next_page_token)).await?;
        if next.version != all.version {
            return Ok(None);
        }
        all.holds.extend(next.holds);
        all.next_page_token = next.next_page_token;
    }
    Ok(Some(all))
}

/// Bookings of one trip that have yet to be written: their legs and places, by hold.
type Sold = BTreeMap<String, (pb::Legs, i64)>;

async fn put(tx: &mut Transaction, trip: &TripId, sold: &mut Sold) -> Result<()> {
    static UPSERT: Write = Write::new(
        Step::Plain,
        "report_bookings",
        "INSERT INTO report_bookings (trip_id, tenant_id, {columns})
        SELECT trip_id, tenant_id, {columns} FROM {rows} CROSS JOIN shows WHERE trip_id = if_trip
        ON CONFLICT (trip_id, hold_id) DO UPDATE
        SET from_stop = excluded.from_stop, to_stop = excluded.to_stop, places = excluded.places",
    );
    let mut writes = Writes::default();
    for (hold, (legs, places)) in std::mem::take(sold) {
        writes.add(
            &UPSERT,
            fields!(
                hold_id = hold,
                from_stop = legs.from,
                to_stop = legs.to,
                places = places,
                if_trip = trip
            ),
        );
    }
    writes.run(tx).await
}

fn clear(trip: &TripId) -> Statement {
    sql!("DELETE FROM report_bookings WHERE trip_id = $1", trip)
}

fn set_state(shard: u32, trip: &TripId, state: Option<State>, version: u64) -> Statement {
    let upsert = "INSERT INTO report_trips (trip_id, tenant_id, shard, state, version)
        VALUES ($1, COALESCE((SELECT tenant_id FROM shows WHERE trip_id = $1), 'default'),
            $2, $3, $4)
        ON CONFLICT (trip_id) DO UPDATE SET tenant_id = excluded.tenant_id, state = $3, version = $4";
    match state {
        Some(state) => {
            sql!(upsert, trip, shard, state, version.cast_signed())
        }
        None => sql!("DELETE FROM report_trips WHERE trip_id = $1", trip),
    }
}
