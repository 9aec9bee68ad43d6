//! Opens and books the trips on which calls are timed.

use std::io;

use bytes::Bytes;
use client_sdk::ids::{BuyerId, TripId};
use client_sdk::layout::LayoutDocument;
use client_sdk::{Client, Hold, OpenTrip, new_hold_id, pb};
use futures::future::try_join_all;
use serde_json::{Value, json};

use super::caller::{check, untimed};

/// Midnight of the day on which the timetables begin, as [`time_text`] writes it.
const START_MS: u64 = 4_070_908_800_000;
const MINUTES_PER_LEG: u64 = 20;

const SECTION_SEATS: u32 = 500;
const BOOKINGS_PER_CALL: usize = 1_000;

/// A vehicle or hall, and its number of stops.
pub(super) struct Shape {
    layout: pb::Layout,
    pub(super) seats: Vec<String>,
    pub(super) stops: u64,
}

impl Shape {
    pub(super) fn coach() -> Self {
        Self::new(json!({"rows": {"from": 1, "to": 13, "pattern": "ABCD"}}), 4)
    }

    pub(super) fn train() -> Self {
        Self::new(json!({"rows": {"from": 1, "to": 101, "pattern": "ABCD"}}), 15)
    }

    pub(super) fn arena(seats: u32) -> Self {
        let section = |number: u32| {
            let at = [number % 20, number / 20].map(|step| step * 1_500);
            let rows = json!({"from": 1, "to": 20, "pattern": "1..25"});
            json!({"name": 100 + number, "at": at, "rows": rows})
        };
        let sections = Vec::from_iter((0..seats.div_ceil(SECTION_SEATS)).map(section));
        Self::new(json!({"seat_name": "{section}-{row}-{place}", "sections": sections}), 2)
    }

    fn new(mut file: Value, stops: u64) -> Self {
        file["name"] = "Bench".into();
        file["zones"] = json!([{"name": "Standard"}]);
        let document = LayoutDocument::parse("bench.json", &file.to_string());
        let layout = document.expect("the generated layout is valid").to_wire();
        let seats = client_sdk::layout_seats(&layout).into_iter().map(|seat| seat.name).collect();
        Self { layout, seats, stops }
    }

    /// Opens a trip that leaves its first stop in this minute.
    pub(super) async fn open(&self, client: &Client, trip: &TripId, minute: u64) -> io::Result<()> {
        let stop = |index: u64| {
            let time = time_ms(minute + index * MINUTES_PER_LEG);
            pb::Stop {
                name: stop_name(index),
                arrival_ms: time,
                departure_ms: time,
                ..Default::default()
            }
        };
        let stops = (0..self.stops).map(stop).collect();
        let request = OpenTrip::with_wire_layout(trip, self.layout.clone()).stops(stops);
        untimed(client.open_trip(request)).await.map(drop)
    }
}

pub(super) fn trip_id(text: &str) -> TripId {
    TripId::new(text).expect("the generated trip id is valid")
}

pub(super) fn buyer_id(text: &str) -> BuyerId {
    BuyerId::new(text).expect("the generated buyer id is valid")
}

pub(super) fn stop_name(index: u64) -> String {
    format!("S{index}")
}

pub(super) fn time_ms(minute: u64) -> u64 {
    START_MS + minute * 60_000
}

/// The time of a minute of the first hour.
pub(super) fn time_text(minute: u64) -> String {
    format!("2099-01-01T00:{minute:02}:00Z")
}

/// A booking of one seat for the whole trip.
pub(super) fn booking(seat: &str, buyer_id: String, reference: String) -> pb::BookingToLoad {
    let hold_id = Bytes::copy_from_slice(new_hold_id().as_bytes());
    let seats = vec![seat.to_owned()];
    pb::BookingToLoad { hold_id, buyer_id, reference, seats, ..Default::default() }
}

pub(super) async fn book(
    client: &Client,
    trip: &TripId,
    bookings: &[pb::BookingToLoad],
) -> io::Result<()> {
    for bookings in bookings.chunks(BOOKINGS_PER_CALL) {
        let request = pb::LoadBookingsRequest {
            trip_id: trip.to_string(),
            bookings: bookings.to_vec(),
            ..Default::default()
        };
        match untimed(client.load_bookings(request)).await {
            Ok(response) => {
                let loaded = response.results.iter().filter(|it| it.problem.is_none()).count();
                check("load bookings", loaded as u64, bookings.len() as u64)?;
            }
            // A baseline of 0.5.0 lacks that call. After any other error these fail too.
            Err(_) => drop(try_join_all(bookings.iter().map(|it| sell(client, trip, it))).await?),
        }
    }
    Ok(())
}

async fn sell(client: &Client, trip: &TripId, booking: &pb::BookingToLoad) -> io::Result<()> {
    let hold = Hold::seats(trip, &booking.seats).buyer(buyer_id(&booking.buyer_id));
    let held = untimed(client.hold(hold.reference(&booking.reference))).await?;
    untimed(client.confirm(&held)).await.map(drop)
}
