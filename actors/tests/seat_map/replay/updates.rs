//! The updates of a history: edited halls, other routes, delays and rules.

// Some of these types have no literals outside their crate.
#![allow(clippy::field_reassign_with_default)]

use std::sync::Arc;

use prost::Message as _;
use proto::ids::Timestamp;
use proto::pb;
use seatgrid_actors::seat_map::*;

use super::history::History;
use crate::layouts::rows;
use crate::venue::commands::*;

/// They differ at their ends and in the middle, and one visits a stop twice.
pub(super) const ROUTES: [&str; 6] = ["ABCDE", "ABCDE", "ABCADE", "ABCD", "XBCDY", "ACBDE"];

/// A hall in which the seat `xB4` has the labels `B` and `4`. Each bit of `edits` is one change.
pub(super) fn hall(edits: u32, version: ClusterVersion) -> Arc<Layout> {
    let has_edit = |bit: u32| (edits >> bit) & 1 == 1;
    let front = if has_edit(0) { "dear" } else { "front" };
    let zone_of_b = if has_edit(1) { "café" } else { front };
    let aisle = if has_edit(2) { "_" } else { "" };
    let end_of_c = if has_edit(3) { "" } else { "C5 C6" };
    let mut spec = rows([
        format!("{front}: A1/a A2/c A3 A4 A5 A6"),
        format!("{zone_of_b}: B1 B2 B3 {aisle} B4 B5 B6"),
        format!("café: C1 C2 C3 C4 {end_of_c}"),
        "café: K1/t K2/t K3/t _ K4/t K5/t".to_owned(),
    ]);
    let mut geometry = pb::Geometry::default();
    geometry.row_labels = ["A", "B", "C", "K"].map(String::from).into();
    geometry.seat_labels = spec.seats.iter().map(|seat| seat.name[1..].to_owned()).collect();
    let first_table = if has_edit(4) { "K2" } else { "K3" };
    let unit = |seat: &SeatSpec| match &*seat.name {
        name if !name.starts_with('K') => 0,
        name if name <= first_table => 1,
        _ => 2,
    };
    let units = spec.seats.iter().map(unit).collect();
    if has_edit(5) {
        spec.seats.iter_mut().for_each(|seat| seat.name = format!("x{}", seat.name).into());
    }
    let layout = Layout::new(spec).unwrap();
    if version < ClusterVersion::V4 {
        return Arc::new(layout);
    }
    let geometry = Geometry::new(geometry.encode_to_vec().into()).unwrap();
    Arc::new(layout.with_units(units).unwrap().with_geometry(Some(geometry)))
}

impl History {
    pub(super) fn update(&mut self) -> CommandBody {
        let mut update = Update::default();
        update.force = !self.dice.one_in(3);
        if self.uses("layout", 3, 3) {
            self.edit_hall(&mut update);
        } else if self.uses("route", 3, 3) {
            update.stops = Some(stops(self.dice.pick(&ROUTES)));
            update.shorten_rides = self.uses("shortened rides", 7, 2);
        } else if self.uses("delay", 3, 3) {
            self.delay(&mut update);
        } else if self.uses("corrected progress", 7, 4) {
            update.departed_stops = Some(self.dice.below(4));
        } else if self.uses("capacity", 3, 5) {
            update.capacities = vec![("floor".into(), 4 + self.dice.below(10))];
        } else {
            self.change_rules(&mut update);
        }
        if self.uses("plan id", 4, 3) {
            update.if_plan = self.map.preview_at(self.now, &update).ok().and_then(|it| it.plan_id);
        }
        Manage::Update(Box::new(update)).into()
    }

    fn edit_hall(&mut self, update: &mut Update) {
        let edits = self.dice.below(64) & self.dice.below(64);
        let layout = hall(edits, self.version);
        if self.uses("zone mapping", 4, 4) {
            let (old, new) = (&self.map.layout().zones()[0].name, &layout.zones()[0].name);
            update.zone_mapping.insert((**old).into(), (**new).into());
        }
        if self.uses("keep seats", 5, 3) {
            update.keep_seats = Some(self.dice.one_in(2));
        }
        update.layout = Some(layout);
    }

    fn delay(&mut self, update: &mut Update) {
        let delay_ms = u64::from(self.dice.below(40)) * 60_000;
        let is_expected = self.uses("expected times", 4, 2);
        let mut stops = self.map.trip().stops.clone();
        for (hour, stop) in (1..).zip(stops.iter_mut()) {
            let time_ms = hour * HOUR_MS + delay_ms;
            if is_expected {
                let mut details = StopDetails::default();
                details.id = format!("id of {}", stop.name);
                details.expected_departure_ms = time_ms;
                update.stop_details.push(details);
            } else {
                stop.departs_at = Some(Timestamp::from_unix_ms(time_ms));
            }
        }
        update.stops = Some(stops);
        update.keep_past_departures = self.uses("keep past departures", 7, 2);
    }

    fn change_rules(&mut self, update: &mut Update) {
        let mut rules = Rules::default();
        rules.max_seats_per_buyer = self.dice.pick(&[0, 0, 12]);
        let mut policy = TripPolicy::default();
        policy.close_at_departure = self.dice.one_in(2);
        policy.companion_needs_accessible = self.dice.one_in(2);
        policy.entitlements = self.dice.pick(&[0, Attributes::KEPT.bits()]);
        policy.whole_units = self.uses("whole units", 4, 2);
        policy.no_single_gaps = self.uses("no single gaps", 4, 2);
        update.may_omit_selection_rules = self.uses("omitted selection rules", 5, 3);
        update.rules = Some((rules, policy));
    }
}
