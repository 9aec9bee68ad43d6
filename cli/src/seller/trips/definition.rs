//! Output form of the definition of an opened or updated trip.

use std::collections::BTreeMap;

use client_sdk::{attribute_names, layout_seats, pb};
use serde::Serialize;

use super::sale_state::RulesView;
use super::timetable::StopView;
use crate::base::value::{non_zero, seat_state_text};
use crate::seller::inventory::channel::ChannelView;
use crate::seller::inventory::class::ClassView;

/// See `TripDefinition` in `feed.proto`.
#[derive(Debug, Serialize)]
pub(crate) struct DefinitionView {
    title: String,
    incarnation: u64,
    source_key: String,
    timetable: Vec<StopView>,
    rules: RulesView,
    sale_opens_at_ms: Option<u64>,
    sale_closes_at_ms: Option<u64>,
    layout: Option<LayoutView>,
    stop_mapping: Vec<Option<u32>>,
    zone_mapping: BTreeMap<String, String>,
    allocations: Vec<ChannelView>,
    classes: Vec<ClassView>,
}

#[derive(Debug, Serialize)]
struct LayoutView {
    zones: Vec<ZoneView>,
    seats: Vec<SeatView>,
}

#[derive(Debug, Serialize)]
struct ZoneView {
    zone: String,
    /// Set for general admission.
    capacity: Option<u32>,
}

#[derive(Debug, Serialize)]
pub(crate) struct SeatView {
    number: u32,
    name: String,
    zone: String,
    state: String,
    deck: u32,
    row: Option<u32>,
    place: u32,
    rank: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    unit: Option<u32>,
    attributes: Vec<&'static str>,
}

impl From<pb::SeatInfo> for SeatView {
    fn from(seat: pb::SeatInfo) -> Self {
        let state = seat_state_text(seat.state());
        let attributes = attribute_names(seat.attributes);
        let pb::SeatInfo { number, name, zone, deck, row, place, rank, unit, .. } = seat;
        let unit = (unit > 0).then_some(unit);
        Self { number, name, zone, state, deck, row, place, rank, unit, attributes }
    }
}

impl From<pb::TripDefinition> for DefinitionView {
    fn from(trip: pb::TripDefinition) -> Self {
        let zone = |zone: pb::Zone| ZoneView {
            zone: zone.name,
            capacity: zone.general_admission_capacity,
        };
        let rules = trip.rules.unwrap_or_default();
        Self {
            title: trip.title,
            incarnation: trip.incarnation,
            source_key: trip.source_key,
            timetable: trip.stops.iter().map(StopView::from).collect(),
            rules: rules.into(),
            sale_opens_at_ms: non_zero(rules.sale_opens_at_ms),
            sale_closes_at_ms: non_zero(rules.sale_closes_at_ms),
            layout: trip.layout.map(|layout| LayoutView {
                seats: layout_seats(&layout).into_iter().map(SeatView::from).collect(),
                zones: layout.zones.into_iter().map(zone).collect(),
            }),
            stop_mapping: trip.stop_mapping.into_iter().map(|new| new.try_into().ok()).collect(),
            zone_mapping: zone_names(trip.zone_mapping),
            allocations: trip.channels.into_iter().map(ChannelView::from).collect(),
            classes: trip.classes.into_iter().map(ClassView::from).collect(),
        }
    }
}

/// New zone names by old name.
pub(crate) fn zone_names(mapping: Vec<pb::ZoneMapping>) -> BTreeMap<String, String> {
    mapping.into_iter().map(|zone| (zone.old_zone, zone.new_zone)).collect()
}
