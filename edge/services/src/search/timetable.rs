//! The trips on sale, indexed by station and time.
//!
//! A search reads one station's departures of one day, so its cost does not depend on the other
//! days and stations.

use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use base::config::Config;
use base::time::Time;
use jiff::civil::{Date, DateTime};
use jiff::tz::TimeZone;
use sales::catalog::shows::Show;
use sales::catalog::time_zones;

use super::{names, stations};

/// Indexes into [`Timetable::stations`].
pub(super) type StationId = usize;

/// A trip's number in the timetable, and the index of one of its stops.
pub(super) type CallId = (u64, usize);

#[derive(Default)]
pub(super) struct Timetable {
    pub(super) stations: Vec<Station>,
    by_key: HashMap<String, StationId>,
    by_folded_name: HashMap<String, Vec<StationId>>,
    pub(super) trips: HashMap<u64, Trip>,
    by_show: HashMap<Arc<str>, u64>,
    next_number: u64,
    /// Whether [`Self::changed_stations`] has returned the stations that have open calls now.
    stations_indexed: bool,
}

pub(super) struct Station {
    name: String,
    pub(super) time_zone: TimeZone,
    calls: usize,
    /// The calls at which the stop is not closed.
    open_calls: usize,
    /// By local time.
    departures: BTreeSet<(DateTime, CallId)>,
    pub(super) arrivals: BTreeSet<(Time, CallId)>,
}

pub(super) struct Trip {
    show_id: Arc<str>,
    tenant_id: String,
    pub(super) currency: String,
    pub(super) calls: Box<[Call]>,
}

pub(super) struct Call {
    pub(super) station: StationId,
    /// False if the stop is closed for both boarding and alighting.
    is_open: bool,
    /// `None` if passengers cannot alight.
    pub(super) arrival: Option<Time>,
    /// With its local time. `None` if passengers cannot board.
    pub(super) departure: Option<(Time, DateTime)>,
    time_zone: TimeZone,
    /// The stop's `station`.
    code: Option<Box<str>>,
}

/// A ride on one trip between two of its stops.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Ride {
    pub(super) show_id: Arc<str>,
    pub(super) from_stop: u16,
    pub(super) to_stop: u16,
    pub(super) departure: Time,
    pub(super) arrival: Time,
}

pub(super) struct Wanted<'a> {
    pub(super) from: StationId,
    pub(super) to: StationId,
    /// The local date and times of the first departure.
    pub(super) date: Date,
    pub(super) earliest: jiff::civil::Time,
    pub(super) latest: jiff::civil::Time,
    pub(super) now: Time,
    pub(super) operator: Option<&'a str>,
}

impl Trip {
    /// `None` if passengers cannot board or alight at these stops.
    pub(super) fn ride(&self, from: usize, to: usize) -> Option<Ride> {
        let (departure, _) = self.calls[from].departure?;
        let arrival = self.calls[to].arrival?;
        let from_stop = from as u16;
        let to_stop = to as u16;
        Some(Ride { show_id: self.show_id.clone(), from_stop, to_stop, departure, arrival })
    }

    /// Whether a passenger who alights at `stop` at this time is at `next_stop` of the `next` trip,
    /// given that both have the same name.
    pub(super) fn meets(&self, stop: usize, at: Time, next: &Self, next_stop: usize) -> bool {
        let own = &self.calls[stop];
        let other = &next.calls[next_stop];
        let offset = |call: &Call| call.time_zone.to_offset(at.timestamp());
        if offset(own) != offset(other) {
            return false;
        }
        if let (Some(own), Some(other)) = (&own.code, &other.code) {
            return own == other;
        }
        // A seller can tell its own stops apart by their names, but does not know those of others.
        self.tenant_id == next.tenant_id
    }

    pub(super) fn is_run_by(&self, operator: Option<&str>) -> bool {
        operator.is_none_or(|operator| operator == self.tenant_id)
    }
}

impl Timetable {
    /// Adds, replaces or removes the show's trip.
    pub(super) fn update(&mut self, show: &Show, config: &Config, now: Time) {
        self.remove(&show.id);
        let stops = &show.terms.stops;
        let last_departure = show.terms.boarding_ends(show.terms.leg_count() - 1);
        if !show.is_listed() || last_departure.is_none_or(|time| time <= now) {
            return;
        }
        self.next_number += 1;
        let number = self.next_number;
        let calls = stops.iter().enumerate().map(|(index, stop)| {
            let zone = show.time_zone(stop, config);
            let boards = !stop.no_boarding && index + 1 < stops.len();
            let departure = stop.departure.or(stop.arrival).filter(|_| boards);
            let departure = departure.map(|time| (time, zone.to_datetime(time.timestamp())));
            let arrival =
                stop.arrival.or(stop.departure).filter(|_| !stop.no_alighting && index > 0);
            let id = self.station_named(&stop.name, zone.clone());
            let station = &mut self.stations[id];
            station.calls += 1;
            let is_open = !stop.no_boarding || !stop.no_alighting;
            if is_open {
                self.stations_indexed &= station.open_calls > 0;
                station.open_calls += 1;
            }
            station.departures.extend(departure.map(|(_, local)| (local, (number, index))));
            station.arrivals.extend(arrival.map(|time| (time, (number, index))));
            let code = stop.station.as_deref().map(Box::from);
            Call { station: id, is_open, arrival, departure, time_zone: zone, code }
        });
        let trip = Trip {
            calls: calls.collect(),
            show_id: show.id.as_str().into(),
            tenant_id: show.tenant_id.clone(),
            currency: show.terms.currency.clone(),
        };
        self.by_show.insert(trip.show_id.clone(), number);
        self.trips.insert(number, trip);
    }

    fn remove(&mut self, show: &str) {
        let Some(number) = self.by_show.remove(show) else { return };
        let Some(trip) = self.trips.remove(&number) else { return };
        for (index, call) in trip.calls.iter().enumerate() {
            let station = &mut self.stations[call.station];
            station.calls -= 1;
            if call.is_open {
                station.open_calls -= 1;
                self.stations_indexed &= station.open_calls > 0;
            }
            if let Some((_, local)) = call.departure {
                station.departures.remove(&(local, (number, index)));
            }
            if let Some(time) = call.arrival {
                station.arrivals.remove(&(time, (number, index)));
            }
        }
    }

    fn station_named(&mut self, name: &str, time_zone: TimeZone) -> StationId {
        let id = *self.by_key.entry(names::key(name)).or_insert(self.stations.len());
        if self.stations.get(id).is_some_and(|station| station.calls > 0) {
            return id;
        }
        let station = Station {
            name: name.to_owned(),
            time_zone,
            calls: 0,
            open_calls: 0,
            departures: Default::default(),
            arrivals: Default::default(),
        };
        if id == self.stations.len() {
            self.by_folded_name.entry(names::contract(name)).or_default().push(id);
            self.stations.push(station);
        } else {
            self.stations[id] = station;
        }
        id
    }

    /// The stations that have open calls, busiest first, if they differ from the last result.
    pub(super) fn changed_stations(&mut self) -> Option<Vec<stations::Station>> {
        if std::mem::replace(&mut self.stations_indexed, true) {
            return None;
        }
        let mut served = Vec::from_iter(self.stations.iter().filter(|it| it.open_calls > 0));
        served.sort_by_key(|station| (Reverse(station.open_calls), &station.name));
        let view = |station: &Station| stations::Station {
            name: station.name.clone(),
            time_zone: time_zones::name(&station.time_zone),
        };
        Some(served.into_iter().map(view).collect())
    }

    /// The station with this name. Accents may be left out if only one station fits then.
    pub(super) fn find_station(&self, name: &str) -> Option<StationId> {
        let is_served = |id: &&StationId| self.stations[**id].calls > 0;
        self.by_key.get(&names::key(name)).filter(is_served).copied().or_else(|| {
            let mut similar =
                self.by_folded_name.get(&names::contract(name))?.iter().filter(is_served);
            similar.next().copied().filter(|_| similar.next().is_none())
        })
    }

    /// The calls at which the wanted journey can begin.
    pub(super) fn departures(&self, wanted: &Wanted<'_>) -> Vec<(CallId, &Trip)> {
        let first = (wanted.date.to_datetime(wanted.earliest), (0, 0));
        let last = wanted.date.to_datetime(wanted.latest);
        let of_day = self.stations[wanted.from].departures.range(first..);
        of_day
            .take_while(|(local, _)| *local <= last)
            .map(|(_, call)| (*call, &self.trips[&call.0]))
            .filter(|((_, index), trip)| {
                trip.is_run_by(wanted.operator)
                    && trip.calls[*index].departure.is_some_and(|(time, _)| time > wanted.now)
            })
            .collect()
    }

    /// A ride for each departure whose trip goes on to the destination.
    pub(super) fn direct(&self, wanted: &Wanted<'_>) -> Vec<Ride> {
        let ride = |((_, from), trip): (CallId, &Trip)| {
            let mut later = from + 1..trip.calls.len();
            later.find_map(|to| {
                (trip.calls[to].station == wanted.to).then(|| trip.ride(from, to))?
            })
        };
        self.departures(wanted).into_iter().filter_map(ride).collect()
    }
}
