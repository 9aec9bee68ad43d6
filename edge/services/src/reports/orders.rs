//! Sums the order events into `report_sales`, and moves the sums of purged events from there to
//! `report_past_sales`.

use base::config::retention::cutoff;
use base::crash;
use base::error::Result;
use base::store::{Transaction, sql};
use gateway::sinks::order_log;
use sales::orders::events;
use sqlx::AssertSqlSafe;

use super::cursor::{self, Cursor};
use crate::app::App;

/// Bounds how long a transaction keeps reservations waiting on SQLite.
const BATCH_EVENTS: u32 = 500;

const KEY: &str = "tenant_id, starts_at, show_id, currency";

/// The events after `$1` and up to `$2` that count, by quarter of an hour. A confirmation also
/// counts with its reservation, so that no period converts more than it reserved, and an exchange
/// takes both back there.
const COUNTED: &str = "(
    SELECT tenant_id, at - at % 900000 AS starts_at, show_id, currency, kind, quantity, amount
    FROM order_events WHERE seq > $1 AND seq <= $2 AND kind NOT IN ('paying', 'review', 'expired')
        AND (kind <> 'cancelled' OR previous = 'confirmed')
    UNION ALL
    SELECT tenant_id, reserved_at - reserved_at % 900000, show_id, currency,
        CASE kind WHEN 'exchange_started' THEN 'unreserved' ELSE 'converted' END,
        CASE kind WHEN 'confirmed' THEN 1 ELSE -1 END, 0
    FROM order_events WHERE seq > $1 AND seq <= $2
        AND kind IN ('confirmed', 'exchange_started', 'exchanged_in')) AS counted";

/// A column, and what each kind of event adds to it.
type Figure = (&'static str, &'static str);

/// An exchange and a change of a season's price move money that was paid for one show to another.
const FIGURES: [Figure; 16] = [
    ("reservations", "WHEN 'reserved' THEN 1 WHEN 'unreserved' THEN -1"),
    ("converted", "WHEN 'converted' THEN quantity"),
    ("bookings", "WHEN 'confirmed' THEN 1"),
    ("tickets", "WHEN 'confirmed' THEN quantity"),
    ("sales", "WHEN 'confirmed' THEN amount WHEN 'repriced' THEN (amount + ABS(amount)) / 2"),
    ("cancelled_tickets", "WHEN 'cancelled' THEN quantity"),
    ("cancelled_sales", "WHEN 'cancelled' THEN amount WHEN 'compensated' THEN amount"),
    ("paid", "WHEN 'paid' THEN amount WHEN 'exchanged' THEN amount WHEN 'repriced' THEN amount"),
    ("refunded", "WHEN 'refunded' THEN amount"),
    ("other_returns", "WHEN 'other_return' THEN amount"),
    ("exchanges_started", "WHEN 'exchange_started' THEN 1"),
    ("exchanges", "WHEN 'exchanged_in' THEN 1"),
    ("tickets_exchanged_in", "WHEN 'exchanged_in' THEN quantity"),
    ("sales_exchanged_in", "WHEN 'exchanged_in' THEN amount"),
    ("tickets_exchanged_out", "WHEN 'exchanged_out' THEN quantity"),
    ("sales_exchanged_out", "WHEN 'exchanged_out' THEN amount"),
];

/// Returns once it has caught up.
pub(super) async fn project(app: App) -> Result<()> {
    loop {
        events::number(&app.store, BATCH_EVENTS).await?;
        let mut cursor = Cursor::read(&app.store, cursor::ORDERS).await?;
        let is_start = cursor.position.is_none();
        let after = cursor.position.unwrap_or(0);
        let select = "SELECT COALESCE(MAX(seq), $1)
            FROM (SELECT seq FROM order_events WHERE seq > $1 ORDER BY seq LIMIT $2) AS batch";
        let last = sql!(select, after, BATCH_EVENTS).count(&app.store.reader).await?;
        if last == after && !is_start {
            return Ok(());
        }
        cursor.position = Some(last);
        let Some(mut tx) = cursor.begin(&app.store).await? else { return Ok(()) };
        if is_start {
            sql!("DELETE FROM report_sales").slow().execute(&mut *tx).await?;
        }
        if add(&mut tx, "report_sales", after, last, 1).await? > 0 {
            crash::point("sales_projected");
        }
        tx.commit().await?;
        if last - after < BATCH_EVENTS.into() {
            return Ok(());
        }
    }
}

/// Purges one batch of the events that are counted and delivered. Returns false if none was due.
pub(crate) async fn purge_events(app: &App) -> Result<bool> {
    let before = cutoff(app.config.retention.order_events_days);
    let cursor = Cursor::read(&app.store, cursor::ORDERS).await?;
    let select = "SELECT seq, at FROM order_events WHERE seq <= $1 ORDER BY seq LIMIT $2";
    let done = cursor.position.unwrap_or(0).min(order_log::delivered_through(app).await?);
    let oldest: Vec<(i64, i64)> = sql!(select, done, BATCH_EVENTS).all(&app.store.reader).await?;
    let Some((last, _)) = oldest.into_iter().take_while(|&(_, at)| at < before.0).last() else {
        return Ok(false);
    };
    // The cursor's lock excludes the projection, a rebuild and other purges.
    let Some(mut tx) = cursor.begin(&app.store).await? else { return Ok(true) };
    add(&mut tx, "report_past_sales", 0, last, 1).await?;
    add(&mut tx, "report_sales", 0, last, -1).await?;
    let is_empty = FIGURES.map(|(column, ..)| format!("{column} = 0")).join(" AND ");
    let delete = format!(
        "DELETE FROM report_sales WHERE ({KEY}) IN (SELECT {KEY} FROM {COUNTED}) AND {is_empty}"
    );
    sql!(AssertSqlSafe(delete), 0_i64, last).execute(&mut *tx).await?;
    events::delete_through(&mut tx, last).await?;
    tx.commit().await?;
    Ok(true)
}

/// Adds the figures of a range of events, times `sign`. Returns the number of rows written.
async fn add(
    tx: &mut Transaction,
    table: &'static str,
    after: i64,
    last: i64,
    sign: i64,
) -> Result<u64> {
    let list = |item: fn(Figure) -> String| FIGURES.map(item).join(", ");
    let upsert = format!(
        "INSERT INTO {table} AS sums ({KEY}, {}) SELECT {KEY}, {} FROM {COUNTED} GROUP BY {KEY}
        ON CONFLICT ({KEY}) DO UPDATE SET {}",
        list(|(column, ..)| column.to_owned()),
        list(|(_, cases)| format!("$3 * SUM(CASE kind {cases} ELSE 0 END)")),
        list(|(column, ..)| format!("{column} = sums.{column} + excluded.{column}")),
    );
    sql!(AssertSqlSafe(upsert), after, last, sign).execute(&mut **tx).await
}
