//! Tells what a publisher has removed from what a feed has lost or does not cover.
//!
//! A damaged feed may also be renumbered, so a missing row can concern a trip with any id.
//!
//! For a departure that is missing on a covered day, the first rule that applies decides:
//!
//! 1. It is removed if `calendar_dates.txt` takes the day from its service, and none of its own
//!    rows was skipped.
//! 2. It may still run if trips of its day lack stop times and one of them may be it, or if rows of
//!    its id or route were skipped.
//! 3. It may still run if its service id may be mistyped, or its rows in `frequencies.txt` are
//!    gone.
//! 4. It may still run if the feed has lost rows anywhere, or its time zone.
//! 5. Otherwise it is removed.
//!
//! For example, `17@2030-06-03` is on sale, and the next feed lacks it. If `stop_times.txt` ends in
//! the middle of a row, the trip stays on sale. If the feed still has trip 17 and explicitly
//! removes 3 June from its service, the departure is removed despite that cut.

use std::collections::{HashMap, HashSet};

use client_sdk::{OpenTrip, pb};
use jiff::civil::Date;

use super::departure::{Departure, label};
use crate::names::{split_key, stop_key};
use crate::report::Reason;
use crate::{Feed, Trip};

const STOP_TIMES: &str = "stop_times.txt";

/// More unused services than this are left over from removed trips, not mistyped.
const MAX_MISTYPED_SERVICES: usize = 3;

pub(super) struct Damage<'a> {
    feed: &'a Feed,
    trips: HashMap<&'a str, &'a Trip>,
    days: HashMap<Date, Day>,
    /// A sign that whole trips are missing on any day.
    lost_rows: Option<String>,
    /// The ids of stops that have no name in `stops.txt`.
    unnamed_stops: HashSet<String>,
    /// The days that `calendar_dates.txt` adds to each service whose id may be mistyped.
    stray_days: Vec<Vec<Date>>,
}

struct Day {
    covered: bool,
    /// A trip of this day has no stop times.
    lost_stop_times: bool,
    /// The routes of this day's skipped trips, and of those that a skipped row may describe.
    skipped_routes: HashSet<u64>,
}

impl<'a> Damage<'a> {
    /// Examines some dates of the feed.
    pub(super) fn new(feed: &'a Feed, dates: impl Iterator<Item = Date>) -> Self {
        let skipped = feed.skipped.values().filter_map(|trip| trip.service);
        let used: HashSet<_> = feed.trips.iter().map(|trip| trip.service).chain(skipped).collect();
        let service = |index: u32| &feed.services[index as usize];
        // Between the dates of `feed_info.txt`, a day that no calendar has is one without service.
        let declares_dates =
            *feed.validity.start() != Date::MIN && *feed.validity.end() != Date::MAX;
        let is_complete = declares_dates && !used.is_empty();
        let examine = |day: &Date| {
            let skipped = feed.skipped.values();
            let skipped =
                skipped.filter(|it| it.service.is_none_or(|own| service(own).runs_on(*day)));
            let conflicts = feed.conflicts.values().flatten();
            let conflicts = conflicts.filter(|it| it.may_run(&feed.services, *day));
            let routes = skipped.clone().map(|it| &it.route).chain(conflicts.map(|it| &it.route));
            Day {
                covered: feed.validity.contains(day)
                    && (is_complete || used.iter().any(|it| service(*it).covers(*day))),
                lost_stop_times: skipped.clone().any(|trip| trip.reason == Reason::NoStopTimes),
                skipped_routes: routes.map(|route| label(route)).collect(),
            }
        };
        let mut days = HashMap::new();
        for date in dates {
            days.entry(date).or_insert_with_key(examine);
        }
        let unnamed = feed.stops.iter().filter(|stop| stop.unnamed);
        Self {
            feed,
            trips: feed.trips.iter().map(|trip| (&*trip.key_base, trip)).collect(),
            days,
            // A feed without any calendar covers no day.
            lost_rows: if used.is_empty() { None } else { lost_rows(feed) },
            unnamed_stops: unnamed.map(|stop| stop_key(&stop.id)).collect(),
            stray_days: stray_days(feed, &used),
        }
    }

    /// Whether the feed says which trips run on an examined date.
    pub(super) fn covers(&self, date: Date) -> bool {
        self.days[&date].covered
    }

    /// Why no time of the feed can be compared with those on sale.
    pub(super) fn of_times(&self) -> Option<&str> {
        let report = &self.feed.report;
        let is_cut = report.empty.iter().chain(&report.cut_off).any(|file| *file == "agency.txt");
        let is_lost = is_cut && report.notes.totals.contains_key(&Reason::NoTimeZone);
        if is_lost && !self.days.is_empty() {
            return Some("agency.txt has lost its time zone");
        }
        None
    }

    /// Why a departure may still run on an examined date, although the feed does not have it.
    pub(super) fn of_missing(&self, old: &Departure, date: Date) -> Option<&str> {
        let feed = self.feed;
        let day = &self.days[&date];
        let (base, _) = split_key(&old.key)?;
        // Lost rows can be the reason why the day is not covered.
        if !day.covered {
            return self.lost_rows.as_deref();
        }

        // Publishers reuse ids, so a trip of another route is not this one.
        let own = self.trips.get(base).filter(|trip| label(&trip.route) == old.route);
        let exception = own.and_then(|trip| feed.services[trip.service as usize].exception(date));
        let is_day_removed = exception == Some(false);
        let skipped = feed.may_have_skipped(base, date);
        // Lost rows cannot explain a row that removes the day, but a skipped one may contradict it.
        if is_day_removed && !skipped {
            return None;
        }

        let route_skipped = [old.route, 0].iter().any(|route| day.skipped_routes.contains(route));
        // A renamed route can be any route, and a cut in an ungrouped file can affect any trip.
        let is_route_unknown = old.route == 0;
        let is_ungrouped = feed.last_trip.is_none();
        let may_be_affected = route_skipped || is_route_unknown || is_ungrouped;
        if day.lost_stop_times && may_be_affected {
            return Some("trips of this day have no rows in stop_times.txt");
        }
        if skipped || route_skipped {
            return Some("rows that may describe this trip were skipped");
        }
        if own.is_some_and(|trip| self.may_be_mistyped(trip, date)) {
            return Some("calendar_dates.txt adds this day to a service that no trip has");
        }
        let lost_frequencies = own.is_some_and(|trip| trip.departures.is_none())
            || feed.report.empty.contains(&"frequencies.txt");
        if old.has_frequency() && lost_frequencies {
            return Some("the trip has no rows in frequencies.txt");
        }
        self.lost_rows.as_deref().or(self.of_times())
    }

    /// Whether an unused service has `date`, and only days that the trip's service lacks.
    fn may_be_mistyped(&self, trip: &Trip, date: Date) -> bool {
        let service = &self.feed.services[trip.service as usize];
        let mut strays = self.stray_days.iter().filter(|days| days.binary_search(&date).is_ok());
        strays.any(|days| !days.iter().any(|day| service.runs_on(*day)))
    }

    /// Why the departure `key` may still have the stops that an update would remove or rename.
    pub(super) fn of_update(&self, key: &str, old: &[pb::Stop], new: &OpenTrip) -> Option<&str> {
        let is_in =
            |stops: &[pb::Stop], stop: &pb::Stop| stops.iter().any(|it| it.name == stop.name);
        // A stop that has lost its name would look like a new stop in place of a removed one.
        let gains_unnamed_stop =
            new.stops.iter().any(|stop| self.unnamed_stops.contains(&stop.id) && !is_in(old, stop));
        let loses_stop = old.iter().any(|stop| !is_in(&new.stops, stop));
        if gains_unnamed_stop && loses_stop {
            return Some("stops of this trip have no row or name in stops.txt");
        }
        let old_end = old.last()?;
        let new_end = new.stops.last()?;
        let other_end = old_end.name != new_end.name && old_end.id != new_end.id;
        // After a cut between two rows of the last trip, only its headsign shows what is missing.
        let lost_end = other_end && new.title.rsplit(" → ").next() == Some(&old_end.name);
        let is_shorter = other_end || new.stops.len() < old.len();
        let is_cut_between_rows = lost_end && self.may_end_file(key);
        let is_cut_visibly = is_shorter && self.may_be_fragment(key);
        if is_cut_between_rows || is_cut_visibly {
            return Some("stop_times.txt seems to be cut off within this trip");
        }
        self.of_times()
    }

    /// Whether a cut in `stop_times.txt` may have taken rows from this departure.
    pub(super) fn may_be_fragment(&self, key: &str) -> bool {
        let report = &self.feed.report;
        let has = |reason| report.skipped.totals.contains_key(&reason);
        // A cut also leaves the trips after it without stop times, or the last with a single stop.
        let may_be_cut = report.cut_off.contains(&STOP_TIMES)
            || has(Reason::NoStopTimes)
            || has(Reason::OneStop);
        may_be_cut && self.may_end_file(key)
    }

    /// If `stop_times.txt` is not grouped by trip, the rows of any trip may have been at its end.
    fn may_end_file(&self, key: &str) -> bool {
        let base = split_key(key).map(|(base, _)| base);
        self.feed.last_trip.as_deref().is_none_or(|last| Some(last) == base)
    }
}

fn stray_days(feed: &Feed, used: &HashSet<u32>) -> Vec<Vec<Date>> {
    let unused = (0..).zip(&feed.services).filter(|(index, _)| !used.contains(index));
    let days = unused.map(|(_, service)| Vec::from_iter(service.single_days()));
    let days = Vec::from_iter(days.filter(|days| !days.is_empty()).take(MAX_MISTYPED_SERVICES + 1));
    if days.len() > MAX_MISTYPED_SERVICES { Vec::new() } else { days }
}

fn lost_rows(feed: &Feed) -> Option<String> {
    let report = &feed.report;
    if let Some(file) = report.cut_off.first() {
        return Some(format!("{file} ends in the middle of a row"));
    }
    if report.skipped.totals.contains_key(&Reason::UnknownTrip) {
        return Some("trips.txt lacks trips that other tables have rows for".into());
    }
    let lost_patterns =
        report.empty.contains(&"calendar.txt") && feed.services.iter().any(|it| it.lacks_pattern());
    let has_trip_without_calendar = feed.skipped.values().any(|trip| trip.service.is_none());
    if lost_patterns || has_trip_without_calendar {
        return Some("calendar rows are missing or unreadable".into());
    }
    None
}
