//! Bookings that outlive their seats. The stops are left hourly from 1:00 on.

mod commands;
mod consent;
mod full_train;
mod rides;
mod seating;

use proto::ids::{HoldId, Timestamp};
use seatgrid_actors::seat_map::*;

use super::trip::Trip;
use crate::layouts::rows;
use crate::venue::commands::*;

/// These seats, the stops A to D, and a sale that closes at departure.
fn trip_with(spec: LayoutSpec) -> Trip {
    let mut trip = Trip::new(spec);
    trip.settings.version = ClusterVersion::V8;
    trip.ok(calling_at("ABCD"));
    trip.ok(rules(|_, policy| policy.close_at_departure = true));
    trip
}

fn coach() -> Trip {
    trip_with(rows(["1A 1B", "2A 2B"]))
}

/// Each stop keeps the time of its letter.
fn calling_at(names: &str) -> CommandBody {
    let mut all = stops("ABCDE").into_vec();
    all.retain(|stop| names.contains(&*stop.name));
    update(|update| update.stops = Some(all.into()))
}

fn shortening(body: &CommandBody) -> CommandBody {
    edited(body, |update| update.shorten_rides = true)
}

fn seats(names: &str) -> CommandBody {
    vehicle(rows([names]))
}

impl Trip {
    /// Each segment of a live booking, such as `1A A-C, 2 standing C-D`.
    fn stretches(&self, hold: HoldId) -> String {
        let details = self.map.hold_details(hold).unwrap();
        assert!(details.hold.state.class().is_some(), "it is {:?}", details.hold.state);
        let ids = Vec::from_iter(details.segments.iter().map(|segment| segment.hold));
        let describe = |id: HoldId| {
            let HoldView { legs, places, .. } = self.get(id);
            let name = |stop: u16| &self.map.trip().stops[usize::from(stop)].name;
            let kind = if places.standing().is_some() { " standing" } else { "" };
            format!("{}{kind} {}-{}", self.places(id), name(legs.from()), name(legs.to()))
        };
        match ids.is_empty() {
            true if details.options.is_unseated() => String::new(),
            true => describe(hold),
            false => Vec::from_iter(ids.into_iter().map(describe)).join(", "),
        }
    }

    fn ride(&self, hold: HoldId) -> Option<Ride> {
        self.map.hold_details(hold).unwrap().ride
    }

    fn revision(&mut self, hold: HoldId) -> u64 {
        self.map.configure(self.settings);
        self.map.hold_details(hold).unwrap().revision
    }

    /// The displaced bookings and passengers.
    fn displaced(&mut self) -> (u32, u32) {
        self.map.configure(self.settings);
        let totals = self.map.displaced_totals(Timestamp::from_unix_ms(self.now_ms));
        (totals.bookings, totals.passengers)
    }

    #[track_caller]
    fn refusal_text(&mut self, body: CommandBody) -> String {
        self.run(body).unwrap_err().to_string()
    }
}
