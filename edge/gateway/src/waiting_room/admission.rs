//! Admits waiting users according to the seats that are left. Every edge process runs this.

use std::ops::Range;

use base::error::{Error, Result};
use base::store::sql;
use base::time::Time;
use client_sdk::ids::{Legs, TripId};
use client_sdk::{TripView, pb};
use futures::future::BoxFuture;
use sqlx::AssertSqlSafe;

use super::pace::Allowance;
use super::queue::QueueStatus;
pub use super::serving::Queue;
use super::serving::{Serving, queues};
use crate::app::App;
use crate::inventory::cache::{Audience, Detail, ReadQuery};
use crate::inventory::general_sale;

pub const INTERVAL_MS: u64 = 500;
const MAX_ADMITTED_PER_ROUND: i64 = 10_000;

/// The passes of the room `$1` that are valid at `$2` and not marked as used.
const OPEN_PASSES: &str = "show_id = $1 AND used = 0 AND expires_at > $2";

/// What the buyers of a room wait for.
pub trait Sale: Sync {
    /// Whether its rooms are those of trips, and not of shows.
    fn is_of_trips(&self) -> bool;

    /// An expression that is above 0 once the buyer of a row of `queue_entries` has held places.
    /// `$1` is the room's id.
    fn reservations(&self) -> &'static str;

    fn stock<'a>(&'a self, queue: &'a Queue) -> BoxFuture<'a, Result<Stock>>;
}

pub struct Stock {
    /// What waiting buyers are told.
    pub status: QueueStatus,
    /// The places that can be held now.
    pub free: u32,
    pub admit_per_minute: Option<u32>,
    /// The room has been switched off. New buyers no longer queue, so none may be left waiting.
    pub admits_all: bool,
}

/// The lifetime of a pass issued now. It ends on a whole second, as a JWT does.
pub fn validity(app: &App) -> Range<Time> {
    let now = Time::now();
    now..Time::from_unix_s(now.unix_s() + 1).plus_s(app.config.waiting_room.pass_ttl_s.get())
}

/// Refuses to queue for more places than the buyer can get, because an admitted buyer keeps that
/// many from those behind. `limit` is 0 if there is none.
pub fn check_quantity(quantity: u32, limit: u32) -> Result<()> {
    if limit == 0 || quantity <= limit {
        return Ok(());
    }
    let reason = format!("must be at most {limit}, which is this sale's limit");
    Err(Error::invalid("quantity", reason).detail("allowed", limit))
}

/// The trip's cached rules, or none if it cannot be read: buyers can queue during an outage.
pub async fn rules(app: &App, trip: &TripId) -> pb::SaleRules {
    let read = app.trips.get(trip, ReadQuery::default(), Detail::Totals, Audience::Public).await;
    read.ok().and_then(|read| read.trip.rules).unwrap_or_default()
}

/// One round for all rooms of the sale in which buyers wait.
#[base::boxed]
pub async fn run(app: &App, sale: &dyn Sale) -> Result<()> {
    let select = queues!(
        "last_ticket > admitted_through AND (trip_id IS NULL) = ($2 = 0) AND admitted_through <
            (SELECT MAX(ticket) FROM queue_entries e WHERE e.show_id = q.show_id)"
    );
    let select = sql!(select, app.config.waiting_room.max_active.get(), sale.is_of_trips());
    for queue in &select.all::<Queue>(&app.store.reader).await? {
        match advance(app, sale, queue).await {
            Ok(Some(serving)) => app.rooms.serving.set(&queue.show_id, serving).await,
            Ok(None) => {}
            Err(error) => tracing::warn!(room = queue.show_id, %error, "cannot advance the queue"),
        }
    }
    Ok(())
}

/// `None` if the room has been removed.
async fn advance(app: &App, sale: &dyn Sale, queue: &Queue) -> Result<Option<Serving>> {
    let store = &app.store;
    let show_id = &queue.show_id;
    let reservations = sale.reservations();
    // Unused passes are read before the stock: a reservation in between is then counted twice
    // rather than not at all.
    let unused = AssertSqlSafe(format!(
        "SELECT COUNT(*), CAST(COALESCE(SUM(quantity), 0) AS BIGINT) FROM queue_entries
        WHERE {OPEN_PASSES} AND {reservations} = 0"
    ));
    let (passes, promised): (i64, i64) =
        sql!(unused, show_id, Time::now()).one(&store.reader).await?;
    let Stock { status, free, admit_per_minute, admits_all } = sale.stock(queue).await?;
    let allowance = Allowance::new(admit_per_minute, queue.paced_until_us, Time::now());
    let max_active = i64::from(app.config.waiting_room.max_active.get());
    let (seats, room) = match admits_all {
        true => (i64::MAX, i64::MAX),
        false => (i64::from(free) - promised, max_active - passes),
    };
    let next = "SELECT ticket, quantity FROM queue_entries WHERE show_id = $1 AND ticket > $2
        ORDER BY ticket LIMIT $3";
    let limit = room.min(seats).min(allowance.users).clamp(0, MAX_ADMITTED_PER_ROUND);
    let waiting = sql!(next, show_id, queue.admitted_through, limit).all(&store.reader).await?;
    let through = last_admitted(&waiting, seats).unwrap_or(queue.admitted_through);
    if (through, status) == (queue.admitted_through, queue.status) {
        return Ok(Some(queue.serving(app, admit_per_minute)));
    }
    let admitted = waiting.partition_point(|&(ticket, _)| ticket <= through);
    record(app, queue, reservations, through, status, allowance.used_until_us(admitted)).await?;
    Ok(Queue::find(app, show_id).await?.map(|now| now.serving(app, admit_per_minute)))
}

/// Admits in order while any seat is left, so that a large party cannot block the queue.
pub(crate) fn last_admitted(waiting: &[(i64, i64)], mut seats: i64) -> Option<i64> {
    let admitted = waiting.iter().take_while(|(_, quantity)| {
        let any_left = seats > 0;
        seats -= quantity;
        any_left
    });
    admitted.last().map(|(ticket, _)| *ticket)
}

/// Does nothing if another process has advanced the queue since it was read.
async fn record(
    app: &App,
    queue: &Queue,
    reservations: &str,
    through: i64,
    status: QueueStatus,
    paced_until_us: i64,
) -> Result<()> {
    let advance = "UPDATE queues SET admitted_through = $3, status = $4, paced_until_us = $5
        WHERE show_id = $1 AND admitted_through = $2";
    let admit = "UPDATE queue_entries SET admitted_at = $4, expires_at = $5
        WHERE show_id = $1 AND ticket > $2 AND ticket <= $3";
    let Queue { show_id, admitted_through: before, .. } = queue;
    let mut tx = app.store.begin_first().await?;
    if sql!(advance, show_id, before, through, status, paced_until_us).execute(&mut *tx).await? == 1
    {
        // Later rounds skip these, so a round's work does not grow with the tickets sold.
        let mark =
            format!("UPDATE queue_entries SET used = 1 WHERE {OPEN_PASSES} AND {reservations} > 0");
        sql!(AssertSqlSafe(mark), show_id, Time::now()).execute(&mut *tx).await?;
        let pass = validity(app);
        sql!(admit, show_id, before, through, pass.start, pass.end).execute(&mut *tx).await?;
    }
    tx.commit().await
}

impl Stock {
    pub const CLOSED: Self =
        Self { status: QueueStatus::Closed, free: 0, admit_per_minute: None, admits_all: false };
    pub const SWITCHED_OFF: Self =
        Self { status: QueueStatus::Waiting, admits_all: true, ..Self::CLOSED };

    /// Of the trip's general sale, without a rate. `free` counts the places of a read that are for
    /// sale, and `has_departed` tells by a stop's index that sales from there have ended.
    pub async fn of_trip(
        app: &App,
        id: &TripId,
        incarnation: Option<i64>,
        free: impl Fn(&pb::GetTripResponse) -> u32,
        has_departed: impl Fn(&pb::GetTripResponse, u16) -> bool,
    ) -> Result<Self> {
        let read =
            |legs| general_sale::read(&app.trips, id, TripView { legs, ..TripView::default() });
        let trip = match read(None).await {
            Err(error) if error.is(pb::Code::TripNotFound) => return Ok(Self::CLOSED),
            trip => trip?,
        };
        let rules = trip.rules.unwrap_or_default();
        let legs = trip.stops.len().max(2) as u16 - 1;
        if trip.closed
            || incarnation.is_some_and(|known| known != trip.incarnation.cast_signed())
            || Time::from_wire(rules.sale_closes_at_ms).is_some_and(Time::has_passed)
            || has_departed(&trip, legs - 1)
        {
            return Ok(Self::CLOSED);
        }
        if trip.frozen || Time::from_wire(rules.sale_opens_at_ms).is_some_and(|at| !at.has_passed())
        {
            return Ok(Self { status: QueueStatus::Waiting, ..Self::CLOSED });
        }
        let mut most = free(&trip);
        // A trip with no seat free from end to end may still have seats on single legs.
        if most == 0 && legs > 1 {
            for stop in 0..legs {
                if !has_departed(&trip, stop) {
                    most = most.max(free(&read(Some(Legs::new(stop, stop + 1)?)).await?));
                }
            }
        }
        // Unpaid holds may still expire.
        let sold_out = most == 0 && trip.live_holds == 0;
        let status = if sold_out { QueueStatus::SoldOut } else { QueueStatus::Waiting };
        Ok(Self { status, free: most, ..Self::CLOSED })
    }
}
