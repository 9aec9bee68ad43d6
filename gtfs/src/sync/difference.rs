//! Describes how a trip on sale differs from the feed.

use client_sdk::{OpenTrip, pb};
use unicode_normalization::UnicodeNormalization as _;

/// A name without differences in encoding, such as no-break spaces or decomposed accents.
pub(super) fn normalized(name: &str) -> String {
    name.nfkc().collect()
}

/// Keeps the names on sale where the feed only encodes them differently.
pub(super) fn keep_equivalent_names(current: &pb::GetTripResponse, wanted: &mut OpenTrip) {
    let old = || current.stops.iter().map(|stop| &stop.name).chain([&current.title]);
    for new in wanted.stops.iter_mut().map(|stop| &mut stop.name).chain([&mut wanted.title]) {
        if !old().any(|old| old == new)
            && let Some(old) = old().find(|old| normalized(old) == normalized(new))
        {
            new.clone_from(old);
        }
    }
}

/// Lists the changes to the title, stops and rules.
pub(super) fn describe(current: &pb::GetTripResponse, wanted: &OpenTrip) -> Vec<String> {
    let mut changes = Vec::new();
    if current.title != wanted.title {
        changes.push(format!("title: {} (was {})", wanted.title, current.title));
    }
    let removed = |stop: &pb::Stop| format!("{}: stop removed", stop.name);
    let mut rest = current.stops.as_slice();
    for new in &wanted.stops {
        let Some(at) = rest.iter().position(|old| old.name == new.name) else {
            changes.push(format!("{}: stop added", new.name));
            continue;
        };
        changes.extend(rest[..at].iter().map(removed));
        describe_stop(&rest[at], new, &mut changes);
        rest = &rest[at + 1..];
    }
    changes.extend(rest.iter().map(removed));
    if current.rules != Some(wanted.rules) {
        changes.push("sale rules differ from the options given".into());
    }
    changes
}

fn describe_stop(old: &pb::Stop, new: &pb::Stop, changes: &mut Vec<String>) {
    if old == new {
        return;
    }
    let time = |ms: u64| match jiff::Timestamp::from_millisecond(ms.cast_signed()) {
        _ if ms == 0 => "none".to_owned(),
        Ok(time) => format!("{time:.0}"),
        Err(_) => format!("{ms} ms"),
    };
    let access = |banned| if banned { "not allowed" } else { "allowed" }.to_owned();
    for (what, [before, after]) in [
        ("arrival", [old.arrival_ms, new.arrival_ms].map(time)),
        ("departure", [old.departure_ms, new.departure_ms].map(time)),
        ("boarding", [old.no_boarding, new.no_boarding].map(access)),
        ("alighting", [old.no_alighting, new.no_alighting].map(access)),
    ] {
        if before != after {
            changes.push(format!("{}: {what} {after} (was {before})", new.name));
        }
    }
}

/// Whether a trip, read with its seats, sells the places of `layout`.
pub(super) fn has_layout(trip: &pb::GetTripResponse, layout: &pb::Layout) -> bool {
    let places = layout.rows.iter().flat_map(|row| &row.places);
    let wanted = places
        .filter(|place| !place.seat.is_empty())
        .map(|place| (&place.seat, &layout.zones[place.zone as usize].name, place.attributes));
    let standing = trip.zones.iter().filter(|zone| zone.general_admission);
    let capacities = standing.map(|zone| zone.totals.unwrap_or_default().capacity);
    trip.seats.iter().map(|seat| (&seat.name, &seat.zone, seat.attributes)).eq(wanted)
        && capacities.eq(layout.zones.iter().filter_map(|zone| zone.general_admission_capacity))
}
