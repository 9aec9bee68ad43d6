//! Holds the places of a journey or a season ticket, on all trips or none.

use std::collections::BTreeSet;

use base::error::{Error, Result};
use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb::bundle_part::Hold;
use client_sdk::pb::pipeline_command::Command;
use client_sdk::{HoldBundle, HoldSeason, Outcome, pb};
use futures::future::try_join_all;

use super::items::{Item, Quote, in_trip};
use super::reserve::Grant;
use super::surplus;
use crate::app::App;
use crate::catalog::names;
use crate::ids::HoldIds;
use crate::orders::bookings::{self, Booking};

/// A bundle has several trips, each once.
pub(super) fn is_possible(trips: &[TripId]) -> bool {
    trips.len() >= 2 && BTreeSet::from_iter(trips).len() == trips.len()
}

/// Also returns whether an earlier request made the bundle, so that it may have ended.
#[base::boxed]
pub(super) async fn hold(
    app: &App,
    user: &str,
    ids: HoldIds,
    items: &[Item],
    quotes: Vec<Quote>,
) -> Result<(Vec<Booking>, bool)> {
    let mut parts = Vec::new();
    for (position, (item, quote)) in items.iter().zip(&quotes).enumerate() {
        let command = item.command(app, user, ids.bundle(), quote);
        parts.push(part(command.map_err(|error| in_trip(error, position, items.len()))?)?);
    }
    let held =
        send(app, ids.bundle(), items, parts).await.map_err(|error| with_position(error, items))?;
    let mut bookings = Vec::new();
    for ((item, quote), part) in items.iter().zip(quotes).zip(held.value.parts) {
        let quote = item.granted(app, quote, &part.fare_class).await?;
        // The fares are in the order in which the buyer named the seats.
        let named = &item.request.seats;
        let grant = Grant {
            id: ids.order().booking(bookings.len()),
            fence: part.fence,
            seats: if named.is_empty() { part.seats } else { named.clone() },
            segments: Vec::new(),
            expires_at_ms: held.value.expires_at_ms,
        };
        let booking = grant.into_booking(&app.config, user, item, quote);
        let journey_id = Some(ids.order());
        let hold_id = Some(ids.bundle());
        bookings.push(Booking { journey_id, hold_id, ..booking });
    }
    if bookings.len() != items.len() {
        return Err(Error::internal("the bundle lacks parts"));
    }
    if items[0].season.is_some() {
        Box::pin(keep_if_names_stayed(app, items, &bookings[0])).await?;
    }
    Ok((bookings, held.replayed || held.superseded))
}

/// The cluster grants a season's hold while any of its dates has the `if_names`. Each date was
/// priced by its own show, so each is compared afterwards.
async fn keep_if_names_stayed(app: &App, items: &[Item], first: &Booking) -> Result<()> {
    let checks = Vec::from_iter(items.iter().map(|item| names::ensure_current(app, &item.show)));
    let checked = try_join_all(checks).await.map(drop);
    if checked.as_ref().is_err_and(names::is_changed) {
        // A stored order keeps its holds.
        if bookings::exists(&app.store.reader, first.id).await? {
            return Ok(());
        }
        surplus::try_release(app, items, first).await?;
    }
    checked
}

async fn send(
    app: &App,
    id: HoldId,
    items: &[Item],
    mut parts: Vec<Hold>,
) -> Result<Outcome<pb::Bundle>> {
    let trips = trips(items);
    let wrap = |hold| pb::BundlePart { hold: Some(hold) };
    let Some(date) = &items[0].season else {
        let hold = HoldBundle::with_wire_parts(parts.into_iter().map(wrap).collect());
        return app.cluster.call_on_all(&trips, |client| client.send(hold.id(id))).await;
    };
    let mut places = parts.swap_remove(0);
    match &mut places {
        Hold::Seats(hold) => hold.legs = None,
        Hold::Best(hold) => hold.legs = None,
        Hold::Quantity(hold) => hold.legs = None,
    }
    let hold = HoldSeason::with_wire_places(date.season.name(), wrap(places));
    let hold = hold.id(id).trips(trips.clone());
    date.season.call(app, &trips, |client| client.send(hold.clone())).await
}

pub(super) fn trips(items: &[Item]) -> Vec<TripId> {
    items.iter().map(|item| item.show.trip_id.clone()).collect()
}

pub(super) fn part(command: Command) -> Result<Hold> {
    match command {
        Command::Hold(hold) => Ok(Hold::Seats(hold)),
        Command::HoldBest(hold) => Ok(Hold::Best(hold)),
        Command::HoldQuantity(hold) => Ok(Hold::Quantity(hold)),
        _ => Err(Error::internal("the command is not a hold")),
    }
}

/// The cluster names the trip that refused by its id.
fn with_position(error: Error, items: &[Item]) -> Error {
    let trip = error.details.get("trip_id").and_then(|trip| trip.as_str());
    match items.iter().position(|item| Some(item.show.trip_id.as_str()) == trip) {
        Some(position) => in_trip(error, position, items.len()),
        None => error,
    }
}
