//! Sections that are renamed, inserted or removed.

use prost::Message as _;
use proto::ids::{SeatNo, ZoneNo};
use proto::pb;

use super::seat_identity::renamed_seats;
use crate::seat_map::model::{
    Attributes, Geometry, Layout, LayoutSpec, SeatSpec, ZoneKind, ZoneSpec,
};

const NORTH: &str = "Grand balcony on the northern side";
const SOUTH: &str = "Grand balcony on the southern side";
const WEST: &str = "Grand balcony on the western side";

/// A section of one row: the start of its seat names, its label, its seats and its zone.
type Row = (&'static str, &'static str, u32, u16);

fn layout(rows: &[Row]) -> Layout {
    let zone = |name: &str| ZoneSpec { name: name.into(), kind: ZoneKind::Numbered };
    let zones = vec![zone("First"), zone("Second")];
    let mut spec = LayoutSpec { zones, ..LayoutSpec::default() };
    let mut geometry = pb::Geometry::default();
    let fixed = [("X", "X", 1, 0), ("Y", "Y", 1, 1)];
    for (deck, &(prefix, label, seats, zone)) in (0..).zip(rows.iter().chain(&fixed)) {
        let first = spec.seats.len() as u32;
        spec.rows.push((first..first + seats).map(|seat| Some(SeatNo::new(seat))).collect());
        geometry.sections.push(pb::Section { label: label.into(), outline: Vec::new() });
        geometry.row_labels.push("A".into());
        for number in 1..=seats {
            let name = format!("{prefix}-A-{number}").into();
            let zone = ZoneNo::new(zone);
            spec.seats.push(SeatSpec { name, zone, deck, attributes: Attributes::default() });
            geometry.seat_labels.push(number.to_string());
        }
    }
    let geometry = Geometry::new(geometry.encode_to_vec().into()).ok();
    Layout::new(spec).unwrap().with_geometry(geometry)
}

fn renamed(old: &[Row], new: &[Row]) -> String {
    let old = layout(old);
    let new = layout(new);
    let pairs = renamed_seats(&old, &new).into_iter().map(|(from, to)| {
        let to = to.map_or("gone", |to| &new.seats()[to.index()].name);
        format!("{} {to}", old.seats()[from.index()].name)
    });
    Vec::from_iter(pairs).join(", ")
}

#[test]
fn positional_names_follow_their_section() {
    let old = [("S1", NORTH, 1, 0), ("S2", SOUTH, 1, 0)];
    let inserted = [("S1", WEST, 1, 0), ("S2", NORTH, 1, 0), ("S3", SOUTH, 1, 1)];
    assert_eq!(renamed(&old, &inserted), "S1-A-1 S2-A-1, S2-A-1 S3-A-1");
    assert_eq!(renamed(&old, &[("S1", SOUTH, 1, 0)]), "S1-A-1 gone, S2-A-1 S1-A-1");
    assert_eq!(renamed(&old, &[("S1", WEST, 1, 0), old[1]]), "");
}

#[test]
fn a_renamed_section_is_found_by_its_seats() {
    let old = [("Left", "Left", 1, 0), ("Right", "Right", 1, 0)];
    let both = [("Box", "Box", 2, 0), ("West", "West", 1, 0), ("East", "East", 1, 0)];
    assert_eq!(renamed(&old, &both), "Left-A-1 West-A-1, Right-A-1 East-A-1");
    assert_eq!(renamed(&old, &[("West", "West", 3, 0), old[1]]), "Left-A-1 West-A-1");
}

#[test]
fn other_names_outweigh_labels() {
    let old = [("S1", "Left", 1, 0), ("S2", "Right", 1, 0)];
    assert_eq!(renamed(&old, &[("S1", "Right", 1, 0), ("S2", "Left", 1, 0)]), "");
}

#[test]
fn an_ambiguous_section_or_one_in_another_zone_is_not_matched() {
    let old = [("5", "Coach 5", 2, 0)];
    assert_eq!(renamed(&old, &[("6", "Coach 6", 2, 0), ("7", "Coach 7", 2, 0)]), "");
    assert_eq!(renamed(&old, &[("05", "Coach 5", 2, 1)]), "");
}
