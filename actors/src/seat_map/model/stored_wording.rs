//! The refusals of cluster versions up to 5 that store their wording. This list is closed.
//!
//! A recorded refusal is replicated state, so a replica that replays an old log entry must write
//! the same text. Never change a wording here, and do not add one: a new refusal is a
//! [`Cause`](super::refusal_cause::Cause). `stored_wording_tests.rs` pins every text.

use std::ops::RangeInclusive;

use proto::ids::{HoldId, Legs};

use super::attributes::Attributes;
use super::channel::Channel;
use super::fare_class::{FareClass, Obstacle};
use super::invalid_option::InvalidOption;
use super::layout::Layout;
use super::layout_check::LayoutFault;
use super::limits::{
    MAX_CHANNEL_NAME_BYTES, MAX_CHANNELS, MAX_CLASSES, MAX_LEG_LIMITS, MAX_RECORDS, MAX_REVISIONS,
    MAX_SEATS_PER_COMMAND, MAX_SOURCE_KEY_BYTES, MAX_STOP_NAME_BYTES, MAX_ZONES,
};
use super::open::TripFault;
use super::refusal::{Refusal, Rejection, RejectionCode};
use super::reply::Places;

fn rejection(code: RejectionCode, message: String) -> Rejection {
    Rejection { code: code.into(), message, ..Rejection::default() }
}

fn refuse(code: RejectionCode, text: impl Into<String>) -> Refusal {
    rejection(code, text.into()).into()
}

// Holds, blocks and batches

pub(crate) fn too_many_records() -> Refusal {
    let text = format!("a trip has at most {MAX_RECORDS} holds, bookings and blocks");
    refuse(RejectionCode::InvalidTrip, text)
}

pub(crate) fn too_many_swaps() -> Refusal {
    let text = "the hold has reached its limit of swaps and transfers; book anew";
    refuse(RejectionCode::InvalidArgument, text)
}

pub(crate) fn too_many_unblocks() -> Refusal {
    let text = "the block has reached its limit of partial unblocks; replace it in a batch";
    refuse(RejectionCode::InvalidArgument, text)
}

pub(crate) fn too_many_searches() -> Refusal {
    let text = "the selection rules search too many seats for one batch; end the batch before \
                this command";
    refuse(RejectionCode::InvalidArgument, text)
}

pub(crate) fn split_or_bundle_in_batch() -> Refusal {
    let text = "a batch cannot ask for split seats or hold a part of a bundle";
    refuse(RejectionCode::NotSupported, text)
}

pub(crate) fn invalid_option(error: InvalidOption) -> Refusal {
    refuse(RejectionCode::InvalidArgument, error.to_string())
}

// Bundles and split bookings

pub(crate) fn pinned(bundle: HoldId) -> Refusal {
    let text = format!("bundle {bundle} is being confirmed; retry with the same id");
    refuse(RejectionCode::Pinned, text)
}

pub(crate) fn bundle_too_large() -> Refusal {
    refuse(RejectionCode::InvalidArgument, "the bundle has too many trips")
}

pub(crate) fn malformed_bundle_step() -> Refusal {
    refuse(RejectionCode::InvalidArgument, "the step of the bundle is malformed or too long")
}

pub(crate) fn confirm_of_part() -> Refusal {
    refuse(RejectionCode::NotSupported, "the hold is a part of a bundle; confirm the bundle")
}

pub(crate) fn split_of_part() -> Refusal {
    refuse(RejectionCode::NotSupported, "a part of a bundle cannot be split")
}

pub(crate) fn later_segment(booking: HoldId) -> Refusal {
    let text = format!("the hold is a segment of {booking}; use that id");
    refuse(RejectionCode::NotSupported, text)
}

pub(crate) fn partial_change_of_split() -> Refusal {
    let text = "a booking with seat changes can only be changed or ended as a whole";
    refuse(RejectionCode::NotSupported, text)
}

// Stops

pub(crate) fn stop_differs(index: u16, stop: &str) -> Refusal {
    let text = format!("stop {index} of the trip is not {stop}; read it again");
    refuse(RejectionCode::VersionMismatch, text)
}

pub(crate) fn unknown_stop(stop: &str) -> Refusal {
    refuse(RejectionCode::InvalidLegs, format!("the trip does not stop at {stop}"))
}

pub(crate) fn no_ride(from: &str, to: &str) -> Refusal {
    refuse(RejectionCode::InvalidLegs, format!("the trip does not run from {from} to {to}"))
}

pub(crate) fn ambiguous_ride(from: &str, to: &str, [first, second]: [Legs; 2]) -> Refusal {
    let text = format!(
        "the trip runs from {from} to {to} more than once; give legs such as {first} or {second}"
    );
    refuse(RejectionCode::InvalidLegs, text)
}

// Entitlements and selection rules

pub(crate) fn required_seats_restricted() -> Refusal {
    refuse(RejectionCode::NotEntitled, "the required seats need an entitlement")
}

pub(crate) fn not_entitled(seat: &str, missing: Attributes) -> Refusal {
    let name = if missing.contains(Attributes::ACCESSIBLE) {
        "accessible"
    } else if missing.contains(Attributes::COMPANION) {
        "companion"
    } else {
        "women_only"
    };
    refuse(RejectionCode::NotEntitled, format!("seat {seat} needs the {name} entitlement"))
}

pub(crate) fn companion_alone(seat: &str) -> Refusal {
    let text =
        format!("seat {seat} needs its accessible seat, in the same hold or for the same buyer");
    refuse(RejectionCode::NotEntitled, text)
}

pub(crate) fn unit_abandoned(seat: &str) -> Refusal {
    let text = format!("seat {seat} can be given up only with its table or compartment");
    refuse(RejectionCode::SelectionRule, text)
}

pub(crate) fn unit_divided(seat: &str, alternatives: Vec<String>) -> Refusal {
    let text = format!("the table or compartment of seat {seat} is sold as a whole");
    Rejection { alternatives, ..rejection(RejectionCode::SelectionRule, text) }.into()
}

pub(crate) fn no_unit_fits(size: usize, alternatives: Vec<String>) -> Refusal {
    let text = format!("no free table or compartment fits a party of {size}");
    Rejection { alternatives, ..rejection(RejectionCode::SelectionRule, text) }.into()
}

/// `run` is the seats that the whole party could move to.
pub(crate) fn single_gap(
    seat: &str,
    run: Option<RangeInclusive<&str>>,
    alternatives: Vec<String>,
) -> Refusal {
    let mut text = format!("the choice would leave seat {seat} on its own");
    if let Some((first, last)) = run.map(RangeInclusive::into_inner) {
        text += &format!("; the party can move to {first}");
        if first != last {
            text += &format!(" through {last}");
        }
    }
    Rejection { alternatives, ..rejection(RejectionCode::SelectionRule, text) }.into()
}

// Channels

pub(crate) fn unknown_channel(name: &str) -> Refusal {
    refuse(RejectionCode::WrongChannel, format!("there is no channel {name}"))
}

pub(crate) fn seat_reserved(seat: &str, channel: &Channel) -> Refusal {
    let text = format!("seat {seat} is reserved for channel {}", channel.name);
    Rejection { retry_at_ms: channel.release_at_ms, ..rejection(RejectionCode::WrongChannel, text) }
        .into()
}

pub(crate) fn seat_outside_channel(seat: &str) -> Refusal {
    refuse(RejectionCode::WrongChannel, format!("seat {seat} is not part of the channel"))
}

pub(crate) fn seat_taken_outside_channel(seat: &str) -> Refusal {
    refuse(RejectionCode::BookingsAffected, format!("seat {seat} is taken outside the channel"))
}

pub(crate) fn too_many_channels() -> Refusal {
    refuse(RejectionCode::InvalidTrip, format!("a trip has at most {MAX_CHANNELS} channels"))
}

pub(crate) fn invalid_channel_name() -> Refusal {
    let name = format!("a name of 1 to {MAX_CHANNEL_NAME_BYTES} bytes without control characters");
    refuse(RejectionCode::InvalidArgument, format!("a channel must have {name}"))
}

pub(crate) fn invalid_channel_stock() -> Refusal {
    let text = "a channel must have either seats, or a zone and a quota";
    refuse(RejectionCode::InvalidArgument, text)
}

pub(crate) fn too_many_channel_seats() -> Refusal {
    let text = format!("a channel must have at most {MAX_SEATS_PER_COMMAND} seats");
    refuse(RejectionCode::InvalidArgument, text)
}

// Fare classes

pub(crate) fn unknown_class(name: &str) -> Refusal {
    refuse(RejectionCode::UnknownClass, format!("there is no fare class {name}"))
}

pub(crate) fn unknown_class_entry(name: &str, zone: &str) -> Refusal {
    let scope = if zone.is_empty() { "all zones".to_owned() } else { format!("zone {zone}") };
    refuse(RejectionCode::UnknownClass, format!("class {name} has no entry for {scope}"))
}

pub(crate) fn class_entries_overlap(name: &str, zone: &str) -> Refusal {
    let text = match zone {
        "" => format!("class {name} has limits per zone; name the zone"),
        _ => format!("class {name} has one limit for all zones; name no zone, or remove it"),
    };
    refuse(RejectionCode::InvalidArgument, text)
}

pub(crate) fn too_many_classes() -> Refusal {
    let text = format!("a trip has at most {MAX_CLASSES} entries of fare classes");
    refuse(RejectionCode::InvalidTrip, text)
}

pub(crate) fn too_many_leg_limits(count: usize) -> Refusal {
    let text = format!(
        "a trip has at most {MAX_LEG_LIMITS} class limits for single legs, and would have {count}"
    );
    refuse(RejectionCode::InvalidTrip, text)
}

pub(crate) fn class_beyond_last_stop(last: u16, to_stop: u32) -> Refusal {
    refuse(RejectionCode::InvalidLegs, format!("the trip ends at stop {last}, not {to_stop}"))
}

pub(crate) fn class_closes_before_opening() -> Refusal {
    refuse(RejectionCode::InvalidArgument, "the class would close before it opens")
}

/// Says which of several changes was refused.
pub(crate) fn in_class_change(index: usize, mut refusal: Refusal) -> Refusal {
    if let Refusal::Rejected(rejection) = &mut refusal
        && rejection.cause.is_none()
    {
        rejection.message = format!("changes[{index}]: {}", rejection.message);
    }
    refusal
}

/// `next` is the cheapest class that has the places, or empty.
pub(crate) fn class_closed(
    layout: &Layout,
    name: &str,
    obstacle: Obstacle,
    next: &str,
    requested: u32,
) -> Refusal {
    let (cause, retry_at_ms, available) = match obstacle {
        Obstacle::NotInZone(zone) => {
            (format!("is not sold in zone {}", layout.zones()[zone.index()].name), 0, 0)
        }
        Obstacle::OpensAt(at_ms) => ("is not on sale yet".to_owned(), at_ms, 0),
        Obstacle::HasClosed => ("is no longer on sale".to_owned(), 0, 0),
        Obstacle::IsClosed => ("is closed".to_owned(), 0, 0),
        Obstacle::SoldOut(0) => ("is sold out".to_owned(), 0, 0),
        Obstacle::SoldOut(left) => (format!("has only {left} left"), 0, left),
    };
    let text = match next {
        "" => format!("class {name} {cause}"),
        next => format!("class {name} {cause}; the next open class is {next}"),
    };
    let closed = rejection(RejectionCode::ClassClosed, text);
    Rejection { retry_at_ms, next_class: next.to_owned(), requested, available, ..closed }.into()
}

pub(crate) fn all_classes_closed(
    places: &Places,
    opens_at_ms: Option<u64>,
    roomiest: &str,
    available: u32,
) -> Refusal {
    let mut text = "no fare class is open for these places".to_owned();
    if available > 0 {
        text += &format!("; class {roomiest} has only {available} left");
    }
    let retry_at_ms = opens_at_ms.unwrap_or(0);
    let requested = places.count();
    Rejection { retry_at_ms, requested, available, ..rejection(RejectionCode::ClassClosed, text) }
        .into()
}

// The waitlist

pub(crate) fn waitlist_full(length: usize) -> Refusal {
    refuse(RejectionCode::WaitlistFull, format!("the waitlist is full ({length} entries)"))
}

pub(crate) fn waitlist_too_long_for_class(length: usize) -> Refusal {
    let text = format!("the waitlist is too long for another fare class ({length} entries)");
    refuse(RejectionCode::WaitlistFull, text)
}

pub(crate) fn unsupported_waitlist_option() -> Refusal {
    let text = "a waiting party cannot override rules, ask for split seats or join a bundle";
    refuse(RejectionCode::NotSupported, text)
}

pub(crate) fn party_too_large(size: u32) -> Refusal {
    let text = format!(
        "a party of {size} exceeds the numbered seats of a zone; split it or name another zone"
    );
    refuse(RejectionCode::InvalidArgument, text)
}

// A trip's definition and its end

pub(crate) fn trip_reopened() -> Refusal {
    refuse(RejectionCode::VersionMismatch, "the trip was deleted and opened again")
}

pub(crate) fn version_differs(version: u64, expected: u64) -> Refusal {
    let text = format!("the trip is at version {version}, not {expected}");
    refuse(RejectionCode::VersionMismatch, text)
}

pub(crate) fn trip_in_use(count: usize) -> Refusal {
    let text = format!("the trip still has holds or bookings ({count})");
    refuse(RejectionCode::BookingsAffected, text)
}

pub(crate) fn too_many_stop_details(details: usize, stops: usize) -> Refusal {
    let text = format!("there are details for {details} stops, but only {stops} stops");
    refuse(RejectionCode::InvalidTrip, text)
}

pub(crate) fn stop_details_too_long(stop: usize) -> Refusal {
    let text =
        format!("the id, station or platform of stop {stop} exceeds {MAX_STOP_NAME_BYTES} bytes");
    refuse(RejectionCode::InvalidTrip, text)
}

pub(crate) fn source_key_too_long() -> Refusal {
    let text = format!("the source key exceeds {MAX_SOURCE_KEY_BYTES} bytes");
    refuse(RejectionCode::InvalidTrip, text)
}

// Updates

pub(crate) fn plan_differs() -> Refusal {
    let text = "the update no longer does what its plan listed; preview it again";
    refuse(RejectionCode::VersionMismatch, text)
}

pub(crate) fn invalid_new_trip(fault: TripFault) -> Refusal {
    refuse(RejectionCode::InvalidTrip, fault.to_string())
}

pub(crate) fn invalid_capacities(fault: LayoutFault) -> Refusal {
    refuse(RejectionCode::InvalidTrip, fault.to_string())
}

pub(crate) fn invalid_units(error: InvalidOption) -> Refusal {
    refuse(RejectionCode::InvalidTrip, error.to_string())
}

pub(crate) fn too_many_capacities() -> Refusal {
    refuse(RejectionCode::InvalidTrip, "there are more capacities than zones")
}

pub(crate) fn too_many_revisions() -> Refusal {
    let text = format!("seats, stops and default rules can change at most {MAX_REVISIONS} times");
    refuse(RejectionCode::InvalidTrip, text)
}

pub(crate) fn renamed_stops_differ() -> Refusal {
    refuse(RejectionCode::InvalidTrip, "renaming stops must not change their number")
}

pub(crate) fn too_many_moves(count: usize, max: usize) -> Refusal {
    let text = format!("{count} places need new seats; this layout allows {max} per update");
    refuse(RejectionCode::InvalidTrip, text)
}

pub(crate) fn zone_mapping_too_large() -> Refusal {
    let text = format!("a zone mapping needs a layout, and has at most {MAX_ZONES} zones");
    refuse(RejectionCode::InvalidArgument, text)
}

pub(crate) fn unknown_old_zone(zone: &str) -> Refusal {
    let text = format!("invalid zone mapping: the trip has no zone {zone}");
    refuse(RejectionCode::InvalidArgument, text)
}

pub(crate) fn unknown_new_zone(zone: &str) -> Refusal {
    let text = format!("invalid zone mapping: the new layout has no zone {zone}");
    refuse(RejectionCode::InvalidArgument, text)
}

pub(crate) fn zone_kinds_differ(from: &str, to: &str) -> Refusal {
    let text = format!("invalid zone mapping: only one of {from} and {to} has numbered seats");
    refuse(RejectionCode::InvalidArgument, text)
}

// Losses of an update that is not forced

pub(crate) const NO_STOP: &str = "it can no longer board or alight at its stop";
pub(crate) const NO_ZONE: &str = "the layout does not have its zone";
pub(crate) const NO_ROOM: &str = "its zone has too few free places";
pub(crate) const NO_SEAT_OF_KIND: &str =
    "its zone has too few accessible, companion or women-only seats";
pub(crate) const NO_BLOCKED_SEAT: &str =
    "the blocked seats do not exist or are needed for bookings";
pub(crate) const OTHER_SEGMENT: &str = "another segment of its split booking does not fit";
pub(crate) const ARCHIVED: &str =
    "the new times have passed, so the trip would be archived at once";

/// `reason` is one of the constants above.
pub(crate) fn records_do_not_fit(count: usize, first: HoldId, reason: &str) -> Refusal {
    let text =
        format!("holds, bookings or blocks would not fit ({count}), such as {first}: {reason}");
    refuse(RejectionCode::BookingsAffected, text)
}

pub(crate) fn allocation_shrinks(
    block: Option<HoldId>,
    channel: &str,
    [old, new]: [u32; 2],
) -> Refusal {
    let name = block.map_or(format!("channel {channel}"), |id| format!("block {id}"));
    refuse(
        RejectionCode::BookingsAffected,
        format!("{name} would shrink from {old} to {new} places"),
    )
}

pub(crate) fn class_loss(old: &FareClass, remains: bool) -> Refusal {
    let what = if remains { "lose a limit or its sale window" } else { "end" };
    let text = format!("class {} of zone {} would {what}", old.name, old.zone);
    refuse(RejectionCode::BookingsAffected, text)
}

pub(crate) fn unit_loss(hold: HoldId) -> Refusal {
    let text = format!("{hold} would no longer have a table or compartment to itself");
    refuse(RejectionCode::BookingsAffected, text)
}

pub(crate) fn waitlist_loss(parties: usize) -> Refusal {
    let text = format!("the waitlist would lose its last parties ({parties})");
    refuse(RejectionCode::BookingsAffected, text)
}
