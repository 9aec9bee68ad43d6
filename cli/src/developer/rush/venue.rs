//! The show that is sold: rows of numbered seats in up to four price zones.

use std::time::Duration;

use client_sdk::ids::TripId;
use client_sdk::layout::Layout;
use client_sdk::{Client, OpenTrip, pb};
use edge::{Offer, Price};
use jiff::Timestamp;
use serde_json::json;

use crate::base::failure::Failure;
use crate::base::value;

const ROW_SEATS: u32 = 50;
const ZONES: [&str; 4] = ["Front", "Stalls", "Circle", "Gallery"];
const HOUR_MS: u64 = 3_600_000;

pub(super) async fn open(
    client: &Client,
    seats: u32,
    hold_ttl: Option<Duration>,
) -> Result<TripId, Failure> {
    let id = format!("rush-{:08x}", rand::random::<u32>());
    let trip = TripId::new(&id).map_err(client_sdk::Error::from)?;
    let stops = [("doors", 48), ("end", 51)].map(|(name, hours)| {
        let at_ms = value::unix_ms(Timestamp::now()) + hours * HOUR_MS;
        pb::Stop { name: name.into(), arrival_ms: at_ms, departure_ms: at_ms, ..Default::default() }
    });
    let mut request = OpenTrip::new(&trip, &layout(seats)?).title("Rush rehearsal");
    if let Some(ttl_ms) = hold_ttl.map(|it| it.as_millis() as u64) {
        // The shop's own settings are clamped to these.
        request.rules.min_hold_ttl_ms = ttl_ms;
        request.rules.max_hold_ttl_ms = ttl_ms;
        request.rules.max_payment_window_ms = ttl_ms;
    }
    client.open_trip(request.stops(stops.into())).await?;
    Ok(trip)
}

pub(super) fn offer() -> Result<Offer, Failure> {
    let prices = vec![Price::new(None, 4500, 0), Price::new(Some(ZONES[0]), 8900, 0)];
    Ok(Offer::new("EUR", prices, true)?.time_zone("UTC")?)
}

fn layout(seats: u32) -> Result<Layout, Failure> {
    let count = seats.div_ceil(ROW_SEATS);
    let zones = &ZONES[..ZONES.len().min(count as usize)];
    let rows = (0..count).map(|row| {
        let places = (seats - row * ROW_SEATS).min(ROW_SEATS);
        let zone = zones[row as usize * zones.len() / count as usize];
        json!({"row": row + 1, "pattern": format!("1..{places}"), "zone": zone})
    });
    let layout = json!({
        "name": "Arena",
        "seat_name": "{row}-{place}",
        "zones": Vec::from_iter(zones.iter().map(|name| json!({"name": name}))),
        "rows": Vec::from_iter(rows),
    });
    Ok(Layout::parse("arena", &layout.to_string())?)
}
