//! Numbers and stores the arrivals of a room in batches, ahead of other writes.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use base::cache::Cache;
use base::error::{Error, Result};
use base::store::group_commit::{BatchWrite, GroupCommit};
use base::store::{Step, Store, Transaction, Write, Writes, fields, row, sql};
use base::time::Time;
use sqlx::AssertSqlSafe;

use super::Room;
use super::queue::QueueStatus;

const MAX_WRITERS: u64 = 10_000;
/// A writer that is dropped from the cache ends after its last arrival.
const WRITER_TTL: Duration = Duration::from_secs(600);

static INSERT: Write = Write::new(
    Step::Plain,
    "queue_entries",
    "{insert} ON CONFLICT (user_id, show_id) DO UPDATE SET ticket = excluded.ticket,
        quantity = excluded.quantity, admitted_at = NULL, expires_at = NULL, used = 0,
        picker_token_id = NULL",
);
static COUNT: Write = Write::new(
    Step::Counter,
    "queues",
    "UPDATE queues SET {set} FROM {rows} WHERE queues.show_id = given.show_id",
);

/// One writer per room, so that the lock on one queue delays no other.
pub(super) struct Arrivals {
    store: Store,
    writers: Cache<Arc<GroupCommit<Writer>>>,
}

struct Writer(Store);

struct Arrival {
    room: Room,
    buyer: String,
    quantity: u32,
}

pub(super) enum Arrived {
    /// The buyer has the last ticket.
    New(Tail),
    /// The buyer has a place already.
    Known,
    /// The queue and the room are for different trips with the same id.
    OtherTrip,
}

#[derive(Clone, Copy)]
pub(super) struct Tail {
    pub(super) last_ticket: i64,
    pub(super) admitted_through: i64,
    pub(super) status: QueueStatus,
    incarnation: Option<i64>,
}
row!(Tail: last_ticket, admitted_through, status, incarnation);

impl Arrivals {
    pub(super) fn new(store: Store) -> Self {
        Self { store, writers: Cache::new(MAX_WRITERS, Some(WRITER_TTL)) }
    }

    /// Completes once a new entry is durable.
    pub(super) async fn record(&self, room: &Room, buyer: &str, quantity: u32) -> Result<Arrived> {
        let start = async { Ok(Arc::new(GroupCommit::spawn(Writer(self.store.clone())))) };
        let writer = self.writers.get_or_load(&room.id, start).await?;
        writer.slot()?.write(Arrival { room: room.clone(), buyer: buyer.into(), quantity }).await
    }
}

impl BatchWrite for Writer {
    type Item = Arrival;
    type Outcome = Arrived;

    async fn write(&self, batch: &[Arrival]) -> Result<Vec<Arrived>> {
        let Some(Arrival { room, .. }) = batch.last() else { return Ok(Vec::new()) };
        let mut tx = self.0.begin_first().await?;
        let mut tail = lock_queue(&mut tx, room).await?;
        let mut placed = users_with_place(&mut tx, room, batch).await?;
        let mut writes = Writes::default();
        let mut outcomes = Vec::with_capacity(batch.len());
        for Arrival { room, buyer, quantity } in batch {
            outcomes.push(if !room.has(tail.incarnation) {
                Arrived::OtherTrip
            } else if placed.insert(buyer.clone()) {
                tail.last_ticket += 1;
                writes.add(
                    &INSERT,
                    fields!(room: tenant_id; show_id = room.id, user_id = buyer,
                        ticket = tail.last_ticket, quantity = quantity),
                );
                Arrived::New(tail)
            } else {
                Arrived::Known
            });
        }
        writes.add(&COUNT, fields!(show_id = room.id, last_ticket = tail.last_ticket));
        writes.run(&mut tx).await?;
        tx.commit().await?;
        Ok(outcomes)
    }
}

/// The queue's row stays locked until commit, so tickets become visible in order.
async fn lock_queue(tx: &mut Transaction, room: &Room) -> Result<Tail> {
    let upsert = "INSERT INTO queues (show_id, incarnation, tenant_id, last_ticket)
        VALUES ($1, $2, $3, 0) ON CONFLICT (show_id)
        DO UPDATE SET incarnation = COALESCE(queues.incarnation, $2) RETURNING *";
    let lock = match room.opens_on_arrival {
        true => sql!(upsert, room.id, room.incarnation, room.tenant_id),
        false => sql!("UPDATE queues SET status = status WHERE show_id = $1 RETURNING *", room.id),
    };
    lock.optional(&mut **tx).await?.ok_or_else(|| Error::not_found("waiting room"))
}

async fn users_with_place(
    tx: &mut Transaction,
    room: &Room,
    batch: &[Arrival],
) -> Result<HashSet<String>> {
    let users = match tx.is_sqlite() {
        true => "json_each($1)",
        false => "json_array_elements_text(CAST($1 AS json))",
    };
    // The statistics predate a rush, so a planner must not be offered a scan of the room's rows.
    let select = format!(
        "SELECT value FROM {users} WHERE 0 < (SELECT COUNT(*) FROM queue_entries
            WHERE user_id = value AND show_id || '' = $2
                AND (expires_at IS NULL OR expires_at > $3))"
    );
    let users = Vec::from_iter(batch.iter().map(|arrival| &arrival.buyer));
    let select = sql!(AssertSqlSafe(select), users, room.id, Time::now());
    Ok(select.all::<(String,)>(&mut **tx).await?.into_iter().map(|(user,)| user).collect())
}
