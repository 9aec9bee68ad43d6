//! Admits waiting users according to the seats that are left. Every edge process runs this.

use base::error::Result;
use base::store::{row, sql};
use base::time::Time;
use client_sdk::ids::Legs;
use client_sdk::{TripView, pb};
use gateway::inventory::general_sale;
use sales::admission::{incarnation, pass};
use sales::catalog::shows::Show;
use sales::catalog::waiting_room;
use sqlx::AssertSqlSafe;

use super::pace::Allowance;
use super::queue::QueueStatus;
use crate::app::App;

const MAX_ADMITTED_PER_ROUND: i64 = 10_000;

/// The passes of the show `$1` that are valid at `$2` and not marked as used.
const OPEN_PASSES: &str = "show_id = $1 AND used = 0 AND expires_at > $2";
/// The reservations made with a pass. `|| ''` keeps a planner from scanning all of the show's.
const RESERVATIONS: &str =
    "(SELECT COUNT(*) FROM bookings b WHERE b.user_id = queue_entries.user_id
    AND b.created_at >= admitted_at AND b.show_id || '' = $1)";

struct Queue {
    show_id: String,
    admitted_through: i64,
    status: QueueStatus,
    incarnation: Option<i64>,
    paced_until_us: i64,
}
row!(Queue: show_id, admitted_through, status, incarnation, paced_until_us);

pub(crate) async fn run(app: App) -> Result<()> {
    let select = "SELECT * FROM queues q WHERE last_ticket > admitted_through AND EXISTS (
        SELECT 1 FROM queue_entries e WHERE e.show_id = q.show_id AND ticket > admitted_through)";
    let queues: Vec<Queue> = sql!(select).all(&app.store.reader).await?;
    for queue in &queues {
        if let Err(error) = advance(&app, queue).await {
            tracing::warn!(show = queue.show_id, %error, "cannot advance the queue");
        }
    }
    Ok(())
}

async fn advance(app: &App, queue: &Queue) -> Result<()> {
    let (store, show_id) = (&app.store, &queue.show_id);
    // Unused passes are read before the stock: a reservation in between is then counted twice
    // rather than not at all.
    let unused = AssertSqlSafe(format!(
        "SELECT COUNT(*), CAST(COALESCE(SUM(quantity), 0) AS BIGINT) FROM queue_entries
        WHERE {OPEN_PASSES} AND {RESERVATIONS} = 0"
    ));
    let (passes, promised): (i64, i64) =
        sql!(unused, show_id, Time::now()).one(&store.reader).await?;
    let show = app.shows.get(show_id).await?;
    let is_current = incarnation::is_current(queue.incarnation, &show);
    let (status, free) =
        if is_current { stock(app, &show).await? } else { (QueueStatus::Closed, 0) };
    // If the room switched itself off now, new buyers would overtake those that wait.
    if status != QueueStatus::Closed
        && show.needs_pass()
        && show.auto_threshold(&app.config).is_some()
    {
        waiting_room::keep_on(app, &show).await?;
    }

    let allowance = Allowance::new(show.admit_per_minute, queue.paced_until_us, Time::now());
    let seats = i64::from(free) - promised;
    let room = i64::from(app.config.waiting_room.max_active.get()) - passes;
    let next = "SELECT ticket, quantity FROM queue_entries WHERE show_id = $1 AND ticket > $2
        ORDER BY ticket LIMIT $3";
    let limit = room.min(seats).min(allowance.users).clamp(0, MAX_ADMITTED_PER_ROUND);
    let waiting = sql!(next, show_id, queue.admitted_through, limit).all(&store.reader).await?;
    let through = last_admitted(&waiting, seats).unwrap_or(queue.admitted_through);
    if (through, status) == (queue.admitted_through, queue.status) {
        return Ok(());
    }
    let admitted = waiting.partition_point(|&(ticket, _)| ticket <= through);
    record(app, queue, through, status, allowance.used_until_us(admitted)).await
}

/// Admits in order while any seat is left, so that a large party cannot block the queue.
fn last_admitted(waiting: &[(i64, i64)], mut seats: i64) -> Option<i64> {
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
    through: i64,
    status: QueueStatus,
    paced_until_us: i64,
) -> Result<()> {
    let advance = "UPDATE queues SET admitted_through = $3, status = $4, paced_until_us = $5
        WHERE show_id = $1 AND admitted_through = $2";
    let admit = "UPDATE queue_entries SET admitted_at = $4, expires_at = $5
        WHERE show_id = $1 AND ticket > $2 AND ticket <= $3";
    let Queue { show_id, admitted_through: before, .. } = queue;
    let mut tx = app.store.begin().await?;
    if sql!(advance, show_id, before, through, status, paced_until_us).execute(&mut *tx).await? == 1
    {
        // Later rounds skip these, so a round's work does not grow with the tickets sold.
        let mark =
            format!("UPDATE queue_entries SET used = 1 WHERE {OPEN_PASSES} AND {RESERVATIONS} > 0");
        sql!(AssertSqlSafe(mark), show_id, Time::now()).execute(&mut *tx).await?;
        let pass = pass::validity(app);
        sql!(admit, show_id, before, through, pass.start, pass.end).execute(&mut *tx).await?;
    }
    tx.commit().await
}

/// What waiting users are told, and how many places can be reserved now.
async fn stock(app: &App, show: &Show) -> Result<(QueueStatus, u32)> {
    if !show.sells_from(show.terms.leg_count() - 1) {
        return Ok((QueueStatus::Closed, 0));
    }
    let trip = read(app, show, None).await?;
    let rules = trip.rules.unwrap_or_default();
    if trip.closed || Time::from_wire(rules.sale_closes_at_ms).is_some_and(Time::has_passed) {
        return Ok((QueueStatus::Closed, 0));
    }
    if trip.frozen || Time::from_wire(rules.sale_opens_at_ms).is_some_and(|at| !at.has_passed()) {
        return Ok((QueueStatus::Waiting, 0));
    }
    let mut free = show.terms.free_for_sale(&trip);
    // A trip with no seat free from end to end may still have seats on single legs.
    if free == 0 && show.terms.leg_count() > 1 {
        for stop in (0..show.terms.leg_count()).filter(|&stop| !show.has_departed(stop)) {
            let leg = read(app, show, Some(Legs::new(stop, stop + 1)?)).await?;
            free = free.max(show.terms.free_for_sale(&leg));
        }
    }
    // Unpaid holds may still expire.
    let sold_out = free == 0 && trip.live_holds == 0;
    Ok((if sold_out { QueueStatus::SoldOut } else { QueueStatus::Waiting }, free))
}

async fn read(app: &App, show: &Show, legs: Option<Legs>) -> Result<pb::GetTripResponse> {
    let view = TripView { legs, ..TripView::default() };
    general_sale::read(&app.cluster, &show.trip_id, view).await
}

#[cfg(test)]
mod tests {
    #[test]
    fn admission_stops_when_the_seats_are_promised() {
        let waiting = [(1, 2), (3, 4), (4, 1)];
        for (seats, last) in [(-1, None), (0, None), (2, Some(1)), (3, Some(3)), (7, Some(4))] {
            assert_eq!(super::last_admitted(&waiting, seats), last);
        }
    }
}
