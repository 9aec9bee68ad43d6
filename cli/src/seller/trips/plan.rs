//! Output form of the plan of a trip update.

use std::collections::BTreeMap;

use client_sdk::pb;
use serde::Serialize;

use super::definition::zone_names;
use super::plan_effects::{Effects, labels_or};
use super::progress::ProgressView;
use crate::base::output::{Show, Table, optional, pairs, table, table_text};
use crate::base::value;
use crate::base::value::{non_zero, unix_ms_text};
use crate::seller::options::rules::Entitlement;
use crate::seller::sales::holds::HoldView;

/// Parses a plan id. Refuses 0, which would skip the check.
pub(crate) fn parse_id(text: &str) -> Result<u64, &'static str> {
    u64::from_str_radix(text, 16)
        .ok()
        .and_then(non_zero)
        .ok_or("expected the id that --dry-run printed")
}

pub(crate) fn id_text(id: u64) -> String {
    format!("{id:016x}")
}

#[derive(Debug, Serialize)]
pub(crate) struct UpdatePreview {
    version: u64,
    plan_id: Option<String>,
    kept: u32,
    moved: u32,
    same_seats: u32,
    unfit: u32,
    retimed: u32,
    shrunk: u32,
    waitlist_dropped: u32,
    shortened: u32,
    rides_over: u32,
    /// After the update.
    progress: Option<ProgressView>,
    kept_departures: u32,
    reopened_stops: Vec<u32>,
    moves: Vec<Move>,
    allocations: Vec<Allocation>,
    retimings: Vec<Retiming>,
    zone_mapping: BTreeMap<String, String>,
    #[serde(flatten)]
    effects: Effects,
}

#[derive(Debug, Serialize)]
struct Move {
    #[serde(flatten)]
    hold: HoldView,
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
}

#[derive(Debug, Serialize)]
struct Allocation {
    channel: String,
    block: String,
    places: u32,
    new_places: u32,
    new_seats: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    new_seat_labels: Vec<String>,
    new_zone: String,
}

#[derive(Debug, Serialize)]
struct Retiming {
    #[serde(flatten)]
    hold: HoldView,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    seat_labels: Vec<String>,
    departure_ms: Option<u64>,
    new_departure_ms: Option<u64>,
    arrival_ms: Option<u64>,
    new_arrival_ms: Option<u64>,
}

impl Move {
    /// `stops` are those after the update.
    fn new(one: pb::Move, stops: &[pb::Stop]) -> Self {
        let end = match one.new_legs {
            Some(legs) if one.shortened => stops.get(legs.to as usize),
            _ => None,
        };
        let hold = one.hold.unwrap_or_default();
        let is_block = hold.state() == pb::HoldState::Unspecified;
        let mut hold = HoldView::from(hold);
        if is_block {
            hold.state = "blocked".to_owned();
        }
        Self {
            hold,
            seat_labels: one.seat_labels,
            new_seats: one.new_seats,
            new_seat_labels: one.new_seat_labels,
            same_seats: one.same_seats,
            unfit_reason: (!one.unfit_reason.is_empty()).then_some(one.unfit_reason),
            lost_attributes: Entitlement::names(one.lost_attributes),
            new_legs: one.new_legs.map(value::legs_text),
            zones: one.zones,
            new_zones: one.new_zones,
            joined: one.joined,
            shortened: one.shortened,
            new_destination: end.map(|stop| stop.name.clone()),
            ride_over: one.ride_over,
        }
    }

    fn before(&self) -> String {
        labels_or(&self.seat_labels, self.hold.places())
    }

    fn after(&self) -> String {
        if let Some(reason) = &self.unfit_reason {
            return format!("does not fit: {reason}");
        }
        if self.ride_over {
            return "its ride is over; it stays on record".to_owned();
        }
        if self.joined && self.shortened {
            return "its ride ends before this segment".to_owned();
        }
        if self.joined {
            return "no seat change needed".to_owned();
        }
        let mut notes = Vec::new();
        if let Some(stop) = &self.new_destination {
            notes.push(format!("shortened to {stop}"));
        }
        if !self.lost_attributes.is_empty() {
            notes.push(format!("no longer {}", self.lost_attributes.join(", ")));
        }
        if self.zones != self.new_zones {
            notes.push(format!("zone {} → {}", self.zones.join(", "), self.new_zones.join(", ")));
        }
        if let (Some(old), Some(new)) = (&self.hold.legs, &self.new_legs)
            && old != new
        {
            notes.push(format!("legs {old} → {new}"));
        }
        let seats =
            if self.new_seats.is_empty() { self.hold.places() } else { self.new_seats.join(" ") };
        if notes.is_empty() && seats == self.hold.places() && !self.same_seats {
            notes.push("other stops or kind of seat".to_owned());
        }
        if self.same_seats && (notes.is_empty() || seats != self.hold.places()) {
            notes.insert(0, "same seats".to_owned());
        }
        let seats = labels_or(&self.new_seat_labels, seats);
        notes.iter().fold(seats, |text, note| format!("{text} ({note})"))
    }
}

impl From<pb::AllocationChange> for Allocation {
    fn from(change: pb::AllocationChange) -> Self {
        Self {
            channel: change.channel,
            block: value::id_text(&change.block_id),
            places: change.places,
            new_places: change.new_places,
            new_seats: change.new_seats,
            new_seat_labels: change.new_seat_labels,
            new_zone: change.new_zone,
        }
    }
}

impl From<pb::Retiming> for Retiming {
    fn from(change: pb::Retiming) -> Self {
        Self {
            hold: change.hold.unwrap_or_default().into(),
            seat_labels: change.seat_labels,
            departure_ms: non_zero(change.departure_ms),
            new_departure_ms: non_zero(change.new_departure_ms),
            arrival_ms: non_zero(change.arrival_ms),
            new_arrival_ms: non_zero(change.new_arrival_ms),
        }
    }
}

impl From<pb::PreviewUpdateResponse> for UpdatePreview {
    fn from(plan: pb::PreviewUpdateResponse) -> Self {
        Self {
            version: plan.version,
            plan_id: non_zero(plan.plan_id).map(id_text),
            kept: plan.kept,
            moved: plan.moved,
            same_seats: plan.same_seats,
            unfit: plan.unfit,
            retimed: plan.retimed,
            shrunk: plan.shrunk,
            waitlist_dropped: plan.waitlist_dropped,
            shortened: plan.shortened,
            rides_over: plan.rides_over,
            progress: plan.progress.map(|progress| ProgressView::new(&progress, &plan.stops)),
            kept_departures: plan.kept_departures,
            reopened_stops: plan.reopened_stops,
            moves: plan.moves.into_iter().map(|one| Move::new(one, &plan.stops)).collect(),
            allocations: plan.allocations.into_iter().map(Into::into).collect(),
            retimings: plan.retimings.into_iter().map(Into::into).collect(),
            zone_mapping: zone_names(plan.zone_mapping),
            effects: Effects::new(plan.classes, plan.units, plan.waitlist),
        }
    }
}

impl UpdatePreview {
    fn moved_text(&self) -> String {
        match self.same_seats {
            0 => self.moved.to_string(),
            same => format!("{} ({same} on the same seats)", self.moved),
        }
    }

    /// The options that apply exactly this plan.
    pub(crate) fn options(&self) -> String {
        let force = if self.unfit > 0 || self.shrunk > 0 { " --force" } else { "" };
        let by_id = self.plan_id.as_ref().map(|id| format!("--plan {id}{force}, or "));
        format!("{}--if-version {}{force}", optional(by_id), self.version)
    }

    /// Renders `head`, followed by the lists that are not empty.
    pub(crate) fn lists_after(&self, head: String) -> String {
        let mut zones = table(["ZONE", "AFTER"]);
        for (old, new) in &self.zone_mapping {
            zones.add_row([old, new]);
        }
        let tables = [zones, self.move_table(), self.allocation_table(), self.retiming_table()];
        let effects = self.effects.tables();
        let lists = tables.iter().chain(&effects).filter(|table| !table.is_empty()).map(table_text);
        let dropped = non_zero(self.waitlist_dropped.into())
            .map(|count| format!("dropped from the waitlist: {count}"));
        let moved = self.moves.iter().map(|one| &one.hold);
        let mut holds = moved.chain(self.retimings.iter().map(|one| &one.hold));
        let segments = (holds.any(HoldView::is_segment))
            .then(|| "each segment of a split booking is counted".to_owned());
        Vec::from_iter([head].into_iter().chain(lists).chain(segments).chain(dropped)).join("\n\n")
    }

    fn move_table(&self) -> Table {
        let mut table = table(["HOLD", "STATE", "BUYER", "BEFORE", "AFTER"]);
        for one in &self.moves {
            let hold = &one.hold;
            let after = one.after();
            table.add_row([&hold.name(), &hold.state, &hold.buyer, &one.before(), &after]);
        }
        table
    }

    fn allocation_table(&self) -> Table {
        let mut table = table(["ALLOCATION", "PLACES", "AFTER"]);
        for one in &self.allocations {
            let name = if one.block.is_empty() {
                format!("channel {}", one.channel)
            } else {
                format!("block {}", one.block)
            };
            let after = match one.new_places {
                0 => "removed".to_owned(),
                count => {
                    let names = value::places_text(&one.new_seats, &one.new_zone, count);
                    labels_or(&one.new_seat_labels, names)
                }
            };
            table.add_row([name, format!("{} → {}", one.places, one.new_places), after]);
        }
        table
    }

    fn retiming_table(&self) -> Table {
        let time = |ms: Option<u64>| ms.map_or_else(|| "unknown".to_owned(), unix_ms_text);
        let change = |old, new| {
            if old == new {
                "unchanged".to_owned()
            } else {
                format!("{} → {}", time(old), time(new))
            }
        };
        let mut table = table(["RETIMED", "STATE", "BUYER", "DEPARTURE", "ARRIVAL"]);
        for one in &self.retimings {
            let departure = change(one.departure_ms, one.new_departure_ms);
            let arrival = change(one.arrival_ms, one.new_arrival_ms);
            table.add_row([
                &one.hold.name(),
                &one.hold.state,
                &one.hold.buyer,
                &departure,
                &arrival,
            ]);
        }
        table
    }
}

impl Show for UpdatePreview {
    fn text(&self) -> String {
        self.lists_after(pairs(&[
            ("version", self.version.to_string()),
            ("kept", self.kept.to_string()),
            ("moved", self.moved_text()),
            ("do not fit", self.unfit.to_string()),
            ("shortened", optional(non_zero(self.shortened.into()))),
            ("rides over", optional(non_zero(self.rides_over.into()))),
            ("retimed", optional(non_zero(self.retimed.into()))),
            ("shrunk", optional(non_zero(self.shrunk.into()))),
            ("progress", optional(self.progress.as_ref().map(Show::text))),
            ("plan", optional(self.plan_id.as_ref())),
        ]))
    }
}
