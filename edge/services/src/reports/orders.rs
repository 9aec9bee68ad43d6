//! Sums the order events into `report_sales`.

use std::collections::BTreeMap;

use base::crash;
use base::error::Result;
use base::store::{Transaction, sql};
use base::time::Time;
use sales::orders::bookings::BookingStatus;
use sales::orders::events::{self, EventKind, OrderEvent};

use super::cursor::{self, Cursor};
use super::sales::Counts;
use crate::app::App;

/// Bounds how long a transaction keeps reservations waiting on SQLite.
const BATCH_EVENTS: u32 = 500;
const QUARTER_MS: i64 = 900_000;

/// Tenant, quarter of an hour, show and currency.
type Key<'a> = (&'a str, Time, &'a str, &'a str);

/// Returns once it has caught up.
pub(super) async fn project(app: App) -> Result<()> {
    loop {
        let mut cursor = Cursor::read(&app.store, cursor::ORDERS).await?;
        let (is_start, after) = (cursor.position.is_none(), cursor.position.unwrap_or(0));
        let batch = events::read(&app.store.reader, after, BATCH_EVENTS).await?;
        if batch.is_empty() && !is_start {
            return Ok(());
        }
        cursor.position = Some(batch.last().map_or(after, |event| event.seq));
        let Some(mut tx) = cursor.begin(&app.store).await? else { return Ok(()) };
        if is_start {
            sql!("DELETE FROM report_sales").execute(&mut *tx).await?;
        }
        for (key, counts) in sums(&batch) {
            add(&mut tx, key, &counts).await?;
            crash::point("sales_projected");
        }
        tx.commit().await?;
        if batch.len() < BATCH_EVENTS as usize {
            return Ok(());
        }
    }
}

fn sums(batch: &[OrderEvent]) -> BTreeMap<Key<'_>, Counts> {
    let mut sums = BTreeMap::<_, Counts>::new();
    for event in batch {
        let mut count = |at: Time, counts: Counts| {
            let quarter = Time(at.0 - at.0.rem_euclid(QUARTER_MS));
            let key = (&*event.tenant_id, quarter, &*event.show_id, &*event.currency);
            sums.entry(key).or_default().add(&counts);
        };
        let (at, tickets, amount) = (event.at, i64::from(event.quantity), event.amount);
        let none = Counts::default();
        match event.kind {
            EventKind::Reserved => count(at, Counts { reservations: 1, ..none }),
            EventKind::Confirmed => {
                // Counted with its reservation, so that no period converts more than it reserved.
                count(event.reserved_at, Counts { converted: 1, ..none });
                count(at, Counts { bookings: 1, tickets, sales: amount, ..none });
            }
            EventKind::Cancelled if event.previous == Some(BookingStatus::Confirmed) => {
                count(at, Counts { cancelled_tickets: tickets, cancelled_sales: amount, ..none });
            }
            EventKind::Paid => count(at, Counts { paid: amount, ..none }),
            EventKind::Refunded => count(at, Counts { refunded: amount, ..none }),
            EventKind::Paying | EventKind::Review | EventKind::Cancelled | EventKind::Expired => {}
        }
    }
    sums
}

async fn add(tx: &mut Transaction, key: Key<'_>, counts: &Counts) -> Result<()> {
    let upsert = "INSERT INTO report_sales AS sums (tenant_id, starts_at, show_id, currency,
            reservations, converted, bookings, tickets, sales, cancelled_tickets, cancelled_sales,
            paid, refunded)
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13)
        ON CONFLICT (tenant_id, starts_at, show_id, currency) DO UPDATE SET
            reservations = sums.reservations + $5, converted = sums.converted + $6,
            bookings = sums.bookings + $7, tickets = sums.tickets + $8, sales = sums.sales + $9,
            cancelled_tickets = sums.cancelled_tickets + $10,
            cancelled_sales = sums.cancelled_sales + $11,
            paid = sums.paid + $12, refunded = sums.refunded + $13";
    let (tenant, quarter, show, currency) = key;
    let Counts { reservations, converted, bookings, tickets, sales, paid, refunded, .. } = counts;
    sql!(upsert, tenant, quarter, show, currency, reservations, converted, bookings, tickets, sales)
        .bind(&counts.cancelled_tickets)
        .bind(&counts.cancelled_sales)
        .bind(paid)
        .bind(refunded)
        .execute(&mut **tx)
        .await
        .map(drop)
}
