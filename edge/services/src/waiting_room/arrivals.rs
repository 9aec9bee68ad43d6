//! Numbers and stores the arrivals of a show in batches.

use std::collections::HashSet;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use base::cache::Cache;
use base::error::Result;
use base::store::bulk_insert::BulkInsert;
use base::store::group_commit::{BatchWrite, GroupCommit};
use base::store::{Statement, Store, Transaction, sql};
use base::time::Time;
use sales::admission::incarnation;
use sales::catalog::shows::{self, Show};
use sqlx::AssertSqlSafe;

use super::queue::Entry;

const MAX_WRITERS: u64 = 10_000;
/// A writer that is dropped from the cache ends after its last arrival.
const WRITER_TTL: Duration = Duration::from_secs(600);

static INSERT: LazyLock<BulkInsert> = LazyLock::new(|| {
    let replace = "ON CONFLICT (show_id, user_id) DO UPDATE SET ticket = excluded.ticket,
        quantity = excluded.quantity, admitted_at = NULL, expires_at = NULL, used = 0";
    BulkInsert::new("queue_entries", "show_id, tenant_id, user_id, ticket, quantity", replace)
});

/// One writer per show, so that the lock on one queue delays no other.
pub(crate) struct Arrivals {
    store: Store,
    writers: Cache<Arc<GroupCommit<Writer>>>,
}

struct Writer(Store);

struct Arrival {
    show: Arc<Show>,
    user: String,
    quantity: u32,
}

impl Arrivals {
    pub(crate) fn new(store: Store) -> Self {
        Self { store, writers: Cache::new(MAX_WRITERS, Some(WRITER_TTL)) }
    }

    /// Returns the new entry once it is durable, or `None` if the user has a place already.
    pub(super) async fn record(
        &self,
        show: &Arc<Show>,
        user: &str,
        quantity: u32,
    ) -> Result<Option<Entry>> {
        let start = async { Ok(Arc::new(GroupCommit::spawn(Writer(self.store.clone())))) };
        let writer = self.writers.get_or_load(&show.id, start).await?;
        writer.slot()?.write(Arrival { show: show.clone(), user: user.to_owned(), quantity }).await
    }
}

impl BatchWrite for Writer {
    type Item = Arrival;
    type Outcome = Option<Entry>;

    async fn write(&self, batch: &[Arrival]) -> Result<Vec<Option<Entry>>> {
        let Some(Arrival { show, .. }) = batch.last() else { return Ok(Vec::new()) };
        restart_if_replaced(&self.0, show).await?;
        let mut tx = self.0.begin().await?;
        let mut last = lock_queue(&mut tx, show).await?;
        let mut placed = users_with_place(&mut tx, show, batch).await?;
        let (mut rows, mut entries) = (Vec::new(), Vec::new());
        for arrival in batch {
            entries.push(placed.insert(arrival.user.clone()).then(|| {
                last.ticket += 1;
                rows.push((arrival, last.ticket));
                last
            }));
        }
        INSERT.run(&mut tx, &rows, bind).await?;
        let update = "UPDATE queues SET last_ticket = $2 WHERE show_id = $1";
        sql!(update, show.id, last.ticket).execute(&mut *tx).await?;
        tx.commit().await?;
        Ok(entries)
    }
}

fn bind(insert: Statement, (arrival, ticket): &(&Arrival, i64)) -> Statement {
    let Arrival { show, user, quantity } = arrival;
    insert.bind(&show.id).bind(&show.tenant_id).bind(user).bind(ticket).bind(quantity)
}

/// Returns a waiting entry with the last ticket. The queue's row stays locked until commit, so
/// tickets become visible in order.
async fn lock_queue(tx: &mut Transaction, show: &Show) -> Result<Entry> {
    let upsert = "INSERT INTO queues (show_id, tenant_id, incarnation, last_ticket)
        VALUES ($1, $2, $3, 0)
        ON CONFLICT (show_id) DO UPDATE SET incarnation = COALESCE(queues.incarnation, $3)
        RETURNING last_ticket AS ticket, admitted_through, status, incarnation,
            CAST(NULL AS BIGINT) AS admitted_at, CAST(NULL AS BIGINT) AS expires_at,
            CAST(NULL AS BIGINT) AS turnover_since";
    sql!(upsert, show.id, show.tenant_id, incarnation::of(show)).one(&mut **tx).await
}

async fn users_with_place(
    tx: &mut Transaction,
    show: &Show,
    batch: &[Arrival],
) -> Result<HashSet<String>> {
    let users = match tx.is_sqlite() {
        true => "json_each($1)",
        false => "json_array_elements_text(CAST($1 AS json))",
    };
    // The statistics predate a rush, so a planner must not be offered a scan of the show's rows.
    let select = format!(
        "SELECT value FROM {users} WHERE 0 < (SELECT COUNT(*) FROM queue_entries
            WHERE user_id = value AND show_id || '' = $2
                AND (expires_at IS NULL OR expires_at > $3))"
    );
    let users = Vec::from_iter(batch.iter().map(|arrival| &arrival.user));
    let select = sql!(AssertSqlSafe(select), users, show.id, Time::now());
    Ok(select.all::<(String,)>(&mut **tx).await?.into_iter().map(|(user,)| user).collect())
}

/// Empties a queue that was formed for an earlier trip with the same id.
async fn restart_if_replaced(store: &Store, show: &Show) -> Result<()> {
    let select = "SELECT COUNT(*) FROM queues WHERE show_id = $1 AND incarnation <> $2";
    if sql!(select, show.id, incarnation::of(show)).count(&store.reader).await? == 0 {
        return Ok(());
    }
    // The cached show may be older than the queue.
    let current = incarnation::of(&shows::get(store, &show.id).await?);
    let restart = "UPDATE queues
        SET incarnation = $2, admitted_through = last_ticket, status = 'waiting'
        WHERE show_id = $1 AND incarnation <> $2";
    let mut tx = store.begin().await?;
    if sql!(restart, show.id, current).execute(&mut *tx).await? == 1 {
        sql!("DELETE FROM queue_entries WHERE show_id = $1", show.id).execute(&mut *tx).await?;
    }
    tx.commit().await
}
