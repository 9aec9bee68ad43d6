//! The definition that the feed stores with the opening and with each update of a trip.

use crate::ids::LogPosition;
use crate::seat_map::codec::{self, Layouts, Resolver};
use crate::seat_map::{
    ChangeDetail, Channel, FareClass, Open, SeatMap, TripDetails, TripPolicy, ZoneMapping,
};

/// A trip after it was opened or updated.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Definition {
    /// Its title, stops, layout and rules.
    pub open: Open,
    /// Its further rules.
    pub policy: TripPolicy,
    /// The identity of its stops.
    pub details: TripDetails,
    /// Where it was opened.
    pub opened_at: LogPosition,
    /// Whether an update has replaced the layout.
    pub is_layout_replaced: bool,
    /// The new index of each old stop; `None` if it was removed. Empty if all keep their index.
    pub stop_mapping: Vec<Option<u16>>,
    /// The zones that got another name.
    pub zone_mapping: ZoneMapping,
    /// The channels that were set. One without places was removed.
    pub channels: Vec<Channel>,
    /// All fare classes.
    pub classes: Vec<FareClass>,
}

/// The layout is stored by digest. A shard keeps every layout.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct StoredDefinition {
    #[prost(bytes = "vec", tag = "1")]
    open: Vec<u8>,
    #[prost(message, required, tag = "2")]
    policy: TripPolicy,
    #[prost(message, required, tag = "3")]
    details: TripDetails,
    #[prost(uint64, tag = "4")]
    opened_at: u64,
    #[prost(message, repeated, tag = "5")]
    channels: Vec<Channel>,
    #[prost(message, repeated, tag = "6")]
    classes: Vec<FareClass>,
}

impl StoredDefinition {
    pub(super) fn of(map: &SeatMap, channels: Vec<Channel>) -> Self {
        Self {
            open: codec::to_bytes(|out| codec::put_open(out, map.trip(), Layouts::ByDigest)),
            policy: map.policy(),
            details: map.trip_details().clone(),
            opened_at: map.opened_at().packed(),
            channels,
            classes: map.class_specs(),
        }
    }

    pub(super) fn load(self, detail: ChangeDetail, layouts: Resolver<'_>) -> Option<Definition> {
        let open = codec::from_bytes(&self.open, |reader| codec::get_open(reader, layouts)).ok()?;
        let (is_layout_replaced, mut stop_mapping, zone_mapping) = detail
            .replaced
            .map(|old| (old.open.layout != open.layout, old.stops, old.zones))
            .unwrap_or_default();
        if (0..).zip(&stop_mapping).all(|(old, new)| *new == Some(old)) {
            stop_mapping.clear();
        }
        Some(Definition {
            open,
            policy: self.policy,
            details: self.details,
            opened_at: LogPosition::from_packed(self.opened_at),
            is_layout_replaced,
            stop_mapping,
            zone_mapping,
            channels: self.channels,
            classes: self.classes,
        })
    }
}
