//! Where and when a booking takes its passengers.

use base::config::Config;
use base::store::columns::{from_json, stored_as, to_json};
use base::time::Time;
use gateway::inventory::views::Stop;
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};

use super::bookings::Booking;
use super::disruption::Disruption;
use crate::catalog::progress::Progress;
use crate::catalog::seat_labels::SeatLabels;
use crate::catalog::shows::{Show, Terms};
use crate::catalog::time_zones;

/// How long a ride or show without an end time is taken to last.
const ASSUMED_DURATION_S: u32 = 6 * 3600;

/// A copy from the show, which may later stand for another trip with the same id.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Ride {
    /// Unknown for the oldest shows.
    pub incarnation: Option<u64>,
    pub title: String,
    pub venue: String,
    pub origin: Call,
    pub destination: Call,
    /// Unlike the calls' own times, these fall back on the next known time.
    pub starts_at: Option<Time>,
    pub ends_at: Option<Time>,
    /// Set if the trip's progress overrides those times, after a correction or a late departure
    /// from an earlier stop.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub corrected: Option<Span>,
    /// The name of the destination that was booked, if the trip ends before it. [`Self::new`]
    /// leaves it empty.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub booked_to: Option<String>,
    /// Set if the passengers get something else than was sold. [`Self::new`] leaves it empty.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disruption: Option<Box<Disruption>>,
    pub vehicle: Option<u64>,
    /// Of the booking's seats and void tickets. [`Self::new`] leaves them empty.
    #[serde(default, skip_serializing_if = "SeatLabels::is_empty")]
    pub seat_labels: SeatLabels,
}
stored_as!(Ride, String, to_json, from_json);

/// From when a ride counts as begun, and as over. `None` is never.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct Span {
    begins_at: Option<Time>,
    over_at: Option<Time>,
}

impl Span {
    const NEVER: Self = Self { begins_at: None, over_at: None };

    fn new(begins_at: Option<Time>, ends_at: Option<Time>) -> Self {
        let assumed = begins_at.map(|start| start.plus_s(ASSUMED_DURATION_S));
        Self { begins_at, over_at: ends_at.or(assumed) }
    }

    /// For a ride that is due to arrive at `arrival`.
    fn by_progress(terms: &Terms, from: u16, to: u16, arrival: Option<Time>) -> Self {
        let begins_at = terms.left_at(from);
        // The arrival time proves nothing if the trip was late for this stop or the previous one.
        if terms.is_overdue_at(to) {
            return Self { begins_at, over_at: terms.left_at(to) };
        }
        let previous = to.saturating_sub(1);
        if terms.is_overdue_at(previous) {
            let not_before = |left: Time| arrival.map_or(left, |due| due.max(left));
            return Self { begins_at, over_at: terms.left_at(previous).map(not_before) };
        }
        // A trip that is reported to be early has arrived once it has left the stop.
        let reported = terms.correction().and(terms.left_at(to));
        Self::new(begins_at, arrival.into_iter().chain(reported).min())
    }
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Call {
    pub name: String,
    pub time: Option<Time>,
    pub time_zone: String,
}

impl Call {
    pub fn zone(&self) -> TimeZone {
        ::time_zones::get(&self.time_zone).unwrap_or(TimeZone::UTC)
    }
}

impl Ride {
    pub fn new(show: &Show, from: u16, to: u16, config: &Config) -> Self {
        let stop = |index: u16| &show.terms.stops[usize::from(index.min(show.terms.leg_count()))];
        let ride = Self::between(show, [from, to].map(stop), config);
        let ends_at = ride.ends_at.or_else(|| show.terms.boarding_ends(to));
        let starts_at = show.terms.boarding_ends(from);
        let span = Span::by_progress(&show.terms, from, to, ends_at);
        let corrected = (span != Span::new(starts_at, ends_at)).then_some(span);
        Self { starts_at, ends_at, corrected, ..ride }
    }

    pub(super) fn between(show: &Show, [origin, destination]: [&Stop; 2], config: &Config) -> Self {
        let call = |stop: &Stop, time| Call {
            name: stop.name.clone(),
            time,
            time_zone: time_zones::name(&show.time_zone(stop, config)),
        };
        Self {
            incarnation: show.terms.incarnation,
            title: show.title.clone(),
            venue: show.venue.clone(),
            origin: call(origin, origin.departure),
            destination: call(destination, destination.arrival),
            starts_at: origin.departure.or(origin.arrival),
            ends_at: destination.arrival.or(destination.departure),
            corrected: None,
            booked_to: None,
            disruption: None,
            vehicle: show.vehicle(),
            seat_labels: SeatLabels::default(),
        }
    }

    fn span(&self) -> Span {
        self.corrected.unwrap_or_else(|| Span::new(self.starts_at, self.ends_at))
    }

    /// When the trip leaves the origin. Deadlines for returns and exchanges count from then.
    pub fn begins_at(&self) -> Option<Time> {
        self.span().begins_at
    }

    pub fn has_started(&self, at: Time) -> bool {
        self.begins_at().is_some_and(|start| start <= at)
    }

    pub(crate) fn over_at(&self) -> Option<Time> {
        self.span().over_at
    }

    /// When it is over by its times alone, whatever the trip's progress.
    pub(super) fn planned_end(&self) -> Option<Time> {
        Span::new(self.starts_at, self.ends_at).over_at
    }

    pub fn is_over(&self, at: Time) -> bool {
        self.over_at().is_some_and(|end| end <= at)
    }

    pub fn is_on(&self, incarnation: Option<u64>) -> bool {
        self.incarnation.zip(incarnation).is_none_or(|(own, other)| own == other)
    }

    /// Whether it is on a later incarnation. `u64::MAX` marks a converted ride of an earlier trip.
    pub(crate) fn is_after(&self, incarnation: Option<u64>) -> bool {
        self.incarnation.zip(incarnation).is_some_and(|(own, other)| own > other && own != u64::MAX)
    }

    pub(super) fn has_stops_of(&self, other: &Self) -> bool {
        self.origin.name == other.origin.name && self.destination.name == other.destination.name
    }

    /// Compares minutes, as messages show them.
    pub(super) fn has_times_of(&self, other: &Self) -> bool {
        let minutes = |ride: &Self| {
            [ride.origin.time, ride.destination.time].map(|at| at.map(|at| at.unix_s() / 60))
        };
        minutes(self) == minutes(other)
    }

    pub(super) fn was_swapped_for(&self, newer: &Self) -> bool {
        self.vehicle.is_some() && self.vehicle != newer.vehicle
    }
}

impl Booking {
    /// Its ride as the show has it now, or the stored one if its trip or its stops are gone.
    pub(super) fn present_ride(&self, show: &Show, config: &Config) -> Ride {
        let ride = Ride::new(show, self.from_stop, self.to_stop, config);
        if !self.ride.is_on(ride.incarnation) {
            return self.ride.clone();
        }
        if self.ride.has_stops_of(&ride) {
            return ride;
        }
        // A trip that never departs carries nobody, whichever stops they had booked.
        if show.terms.correction().is_some_and(Progress::never_departs) {
            return Ride { corrected: Some(Span::NEVER), ..self.ride.clone() };
        }
        self.ride.clone()
    }
}
