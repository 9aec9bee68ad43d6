//! Output form of the plan of a trip update.

use std::collections::BTreeMap;

use client_sdk::pb;
use serde::Serialize;

use super::consent::Consent;
use super::definition::zone_names;
use super::plan_effects::{Effects, labels_or};
use super::plan_id::id_text;
use super::plan_moves::{self, Move};
use super::progress::ProgressView;
use crate::base::output::{Show, Table, optional, pairs, table, table_text};
use crate::base::value;
use crate::base::value::{non_zero, unix_ms_text};
use crate::seller::sales::hold_view::HoldView;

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
    /// The bookings that lack a place afterwards, unless `--force` ends them.
    displaced: u32,
    seated: u32,
    ends_if_forced: u32,
    only_shortened: u32,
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

impl UpdatePreview {
    pub(super) fn new(
        plan: pb::PreviewUpdateResponse,
        old_stops: &[pb::Stop],
        consent: Consent,
    ) -> Self {
        let moves = plan.moves.into_iter();
        let moves = moves.map(|one| Move::new(one, old_stops, &plan.stops, consent)).collect();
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
            displaced: plan.displaced,
            seated: plan.seated,
            ends_if_forced: plan.ends_if_forced,
            only_shortened: plan.only_shortened,
            progress: plan.progress.map(|progress| ProgressView::new(&progress, &plan.stops)),
            kept_departures: plan.kept_departures,
            reopened_stops: plan.reopened_stops,
            moves,
            allocations: plan.allocations.into_iter().map(Into::into).collect(),
            retimings: plan.retimings.into_iter().map(Into::into).collect(),
            zone_mapping: zone_names(plan.zone_mapping),
            effects: Effects::new(plan.classes, plan.units, plan.waitlist),
        }
    }

    fn unfit_text(&self) -> String {
        match self.moves.iter().filter(|one| one.is_block() && one.is_unfit()).count() {
            0 => self.unfit.to_string(),
            1 => format!("{} (1 is a block)", self.unfit),
            blocks => format!("{} ({blocks} are blocks)", self.unfit),
        }
    }

    fn moved_text(&self) -> String {
        match self.same_seats {
            0 => self.moved.to_string(),
            same => format!("{} ({same} on the same seats)", self.moved),
        }
    }

    /// Renders `head`, followed by the lists that are not empty.
    pub(crate) fn lists_after(&self, head: String) -> String {
        let mut zones = table(["ZONE", "AFTER"]);
        for (old, new) in &self.zone_mapping {
            zones.add_row([old, new]);
        }
        let tables = [
            zones,
            plan_moves::booking_table(&self.moves),
            plan_moves::block_table(&self.moves),
            self.allocation_table(),
            self.retiming_table(),
        ];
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
            ("do not fit", self.unfit_text()),
            ("displaced", optional(non_zero(self.displaced.into()))),
            ("end if forced", optional(non_zero(self.ends_if_forced.into()))),
            ("seated", optional(non_zero(self.seated.into()))),
            ("shortened", optional(non_zero(self.shortened.into()))),
            ("rides over", optional(non_zero(self.rides_over.into()))),
            ("retimed", optional(non_zero(self.retimed.into()))),
            ("shrunk", optional(non_zero(self.shrunk.into()))),
            ("progress", optional(self.progress.as_ref().map(Show::text))),
            ("plan", optional(self.plan_id.as_ref())),
        ]))
    }
}
