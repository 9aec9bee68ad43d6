//! Describes what a change does to bookings and allocations.
//!
//! No description depends on the consent that is given, so one dry run serves for either consent.

use std::collections::HashMap;

use client_sdk::pb::{self, HoldState};

use super::difference::time;
use super::{AffectedBooking, has_passed};

/// The blocks and unreleased channels that would end with a trip.
pub(super) fn allocations(trip: &pb::GetTripResponse) -> Vec<String> {
    let channels = trip
        .channels
        .iter()
        .filter(|it| it.release_at_ms == 0 || !has_passed(it.release_at_ms.cast_signed()));
    let channels = channels.map(|it| loss(&it.name, it.quota.max(it.seats.len() as u32), 0));
    let mut losses = Vec::from_iter(channels);
    let blocked = trip.totals.unwrap_or_default().blocked;
    if blocked > 0 {
        losses.push(loss("", blocked, 0));
    }
    losses
}

/// What an update takes away besides bookings.
pub(super) fn losses(preview: &pb::PreviewUpdateResponse) -> impl Iterator<Item = String> {
    let classes = preview.classes.iter().filter(|it| it.needs_force).flat_map(|it| &it.old_class);
    let units = preview.units.iter().filter(|it| it.needs_force).flat_map(|it| &it.hold);
    let parties = preview.waitlist.iter().filter(|it| it.needs_force).map(|it| {
        format!("waiting party of {} (buyer {:?}): {}", it.quantity, it.buyer_id, it.drop_reason)
    });
    let allocations = preview.allocations.iter().filter_map(shrunk);
    allocations
        .chain(classes.map(|it| format!("limits of class {}: lost", it.name)))
        .chain(units.map(|it| format!("party in {}: loses its own unit", it.seats.join(" "))))
        .chain(parties)
}

fn shrunk(change: &pb::AllocationChange) -> Option<String> {
    if change.new_places >= change.places {
        return None;
    }
    Some(loss(&change.channel, change.places, change.new_places))
}

fn loss(channel: &str, before: u32, after: u32) -> String {
    match channel {
        "" => format!("blocked places: {after} (was {before})"),
        name => format!("places of channel {name}: {after} (was {before})"),
    }
}

/// A hold or booking of a trip that is cancelled.
pub(super) fn cancelled(hold: pb::GetHoldResponse, progress: &pb::TripProgress) -> AffectedBooking {
    let can_be_kept = matches!(hold.state(), HoldState::Paying | HoldState::Confirmed);
    if !can_be_kept {
        return AffectedBooking {
            ends: true,
            ..AffectedBooking::new(hold, "ends with the trip".into())
        };
    }
    let last_legs = hold.segments.last().map_or(hold.legs, |segment| segment.legs);
    let legs = hold.ride.as_ref().map_or(last_legs, |ride| ride.legs);
    let is_over = legs.is_some_and(|legs| progress.is_over(legs));
    let reason = if is_over { "its ride is over" } else { "loses its places with the trip" };
    let displaced = !is_over && hold.split_of.is_empty();
    let booking = AffectedBooking::new(hold, reason.into());
    AffectedBooking { displaced, ends_if_forced: true, ..booking }
}

/// Whether the move gives a shorter ride, with places for all of it.
pub(super) fn is_only_shortened(change: &pb::Move) -> bool {
    change.shortened && !ends(change) && !is_displaced(change)
}

fn ends(change: &pb::Move) -> bool {
    !change.unfit_reason.is_empty() && !change.is_kept
}

fn is_displaced(change: &pb::Move) -> bool {
    change.new_ride.as_ref().is_some_and(|ride| ride.displaced)
}

/// `stops` are those after the update.
pub(super) fn moved(change: pb::Move, stops: &[pb::Stop]) -> AffectedBooking {
    let ends = ends(&change);
    let displaced = is_displaced(&change);
    let had_ride = change.hold.as_ref().is_some_and(|hold| hold.ride.is_some());
    let mut reason = match change.unfit_reason.as_str() {
        why if ends => format!("ends with the update: {why}"),
        _ if is_only_shortened(&change) => shortened(&change, stops),
        "" if displaced => "still lacks a place".to_owned(),
        why if displaced => format!("lacks a place: {why}"),
        _ if change.ride_over => "its ride is over, so it gets no other place".to_owned(),
        _ if change.joined => "no longer changes to these seats".to_owned(),
        _ if had_ride && change.is_kept && change.new_ride.is_none() => {
            format!("has its whole ride again, in {}", new_places(&change))
        }
        _ => format!("moves to {}", new_places(&change)),
    };
    let lost = client_sdk::attribute_names(change.lost_attributes);
    if !lost.is_empty() {
        reason = format!("{reason}; no longer {}", lost.join(", ").replace('_', "-"));
    }
    let booking = AffectedBooking::new(change.hold.unwrap_or_default(), reason);
    AffectedBooking { displaced, ends_if_forced: change.ends_if_forced, ends, ..booking }
}

fn shortened(change: &pb::Move, stops: &[pb::Stop]) -> String {
    let ride = change.new_ride.as_ref();
    let legs = ride.map_or(change.new_legs, |ride| ride.legs).unwrap_or_default();
    let name = |at: u32| stops.get(at as usize).map_or("", |stop| &stop.name);
    let begins_later = ride.is_some_and(|ride| ride.from_stop != name(legs.from));
    let reason = match begins_later {
        true => format!("shortened to the part from {} to {}", name(legs.from), name(legs.to)),
        false => format!("shortened to {}", name(legs.to)),
    };
    if change.same_seats || change.new_seats.is_empty() {
        return reason;
    }
    format!("{reason}, and moves to {}", new_places(change))
}

fn new_places(change: &pb::Move) -> String {
    let places = |segment: &pb::SeatSegment| match segment.seats.is_empty() {
        true => segment.zone.clone(),
        false => segment.seats.join(" "),
    };
    match change.new_segments.len() {
        2.. => Vec::from_iter(change.new_segments.iter().map(places)).join(", then "),
        _ if change.new_seats.is_empty() => change.new_zones.join(", "),
        _ => change.new_seats.join(" "),
    }
}

/// `None` if the hold neither starts nor ends at a stop that gets one of the new `names`.
pub(super) fn renamed(
    hold: pb::GetHoldResponse,
    stops: &[pb::Stop],
    names: &HashMap<usize, &str>,
) -> Option<AffectedBooking> {
    let legs = hold.legs?;
    let ends = [("boards", legs.from as usize), ("alights", legs.to as usize)];
    let parts = Vec::from_iter(ends.into_iter().filter_map(|(what, at)| {
        names.get(&at).map(|name| format!("{what} at {name} (was {})", stops[at].name))
    }));
    if parts.is_empty() {
        return None;
    }
    Some(AffectedBooking::new(hold, parts.join(", ")))
}

pub(super) fn retimed(change: pb::Retiming) -> AffectedBooking {
    let times = [
        ("departs", change.departure_ms, change.new_departure_ms),
        ("arrives", change.arrival_ms, change.new_arrival_ms),
    ];
    let changed = times.into_iter().filter(|(_, old, new)| old != new);
    let parts = changed.map(|(what, old, new)| format!("{what} {} (was {})", time(new), time(old)));
    AffectedBooking::new(change.hold.unwrap_or_default(), Vec::from_iter(parts).join(", "))
}
