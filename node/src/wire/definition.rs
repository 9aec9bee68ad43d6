//! Converts a trip's definition to protobuf.

use actors::feed::Definition;
use actors::ids::SeatNo;
use actors::seat_map::{
    Change, ChangeKind, Channel, FareClass, LatePolicy, Layout, Progress, Rules, Stop, StopDetails,
    Suspension, TripDetails, TripPolicy, ZoneKind, ZoneMapping,
};
use proto::pb;

use super::geometry;

/// Larger layouts are sent in the feed only on request. This many seats take under 1 MiB.
const MAX_DEFAULT_LAYOUT_SEATS: usize = 10_000;

pub(super) fn of_change(
    new: Definition,
    change: &Change,
    large_layouts: bool,
) -> pb::TripDefinition {
    let has_layout = change.kind == ChangeKind::Opened || new.is_layout_replaced;
    let may_send = large_layouts || new.open.layout.seats().len() <= MAX_DEFAULT_LAYOUT_SEATS;
    pb::TripDefinition {
        progress: Some(progress(&Progress::of(&new.open, &new.details, change.at))),
        title: new.open.title.into(),
        stops: stops(&new.open.stops, &new.details),
        rules: Some(rules(&new.open.rules, new.policy)),
        layout: (has_layout && may_send).then(|| layout(&new.open.layout, large_layouts)),
        layout_omitted: has_layout && !may_send,
        stop_mapping: new.stop_mapping.iter().map(|stop| stop.map_or(-1, i32::from)).collect(),
        zone_mapping: zone_mapping(new.zone_mapping),
        channels: new.channels.iter().map(|spec| channel(spec, 0)).collect(),
        classes: new.classes.iter().map(fare_class).collect(),
        incarnation: new.opened_at.packed(),
        source: new.policy.source,
        suspensions: suspensions(&new.details),
        source_key: new.details.source_key,
    }
}

pub(super) fn suspensions(details: &TripDetails) -> Vec<pb::Suspension> {
    let convert = |Suspension { owner, reason, stops }| pb::Suspension { owner, reason, stops };
    details.suspensions.iter().cloned().map(convert).collect()
}

pub(super) fn stops(stops: &[Stop], details: &TripDetails) -> Vec<pb::Stop> {
    let stop = |(index, stop): (usize, &Stop)| {
        let StopDetails {
            id, station, platform, expected_arrival_ms, expected_departure_ms, ..
        } = details.stop(index).clone();
        pb::Stop {
            name: stop.name.to_string(),
            arrival_ms: stop.arrives_at.map_or(0, |at| at.as_unix_ms()),
            departure_ms: stop.departs_at.map_or(0, |at| at.as_unix_ms()),
            no_boarding: !stop.boarding,
            no_alighting: !stop.alighting,
            id,
            station,
            platform,
            expected_arrival_ms,
            expected_departure_ms,
        }
    };
    stops.iter().enumerate().map(stop).collect()
}

pub(super) fn progress(progress: &Progress) -> pb::TripProgress {
    pb::TripProgress {
        departed_stops: progress.departed_stops.into(),
        left_at_ms: progress.left_at.iter().map(|at| at.as_unix_ms()).collect(),
        corrected: progress.is_corrected,
    }
}

pub(super) fn rules(rules: &Rules, policy: TripPolicy) -> pb::SaleRules {
    let late = match rules.late {
        LatePolicy::Refuse => pb::LatePolicy::Refuse,
        LatePolicy::Reacquire => pb::LatePolicy::Reacquire,
    };
    pb::SaleRules {
        sale_opens_at_ms: rules.sale_opens_at.map_or(0, |at| at.as_unix_ms()),
        sale_closes_at_ms: rules.sale_closes_at.map_or(0, |at| at.as_unix_ms()),
        max_seats_per_buyer: rules.max_seats_per_buyer,
        max_seats_per_hold: rules.max_seats_per_hold,
        min_hold_ttl_ms: rules.ttl_min_ms,
        default_hold_ttl_ms: rules.ttl_default_ms,
        max_hold_ttl_ms: rules.ttl_max_ms,
        max_payment_window_ms: rules.payment_window_ms,
        hold_cap_ms: rules.hold_cap_ms,
        late: late.into(),
        close_at_departure: policy.close_at_departure,
        close_offset_ms: policy.close_offset_ms,
        entitlements: policy.entitlements,
        companion_needs_accessible: policy.companion_needs_accessible,
        archive_after_ms: policy.archive_after_ms,
        whole_units: policy.whole_units,
        no_single_gaps: policy.no_single_gaps,
    }
}

pub(super) fn channel(spec: &Channel, used: u32) -> pb::Channel {
    let Channel { name, seats, zone, quota, release_at_ms, .. } = spec.clone();
    pb::Channel { name, seats, zone, quota, release_at_ms, used }
}

/// Converts everything but the counts.
pub(super) fn fare_class(class: &FareClass) -> pb::FareClass {
    let FareClass {
        name, zone, limit, leg_limits, rank, nested, opens_at_ms, closes_at_ms, ..
    } = class.clone();
    let leg_limits = leg_limits.into_iter().map(|(leg, limit)| pb::LegLimit { leg, limit });
    pb::FareClass {
        name,
        zone,
        limit,
        leg_limits: leg_limits.collect(),
        rank,
        nested,
        opens_at_ms,
        closes_at_ms,
        used: 0,
        available: 0,
        closed: class.closed,
        closed_legs: class.closed_legs.clone(),
    }
}

pub(super) fn zone_mapping(zones: ZoneMapping) -> Vec<pb::ZoneMapping> {
    zones.into_iter().map(|(old_zone, new_zone)| pb::ZoneMapping { old_zone, new_zone }).collect()
}

/// Layouts from requests number their seats in row order, so the numbers need not be sent.
fn layout(layout: &Layout, with_geometry: bool) -> pb::Layout {
    let zones = layout.zones().iter().map(|zone| pb::Zone {
        name: zone.name.to_string(),
        general_admission_capacity: match zone.kind {
            ZoneKind::Numbered => None,
            ZoneKind::GeneralAdmission { capacity } => Some(capacity),
        },
    });
    let spec = |seat: SeatNo| &layout.seats()[seat.index()];
    let place = |seat: SeatNo| pb::Place {
        seat: spec(seat).name.to_string(),
        zone: spec(seat).zone.get().into(),
        attributes: spec(seat).attributes.bits(),
        rank: layout.ranks().get(seat.index()).map_or(0, |&rank| rank.into()),
        unit: layout.units().get(seat.index()).copied().unwrap_or(0),
    };
    let rows = layout.rows().iter().map(|row| pb::Row {
        deck: row.iter().flatten().next().map_or(0, |&seat| spec(seat).deck.into()),
        places: row.iter().map(|seat| seat.map(place).unwrap_or_default()).collect(),
    });
    let geometry = with_geometry.then(|| geometry::of(layout)).flatten();
    pb::Layout { zones: zones.collect(), rows: rows.collect(), geometry, ..Default::default() }
}
