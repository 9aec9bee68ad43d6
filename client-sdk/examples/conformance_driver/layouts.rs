//! The layout of a request, from its rows or from a file.

use seatgrid_client_sdk::layout::{LayoutDocument, Row};
use seatgrid_client_sdk::pb;
use serde_json::{Value, json};

use crate::protocol::{Request, Result};

pub(crate) fn of(request: &Request) -> Result<pb::Layout> {
    match &request.layout_file {
        Some(path) => Ok(LayoutDocument::read(path)?.to_wire()),
        None => Ok(from_rows(request)),
    }
}

pub(crate) fn read(request: &Request) -> Result<Value> {
    let document = LayoutDocument::read(request.layout_file.as_deref().unwrap_or_default())?;
    let seats = |row: &Row| Vec::from_iter(row.places.iter().flatten().map(|it| it.name.clone()));
    Ok(json!({
        "name": document.layout.name,
        "zones": Vec::from_iter(document.layout.zones.iter().map(|zone| &zone.name)),
        "rows": Vec::from_iter(document.layout.rows.iter().map(seats)),
        "warnings": document.warnings,
    }))
}

fn from_rows(request: &Request) -> pb::Layout {
    let zone = |name: &str, general_admission_capacity| pb::Zone {
        name: name.to_owned(),
        general_admission_capacity,
    };
    let mut zones = vec![zone("Standard", None)];
    zones.extend(request.standing.map(|capacity| zone("Standing", Some(capacity))));
    let unit = |seat: &String| {
        (1..)
            .zip(&request.units)
            .find(|(_, seats)| seats.contains(seat))
            .map_or(0, |(unit, _)| unit)
    };
    let place =
        |seat: &String| pb::Place { seat: seat.clone(), unit: unit(seat), ..Default::default() };
    let row = |seats: &Vec<String>| pb::Row { deck: 0, places: seats.iter().map(place).collect() };
    pb::Layout { zones, rows: request.rows.iter().map(row).collect(), ..Default::default() }
}
