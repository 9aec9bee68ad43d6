//! Describes how a trip on sale differs from the feed.

use std::borrow::Cow;
use std::collections::HashSet;

use client_sdk::{OpenTrip, pb};
use unicode_normalization::UnicodeNormalization as _;

use super::classes;
use super::source_key::SourceKey;
use super::stops::StopMatch;

/// A name without differences in encoding, such as decomposed accents, or in spacing. One space
/// stays between two numbers.
pub(super) fn normalized(name: &str) -> String {
    let mut joined = String::with_capacity(name.len());
    for word in composed(name).split_whitespace() {
        if joined.ends_with(char::is_numeric) && word.starts_with(char::is_numeric) {
            joined.push(' ');
        }
        joined.push_str(word);
    }
    joined
}

pub(super) fn composed(name: &str) -> Cow<'_, str> {
    if name.is_ascii() { name.into() } else { name.nfkc().collect() }
}

/// Keeps the names on sale where the feed only encodes or spaces them differently.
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
pub(super) fn describe(
    current: &pb::GetTripResponse,
    wanted: &OpenTrip,
    stops: &StopMatch,
) -> Vec<String> {
    let mut changes = Vec::new();
    if current.title != wanted.title {
        changes.push(format!("title: {} (was {})", wanted.title, current.title));
    }
    let removed = |stop: &pb::Stop| format!("{}: stop removed", stop.name);
    let mut next = 0;
    for (new, at) in wanted.stops.iter().zip(stops.indexes.iter().copied()) {
        let Some(at) = at else {
            changes.push(format!("{}: stop added", new.name));
            continue;
        };
        changes.extend(current.stops[next..at].iter().map(removed));
        describe_stop(&current.stops[at], new, &mut changes);
        next = at + 1;
    }
    changes.extend(current.stops[next..].iter().map(removed));
    if classes::are_pending(current.rules) {
        changes.push("not on sale yet: an import stopped before it set the fare classes".into());
    } else if current.rules != Some(wanted.rules) {
        changes.push("sale rules differ from the options given".into());
    }
    changes
}

/// Lists the changes to the ids that the feed gives the trip.
pub(super) fn describe_key(current: &pb::GetTripResponse, key: &SourceKey) -> Vec<String> {
    let old = SourceKey::of(current);
    let trip = old.as_ref().map_or(&current.trip_id, |old| &old.trip);
    let mut changes = Vec::from_iter(old.is_none().then(|| "stop ids added".to_owned()));
    if *trip != key.trip {
        changes.push(format!("id in the feed: {} (was {trip})", key.trip));
    } else if let Some(old) = old.filter(|old| old.withdrawn || old.route != key.route) {
        changes.push(if old.withdrawn { "runs again" } else { "route id changed" }.into());
    }
    changes
}

/// Names a change that only concerns what the trip stores about the feed.
pub(super) fn describe_stored(current: &pb::GetTripResponse, key: &SourceKey) -> Option<String> {
    let old = SourceKey::of(current)?;
    if old.schedule != key.schedule {
        return Some("the feed now has the trip's times".into());
    }
    // A key that gains a baseline has room for fewer of the same locations.
    let is_only_shorter = !key.stops.is_empty() && old.stops.starts_with(&key.stops);
    if old.stops == key.stops || is_only_shorter {
        return None;
    }
    Some("stop codes and coordinates updated".into())
}

pub(super) fn time(ms: u64) -> String {
    match jiff::Timestamp::from_millisecond(ms.cast_signed()) {
        _ if ms == 0 => "none".to_owned(),
        Ok(time) => format!("{time:.0}"),
        Err(_) => format!("{ms} ms"),
    }
}

pub(super) fn or_none(text: &str) -> String {
    if text.is_empty() { "none" } else { text }.to_owned()
}

pub(super) fn access(is_banned: bool) -> String {
    if is_banned { "not allowed" } else { "allowed" }.to_owned()
}

fn describe_stop(old: &pb::Stop, new: &pb::Stop, changes: &mut Vec<String>) {
    if old == new {
        return;
    }
    let text = |text: &String| or_none(text);
    for (what, [before, after]) in [
        ("name", [&old.name, &new.name].map(text)),
        ("arrival", [old.arrival_ms, new.arrival_ms].map(time)),
        ("departure", [old.departure_ms, new.departure_ms].map(time)),
        ("expected arrival", [old.expected_arrival_ms, new.expected_arrival_ms].map(time)),
        ("expected departure", [old.expected_departure_ms, new.expected_departure_ms].map(time)),
        ("platform", [&old.platform, &new.platform].map(text)),
        ("boarding", [old.no_boarding, new.no_boarding].map(access)),
        ("alighting", [old.no_alighting, new.no_alighting].map(access)),
    ] {
        if before != after {
            changes.push(format!("{}: {what} {after} (was {before})", new.name));
        }
    }
    for (what, before, after) in [("id", &old.id, &new.id), ("station", &old.station, &new.station)]
    {
        if before != after && !old.id.is_empty() {
            changes.push(format!("{}: {what} {} (was {})", new.name, text(after), text(before)));
        }
    }
}

/// Everything about a seat that affects its sale.
#[derive(PartialEq, Eq)]
pub(super) struct Seat<'a> {
    pub(super) name: &'a str,
    pub(super) zone: &'a str,
    pub(super) attributes: u32,
    pub(super) unit: u32,
    pub(super) row: u32,
    /// Counts gaps, so it tells which seats are adjacent.
    pub(super) place: u32,
    pub(super) deck: u32,
    pub(super) rank: u32,
}

pub(super) fn seats(layout: &pb::Layout) -> impl Iterator<Item = Seat<'_>> {
    layout.rows.iter().zip(0..).flat_map(move |(row, row_index)| {
        let seats = row.places.iter().zip(0..).filter(|(it, _)| !it.seat.is_empty());
        seats.map(move |(it, place)| Seat {
            name: &it.seat,
            // The cluster refuses a layout with an unknown zone.
            zone: layout.zones.get(it.zone as usize).map_or("", |zone| zone.name.as_str()),
            attributes: it.attributes,
            unit: it.unit,
            row: row_index,
            place,
            deck: row.deck,
            rank: it.rank,
        })
    })
}

/// Whether a trip, read with its seats, sells a place that `layout` lacks.
pub(super) fn exceeds_layout(trip: &pb::GetTripResponse, layout: &pb::Layout) -> bool {
    let known: HashSet<_> = seats(layout).map(|seat| (seat.name, seat.zone)).collect();
    let lacks_seat = trip.seats.iter().any(|it| !known.contains(&(&*it.name, &*it.zone)));
    let mut standing = trip.zones.iter().filter(|zone| zone.general_admission);
    let lacks_room = standing.any(|zone| {
        let new = layout.zones.iter().find(|it| it.name == zone.zone);
        let capacity = new.and_then(|it| it.general_admission_capacity).unwrap_or(0);
        capacity < zone.totals.unwrap_or_default().capacity
    });
    lacks_seat || lacks_room
}

/// Whether a trip, read with its seats, sells the places of `layout`.
pub(super) fn has_layout(trip: &pb::GetTripResponse, layout: &pb::Layout) -> bool {
    let has_ranks = seats(layout).any(|seat| seat.rank != 0);
    let mut shapes = layout.geometry.iter().flat_map(|geometry| &geometry.shapes);
    // The cluster then derives the ranks from the stage.
    let ignores_ranks = !has_ranks && shapes.any(|shape| shape.kind() == pb::ShapeKind::Stage);
    let on_sale = trip.seats.iter().map(|it| Seat {
        name: &it.name,
        zone: &it.zone,
        attributes: it.attributes,
        unit: it.unit,
        row: it.row.unwrap_or_default(),
        place: it.place,
        deck: it.deck,
        rank: if ignores_ranks { 0 } else { it.rank },
    });
    let standing = trip.zones.iter().filter(|zone| zone.general_admission);
    let capacities = standing.map(|zone| zone.totals.unwrap_or_default().capacity);
    on_sale.eq(seats(layout))
        && capacities.eq(layout.zones.iter().filter_map(|zone| zone.general_admission_capacity))
}
