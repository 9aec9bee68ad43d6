//! A lenient GTFS reader, and the [`sync`] of a feed's trips into a cluster.
//!
//! [`read`] loads a zip archive or directory into a [`Feed`], and [`Feed::instances`] yields the
//! trips in a date range. Only an unreadable feed is an error. Invalid rows are skipped or
//! corrected, and [`Feed::report`] counts them by reason, with examples. A trip that depends on an
//! unreadable row is skipped as a whole. One that depends on a guess carries its [`doubts`].
//!
//! The reader uses `agency`, `stops`, `routes`, `calendar`, `calendar_dates`, `trips`,
//! `stop_times`, `frequencies` and `feed_info`. Only `trips` and `stop_times` are required, but no
//! trip runs without one of the calendars. Columns may be in any order; the report names the
//! others that have values.

#![warn(missing_docs)]

mod agencies;
mod calendar;
mod conflicts;
mod digits;
pub mod doubts;
pub mod error;
pub mod fleet;
mod frequencies;
mod ids;
pub mod instances;
pub mod limits;
mod location;
mod names;
mod records;
pub mod report;
mod source;
mod spelling;
mod stop_times;
mod stops;
pub mod sync;
mod table;
mod time;
mod trips;

use std::collections::HashMap;
use std::io::Cursor;
use std::ops::{Range, RangeInclusive};
use std::path::Path;
use std::sync::Arc;

use jiff::civil::Date;
use jiff::tz::TimeZone;

pub use self::doubts::{Doubt, Guess};
pub use self::instances::TripInstance;
pub use self::time::{Shift, add_days};

use self::agencies::Agencies;
use self::calendar::Service;
use self::conflicts::{Conflict, Days};
use self::error::GtfsError;
use self::instances::Instances;
use self::report::{Reason, Report};
use self::source::Source;
use self::stop_times::Call;
use self::stops::Stop;

/// A timetable in memory.
#[derive(Debug)]
#[non_exhaustive]
pub struct Feed {
    time_zones: Vec<TimeZone>,
    services: Vec<Service>,
    stops: Vec<Stop>,
    trips: Vec<Trip>,
    /// The trips that cannot be sold, by key base.
    skipped: HashMap<String, SkippedTrip>,
    /// By key base.
    conflicts: HashMap<String, Vec<Conflict>>,
    calls: Vec<Call>,
    /// The first and the last day on which a trip could run.
    span: Option<(Date, Date)>,
    /// The days of `feed_info.txt`.
    validity: RangeInclusive<Date>,
    /// The key base of the last trip in `stop_times.txt`, if that file is grouped by trip.
    last_trip: Option<String>,
    key_prefix: String,
    report: Report,
}

/// A trip that can be sold on the days of its service.
#[derive(Debug)]
struct Trip {
    key_base: String,
    title: Arc<str>,
    route_id: Arc<str>,
    /// The name of the route.
    route: Arc<str>,
    /// The route's `route_long_name`, or empty.
    route_long_name: Arc<str>,
    /// The route's `route_type`.
    route_type: Option<u32>,
    /// Its `trip_short_name`, or empty.
    number: Box<str>,
    service: u32,
    /// Index into [`Feed::time_zones`].
    zone: usize,
    /// Range in [`Feed::calls`], at least two long.
    calls: Range<usize>,
    /// Departure times, if the trip is frequency-based.
    departures: Option<Vec<i32>>,
    /// The doubts that concern all its days.
    doubts: Vec<Doubt>,
}

#[derive(Debug)]
struct SkippedTrip {
    reason: Reason,
    /// The name of the route.
    route: Arc<str>,
    /// `None` if the trip's days are not known.
    service: Option<u32>,
}

impl Trip {
    fn departures_a_day(&self) -> usize {
        self.departures.as_ref().map_or(1, Vec::len)
    }
}

/// How to read a feed.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Options {
    /// Replaces the time zones of the agencies.
    pub time_zone: Option<TimeZone>,
    /// Begins every trip key.
    pub key_prefix: String,
}

impl Options {
    /// Options with the given fields.
    #[must_use]
    pub fn new(time_zone: Option<TimeZone>, key_prefix: String) -> Self {
        Self { time_zone, key_prefix }
    }
}

/// Reads a feed from a zip archive or a directory.
///
/// # Errors
/// If there is no feed at `path`, or it cannot be read.
pub fn read(path: &Path, options: &Options) -> Result<Feed, GtfsError> {
    read_source(Source::open(path)?, options)
}

/// Reads a feed from a zip archive in memory. `name` stands for it in errors.
///
/// # Errors
/// If the archive contains no feed, or it cannot be read.
pub fn read_archive(name: &str, archive: Vec<u8>, options: &Options) -> Result<Feed, GtfsError> {
    read_source(Source::archive(Path::new(name), Box::new(Cursor::new(archive)))?, options)
}

fn read_source(mut source: Source, options: &Options) -> Result<Feed, GtfsError> {
    table::check_sizes(&mut source)?;
    let mut report = Report::default();
    let agencies = Agencies::read(&mut source, &mut report, options.time_zone.as_ref())?;
    let mut stops = stops::read(&mut source, &mut report)?;
    let routes = trips::read_routes(&mut source, &mut report)?;
    let mut services = calendar::read(&mut source, &mut report)?;
    let (trip_ids, mut rows) =
        trips::read_trips(&mut source, &mut report, &mut services, &routes, &agencies)?;
    let calls = stop_times::read(&mut source, &mut report, &trip_ids, &mut rows, &mut stops)?;
    let departures = frequencies::read(&mut source, &mut report, &trip_ids, &mut rows)?;

    let base_of = |id: &str| names::key_base(&format!("{}{id}", options.key_prefix));
    let last_trip = calls.last_trip.map(|trip| base_of(&rows[trip as usize].id));
    let mut trips = Vec::new();
    let mut skipped = HashMap::new();
    let mut conflicts = HashMap::new();
    let has_skipped_rows = Vec::from_iter(services.rows.iter().map(Service::has_skipped_rows));
    for ((mut row, own), departures) in rows.into_iter().zip(calls.of_trips).zip(departures) {
        // Such a trip has nothing to sell, and is no sign of a damaged feed.
        if row.skipped == Some(Reason::OnDemand) {
            continue;
        }
        let key_base = base_of(&row.id);
        if let Some(service) = row.service.filter(|service| has_skipped_rows[*service as usize]) {
            let days = Days::SkippedOfService(service);
            row.conflicts.push(Conflict { route: row.route.clone(), days });
        }
        if !row.conflicts.is_empty() {
            conflicts.insert(key_base.clone(), row.conflicts);
        }
        let service = row.service.filter(|service| services.rows[*service as usize].is_known());
        if let Some(reason) = row.skipped {
            skipped.insert(key_base, SkippedTrip { reason, route: row.route, service });
        } else if let Some(service) = service {
            if let Some(doubt) = report.losses.get("calendar_dates.txt")
                && services.rows[service as usize].has_pattern()
            {
                doubt.clone().add_to(&mut row.doubts);
            }
            let end = &stops.list[calls.list[own.end - 1].stop as usize].name;
            let headsign = if row.headsign.is_empty() { end } else { row.headsign.as_str() };
            let title = names::title(&row.route, &row.number, headsign).into();
            let trips::TripRow { route_id, route, route_long_name, number, zone, .. } = row;
            trips.push(Trip {
                key_base,
                title,
                route_id,
                route,
                route_long_name,
                route_type: row.route_type,
                number: number.into(),
                service,
                zone,
                calls: own,
                departures,
                doubts: row.doubts,
            });
        }
    }
    let mut feed = Feed {
        time_zones: agencies.zones,
        services: services.rows,
        trips,
        skipped,
        conflicts,
        stops: stops.list,
        calls: calls.list,
        span: None,
        validity: calendar::read_validity(&mut source, &mut report),
        last_trip,
        key_prefix: options.key_prefix.clone(),
        report,
    };
    feed.span = feed.find_span();
    feed.report.trips = feed.trips.len() as u64;
    feed.report.instances = feed.count(Date::MIN, u32::MAX);
    Ok(feed)
}

impl Feed {
    /// Counts of imported, skipped and corrected rows.
    pub fn report(&self) -> &Report {
        &self.report
    }

    /// The feed's IANA time zone names, separated by commas.
    pub fn time_zone(&self) -> String {
        Vec::from_iter(self.time_zones.iter().filter_map(TimeZone::iana_name)).join(", ")
    }

    /// The local time zone of each stop that a trip serves, by the id that it has in a cluster.
    pub fn stop_time_zones(&self) -> HashMap<String, &TimeZone> {
        let mut zones = HashMap::new();
        for trip in &self.trips {
            for call in &self.calls[trip.calls.clone()] {
                let stop = &self.stops[call.stop as usize];
                let zone = stop.time_zone.as_ref().unwrap_or(&self.time_zones[trip.zone]);
                zones.entry(&*stop.id).or_insert(zone);
            }
        }
        zones.into_iter().map(|(id, zone)| (names::stop_key(id), zone)).collect()
    }

    /// Whether the feed's calendar overlaps the `days` days from `from`.
    pub fn covers(&self, from: Date, days: u32) -> bool {
        self.clip(from, days).is_some_and(|(start, end)| start < end)
    }

    /// The first and the last day on which a trip could run; `None` if there is no trip.
    pub fn service_span(&self) -> Option<(Date, Date)> {
        self.span
    }

    /// Yields the trips of `days` days starting at `from`, by day and then in `trips.txt` order.
    /// `from` is a date of the feed; `shift` moves the resulting dates.
    pub fn instances(
        &self,
        from: Date,
        days: u32,
        shift: Shift,
    ) -> impl Iterator<Item = TripInstance> + '_ {
        Instances::new(self, from, days, shift)
    }

    /// Counts the items of [`Feed::instances`] without building them.
    pub fn count(&self, from: Date, days: u32) -> u64 {
        let days = self.days_by_service(from, days);
        let of_trip = |trip: &Trip| days[trip.service as usize] * trip.departures_a_day() as u64;
        self.trips.iter().map(of_trip).sum()
    }

    /// Counts the rows of `trips.txt` that may run in the date range, but could not be read.
    pub fn count_unreadable(&self, from: Date, days: u32) -> usize {
        let days = self.days_by_service(from, days);
        let unreadable = self.skipped.values().filter(|trip| {
            !matches!(trip.reason, Reason::UnknownService | Reason::NoStopTimes | Reason::OneStop)
        });
        unreadable.filter(|trip| trip.service.is_none_or(|own| days[own as usize] > 0)).count()
    }

    /// Whether a skipped row may be the only reason that a trip has no instance on `day`.
    pub fn may_have_skipped(&self, key_base: &str, day: Date) -> bool {
        let may_run = |trip: &SkippedTrip| {
            trip.service.is_none_or(|service| self.services[service as usize].runs_on(day))
        };
        // Together, these two reasons indicate a trip id that was altered in one file.
        let altered_id = [Reason::UnknownTrip, Reason::NoStopTimes]
            .iter()
            .all(|reason| self.report.skipped.totals.contains_key(reason));
        let mut conflicts = self.conflicts.get(key_base).into_iter().flatten();
        self.report.lost_ids
            || altered_id
            || self.skipped.get(key_base).is_some_and(may_run)
            || conflicts.any(|conflict| conflict.may_run(&self.services, day))
    }

    /// The key bases of all trips in `trips.txt`.
    pub fn key_bases(&self) -> impl Iterator<Item = &str> {
        self.trips.iter().map(|trip| &trip.key_base).chain(self.skipped.keys()).map(String::as_str)
    }

    /// The names of all stops.
    pub fn stop_names(&self) -> impl Iterator<Item = &str> {
        self.stops.iter().map(|stop| &*stop.name)
    }

    fn days_by_service(&self, from: Date, days: u32) -> Vec<u64> {
        let range = from..add_days(from, days.into());
        self.services.iter().map(|service| service.count(&range)).collect()
    }

    fn find_span(&self) -> Option<(Date, Date)> {
        let of_services = Vec::from_iter(self.services.iter().map(Service::span));
        let spans = self.trips.iter().filter_map(|trip| of_services[trip.service as usize]);
        spans.reduce(|all, own| (all.0.min(own.0), all.1.max(own.1)))
    }

    /// Clamps a date range to the feed's span. The end is exclusive.
    fn clip(&self, from: Date, days: u32) -> Option<(Date, Date)> {
        let (first, last) = self.span?;
        let end = add_days(from, i64::from(days)).min(add_days(last, 1));
        Some((from.max(first), end))
    }
}
