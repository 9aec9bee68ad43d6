//! The sample trips of `seatgrid dev`.

use client_sdk::layout::LayoutDocument;
use client_sdk::{Client, OpenTrip, TripView, pb};
use jiff::Timestamp;
use proto::ids::TripId;

use crate::base::failure::Failure;

const MINUTE_MS: u64 = 60_000;
const DAY_MS: u64 = 24 * 60 * MINUTE_MS;

pub(super) struct Sample {
    pub(super) id: &'static str,
    pub(super) title: &'static str,
    layout: &'static str,
    days_ahead: u64,
    /// Names, with times in minutes after midnight UTC.
    stops: &'static [(&'static str, u64)],
    /// Zone, base price and price per leg, in euro cents.
    pub(super) prices: &'static [(&'static str, u32, u32)],
    /// Set for a performance.
    pub(super) venue: Option<&'static str>,
    pub(super) waiting_room: bool,
}

const CONCERT: Sample = Sample {
    id: "concert-1",
    title: "Evening concert",
    layout: include_str!("../../../layouts/hall-1000.json"),
    days_ahead: 21,
    stops: &[("doors", 1170), ("end", 1320)],
    prices: &[
        ("Premium", 8900, 0),
        ("Stalls", 5900, 0),
        ("Balcony", 3900, 0),
        ("Standing", 2500, 0),
    ],
    venue: Some("City Hall"),
    waiting_room: false,
};

pub(super) const SAMPLES: [Sample; 5] = [
    Sample {
        id: "coach-101",
        title: "Coach 101 to the coast",
        layout: include_str!("../../../layouts/coach-50.json"),
        days_ahead: 7,
        stops: &[("Central", 510), ("Riverside", 585), ("Coast", 700)],
        prices: &[("Standard", 690, 600)],
        venue: None,
        waiting_room: false,
    },
    Sample {
        id: "express-20",
        title: "Double-decker express 20",
        layout: include_str!("../../../layouts/double-deck-coach.json"),
        days_ahead: 8,
        stops: &[("Central", 840), ("Airport", 885), ("Lakes", 1010)],
        prices: &[("Standard", 890, 700), ("Panorama", 1490, 700)],
        venue: None,
        waiting_room: false,
    },
    Sample {
        id: "night-7",
        title: "Night train 7",
        layout: include_str!("../../../layouts/night-train-sleeper.json"),
        days_ahead: 14,
        stops: &[
            ("North", 1265),
            ("Lakes", 1370),
            ("Forest", 1555),
            ("Hills", 1780),
            ("South", 1910),
        ],
        prices: &[("Sleeper", 7900, 1500), ("Couchette", 3900, 1000), ("Seat", 1500, 600)],
        venue: None,
        waiting_room: false,
    },
    CONCERT,
    Sample {
        id: "premiere-1",
        title: "Season premiere",
        days_ahead: 28,
        waiting_room: true,
        ..CONCERT
    },
];

/// Opens one upcoming trip per sample, and returns their ids in the order of the samples.
pub(super) async fn open(client: &Client) -> Result<Vec<TripId>, Failure> {
    let mut trips = Vec::new();
    for sample in &SAMPLES {
        trips.push(sample.upcoming_trip(client).await?);
    }
    Ok(trips)
}

impl Sample {
    /// A trip's times cannot change, so a departed sample is followed by `ID.2`, `ID.3` and so on.
    async fn upcoming_trip(&self, client: &Client) -> Result<TripId, Failure> {
        let now_ms = Timestamp::now().as_millisecond().unsigned_abs();
        let mut run = 1;
        loop {
            let id = if run == 1 { self.id.to_owned() } else { format!("{}.{run}", self.id) };
            let trip = TripId::new(&id).map_err(client_sdk::Error::from)?;
            match client.trip(&trip, TripView::default()).await {
                Ok(found) if found.title == self.title && found.stops[0].departure_ms > now_ms => {
                    return Ok(trip);
                }
                Ok(_) => run += 1,
                Err(error) if error.code() == pb::Code::TripNotFound => {
                    client.open_trip(self.request(&trip, now_ms)?).await?;
                    return Ok(trip);
                }
                Err(error) => return Err(error.into()),
            }
        }
    }

    fn request(&self, trip: &TripId, now_ms: u64) -> Result<OpenTrip, Failure> {
        let midnight_ms = (now_ms / DAY_MS + self.days_ahead) * DAY_MS;
        let stops = self.stops.iter().map(|&(name, minutes)| {
            let at_ms = midnight_ms + minutes * MINUTE_MS;
            pb::Stop {
                name: name.into(),
                arrival_ms: at_ms,
                departure_ms: at_ms,
                ..Default::default()
            }
        });
        let layout = LayoutDocument::parse(self.id, self.layout)?;
        Ok(OpenTrip::from_document(trip, &layout).title(self.title).stops(stops.collect()))
    }
}
