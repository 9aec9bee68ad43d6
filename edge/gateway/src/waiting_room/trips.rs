//! The room in front of a trip's picker tokens. An admitted position is good for one token.

use base::error::{Code, Error, Result};
use base::store::{Transaction, sql};
use base::tenant;
use client_sdk::ids::TripId;
use client_sdk::pb;
use futures::future::BoxFuture;

use super::Room;
use super::admission::{self, Sale, Stock};
use super::queue::{self, Entry};
use super::serving::{Queue, queues};
use crate::app::App;
use crate::inventory::cache::{Audience, Detail, ReadQuery};
use crate::inventory::seating::has_departed;

/// Bounds the signatures that one request can have verified. A token has no more trips.
const MAX_POSITIONS: usize = 16;

struct Picker(App);

impl Sale for Picker {
    fn is_of_trips(&self) -> bool {
        true
    }

    /// A token that has ended will hold nothing more.
    fn reservations(&self) -> &'static str {
        "(SELECT COUNT(*) FROM picker_tokens t WHERE t.id = picker_token_id
            AND (t.holds <> '[]' OR t.ended = 1))"
    }

    fn stock<'a>(&'a self, queue: &'a Queue) -> BoxFuture<'a, Result<Stock>> {
        Box::pin(async move {
            let Some(id) = &queue.trip_id else { return Ok(Stock::CLOSED) };
            let free = |trip: &pb::GetTripResponse| trip.totals.unwrap_or_default().free;
            let departed = |trip: &pb::GetTripResponse, stop: u16| has_departed(trip, stop.into());
            let stock = Stock::of_trip(&self.0, id, queue.incarnation, free, departed).await?;
            Ok(Stock { admit_per_minute: queue.admit_per_minute, ..stock })
        })
    }
}

pub(super) async fn admit(app: App) -> Result<()> {
    admission::run(&app, &Picker(app.clone())).await
}

pub(super) async fn find(app: &App, trip: &TripId) -> Result<Option<Queue>> {
    let select = sql!(queues!("trip_id = $2"), app.config.waiting_room.max_active.get(), trip);
    select.optional(&app.store.reader).await
}

pub(super) async fn get(app: &App, trip: &TripId) -> Result<Queue> {
    find(app, trip).await?.ok_or_else(|| Error::not_found("waiting room"))
}

/// Reads the trip anew if the cache has another incarnation than the queue.
pub(super) async fn room(app: &App, trip: &TripId, queue: &Queue) -> Result<Room> {
    let cached = app.trips.get(trip, ReadQuery::default(), Detail::Totals, Audience::Public);
    let mut incarnation = Some(cached.await?.trip.incarnation.cast_signed());
    if incarnation != queue.incarnation {
        incarnation = Some(app.trips.current(trip).await?.incarnation.cast_signed());
    }
    Ok(Room {
        id: queue.show_id.clone(),
        tenant_id: tenant::of_trip(trip).to_owned(),
        incarnation,
        admit_per_minute: queue.admit_per_minute,
        opens_on_arrival: false,
    })
}

/// What is stored of a buyer id, which may be personal data.
pub(super) fn buyer_key(app: &App, buyer_id: &str) -> String {
    app.store.vault.index(&format!("waiting buyer {buyer_id}"))
}

/// A genuine position that a picker token is about to use up.
pub(crate) struct Position {
    trip: TripId,
    room: String,
    buyer: String,
    ticket: i64,
}

impl Position {
    /// Finds the buyer's position among `tokens`, which are separated by commas. `None` if the trip
    /// has no room.
    pub(crate) async fn find(
        app: &App,
        trip: TripId,
        buyer_id: &str,
        tokens: &str,
    ) -> Result<Option<Self>> {
        let Some(queue) = find(app, &trip).await? else { return Ok(None) };
        let room = room(app, &trip, &queue).await?;
        let buyer = buyer_key(app, buyer_id);
        let mut tokens = tokens.split(',').take(MAX_POSITIONS);
        let ticket = tokens.find_map(|token| queue::verify(app, &room.id, &buyer, token.trim()));
        let Some(ticket) = ticket else {
            let message = "send this buyer's position_token as Queue-Token; join the queue first";
            return Err(refusal(&trip, "missing", message));
        };
        if !room.has(queue.incarnation) {
            return Err(refusal(&trip, "expired", "the trip was opened again; join again"));
        }
        Ok(Some(Self { trip, room: room.id, buyer, ticket }))
    }

    /// Fails unless it is the position's turn and no other token has used it.
    pub(crate) async fn redeem(&self, tx: &mut Transaction, token: &str) -> Result<()> {
        let update = "UPDATE queue_entries SET picker_token_id = COALESCE(picker_token_id, $3)
            WHERE show_id || '' = $1 AND user_id = $2 RETURNING *";
        let entry = sql!(update, self.room, self.buyer, token).optional::<Entry>(&mut **tx).await?;
        let refuse = |reason, message| refusal(&self.trip, reason, message);
        match entry.filter(|entry| entry.ticket == self.ticket) {
            Some(Entry { picker_token_id: Some(other), .. }) if other != token => {
                let used = refuse("used", "the position has been used; renew its picker token");
                Err(used.detail("picker_token_id", other))
            }
            Some(Entry { expires_at: None, .. }) => {
                Err(refuse("waiting", "it is not this position's turn yet"))
            }
            Some(Entry { expires_at: Some(until), .. }) if !until.has_passed() => Ok(()),
            _ => Err(refuse("expired", "the position has expired or was given up; join again")),
        }
    }
}

fn refusal(trip: &TripId, reason: &str, message: &str) -> Error {
    let error = Code::QUEUE_REQUIRED.error(format!("{trip} has a waiting room: {message}"));
    error.detail("trip_id", trip.as_str()).detail("reason", reason)
}
