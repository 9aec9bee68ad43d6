//! Joining and leaving a queue, and a buyer's place in it.
//!
//! In the statements, `|| ''` keeps a planner from scanning all of a room's entries.

use std::ops::Range;
use std::sync::LazyLock;

use aws_lc_rs::constant_time::verify_slices_are_equal;
use base::error::{Error, Result};
use base::store::lists::{List, Lists, Query};
use base::store::{Store, Table, Transaction, row, sql, text_enum};
use base::time::Time;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Room;
use super::arrivals::Arrived;
use super::pace::PollPace;
use super::serving::{Queue, Serving, queues};
use crate::app::App;

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum QueueStatus {
    Waiting,
    Admitted,
    Expired,
    SoldOut,
    Closed,
}
text_enum!(QueueStatus);

#[derive(Serialize, ToSchema)]
pub struct QueuePlace {
    status: QueueStatus,
    /// The arrival number.
    ticket: i64,
    /// 1 is next and 0 is admitted. Users who left are counted until their turn has passed.
    position: i64,
    /// For a show: send this as `Queue-Token` when reserving.
    pub queue_token: Option<String>,
    expires_at: Option<Time>,
    /// How long to wait before asking again. It grows with the position.
    poll_after_ms: u64,
    /// The `ticket`, signed for this buyer.
    position_token: String,
    /// The path of the number that is being served. It needs no credentials.
    serving_url: String,
    /// For a trip: the picker token that has used up this position.
    #[serde(skip_serializing_if = "Option::is_none")]
    picker_token_id: Option<String>,
    /// Set while the buyer is admitted.
    #[serde(skip)]
    pub turn: Option<Range<Time>>,
}

impl QueuePlace {
    fn waiting(app: &App, room: &str, buyer: &str, ticket: i64, serving: Serving) -> Self {
        let position = (ticket - serving.now_serving).max(0);
        Self {
            status: serving.status,
            ticket,
            position,
            queue_token: None,
            expires_at: None,
            poll_after_ms: serving.poll.after_ms(position),
            position_token: sign(app, room, buyer, ticket),
            serving_url: serving_url(room),
            picker_token_id: None,
            turn: None,
        }
    }
}

pub(super) fn serving_url(room: &str) -> String {
    format!("/api/v1/waiting-rooms/{room}")
}

fn sign(app: &App, room: &str, buyer: &str, ticket: i64) -> String {
    let signature = app.store.vault.index(&format!("queue position {room} {ticket} {buyer}"));
    format!("{ticket}.{signature:.32}")
}

/// The ticket of a position token, if that was signed for this room and buyer.
pub(super) fn verify(app: &App, room: &str, buyer: &str, token: &str) -> Option<i64> {
    let ticket = token.split_once('.')?.0.parse().ok()?;
    verify_slices_are_equal(sign(app, room, buyer, ticket).as_bytes(), token.as_bytes()).ok()?;
    Some(ticket)
}

pub(super) struct Entry {
    pub(super) ticket: i64,
    admitted_at: Option<Time>,
    pub(super) expires_at: Option<Time>,
    pub(super) picker_token_id: Option<String>,
}
row!(Entry: ticket, admitted_at, expires_at, picker_token_id);

/// Keeps the place of a buyer that is waiting or admitted. `room` may come from a cache, and
/// `current` reads it again.
pub async fn join(
    app: &App,
    mut room: Room,
    current: impl Future<Output = Result<Room>>,
    buyer: &str,
    quantity: u32,
) -> Result<QueuePlace> {
    let mut place = try_join(app, &room, buyer, quantity).await?;
    if place.is_none() {
        room = Box::pin(current).await?;
        restart(app, &room).await?;
        place = try_join(app, &room, buyer, quantity).await?;
    }
    place.ok_or_else(|| Error::unavailable("the waiting room", "its trip is being replaced"))
}

#[base::boxed]
async fn try_join(
    app: &App,
    room: &Room,
    buyer: &str,
    quantity: u32,
) -> Result<Option<QueuePlace>> {
    let tail = match app.rooms.arrivals.record(room, buyer, quantity).await? {
        Arrived::New(tail) => tail,
        Arrived::Known => return place(app, room, buyer).await.map(Some),
        Arrived::OtherTrip => return Ok(None),
    };
    let poll = PollPace::new(&app.config.waiting_room, room.admit_per_minute, 0);
    let serving = Serving { now_serving: tail.admitted_through, status: tail.status, poll };
    Ok(Some(QueuePlace::waiting(app, &room.id, buyer, tail.last_ticket, serving)))
}

/// Empties a queue that was formed for an earlier trip with the same id.
#[base::boxed]
pub(super) async fn restart(app: &App, room: &Room) -> Result<()> {
    let restart = "UPDATE queues
        SET incarnation = $2, admitted_through = last_ticket, status = 'waiting'
        WHERE show_id = $1 AND incarnation <> $2";
    let mut tx = app.store.begin().await?;
    if sql!(restart, room.id, room.incarnation).execute(&mut *tx).await? == 1 {
        sql!("DELETE FROM queue_entries WHERE show_id = $1", room.id).execute(&mut *tx).await?;
    }
    tx.commit().await?;
    app.rooms.serving.forget(&room.id).await;
    Ok(())
}

pub const TABLE: Table = Table {
    name: "queue_entries",
    export: Some("SELECT show_id, quantity, admitted_at FROM queue_entries WHERE user_id = $1"),
    erase: &["DELETE FROM queue_entries WHERE user_id = $1"],
    ..Table::NONE
};

pub const ENTRIES_OF_PAST_SHOWS: &str =
    "DELETE FROM queue_entries WHERE EXISTS (SELECT 1 FROM shows
    WHERE id = show_id AND (listed_until < $1 OR trip_state IN ('cancelled', 'removed')))";
pub const QUEUES_OF_PAST_SHOWS: &str = "DELETE FROM queues WHERE EXISTS (SELECT 1 FROM shows
    WHERE id = show_id AND (listed_until < $1 OR trip_state IN ('cancelled', 'removed')))
    AND NOT EXISTS (SELECT 1 FROM queue_entries e WHERE e.show_id = queues.show_id)";

pub async fn leave(store: &Store, room: &str, buyer: &str) -> Result<()> {
    let delete = "DELETE FROM queue_entries WHERE show_id || '' = $1 AND user_id = $2";
    sql!(delete, room, buyer).execute(&store.batched).await.map(drop)
}

/// Deletes the queue's row first, which waits for a batch of arrivals.
pub async fn delete(tx: &mut Transaction, room: &str) -> Result<()> {
    sql!("DELETE FROM queues WHERE show_id = $1", room).execute(&mut **tx).await?;
    let delete = sql!("DELETE FROM queue_entries WHERE show_id = $1", room);
    delete.execute(&mut **tx).await.map(drop)
}

/// The number of users in open queues. Users who left are counted until their turn has passed.
pub async fn depth(store: &Store) -> Result<i64> {
    let select = "SELECT CAST(COALESCE(SUM(last_ticket - admitted_through), 0) AS BIGINT)
        FROM queues WHERE last_ticket > admitted_through AND status = 'waiting'";
    sql!(select).count(&store.reader).await
}

pub async fn length(store: &Store, room: &str) -> Result<i64> {
    let select =
        "SELECT COALESCE(MAX(last_ticket - admitted_through), 0) FROM queues WHERE show_id = $1";
    sql!(select, room).count(&store.reader).await
}

/// The place of a signed position, without SQL. `None` once its turn has come.
pub async fn poll(app: &App, room: &str, buyer: &str, token: &str) -> Result<Option<QueuePlace>> {
    let invalid = || Error::invalid("position_token", "is not this user's in this queue");
    let ticket = verify(app, room, buyer, token).ok_or_else(invalid)?;
    let serving = app.rooms.serving.get(app, room).await?;
    // The number of a closed queue may predate its restart.
    let is_waiting = ticket > serving.now_serving && serving.status != QueueStatus::Closed;
    Ok(is_waiting.then(|| QueuePlace::waiting(app, room, buyer, ticket, serving)))
}

#[base::boxed]
pub async fn place(app: &App, room: &Room, buyer: &str) -> Result<QueuePlace> {
    static SELECT: LazyLock<Query> = LazyLock::new(|| {
        let lists = [
            List::of::<Entry>("queue_entries WHERE show_id || '' = $2 AND user_id = $3"),
            List::of::<Queue>(concat!("(", queues!("show_id = $2"), ") AS queue")),
        ];
        Query::new("SELECT 1", lists)
    });
    let select =
        SELECT.statement(app.store.is_sqlite).bind(&app.config.waiting_room.max_active.get());
    let mut lists: Lists = select.bind(&room.id).bind(&buyer).one(&app.store.reader).await?;
    let found = lists.take::<Entry>()?.pop().zip(lists.take::<Queue>()?.pop());
    let (entry, queue) = found.ok_or_else(|| Error::not_found("place in the queue"))?;
    let (status, turn) = match entry.admitted_at.zip(entry.expires_at) {
        _ if !room.has(queue.incarnation) => (QueueStatus::Closed, None),
        None => (queue.status, None),
        Some((_, until)) if until.has_passed() => (QueueStatus::Expired, None),
        Some((from, until)) => (QueueStatus::Admitted, Some(from..until)),
    };
    let Entry { ticket, expires_at, picker_token_id, .. } = entry;
    let serving = queue.serving(app, room.admit_per_minute);
    let waiting = QueuePlace::waiting(app, &room.id, buyer, ticket, serving);
    Ok(QueuePlace { status, turn, expires_at, picker_token_id, ..waiting })
}
