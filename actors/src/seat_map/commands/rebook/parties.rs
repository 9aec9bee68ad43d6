//! Lists the bookings that are to move, each with the ride that it has still to make.
//!
//! A party that has not boarded travels between the stops that it was sold, even if the trip no
//! longer calls there. A party on board changes at the next stop at which it can alight.
//!
//! # Example
//! Ann has booked Ash to Dale, and the coach is cancelled after it has left Ash. She needs a ride
//! from Birch, which leaves no earlier than the coach was to arrive there.

use proto::ids::{HoldId, Timestamp};

use crate::seat_map::commands::displaced::booking::required;
use crate::seat_map::model::{HoldState, PartForm, Record, Ride, RideGroup, RideStop, Route};
use crate::seat_map::state::SeatMap;

/// Which bookings of a trip to list.
#[derive(Clone, Debug)]
pub enum Selection {
    /// Those that lack a place.
    Displaced,
    /// Those whose ride is not over.
    All,
    /// These, unless they have ended.
    Named(Vec<HoldId>),
}

/// Bookings of one trip.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Parties {
    /// Oldest first.
    #[prost(message, repeated, tag = "1")]
    pub list: Vec<Party>,
    /// How many younger ones were left out.
    #[prost(uint32, tag = "2")]
    pub remaining: u32,
    /// The named ids that the trip does not know as holds.
    #[prost(bytes = "vec", repeated, tag = "3")]
    pub unknown: Vec<Vec<u8>>,
    /// That of the trip's shard.
    #[prost(uint32, tag = "4")]
    pub cluster_version: u32,
}

/// A booking, in terms that mean the same on any trip.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Party {
    /// Its id.
    #[prost(bytes = "vec", tag = "1")]
    pub hold: Vec<u8>,
    /// Its revision.
    #[prost(uint64, tag = "2")]
    pub revision: u64,
    /// False for a hold or a payment in progress.
    #[prost(bool, tag = "3")]
    pub is_confirmed: bool,
    /// Its buyer.
    #[prost(string, tag = "4")]
    pub buyer: String,
    /// The caller's order number.
    #[prost(string, tag = "5")]
    pub reference: String,
    /// Its fare class.
    #[prost(string, tag = "6")]
    pub fare_class: String,
    /// The bits of the entitlements that its hold has stated.
    #[prost(uint32, tag = "7")]
    pub entitlements: u32,
    /// The other trips of its bundle. Empty for a season ticket, whose dates are no connections.
    #[prost(string, repeated, tag = "8")]
    pub other_trips: Vec<String>,
    /// The times of the whole ride that it was sold.
    #[prost(message, required, tag = "9")]
    pub times: RideTimes,
    #[prost(string, tag = "10")]
    pub(super) channel: String,
    #[prost(message, repeated, tag = "11")]
    pub(super) groups: Vec<RideGroup>,
    /// The bits of the restrictions that its members have shown to need.
    #[prost(uint32, tag = "12")]
    pub(super) needs: u32,
    #[prost(message, required, tag = "13")]
    pub(super) journey: Journey,
}

/// Unix milliseconds; 0 if unknown.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct RideTimes {
    /// The departure in the timetable.
    #[prost(uint64, tag = "1")]
    pub planned_departure_ms: u64,
    /// The arrival in the timetable.
    #[prost(uint64, tag = "2")]
    pub planned_arrival_ms: u64,
    /// The expected or else planned departure.
    #[prost(uint64, tag = "3")]
    pub departure_ms: u64,
    /// The expected or else planned arrival.
    #[prost(uint64, tag = "4")]
    pub arrival_ms: u64,
}

/// What a party has still to travel.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, prost::Message)]
pub(super) struct Journey {
    #[prost(message, required, tag = "1")]
    pub(super) from: StopKey,
    #[prost(message, required, tag = "2")]
    pub(super) to: StopKey,
    /// The index of `from` on its trip, or 0 if that no longer calls there.
    #[prost(uint32, tag = "3")]
    pub(super) from_index: u32,
    #[prost(bool, tag = "4")]
    pub(super) is_on_board: bool,
    /// Whether it is on board and has no stop left at which it could change.
    #[prost(bool, tag = "5")]
    pub(super) cannot_change: bool,
    /// When it can be expected at `from`, in Unix milliseconds; 0 if unknown.
    #[prost(uint64, tag = "6")]
    pub(super) ready_ms: u64,
}

/// What identifies a stop on other trips. Of a removed stop only the name is known.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, prost::Message)]
pub(super) struct StopKey {
    #[prost(string, tag = "1")]
    pub(super) id: String,
    #[prost(string, tag = "2")]
    pub(super) station: String,
    #[prost(string, tag = "3")]
    pub(super) name: String,
}

impl Party {
    /// The number of its members.
    pub fn quantity(&self) -> u32 {
        self.groups.iter().map(|group| group.count).sum()
    }

    /// The names of the stops between which it has still to travel.
    pub fn stop_names(&self) -> [&str; 2] {
        [&self.journey.from.name, &self.journey.to.name]
    }

    /// The widest identifiers of these stops: their stations, else their ids, else their names.
    pub fn stations(&self) -> [&str; 2] {
        [&self.journey.from, &self.journey.to].map(|stop| {
            let keys = [&stop.station, &stop.id];
            keys.into_iter().find(|key| !key.is_empty()).unwrap_or(&stop.name).as_str()
        })
    }

    /// When it can be expected at the first of these stops, in Unix milliseconds; 0 if unknown.
    pub fn ready_ms(&self) -> u64 {
        self.journey.ready_ms
    }
}

impl Parties {
    /// The oldest `limit` bookings of the selection, on the trip with the id `trip`.
    pub fn of(
        map: &SeatMap,
        trip: &str,
        at: Timestamp,
        selection: &Selection,
        limit: usize,
    ) -> Self {
        let departed_stops = map.departed_stops(at);
        let mut unknown = Vec::new();
        let mut records = match selection {
            Selection::Displaced => displaced(map, departed_stops),
            Selection::All => travelling(map, departed_stops),
            Selection::Named(ids) => named(map, ids, &mut unknown),
        };
        // The part of an exchange that only ends bookings has no passengers.
        records.retain(|record| !record.is_due(at) && record.form() != PartForm::Ending);
        let age = |record: &&Record| (record.decided_at(), record.id);
        let remaining = records.len().saturating_sub(limit);
        if remaining > 0 {
            records.select_nth_unstable_by_key(limit, age);
            records.truncate(limit);
        }
        records.sort_unstable_by_key(age);
        records.dedup_by_key(|record| record.id);
        let list = records.into_iter().map(|record| party(map, trip, record, departed_stops));
        Self {
            list: list.collect(),
            remaining: remaining as u32,
            unknown,
            cluster_version: map.cluster_version().get(),
        }
    }
}

fn displaced(map: &SeatMap, departed_stops: u16) -> Vec<&Record> {
    let lacks_place = |record: &&Record| {
        record.sold_ride().is_some_and(|ride| ride.is_displaced_after(departed_stops))
    };
    map.displaced_slots().map(|slot| map.registry.record(slot)).filter(lacks_place).collect()
}

fn travelling(map: &SeatMap, departed_stops: u16) -> Vec<&Record> {
    let is_travelling = |record: &&Record| {
        let is_paid = matches!(record.state, HoldState::Sold | HoldState::Paying);
        if !is_paid || record.is_continuation() {
            return false;
        }
        // Deriving a ride allocates, and the legs of most records tell the same.
        let has_legs_ahead = !record.differs_from_sale() && record.legs.to() >= departed_stops;
        has_legs_ahead || !map.ride_of(record).is_over_after(departed_stops)
    };
    map.registry.records().map(|(_, record)| record).filter(is_travelling).collect()
}

/// The id of a later segment stands for its booking.
fn named<'a>(map: &'a SeatMap, ids: &[HoldId], unknown: &mut Vec<Vec<u8>>) -> Vec<&'a Record> {
    let mut records = Vec::new();
    for &id in ids {
        match map.registry.find_hold(id, map.clock) {
            Some(found) if !found.record.state.is_block() => {
                let live = map.registry.live_slot(found.record.booking());
                records.extend(live.map(|slot| map.registry.record(slot)));
            }
            _ => unknown.push(id.as_bytes().to_vec()),
        }
    }
    records
}

fn party(map: &SeatMap, trip: &str, record: &Record, departed_stops: u16) -> Party {
    let ride = map.ride_of(record);
    let times = times(map.route(), &ride);
    let options = record.options().unwrap_or_default();
    let needs = ride.groups.iter().map(|group| required(&map.policy, group.attributes()).bits());
    Party {
        hold: record.id.as_bytes().to_vec(),
        revision: map.booking_revision(record),
        is_confirmed: record.state == HoldState::Sold,
        buyer: record.buyer.as_str().to_owned(),
        reference: options.reference.to_owned(),
        fare_class: options.fare_class.to_owned(),
        entitlements: options.entitlements,
        other_trips: other_trips(record, trip),
        times,
        channel: options.channel.to_owned(),
        needs: needs.fold(0, |all, bits| all | bits),
        journey: journey(map.route(), &ride, times, departed_stops),
        groups: ride.groups,
    }
}

fn other_trips(record: &Record, own: &str) -> Vec<String> {
    let Some(links) = record.bundle().and_then(|mark| mark.links.as_ref()) else {
        return Vec::new();
    };
    let is_season_ticket = links.season.as_ref().is_some_and(|name| !name.is_empty());
    if is_season_ticket {
        return Vec::new();
    }
    links.trips().filter(|trip| *trip != own).map(str::to_owned).collect()
}

fn ends(ride: &Ride) -> [&RideStop; 2] {
    [ride.stops.first(), ride.stops.last()].map(|stop| stop.expect("a ride has two stops"))
}

fn unix_ms(time: Option<Timestamp>) -> u64 {
    time.map_or(0, Timestamp::as_unix_ms)
}

/// A removed stop has only the last time that was planned for it.
fn times(route: Route<'_>, ride: &Ride) -> RideTimes {
    let [origin, destination] = ends(ride);
    let (planned_departure_ms, departure_ms) = match origin.index {
        Some(index) => {
            let stop = &route.stops[index as usize];
            (unix_ms(stop.departs_at.or(stop.arrives_at)), unix_ms(route.departure(index as usize)))
        }
        None => (origin.planned_ms, origin.planned_ms),
    };
    let (planned_arrival_ms, arrival_ms) = match destination.index {
        Some(index) => {
            let stop = &route.stops[index as usize];
            (unix_ms(stop.arrives_at.or(stop.departs_at)), unix_ms(route.arrival(index as usize)))
        }
        None => (destination.planned_ms, destination.planned_ms),
    };
    RideTimes { planned_departure_ms, planned_arrival_ms, departure_ms, arrival_ms }
}

fn journey(route: Route<'_>, ride: &Ride, times: RideTimes, departed_stops: u16) -> Journey {
    let [origin, destination] = ends(ride);
    let to = StopKey::of(route, destination);
    let Some(boarded) = ride.legs().filter(|legs| legs.from() < departed_stops) else {
        return Journey {
            from: StopKey::of(route, origin),
            to,
            from_index: origin.index.unwrap_or(0),
            is_on_board: false,
            cannot_change: ride.was_over,
            ready_ms: times.planned_departure_ms,
        };
    };
    let mut ahead = departed_stops..boarded.to();
    let change = ahead.find(|&stop| route.stops[usize::from(stop)].alighting);
    // A ride that was shortened goes on from its end.
    let change = change.or(ride.ends_elsewhere().then_some(boarded.to()));
    let last_left = departed_stops.min(boarded.to()) - 1;
    let from = change.unwrap_or(last_left);
    Journey {
        from: StopKey::at(route, from.into()),
        to,
        from_index: from.into(),
        is_on_board: true,
        cannot_change: change.is_none(),
        ready_ms: unix_ms(route.arrival(from.into())),
    }
}

impl StopKey {
    fn of(route: Route<'_>, stop: &RideStop) -> Self {
        match stop.index {
            Some(index) => Self::at(route, index as usize),
            None => Self { name: stop.name.clone(), ..Self::default() },
        }
    }

    fn at(route: Route<'_>, index: usize) -> Self {
        let details = route.details.stop(index);
        Self {
            id: details.id.clone(),
            station: details.station.clone(),
            name: route.stops[index].name.to_string(),
        }
    }
}
