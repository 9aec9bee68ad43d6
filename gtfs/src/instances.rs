//! Expands a timetable into dated trips.

use std::sync::Arc;

use jiff::civil::Date;
use jiff::tz::TimeZone;

use super::Feed;
use super::doubts::Doubt;
use super::location::Location;
use super::names::trip_key;
use super::time::{Shift, add_days, day_start_ms};

/// One departure of a trip, ready to be opened for sale.
#[derive(Clone, Debug, Eq)]
#[non_exhaustive]
pub struct TripInstance {
    /// `<trip_id>@2019-03-25`, followed by `T06:30:00` for frequency-based trips. Unique in the
    /// feed and stable across imports. At most [`super::limits::MAX_TRIP_KEY_BYTES`] bytes, without
    /// whitespace or control characters.
    pub trip_key: String,
    /// Display name, such as `ICE 521 → München Hbf`.
    pub title: Arc<str>,
    /// The feed's id of the route.
    pub(crate) route_id: Arc<str>,
    /// The index of its trip in the feed.
    pub(crate) trip: usize,
    /// The GTFS service day. An overnight trip may stop on later dates.
    pub service_date: Date,
    /// In the order of travel; at least two.
    pub stops: Vec<StopCall>,
    /// The guesses on which this departure rests. What they concern must not be sold.
    pub doubts: Vec<Doubt>,
}

/// Compares the key, the title, the day and the stops.
impl PartialEq for TripInstance {
    fn eq(&self, other: &Self) -> bool {
        let [a, b] = [self, other].map(|it| (&it.trip_key, &it.title, it.service_date, &it.stops));
        a == b
    }
}

/// A scheduled stop of a trip instance.
#[derive(Clone, Debug, Eq)]
#[non_exhaustive]
pub struct StopCall {
    /// The feed's id of the stop.
    pub stop_id: Arc<str>,
    /// The stop's name, or its id if unnamed.
    pub name: Arc<str>,
    /// The stop's `parent_station`, or empty.
    pub(crate) station: Arc<str>,
    /// The stop's `platform_code`, or empty.
    pub(crate) platform: Arc<str>,
    pub(crate) location: Location,
    /// The zone in which passengers read the times of this call.
    pub time_zone: TimeZone,
    /// Arrival in Unix milliseconds; `None` at the first stop.
    pub arrival_ms: Option<i64>,
    /// Departure in Unix milliseconds; `None` at the last stop.
    pub departure_ms: Option<i64>,
    /// Whether passengers may board.
    pub boarding: bool,
    /// Whether passengers may alight.
    pub alighting: bool,
}

/// Compares the public fields, except for the time zone.
impl PartialEq for StopCall {
    fn eq(&self, other: &Self) -> bool {
        let [a, b] = [self, other].map(|it| {
            (&it.stop_id, &it.name, it.arrival_ms, it.departure_ms, it.boarding, it.alighting)
        });
        a == b
    }
}

/// Iterates by day, then trip, then departure.
pub(super) struct Instances<'a> {
    feed: &'a Feed,
    shift: Shift,
    day: Date,
    end: Date,
    /// The shifted `day` and its start in each time zone, in Unix milliseconds.
    sold: Option<(Date, Vec<i64>)>,
    /// Which services run on `day`.
    running: Vec<bool>,
    trip: usize,
    departure: usize,
}

impl<'a> Instances<'a> {
    pub(super) fn new(feed: &'a Feed, from: Date, days: u32, shift: Shift) -> Self {
        let (day, end) = feed.clip(from, days).unwrap_or((Date::MAX, Date::MAX));
        let running = Vec::new();
        let mut walk = Self { feed, shift, day, end, sold: None, running, trip: 0, departure: 0 };
        walk.enter_day();
        walk
    }

    fn enter_day(&mut self) {
        self.trip = 0;
        self.departure = 0;
        self.sold = None;
        if self.day < self.end {
            let sold = self.shift.apply(self.day);
            let starts = self.feed.time_zones.iter().map(|zone| day_start_ms(sold, zone));
            self.sold = starts.collect::<Option<_>>().map(|starts| (sold, starts));
            let services = self.feed.services.iter();
            self.running = services.map(|service| service.runs_on(self.day)).collect();
        }
    }
}

impl Iterator for Instances<'_> {
    type Item = TripInstance;

    fn next(&mut self) -> Option<TripInstance> {
        loop {
            let (sold, starts_ms) = self.sold.as_ref()?;
            let Some(trip) = self.feed.trips.get(self.trip) else {
                self.day = add_days(self.day, 1);
                self.enter_day();
                continue;
            };
            let departure = self.departure;
            if !self.running[trip.service as usize] || departure >= trip.departures_a_day() {
                self.trip += 1;
                self.departure = 0;
                continue;
            }
            self.departure += 1;
            let mut dated = instance(self.feed, self.trip, departure, *sold, starts_ms[trip.zone]);
            if let Some(doubt) = self.feed.services[trip.service as usize].doubt_on(self.day) {
                doubt.clone().add_to(&mut dated.doubts);
            }
            return Some(dated);
        }
    }
}

fn instance(feed: &Feed, index: usize, departure: usize, day: Date, start_ms: i64) -> TripInstance {
    let trip = &feed.trips[index];
    let calls = &feed.calls[trip.calls.clone()];
    let start = trip.departures.as_ref().map(|departures| departures[departure]);
    // For frequency-based trips, stop times are relative to the first departure.
    let moved = start.map_or(0, |start| start - calls[0].departure);
    let ms = |seconds: i32| Some(start_ms + i64::from(seconds + moved) * 1_000);
    let last = calls.len() - 1;
    let stops = calls.iter().enumerate().map(|(index, call)| {
        let stop = &feed.stops[call.stop as usize];
        StopCall {
            stop_id: stop.id.clone(),
            name: stop.name.clone(),
            station: stop.station.clone(),
            platform: stop.platform.clone(),
            location: stop.location,
            time_zone: stop.time_zone.as_ref().unwrap_or(&feed.time_zones[trip.zone]).clone(),
            arrival_ms: if index == 0 { None } else { ms(call.arrival) },
            departure_ms: if index == last { None } else { ms(call.departure) },
            boarding: call.boarding,
            alighting: call.alighting,
        }
    });
    TripInstance {
        trip_key: trip_key(&trip.key_base, day, start),
        title: trip.title.clone(),
        route_id: trip.route_id.clone(),
        trip: index,
        service_date: day,
        stops: stops.collect(),
        doubts: trip.doubts.clone(),
    }
}
