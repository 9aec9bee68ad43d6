//! Group commit for new bookings: rows that arrive during one fsync share the next.

use std::collections::HashSet;
use std::sync::Arc;

use sqlx::AssertSqlSafe;
use tokio::sync::{mpsc, oneshot};

use super::bookings::Booking;
use crate::error::{Error, Result};
use crate::spans;
use crate::store::{Statement, Store};

const MAX_QUEUED: usize = 16_384;
const MAX_BATCH: usize = 1024;
/// Statements have a power of two of rows up to this, so that few need to be prepared.
const MAX_STATEMENT_ROWS: usize = 128;
const COLUMNS: &str = "id, user_id, show_id, fingerprint, fence, seats, zone, quantity, from_stop, \
    to_stop, amount, currency, expires_at, created_at, traceparent";

type Queued = (Arc<Booking>, oneshot::Sender<Result<bool>>);

pub(crate) struct BookingWriter(mpsc::Sender<Queued>);

/// Room for one row. It is taken before the hold, so that overload holds no seats.
pub(super) struct Slot<'a>(mpsc::Permit<'a, Queued>);

impl BookingWriter {
    pub(crate) fn spawn(store: Store) -> Self {
        let (sender, queue) = mpsc::channel(MAX_QUEUED);
        tokio::spawn(write_batches(store, queue));
        Self(sender)
    }

    pub(super) fn slot(&self) -> Result<Slot<'_>> {
        self.0.try_reserve().map(Slot).map_err(|_| Error::overloaded())
    }
}

impl Slot<'_> {
    /// Completes when the row is durable. Returns false if its id existed.
    pub(super) async fn insert(self, booking: Arc<Booking>) -> Result<bool> {
        let (reply, inserted) = oneshot::channel();
        let _span = spans::insert_booking();
        self.0.send((booking, reply));
        inserted.await.map_err(Error::internal)?
    }
}

async fn write_batches(store: Store, mut queue: mpsc::Receiver<Queued>) {
    let sizes = 0..=MAX_STATEMENT_ROWS.ilog2();
    let texts = Vec::from_iter(sizes.map(|exponent| insert_text(1 << exponent, store.is_sqlite)));
    let mut batch = Vec::new();
    while queue.recv_many(&mut batch, MAX_BATCH).await > 0 {
        // A common order keeps two processes that insert the same ids from deadlocking.
        batch.sort_by_key(|(booking, _)| booking.id);
        let mut inserted = write(&store, &texts, &batch).await;
        for (booking, reply) in batch.drain(..) {
            let is_new = inserted.as_mut().map(|ids| ids.remove(&booking.id.to_string()));
            // The request may have timed out.
            let _ = reply.send(is_new.map_err(|error| error.clone()));
        }
    }
}

async fn write(store: &Store, texts: &[Arc<str>], mut rows: &[Queued]) -> Result<HashSet<String>> {
    let mut inserted = HashSet::with_capacity(rows.len());
    let mut tx = store.begin().await?;
    while let Some(exponent) = rows.len().min(MAX_STATEMENT_ROWS).checked_ilog2() {
        let (chunk, rest) = rows.split_at(1 << exponent);
        let insert = Statement::new(AssertSqlSafe(texts[exponent as usize].clone()));
        let insert = chunk.iter().fold(insert, |insert, (booking, _)| bind(insert, booking));
        inserted.extend(insert.all(&mut *tx).await?.into_iter().map(|(id,): (String,)| id));
        rows = rest;
    }
    tx.commit().await?;
    Ok(inserted)
}

fn bind(insert: Statement, row: &Booking) -> Statement {
    insert
        .bind(&row.id)
        .bind(&row.user_id)
        .bind(&row.show_id)
        .bind(&row.fingerprint)
        .bind(&row.fence)
        .bind(&row.seats)
        .bind(&row.zone)
        .bind(&row.quantity)
        .bind(&row.from_stop)
        .bind(&row.to_stop)
        .bind(&row.amount)
        .bind(&row.currency)
        .bind(&row.expires_at)
        .bind(&row.created_at)
        .bind(&row.traceparent)
}

/// SQLite looks numbered parameters up in linear time, so it gets anonymous ones.
fn insert_text(rows: usize, is_sqlite: bool) -> Arc<str> {
    let width = COLUMNS.split(',').count();
    let parameter = |number| if is_sqlite { "?".to_owned() } else { format!("${number}") };
    let parameters = Vec::from_iter((1..=rows * width).map(parameter));
    let values = Vec::from_iter(parameters.chunks(width).map(|row| row.join(","))).join("),(");
    format!(
        "INSERT INTO bookings ({COLUMNS}) VALUES ({values}) ON CONFLICT DO NOTHING RETURNING id"
    )
    .into()
}
