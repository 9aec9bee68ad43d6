//! Reads what a cart contains from the cluster: its holds, the names of their seats, and a digest.
//!
//! An update can rename seats and zones between two reads. So the holds, the token's terms and the
//! seats of a trip must all be read under the same `names_id`. A function returns `None` if they
//! were not, and the caller starts again. For example, a hold is read with seat 5A, and an update
//! then moves it to 7A and gives the name 5A to a dearer seat. Without the check, the cart would
//! show that seat's price.

use std::collections::BTreeMap;
use std::sync::Arc;

use base::error::Result;
use base::ids;
use base::store::columns::to_json;
use client_sdk::ids::TripId;
use client_sdk::pb;

use super::places::{CartHold, TripNames};
use super::spots::present_seats;
use super::tokens::Token;
use super::updates::mapping_to;
use crate::app::App;
use crate::inventory::names::NamesId;
use crate::inventory::seating::Directory;
use crate::inventory::views::id_text;

/// Whether the zones and labels of seats may come from the cache. Holds never do.
#[derive(Clone, Copy)]
pub(super) enum Layouts {
    /// They may, if the cached read has the trip's present `names_id`.
    Cached,
    Current,
}

pub(super) struct Contents {
    pub(super) holds: Vec<CartHold>,
    /// Covers everything that the buyer sees of the places. Empty if there are none.
    pub(super) digest: String,
    /// The version of each trip whose seats were read.
    pub(super) trip_versions: Vec<(String, u64)>,
}

impl Contents {
    /// `None` if a trip was deleted or updated during the read.
    pub(super) async fn read(
        app: &App,
        token: &mut Token,
        layouts: Layouts,
    ) -> Result<Option<Self>> {
        let Some(live) = read_holds(app, token).await? else { return Ok(None) };

        let mut by_trip = BTreeMap::<&str, Vec<&pb::GetHoldResponse>>::new();
        for hold in &live {
            by_trip.entry(&hold.trip_id).or_default().push(hold);
        }
        let mut names_by_trip = BTreeMap::new();
        let mut trip_versions = Vec::new();
        for (trip, holds) in by_trip {
            let found = match read_names(app, token, &holds, layouts).await {
                // The trip was deleted, so the next attempt finds no holds on it.
                Err(error) if error.status() == 404 => return Ok(None),
                found => found?,
            };
            let Some((names, seats_version)) = found else { return Ok(None) };
            names_by_trip.insert(trip.to_owned(), names);
            if let Some(version) = seats_version {
                trip_versions.push((trip.to_owned(), version));
            }
        }

        let mut holds = Vec::new();
        for hold in live {
            let names = &names_by_trip[&hold.trip_id];
            // The trip lacks a seat of the hold, so it was updated after the hold was read.
            let Some(hold) = CartHold::new(token, hold, names) else { return Ok(None) };
            holds.push(hold);
        }
        Ok(Some(Self { digest: digest(token, &holds), holds, trip_versions }))
    }
}

/// The holds, in the names that the token's terms have afterwards. A hold does not say which names
/// it has, so the trip must have the same ones before and after it is read.
async fn read_holds(app: &App, token: &mut Token) -> Result<Option<Vec<pb::GetHoldResponse>>> {
    // The first attempt compares with the names that the terms were written in. After an update it
    // fails, but translates the terms for the second one.
    for _ in 0..2 {
        let holds = token.holds(app).await?;
        let has_same_names = token.follow_updates(app, &holds).await?;
        if has_same_names {
            return Ok(Some(holds));
        }
    }
    Ok(None)
}

/// The names of the trip that `holds` are on, and the version of the seats if they were read.
async fn read_names(
    app: &App,
    token: &Token,
    holds: &[&pb::GetHoldResponse],
    layouts: Layouts,
) -> Result<Option<(TripNames, Option<u64>)>> {
    let id: TripId = holds[0].trip_id.parse()?;
    let read = match token.terms.trip(id.as_str()) {
        Some(_) => token.trip(id.as_str())?,
        // A late confirm can bring back a hold on a trip that new terms have left out.
        None => app.trips.current(&id).await?,
    };
    let seats = Vec::from_iter(holds.iter().flat_map(|hold| present_seats(hold)));
    // A hold of general admission names its own zone, so the seats need not be read.
    if seats.is_empty() && holds.iter().all(|hold| hold.ride.is_none()) {
        let names = TripNames { read, directory: Arc::default(), mappings: Vec::new() };
        return Ok(Some((names, None)));
    }

    let min_version = match layouts {
        // Another process must not return to an older layout from its cache.
        Layouts::Cached => version_seen(token, &id),
        Layouts::Current => u64::MAX,
    };
    let found = Directory::with_seats(app, &id, &read, &seats, min_version).await?;
    let Some((directory, version)) = found else { return Ok(None) };

    // A place keeps its id and ticket type through an update, so its stored position is translated.
    let mut mappings = Vec::new();
    for since in earlier_names(token, holds, NamesId::from_wire(read.names_id)) {
        let mapping = mapping_to(app, &id, Some(since), &read).await?;
        let Some(mapping) = mapping else { return Ok(None) };
        mappings.push((since, mapping));
    }
    Ok(Some((TripNames { read, directory, mappings }, Some(version))))
}

/// The version of the trip from which the cart's version was computed, or 0.
fn version_seen(token: &Token, id: &TripId) -> u64 {
    let seen = token.row.trip_versions.iter().find(|(trip, _)| trip == id.as_str());
    seen.map_or(0, |(_, version)| *version)
}

/// Each id other than `present` under which a place of `holds` was stored.
fn earlier_names(
    token: &Token,
    holds: &[&pb::GetHoldResponse],
    present: Option<NamesId>,
) -> Vec<NamesId> {
    let hold_ids = Vec::from_iter(holds.iter().filter_map(|hold| id_text(&hold.hold_id)));
    let mut earlier = Vec::new();
    for place in token.row.places.iter().filter(|place| hold_ids.contains(&place.hold_id)) {
        let Some(id) = place.position.names_id else { continue };
        let is_earlier = Some(id) != present;
        if is_earlier && !earlier.contains(&id) {
            earlier.push(id);
        }
    }
    earlier
}

fn digest(token: &Token, holds: &[CartHold]) -> String {
    let places = Vec::from_iter(holds.iter().flat_map(|hold| &hold.places));
    // That is the digest of a new token, so an empty cart needs no write.
    if places.is_empty() {
        return String::new();
    }
    let priced = to_json(&(places, token.terms.currency()));
    // A stored digest may leave out the stops' names. Its cart keeps the buyer's version.
    let without_stops = ids::hash(&priced);
    if without_stops == token.row.cart_digest {
        return without_stops;
    }
    let stops = to_json(&Vec::from_iter(holds.iter().map(|hold| &hold.stops)));
    ids::hash(priced + &stops)
}
