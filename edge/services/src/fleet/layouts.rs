//! The seating plans of vehicles.

use base::error::{Error, Result};
use base::validate;
use client_sdk::layout::{Attribute, Layout, LayoutDocument, ZoneKind};
use gateway::inventory::open::{LayoutText, parse_layout};
use gateway::inventory::seating::PlanDocument;
use identity::orgs::Org;
use serde::Serialize;
use tokio::task::spawn_blocking;
use utoipa::ToSchema;

use super::buses::Bus;
use crate::app::App;

/// Fits the longest trains and the largest ferries.
const MAX_PLACES: u32 = 10_000;

/// A stored layout, which stays readable after a change of the plan.
pub(super) async fn parse(bus: &Bus) -> Result<LayoutDocument> {
    let text = bus.layout.clone();
    let places = u64::from(bus.capacity);
    let zones = bus.zones.clone();
    let parsed = spawn_blocking(move || LayoutDocument::parse_stored(&text, places, &zones)).await;
    parsed.map_err(Error::internal)?.map_err(Error::internal)
}

/// A layout from a request, within the limits of the plan and of a vehicle.
pub(super) async fn parse_new(app: &App, org: &Org, text: LayoutText) -> Result<LayoutDocument> {
    let file = parse_layout(app, Some(org), "file", text).await?;
    if capacity(&file.layout) > MAX_PLACES {
        return Err(Error::invalid("layout", format!("a vehicle has at most {MAX_PLACES} places")));
    }
    Ok(file)
}

pub(super) fn capacity(layout: &Layout) -> u32 {
    let places = layout.seat_count() as u64 + layout.general_admission_capacity();
    places.try_into().unwrap_or(u32::MAX)
}

/// A drawing with two seats on each side of the aisle.
pub(super) fn standard_coach(seats: u32) -> Result<String> {
    let seats = validate::number("capacity", seats, 1..=200)?;
    let mut text = format!("name: Coach {seats}\nzone: Standard\nderive: window aisle\n\n");
    for row in 0..seats.div_ceil(4) {
        let seat = |place: u32, letter| {
            if row * 4 + place < seats { format!("{}{letter}", row + 1) } else { "_".into() }
        };
        text += &format!("{} {} _ {} {}\n", seat(0, 'A'), seat(1, 'B'), seat(2, 'C'), seat(3, 'D'));
    }
    Ok(text)
}

#[derive(Serialize, ToSchema)]
pub(super) struct SeatingPlan {
    name: String,
    capacity: u32,
    zones: Vec<PlanZone>,
    rows: Vec<PlanRow>,
    /// The same seats with their positions, for the seat picker.
    document: PlanDocument,
}

#[derive(Serialize, ToSchema)]
struct PlanZone {
    name: String,
    general_admission: bool,
    capacity: u32,
}

#[derive(Serialize, ToSchema)]
struct PlanRow {
    deck: String,
    /// Null is an aisle or a gap.
    places: Vec<Option<PlanSeat>>,
}

#[derive(Serialize, ToSchema)]
struct PlanSeat {
    name: String,
    /// An index into the zones.
    zone: u16,
    attributes: Vec<&'static str>,
}

impl From<LayoutDocument> for SeatingPlan {
    fn from(file: LayoutDocument) -> Self {
        let document = PlanDocument::of_file(&file);
        let layout = file.layout;
        let mut seats = vec![0; layout.zones.len()];
        layout.seats().for_each(|seat| seats[usize::from(seat.zone)] += 1);
        let capacity = capacity(&layout);
        let zones = layout.zones.into_iter().zip(seats).map(|(zone, seats)| PlanZone {
            general_admission: zone.kind != ZoneKind::Numbered,
            capacity: match zone.kind {
                ZoneKind::Numbered => seats,
                ZoneKind::GeneralAdmission { capacity } => capacity,
            },
            name: zone.name,
        });
        let seat = |seat: client_sdk::layout::Seat| PlanSeat {
            attributes: seat.attributes.iter().map(Attribute::name).collect(),
            zone: seat.zone,
            name: seat.name,
        };
        let rows = layout.rows.into_iter().map(|row| PlanRow {
            deck: row.deck,
            places: row.places.into_iter().map(|place| place.map(seat)).collect(),
        });
        Self { name: layout.name, capacity, zones: zones.collect(), rows: rows.collect(), document }
    }
}
