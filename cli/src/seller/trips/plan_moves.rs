//! What the plan of an update lists for each hold, booking and block.

use client_sdk::{pb, ride_text};
use serde::Serialize;

use super::consent::Consent;
use super::plan_effects::labels_or;
use crate::base::output::{Table, table};
use crate::base::places::{NO_PLACE, SegmentView};
use crate::base::ride::RideView;
use crate::base::value;
use crate::seller::sales::hold_view::HoldView;

const BLOCKED: &str = "blocked";

#[derive(Debug, Serialize)]
pub(super) struct Move {
    #[serde(flatten)]
    pub(super) hold: HoldView,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    seat_labels: Vec<String>,
    new_seats: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    new_seat_labels: Vec<String>,
    same_seats: bool,
    unfit_reason: Option<String>,
    lost_attributes: Vec<String>,
    new_legs: Option<String>,
    zones: Vec<String>,
    new_zones: Vec<String>,
    joined: bool,
    shortened: bool,
    /// The name of the stop at which a shortened ride ends.
    #[serde(skip_serializing_if = "Option::is_none")]
    new_destination: Option<String>,
    ride_over: bool,
    is_kept: bool,
    ends_if_forced: bool,
    /// It ends with the consent that was given, or with any.
    ends: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    new_ride: Option<RideView>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    new_segments: Vec<SegmentView>,
    /// The cells of the table.
    #[serde(skip)]
    before: String,
    #[serde(skip)]
    after: String,
}

impl Move {
    pub(super) fn new(
        one: pb::Move,
        old_stops: &[pb::Stop],
        stops: &[pb::Stop],
        consent: Consent,
    ) -> Self {
        let ends = consent.ends(&one);
        let before = before(&one, old_stops);
        let after = after(&one, stops, consent);
        let new_destination = new_destination(&one, stops).map(str::to_owned);
        let lost_attributes = lost_names(&one);
        let hold = one.hold.unwrap_or_default();
        let is_block = hold.state() == pb::HoldState::Unspecified;
        let mut hold = HoldView::from(hold);
        if is_block {
            BLOCKED.clone_into(&mut hold.state);
        }
        Self {
            hold,
            seat_labels: one.seat_labels,
            new_seats: one.new_seats,
            new_seat_labels: one.new_seat_labels,
            same_seats: one.same_seats,
            unfit_reason: (!one.unfit_reason.is_empty()).then_some(one.unfit_reason),
            lost_attributes,
            new_legs: one.new_legs.map(value::legs_text),
            zones: one.zones,
            new_zones: one.new_zones,
            joined: one.joined,
            shortened: one.shortened,
            new_destination,
            ride_over: one.ride_over,
            is_kept: one.is_kept,
            ends_if_forced: one.ends_if_forced,
            ends,
            new_ride: one.new_ride.as_deref().map(RideView::from),
            new_segments: one.new_segments.into_iter().map(SegmentView::from).collect(),
            before,
            after,
        }
    }

    pub(super) fn is_block(&self) -> bool {
        self.hold.state == BLOCKED
    }

    pub(super) fn is_unfit(&self) -> bool {
        self.unfit_reason.is_some()
    }
}

pub(super) fn booking_table(moves: &[Move]) -> Table {
    let mut table = table(["HOLD", "STATE", "BUYER", "BEFORE", "AFTER"]);
    for Move { hold, before, after, .. } in moves.iter().filter(|one| !one.is_block()) {
        table.add_row([&hold.name(), &hold.state, &hold.buyer, before, after]);
    }
    table
}

pub(super) fn block_table(moves: &[Move]) -> Table {
    let mut table = table(["BLOCK", "BEFORE", "AFTER"]);
    for Move { hold, before, after, .. } in moves.iter().filter(|one| one.is_block()) {
        table.add_row([&hold.hold, before, after]);
    }
    table
}

fn new_destination<'a>(one: &pb::Move, stops: &'a [pb::Stop]) -> Option<&'a str> {
    if !one.shortened {
        return None;
    }
    let end = one.new_ride.as_ref().map_or(one.new_legs, |ride| ride.legs)?.to;
    Some(&stops.get(end as usize)?.name)
}

fn old_places(one: &pb::Move) -> String {
    let places = |it: &pb::GetHoldResponse| value::places_text(&it.seats, &it.zone, it.quantity);
    one.hold.as_ref().map(places).unwrap_or_default()
}

fn before(one: &pb::Move, stops: &[pb::Stop]) -> String {
    match &one.hold {
        _ if old_places(one).is_empty() => NO_PLACE.to_owned(),
        // Any other move stands for one segment.
        Some(hold) if one.is_kept && (hold.segments.len() > 1 || hold.is_displaced()) => {
            client_sdk::segments_text(&hold.place_segments(), stops)
        }
        _ => labels_or(&one.seat_labels, old_places(one)),
    }
}

fn after(one: &pb::Move, stops: &[pb::Stop], consent: Consent) -> String {
    let (places, notes) = match one {
        _ if consent.ends(one) => return format!("does not fit, and ends: {}", one.unfit_reason),
        pb::Move { is_kept: true, .. } => kept(one, stops, consent),
        pb::Move { ride_over: true, .. } => return "its ride is over; it stays on record".into(),
        pb::Move { joined: true, shortened: true, .. } => {
            return "its ride ends before this segment".into();
        }
        pb::Move { joined: true, .. } => return "no seat change needed".into(),
        _ => reseated(one, stops),
    };
    notes.iter().fold(places, |text, note| format!("{text} ({note})"))
}

/// The places and notes of a booking whose places differ from what was sold, or did so before.
fn kept(one: &pb::Move, stops: &[pb::Stop], consent: Consent) -> (String, Vec<String>) {
    let served = one.new_ride.as_ref().map(|ride| ride.legs);
    let places = match &one.new_segments[..] {
        [] => NO_PLACE.to_owned(),
        [only] if served.is_none_or(|legs| legs == only.legs) => {
            let names = value::places_text(&only.seats, &only.zone, only.quantity);
            labels_or(&one.new_seat_labels, names)
        }
        segments => client_sdk::segments_text(segments, stops),
    };
    let had_ride = one.hold.as_ref().is_some_and(|hold| hold.ride.is_some());
    let mut notes = vec![match &one.new_ride {
        Some(ride) => ride_text(ride, stops),
        None if had_ride => "whole again".to_owned(),
        None => String::new(),
    }];
    notes.push(lost_attributes(one).unwrap_or_default());
    notes.push(one.unfit_reason.clone());
    if one.ends_if_forced && !consent.is_given() {
        notes.push("--force ends it".to_owned());
    }
    notes.retain(|note| !note.is_empty());
    (places, notes)
}

/// The places and notes of a hold, block or segment that fits.
fn reseated(one: &pb::Move, stops: &[pb::Stop]) -> (String, Vec<String>) {
    let mut notes = Vec::new();
    notes.extend(new_destination(one, stops).map(|stop| format!("shortened to {stop}")));
    notes.extend(lost_attributes(one));
    if one.zones != one.new_zones {
        notes.push(format!("zone {} → {}", one.zones.join(", "), one.new_zones.join(", ")));
    }
    if let (Some(old), Some(new)) = (one.hold.as_ref().and_then(|hold| hold.legs), one.new_legs)
        && old != new
    {
        notes.push(format!("legs {} → {}", value::legs_text(old), value::legs_text(new)));
    }
    let old_seats = old_places(one);
    let seats = if one.new_seats.is_empty() { old_seats.clone() } else { one.new_seats.join(" ") };
    if notes.is_empty() && seats == old_seats && !one.same_seats {
        notes.push("other stops or kind of seat".to_owned());
    }
    if one.same_seats && (notes.is_empty() || seats != old_seats) {
        notes.insert(0, "same seats".to_owned());
    }
    (labels_or(&one.new_seat_labels, seats), notes)
}

fn lost_attributes(one: &pb::Move) -> Option<String> {
    let names = lost_names(one);
    (!names.is_empty()).then(|| format!("no longer {}", names.join(", ")))
}

/// Spelt like the values of `--entitled` and `--require`.
fn lost_names(one: &pb::Move) -> Vec<String> {
    let names = client_sdk::attribute_names(one.lost_attributes);
    names.into_iter().map(|name| name.replace('_', "-")).collect()
}
