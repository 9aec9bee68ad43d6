//! Joining and leaving a queue, and a user's place in it.

use std::sync::Arc;

use base::error::{Error, Result};
use base::store::{Store, row, sql, text_enum};
use base::time::Time;
use sales::admission::{incarnation, pass};
use sales::catalog::shows::Show;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::pace;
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
    /// How long to wait before asking again. It grows with the position.
    poll_after_ms: u64,
}

#[derive(Clone, Copy)]
pub(super) struct Entry {
    pub(super) ticket: i64,
    pub(super) admitted_at: Option<Time>,
    pub(super) expires_at: Option<Time>,
    pub(super) admitted_through: i64,
    pub(super) status: QueueStatus,
    pub(super) incarnation: Option<i64>,
    /// When the first of the last `max_active` users was admitted.
    pub(super) turnover_since: Option<Time>,
}
row!(Entry: ticket, admitted_at, expires_at, admitted_through, status, incarnation, turnover_since);

/// Keeps the place of a user who is waiting or has a valid pass.
pub(super) async fn join(
    app: &App,
    show: &Arc<Show>,
    user: &str,
    quantity: u32,
) -> Result<QueuePlace> {
    match app.arrivals.record(show, user, quantity).await? {
        Some(entry) => describe(app, show, user, &entry),
        None => place(app, &show.id, user).await,
    }
}

pub(super) async fn leave(store: &Store, show: &str, user: &str) -> Result<()> {
    let delete = sql!("DELETE FROM queue_entries WHERE show_id = $1 AND user_id = $2", show, user);
    delete.execute(&store.batched).await.map(drop)
}

/// The number of users in open queues. Users who left are counted until their turn has passed.
pub async fn depth(store: &Store) -> Result<i64> {
    let select = "SELECT CAST(COALESCE(SUM(last_ticket - admitted_through), 0) AS BIGINT)
        FROM queues WHERE last_ticket > admitted_through AND status = 'waiting'";
    sql!(select).count(&store.reader).await
}

pub(super) async fn length(store: &Store, show: &str) -> Result<i64> {
    let select =
        "SELECT COALESCE(MAX(last_ticket - admitted_through), 0) FROM queues WHERE show_id = $1";
    sql!(select, show).count(&store.reader).await
}

pub(super) async fn place(app: &App, show: &str, user: &str) -> Result<QueuePlace> {
    let select = "SELECT ticket, admitted_at, expires_at, admitted_through, status, incarnation,
            (SELECT e.admitted_at FROM queue_entries e
                WHERE e.show_id = $1 AND e.ticket <= admitted_through - $3 + 1
                ORDER BY e.ticket DESC LIMIT 1) AS turnover_since
        FROM queue_entries JOIN queues USING (show_id) WHERE show_id = $1 AND user_id = $2";
    let select = sql!(select, show, user, app.config.waiting_room.max_active.get());
    let entry = select.optional::<Entry>(&app.store.reader).await?;
    let entry = entry.ok_or_else(|| Error::not_found("place in the queue"))?;
    describe(app, &*app.shows.get(show).await?, user, &entry)
}

fn describe(app: &App, show: &Show, user: &str, entry: &Entry) -> Result<QueuePlace> {
    let (status, queue_token) = match entry.admitted_at.zip(entry.expires_at) {
        _ if !incarnation::is_current(entry.incarnation, show) => (QueueStatus::Closed, None),
        None => (entry.status, None),
        Some((_, until)) if until.has_passed() => (QueueStatus::Expired, None),
        Some((from, until)) => {
            (QueueStatus::Admitted, Some(pass::issue(app, user, show, from..until)?))
        }
    };
    let position = (entry.ticket - entry.admitted_through).max(0);
    Ok(QueuePlace {
        status,
        ticket: entry.ticket,
        position,
        queue_token,
        expires_at: entry.expires_at,
        poll_after_ms: pace::poll_after_ms(
            &app.config.waiting_room,
            show.admit_per_minute,
            position,
            entry
                .turnover_since
                .map_or(0, |since| (Time::now().0 - since.0).max(0).cast_unsigned()),
        ),
    })
}
