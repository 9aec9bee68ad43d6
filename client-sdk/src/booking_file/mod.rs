//! Reads a file of bookings for [`Client::load_bookings`](crate::Client::load_bookings).
//!
//! The file has JSON lines, or it is a manifest in JSON or CSV. `docs/booking/migrating.md`
//! describes the fields. Any error refuses the whole file, so that no booking is left out unnoticed.
//! A booking that a manifest describes correctly, but that no load can make, has an obstacle.

mod json;
mod sheet;
#[cfg(test)]
mod tests;

use aws_lc_rs::digest::{SHA256, digest};
use bytes::Bytes;
use proto::ids::{HoldId, TripId};
use proto::pb;

/// One booking of a file.
#[derive(Clone, Debug, PartialEq)]
pub struct Entry {
    /// Its line, or its number in a manifest in JSON. Counted from 1.
    pub number: usize,
    /// Its trip.
    pub trip: TripId,
    /// Its id, which `booking` has too.
    pub id: HoldId,
    /// The booking has been cancelled, so the trip must not have it.
    pub is_cancelled: bool,
    /// Why it cannot be loaded. `booking` then has no places, and the caller must report it.
    pub obstacle: Option<&'static str>,
    /// What to load.
    pub booking: pb::BookingToLoad,
}

/// Reads all bookings. `default_trip` is for those that name none.
///
/// # Errors
/// The message names the line and the cause.
pub fn read(bytes: &[u8], default_trip: Option<&TripId>) -> Result<Vec<Entry>, String> {
    let text = text_encoding::decode(bytes);
    let text = text.ok_or("it is not a text file; save it as JSON lines or CSV")?;
    let entries = match text.trim_start().chars().next() {
        None => Vec::new(),
        Some('{') => json::read(&text, default_trip)?,
        Some('[') => return Err("it is a JSON array; write one booking on each line".to_owned()),
        Some(_) => sheet::read(&text, default_trip)?,
    };
    Ok(entries)
}

/// A booking must not go to another trip than the one that the caller has named.
fn trip_of(named: &str, default_trip: Option<&TripId>) -> Result<TripId, String> {
    match default_trip {
        Some(trip) if named.is_empty() || named == trip.as_str() => Ok(trip.clone()),
        Some(trip) => Err(format!("the booking is for the trip {named:?}, not for {trip}")),
        None if named.is_empty() => Err("the booking names no trip; pass --trip".to_owned()),
        None => TripId::new(named).map_err(|error| format!("trip: {error}")),
    }
}

fn parse_id(text: &str) -> Result<HoldId, String> {
    text.parse().map_err(|_| format!("the id {text:?} is not a UUID; give other ids as `key`"))
}

/// The id that `idFromKey` and `id_from_key` of the other SDKs give: a UUIDv8 of the key's SHA-256.
fn id_from_key(key: &str) -> HoldId {
    let hash = digest(&SHA256, key.as_bytes());
    let bytes = *hash.as_ref().first_chunk().expect("SHA-256 has 32 bytes");
    let uuid = uuid::Builder::from_custom_bytes(bytes).into_uuid();
    HoldId::from_slice(uuid.as_bytes()).expect("the version bits are not zero")
}

fn id_bytes(id: HoldId) -> Bytes {
    Bytes::copy_from_slice(id.as_bytes())
}

/// Its seat names belong to a vehicle that the trip no longer has.
const FORMER_PLACES: &str = "it has places of an earlier vehicle, which cannot be loaded";

/// A load books the same number of places on every leg, so it would invent some or drop a part of
/// the ride.
const IRREGULAR_PLACES: &str = "it is displaced, or its party has different places from leg to \
    leg, which cannot be loaded; give it places in a JSON line";
