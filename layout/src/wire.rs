//! Converts layouts to protobuf.

use std::collections::HashMap;

use proto::pb;
use proto::pb::SeatAttribute;

use crate::{Attribute, Attributes, Layout, ZoneKind};

/// Converts a layout to protobuf. Decks are numbered in order of first appearance.
///
/// [`crate::LayoutDocument::to_wire`] also includes the geometry of a file.
#[must_use]
pub fn wire_layout(layout: &Layout) -> pb::Layout {
    let zones = layout.zones.iter().map(|zone| pb::Zone {
        name: zone.name.clone(),
        general_admission_capacity: match zone.kind {
            ZoneKind::Numbered => None,
            ZoneKind::GeneralAdmission { capacity } => Some(capacity),
        },
    });
    let mut decks: HashMap<&str, u32> = HashMap::new();
    let rows = layout.rows.iter().map(|row| {
        let next = u32::try_from(decks.len()).unwrap_or(u32::MAX);
        let deck = *decks.entry(&row.deck).or_insert(next);
        let places = row.places.iter().map(|place| match place {
            None => pb::Place::default(),
            Some(seat) => pb::Place {
                seat: seat.name.clone(),
                zone: seat.zone.into(),
                attributes: attribute_bits(seat.attributes),
                rank: seat.rank().into(),
                unit: seat.unit(),
            },
        });
        pb::Row { deck, places: places.collect() }
    });
    let rows = rows.collect();
    pb::Layout { name: layout.name.clone(), zones: zones.collect(), rows, ..Default::default() }
}

/// The seats of a layout, all free, with the numbers that the nodes give them.
#[must_use]
pub fn layout_seats(layout: &pb::Layout) -> Vec<pb::SeatInfo> {
    let mut seats = Vec::new();
    for (row, pb::Row { deck, places }) in (0..).zip(&layout.rows) {
        for (place, seat) in (0..).zip(places).filter(|(_, place)| !place.seat.is_empty()) {
            let zone = layout.zones.get(seat.zone as usize);
            seats.push(pb::SeatInfo {
                number: seats.len() as u32,
                name: seat.seat.clone(),
                zone: zone.map(|zone| zone.name.clone()).unwrap_or_default(),
                attributes: seat.attributes,
                row: Some(row),
                place,
                deck: *deck,
                rank: seat.rank,
                unit: seat.unit,
                state: pb::SeatState::Free.into(),
            });
        }
    }
    seats
}

/// The names that layout files use for the attributes in a bitmask.
#[must_use]
pub fn attribute_names(bits: u32) -> Vec<&'static str> {
    let is_set = |one: &Attribute| bits & attribute_bits([*one].into_iter().collect()) != 0;
    Attribute::ALL.into_iter().filter(is_set).map(Attribute::name).collect()
}

/// Converts attributes to the bitmask used by the gRPC API.
#[must_use]
pub fn attribute_bits(attributes: Attributes) -> u32 {
    attributes.iter().map(|attribute| 1 << (wire_attribute(attribute) as u32 - 1)).sum()
}

/// The two enums are numbered independently, so variants are mapped by name.
fn wire_attribute(attribute: Attribute) -> SeatAttribute {
    match attribute {
        Attribute::Window => SeatAttribute::Window,
        Attribute::Aisle => SeatAttribute::Aisle,
        Attribute::Table => SeatAttribute::Table,
        Attribute::Accessible => SeatAttribute::Accessible,
        Attribute::Companion => SeatAttribute::Companion,
        Attribute::WomenOnly => SeatAttribute::WomenOnly,
        Attribute::BerthLower => SeatAttribute::BerthLower,
        Attribute::BerthMiddle => SeatAttribute::BerthMiddle,
        Attribute::BerthUpper => SeatAttribute::BerthUpper,
        Attribute::Quiet => SeatAttribute::Quiet,
        Attribute::Power => SeatAttribute::Power,
        Attribute::ExtraLegroom => SeatAttribute::Legroom,
        Attribute::LimitedView => SeatAttribute::RestrictedView,
        Attribute::Forward => SeatAttribute::Forward,
        Attribute::Family => SeatAttribute::Family,
        Attribute::Backward => SeatAttribute::Backward,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_decks_and_aisles_arrive_as_they_were_drawn() {
        let layout = Layout::parse(
            "coach.json",
            r#"{"name": "Coach", "zones": [{"name": "Standard"}],
                "rows": {"from": 1, "to": 2, "pattern": "AB_C"}}"#,
        )
        .unwrap();
        let wire = wire_layout(&layout);
        assert_eq!((wire.name.as_str(), wire.zones.len(), wire.rows.len()), ("Coach", 1, 2));
        let names: Vec<&str> = wire.rows[1].places.iter().map(|p| p.seat.as_str()).collect();
        assert_eq!(names, ["2A", "2B", "", "2C"]);
    }

    #[test]
    fn each_attribute_has_its_own_bit() {
        let all: Attributes = Attribute::ALL.into_iter().collect();
        assert_eq!(attribute_bits(all).count_ones() as usize, Attribute::ALL.len());
        let lower = Attributes::from_iter([Attribute::BerthLower]);
        assert_eq!(attribute_bits(lower), 1 << (SeatAttribute::BerthLower as u32 - 1));
    }
}
