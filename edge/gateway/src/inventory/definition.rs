//! The definition of an opened or updated trip as JSON.

use std::collections::BTreeMap;

use client_sdk::{layout_seats, pb};
use serde::Serialize;
use utoipa::ToSchema;

use super::classes::ClassDefinition;
use super::progress::TripProgress;
use super::views::{Channel, Rules, Seat, Stop, Suspension, non_empty};

/// Owners keep their seat names. Their stops and general-admission zones follow the mappings.
#[derive(Serialize, ToSchema)]
pub(crate) struct TripDefinition {
    title: String,
    incarnation: u64,
    source_key: Option<String>,
    stops: Vec<Stop>,
    /// At the time of the change.
    progress: Option<TripProgress>,
    rules: Rules,
    /// Absent if nothing is off sale.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    suspensions: Vec<Suspension>,
    /// Null if it is unchanged or omitted.
    layout: Option<TripLayout>,
    /// There is a new layout, but it is too large for a sink's message.
    layout_omitted: bool,
    /// The new index of each old stop, or null if it was removed. If empty, all keep their index.
    stop_mapping: Vec<Option<u32>>,
    /// New zone names by old name.
    zone_mapping: BTreeMap<String, String>,
    /// The channels that were created or replaced. One without seats and zone was removed.
    channels: Vec<Channel>,
    /// All fare classes.
    classes: Vec<ClassDefinition>,
}

impl TripDefinition {
    pub(crate) fn omit_layout(&mut self) {
        self.layout_omitted |= self.layout.take().is_some();
    }
}

impl From<pb::TripDefinition> for TripDefinition {
    fn from(trip: pb::TripDefinition) -> Self {
        Self {
            title: trip.title,
            incarnation: trip.incarnation,
            source_key: non_empty(&trip.source_key),
            stops: trip.stops.iter().map(Stop::from).collect(),
            progress: trip.progress.as_ref().map(Into::into),
            suspensions: trip.suspensions.iter().map(Suspension::from).collect(),
            rules: trip.rules.unwrap_or_default().into(),
            layout: trip.layout.map(TripLayout::from),
            layout_omitted: trip.layout_omitted,
            stop_mapping: trip.stop_mapping.into_iter().map(|new| new.try_into().ok()).collect(),
            zone_mapping: zone_names(trip.zone_mapping),
            channels: trip.channels.iter().map(Channel::from).collect(),
            classes: trip.classes.iter().map(ClassDefinition::from).collect(),
        }
    }
}

pub(super) fn zone_names(mapping: Vec<pb::ZoneMapping>) -> BTreeMap<String, String> {
    mapping.into_iter().map(|zone| (zone.old_zone, zone.new_zone)).collect()
}

#[derive(Serialize, ToSchema)]
struct TripLayout {
    zones: Vec<TripLayoutZone>,
    /// As in the seat map of an empty trip.
    seats: Vec<Seat>,
}

#[derive(Serialize, ToSchema)]
struct TripLayoutZone {
    name: String,
    /// Null if the zone has numbered seats.
    capacity: Option<u32>,
}

impl From<pb::Layout> for TripLayout {
    fn from(layout: pb::Layout) -> Self {
        let seats = layout_seats(&layout).iter().map(Seat::from).collect();
        let zone = |zone: pb::Zone| TripLayoutZone {
            name: zone.name,
            capacity: zone.general_admission_capacity,
        };
        Self { zones: layout.zones.into_iter().map(zone).collect(), seats }
    }
}
