//! Joining and leaving a queue, and a user's place in it.

use base::error::{Error, Result};
use base::store::{Store, row, sql, text_enum};
use base::time::Time;
use sales::admission::{incarnation, pass};
use sales::catalog::shows::{self, Show};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::app::App;

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum QueueStatus {
    Waiting,
    Admitted,
    Expired,
    SoldOut,
    Closed,
}
text_enum!(QueueStatus);

#[derive(Serialize, ToSchema)]
pub(super) struct QueuePlace {
    status: QueueStatus,
    /// The arrival number.
    ticket: i64,
    /// 1 is next and 0 is admitted. Users who left are counted until their turn has passed.
    position: i64,
    /// Send this as `Queue-Token` when reserving.
    queue_token: Option<String>,
    expires_at: Option<Time>,
}

struct Entry {
    ticket: i64,
    admitted_at: Option<Time>,
    expires_at: Option<Time>,
    admitted_through: i64,
    status: QueueStatus,
    incarnation: Option<i64>,
}
row!(Entry: ticket, admitted_at, expires_at, admitted_through, status, incarnation);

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

pub(super) async fn join(store: &Store, show: &Show, user: &str, quantity: u32) -> Result<()> {
    restart_if_replaced(store, show).await?;
    // The queue's row stays locked until commit, so tickets become visible in order.
    let next = "INSERT INTO queues (show_id, tenant_id, incarnation, last_ticket)
        VALUES ($1, $2, $3, 1)
        ON CONFLICT (show_id) DO UPDATE SET last_ticket = queues.last_ticket + 1,
            incarnation = COALESCE(queues.incarnation, $3)
        RETURNING last_ticket";
    let enter = "INSERT INTO queue_entries (show_id, user_id, ticket, quantity, tenant_id)
        VALUES ($1, $2, $3, $4, $6) ON CONFLICT (show_id, user_id)
        DO UPDATE SET ticket = $3, quantity = $4, admitted_at = NULL, expires_at = NULL
        WHERE queue_entries.expires_at <= $5";
    let mut tx = store.begin().await?;
    let ticket = sql!(next, show.id, show.tenant_id, incarnation::of(show)).count(&mut *tx).await?;
    let enter = sql!(enter, show.id, user, ticket, quantity, Time::now(), show.tenant_id);
    match enter.execute(&mut *tx).await? {
        0 => tx.rollback().await,
        _ => tx.commit().await,
    }
}

pub(super) async fn leave(store: &Store, show: &str, user: &str) -> Result<()> {
    let delete = sql!("DELETE FROM queue_entries WHERE show_id = $1 AND user_id = $2", show, user);
    delete.execute(&store.writer).await.map(drop)
}

/// The number of users in open queues. Users who left are counted until their turn has passed.
pub async fn depth(store: &Store) -> Result<i64> {
    let select = "SELECT CAST(COALESCE(SUM(last_ticket - admitted_through), 0) AS BIGINT)
        FROM queues WHERE last_ticket > admitted_through AND status = 'waiting'";
    sql!(select).count(&store.reader).await
}

pub(super) async fn place(app: &App, show: &str, user: &str) -> Result<QueuePlace> {
    let select = "SELECT ticket, admitted_at, expires_at, admitted_through, status, incarnation
        FROM queue_entries JOIN queues USING (show_id) WHERE show_id = $1 AND user_id = $2";
    let entry = sql!(select, show, user).optional::<Entry>(&app.store.reader).await?;
    let entry = entry.ok_or_else(|| Error::not_found("place in the queue"))?;
    let show = app.shows.get(show).await?;
    let (status, queue_token) = match entry.admitted_at.zip(entry.expires_at) {
        _ if !incarnation::is_current(entry.incarnation, &show) => (QueueStatus::Closed, None),
        None => (entry.status, None),
        Some((_, until)) if until.has_passed() => (QueueStatus::Expired, None),
        Some((from, until)) => {
            (QueueStatus::Admitted, Some(pass::issue(app, user, &show, from..until)?))
        }
    };
    let position = (entry.ticket - entry.admitted_through).max(0);
    Ok(QueuePlace {
        status,
        ticket: entry.ticket,
        position,
        queue_token,
        expires_at: entry.expires_at,
    })
}
