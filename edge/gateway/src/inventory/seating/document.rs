//! A plan as JSON. Rows and seats are stored by column, which compresses well.

use client_sdk::attribute_names;
use client_sdk::layout::{Attribute, LayoutDocument};
use client_sdk::plan::{Plan, Seat};
use serde::Serialize;
use utoipa::ToSchema;

/// Everything needed to draw a layout. Lengths are hundredths of a plan unit; y grows downwards.
#[derive(Serialize, ToSchema)]
pub struct PlanDocument {
    seat_size: u32,
    /// The smallest x and y, then the greatest.
    bounds: Vec<i32>,
    zones: Vec<DocumentZone>,
    sections: Vec<PlanSection>,
    shapes: Vec<PlanShape>,
    /// The meaning of each bit of a seat's attributes, from the lowest.
    attribute_names: Vec<&'static str>,
    rows: PlanRows,
    seats: PlanSeats,
    /// In the preview of a seat list: the columns and cells that are not used or may be misread.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

#[derive(Serialize, ToSchema)]
struct DocumentZone {
    name: String,
    color: Option<String>,
    /// Set for general admission only.
    capacity: Option<u32>,
}

#[derive(Serialize, ToSchema)]
struct PlanSection {
    label: String,
    /// A polygon as x, y pairs.
    outline: Vec<i32>,
}

#[derive(Serialize, ToSchema)]
struct PlanShape {
    /// `area`, `stage`, `table`, `standing` or `text`.
    kind: &'static str,
    /// A polygon as x, y pairs, or one point for a text.
    points: Vec<i32>,
    label: String,
    color: Option<String>,
    /// For a standing area: the index of its zone.
    zone: Option<usize>,
}

/// One element per row. Each row has the next `count` seats.
#[derive(Default, Serialize, ToSchema)]
struct PlanRows {
    section: Vec<usize>,
    label: Vec<String>,
    count: Vec<usize>,
    /// What the names of the row's seats start with.
    prefix: Vec<String>,
}

/// One element per seat.
#[derive(Default, Serialize, ToSchema)]
struct PlanSeats {
    /// Without the row's `prefix`.
    name: Vec<String>,
    /// Empty for a seat that is shown by its name.
    label: Vec<String>,
    /// Position in the row, counting aisles.
    place: Vec<u32>,
    zone: Vec<usize>,
    attributes: Vec<u32>,
    /// Seats with the same number, unless it is 0, form a unit.
    unit: Vec<u32>,
    /// Second differences: the running sum of the running sum gives the coordinates.
    x: Vec<i64>,
    /// Likewise.
    y: Vec<i64>,
}

impl PlanDocument {
    pub fn of_file(file: &LayoutDocument) -> Self {
        Self { warnings: file.warnings.clone(), ..Self::new(&file.plan()) }
    }

    pub fn new(plan: &Plan) -> Self {
        let zones = plan.zones.iter().map(|zone| DocumentZone {
            name: zone.name.clone(),
            color: zone.color.clone(),
            capacity: zone.capacity,
        });
        let sections = plan.sections.iter().map(|section| PlanSection {
            label: section.label.clone(),
            outline: section.outline.concat(),
        });
        let shapes = plan.shapes.iter().map(|shape| PlanShape {
            kind: shape.kind_name(),
            points: shape.points.concat(),
            label: shape.label.clone(),
            color: shape.color.clone(),
            zone: shape.zone,
        });
        let (rows, seats) = columns(plan);
        let bits = 0..Attribute::NAMES.len();
        Self {
            seat_size: plan.seat_size,
            bounds: plan.bounds.into(),
            zones: zones.collect(),
            sections: sections.collect(),
            shapes: shapes.collect(),
            attribute_names: bits.flat_map(|bit| attribute_names(1 << bit)).collect(),
            rows,
            seats,
            warnings: Vec::new(),
        }
    }
}

fn columns(plan: &Plan) -> (PlanRows, PlanSeats) {
    let mut rows = PlanRows::default();
    let mut seats = PlanSeats::default();
    for row in &plan.rows {
        let members = &plan.seats[row.seats.clone()];
        let prefix = common_prefix(members);
        rows.section.push(row.section);
        rows.label.push(row.label.clone());
        rows.count.push(members.len());
        rows.prefix.push(prefix.to_owned());
        for seat in members {
            seats.name.push(seat.name[prefix.len()..].to_owned());
            seats.label.push(seat.label.clone());
            seats.place.push(seat.place);
            seats.zone.push(seat.zone);
            seats.attributes.push(seat.attributes);
            seats.unit.push(seat.unit);
        }
    }
    seats.x = differences(differences(plan.seats.iter().map(|seat| seat.x.into()))).collect();
    seats.y = differences(differences(plan.seats.iter().map(|seat| seat.y.into()))).collect();
    (rows, seats)
}

/// Taken twice, they are close to 0 also along a curved row, and compress to less than half.
fn differences(values: impl Iterator<Item = i64>) -> impl Iterator<Item = i64> {
    values.scan(0, |previous, value| Some(value - std::mem::replace(previous, value)))
}

fn common_prefix(seats: &[Seat]) -> &str {
    let names = seats.iter().map(|seat| seat.name.as_str());
    let shared = names.reduce(|prefix, name| {
        let equal = prefix.chars().zip(name.chars()).take_while(|(a, b)| a == b);
        &prefix[..equal.map(|(a, _)| a.len_utf8()).sum::<usize>()]
    });
    shared.unwrap_or_default()
}
