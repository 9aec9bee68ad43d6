//! Reads stops, routes and trips.

use std::sync::Arc;

use jiff::civil::Date;
use jiff::tz::TimeZone;

use super::agencies::Agencies;
use super::calendar::Service;
use super::conflicts::Conflict;
use super::error::GtfsError;
use super::ids::{Ids, Indexed};
use super::limits::MAX_STOP_NAME_BYTES;
use super::location::Location;
use super::names::display_name;
use super::report::{Reason, Report};
use super::source::Source;
use super::table::Column::{Optional, Required};
use super::table::{Column, for_each_row};
use super::time::without_zero_fraction;

/// What database and spreadsheet exports write for a blank value.
const BLANKS: [&str; 8] = ["-", "\\N", "null", "none", "nan", "na", "n/a", "#n/a"];

/// A stop and its display name.
#[derive(Clone, Debug)]
pub(super) struct Stop {
    pub(super) id: Arc<str>,
    pub(super) name: Arc<str>,
    /// `stops.txt` has no name for it.
    pub(super) unnamed: bool,
    /// The id of its station, or empty.
    pub(super) station: Arc<str>,
    pub(super) platform: Arc<str>,
    pub(super) location: Location,
    /// Its own time zone or that of its station. Stop times are in the agency's zone regardless.
    pub(super) time_zone: Option<TimeZone>,
}

/// The stops of a feed, including those that appear only in `stop_times.txt`.
#[derive(Debug, Default)]
pub(super) struct Stops {
    pub(super) ids: Ids,
    pub(super) list: Vec<Stop>,
}

impl Stops {
    /// Adds a stop. Returns `None` for a duplicate id.
    pub(super) fn add(&mut self, id: &str, name: &str) -> Option<u32> {
        let index = self.ids.insert(id)?;
        let unnamed = name.is_empty();
        let name = if unnamed { id } else { name };
        let name = display_name(name, MAX_STOP_NAME_BYTES).into();
        self.list.push(Stop {
            id: id.into(),
            name,
            unnamed,
            station: Default::default(),
            platform: Default::default(),
            location: Default::default(),
            time_zone: Default::default(),
        });
        Some(index)
    }

    fn set_station(&mut self, stop: usize, parent: &str) {
        // A spreadsheet may have formatted this column as numbers.
        let is_separator = |c: char| c.is_whitespace() || ",.'".contains(c);
        let plain = without_zero_fraction(parent).replace(is_separator, "");
        if let Some(station) = self.ids.get(parent).or_else(|| self.ids.get(&plain)) {
            let Stop { id, time_zone, .. } = self.list[station as usize].clone();
            let stop = &mut self.list[stop];
            stop.station = id;
            stop.time_zone = time_zone.or(stop.time_zone.take());
        } else if plain != "0" && !is_blank(parent) && !plain.to_lowercase().contains("e+") {
            // A placeholder or a rounded number would make one station of unrelated stops.
            self.list[stop].station = parent.into();
        }
    }
}

fn is_blank(value: &str) -> bool {
    BLANKS.iter().any(|blank| value.eq_ignore_ascii_case(blank))
}

/// A row of `trips.txt`.
#[derive(Debug)]
pub(super) struct TripRow {
    pub(super) id: String,
    pub(super) line: u64,
    pub(super) service: Option<u32>,
    /// Index into [`Agencies::zones`].
    pub(super) zone: usize,
    /// The route's short name, or else its long one; empty if there is no such route.
    pub(super) route: Arc<str>,
    pub(super) route_long_name: Arc<str>,
    pub(super) route_id: Arc<str>,
    pub(super) number: String,
    pub(super) headsign: String,
    /// Why the trip cannot be sold.
    pub(super) skipped: Option<Reason>,
    /// The skipped rows that have its id, but describe another trip.
    pub(super) conflicts: Vec<Conflict>,
}

impl TripRow {
    /// Reports a later row with the same id.
    fn skip_duplicate(&mut self, other: Self, report: &mut Report) {
        report.skip("trips.txt", other.line, &format!("trip {}", self.id), Reason::DuplicateId);
        let [own, others] =
            [&*self, &other].map(|it| (it.service, &it.route_id, &it.number, &it.headsign));
        if own != others {
            self.conflicts.push(Conflict::of_trip(other.route, other.service));
        }
    }

    /// Excludes the trip from the import and reports it, once.
    pub(super) fn skip(&mut self, reason: Reason, report: &mut Report) {
        if self.skipped.is_none() {
            self.skipped = Some(reason);
            report.skip("trips.txt", self.line, &format!("trip {}", self.id), reason);
        }
    }
}

/// Reads `stops.txt`.
pub(super) fn read_stops(source: &mut Source, report: &mut Report) -> Result<Stops, GtfsError> {
    const COLUMNS: [Column; 9] = [
        Required("stop_id"),
        Optional("stop_name"),
        Optional("location_type"),
        Optional("stop_timezone"),
        Optional("parent_station"),
        Optional("platform_code"),
        Optional("stop_code"),
        Optional("stop_lat"),
        Optional("stop_lon"),
    ];
    const FILE: &str = "stops.txt";
    let mut stops = Stops::default();
    let mut children = Vec::new();
    for_each_row(source, FILE, &COLUMNS, report, |fields, report| {
        let id = fields.get(0);
        if id.is_empty() {
            return report.skip(FILE, fields.line, "stop_id", Reason::MissingField);
        }
        let Some(index) = stops.add(&id, &fields.get(1)) else {
            return report.skip(FILE, fields.line, &format!("stop {id}"), Reason::DuplicateId);
        };
        let zone = fields.get(3);
        let parent = fields.get(4);
        let platform = fields.get(5);
        if !zone.is_empty() && !fields.shifted {
            match time_zones::get(&zone) {
                Ok(zone) => stops.list[index as usize].time_zone = Some(zone),
                Err(_) => report.note(FILE, fields.line, &zone, Reason::UnknownStopTimeZone),
            }
        }
        if !fields.shifted && !is_blank(&platform) {
            let platform = display_name(without_zero_fraction(&platform), MAX_STOP_NAME_BYTES);
            stops.list[index as usize].platform = platform.into();
        }
        if !fields.shifted {
            let code = fields.get(6);
            let code = if is_blank(&code) { "" } else { without_zero_fraction(&code) };
            stops.list[index as usize].location =
                Location::new(code, &fields.get(7), &fields.get(8));
        }
        if !fields.shifted && !parent.is_empty() {
            children.push((index as usize, parent.into_owned()));
        }
        if fields.shifted {
            report.note(FILE, fields.line, &format!("stop {id}"), Reason::ExtraValues);
        } else if fields.get(1).is_empty() && fields.number(2).unwrap_or(0) == 0 {
            report.note(FILE, fields.line, &format!("stop {id}"), Reason::UnnamedStop);
        } else if fields.get(1).len() > MAX_STOP_NAME_BYTES {
            report.note(FILE, fields.line, &format!("stop {id}"), Reason::NameTruncated);
        }
    })?;
    for (child, parent) in children {
        stops.set_station(child, &parent);
    }
    Ok(stops)
}

/// A row of `routes.txt`.
pub(super) struct Route {
    name: Arc<str>,
    long_name: Arc<str>,
    agency: Box<str>,
}

/// Reads routes, indexed by interned id.
pub(super) fn read_routes(
    source: &mut Source,
    report: &mut Report,
) -> Result<Indexed<Route>, GtfsError> {
    const COLUMNS: [Column; 4] = [
        Required("route_id"),
        Optional("route_short_name"),
        Optional("route_long_name"),
        Optional("agency_id"),
    ];
    const FILE: &str = "routes.txt";
    let mut ids = Ids::default();
    let mut routes = Vec::new();
    for_each_row(source, FILE, &COLUMNS, report, |fields, report| {
        let id = fields.get(0);
        let short = fields.get(1);
        let long = fields.get(2);
        if id.is_empty() {
            report.skip(FILE, fields.line, "route_id", Reason::MissingField);
        } else if ids.insert(&id).is_none() {
            report.skip(FILE, fields.line, &format!("route {id}"), Reason::DuplicateId);
        } else {
            if fields.shifted {
                report.note(FILE, fields.line, &format!("route {id}"), Reason::ExtraValues);
            }
            let long_name = Arc::<str>::from(long);
            let name = if short.is_empty() { long_name.clone() } else { short.into() };
            routes.push(Route { name, long_name, agency: fields.get(3).into() });
        }
    })?;
    Ok(Indexed { ids, rows: routes })
}

/// Reads trips, indexed by interned id.
pub(super) fn read_trips(
    source: &mut Source,
    report: &mut Report,
    services: &Indexed<Service>,
    routes: &Indexed<Route>,
    agencies: &Agencies,
) -> Result<(Ids, Vec<TripRow>), GtfsError> {
    const COLUMNS: [Column; 5] = [
        Required("trip_id"),
        Required("service_id"),
        Optional("route_id"),
        Optional("trip_short_name"),
        Optional("trip_headsign"),
    ];
    const FILE: &str = "trips.txt";
    let mut ids = Ids::default();
    let mut trips = Vec::<TripRow>::new();
    let runs =
        Vec::from_iter(services.rows.iter().map(|own| own.count(&(Date::MIN..Date::MAX)) > 0));
    let mut used = vec![false; runs.len()];
    for_each_row(source, FILE, &COLUMNS, report, |fields, report| {
        let id = fields.get(0);
        let line = fields.line;
        report.lost_ids |= id.is_empty() || fields.shifted;
        if id.is_empty() {
            return report.skip(FILE, line, "trip_id", Reason::MissingField);
        }
        let service = services.ids.get(&fields.get(1));
        let route = routes.ids.get(&fields.get(2)).map(|route| &routes.rows[route as usize]);
        let zone = agencies.zone(route.map_or("", |route| &route.agency));
        let skipped = match service.map(|index| index as usize) {
            _ if fields.shifted => Some(Reason::ExtraValues),
            Some(index) if services.rows[index].damaged => Some(Reason::DamagedTrip),
            Some(index) if runs[index] => zone.is_none().then_some(Reason::UnknownAgency),
            _ => Some(Reason::UnknownService),
        };
        let trip = TripRow {
            id: id.to_string(),
            line,
            service,
            zone: zone.unwrap_or(0),
            route: route.map(|route| route.name.clone()).unwrap_or_default(),
            route_long_name: route.map(|route| route.long_name.clone()).unwrap_or_default(),
            route_id: fields.get(2).into(),
            number: fields.get(3).into_owned(),
            headsign: fields.get(4).into_owned(),
            skipped,
            conflicts: Vec::new(),
        };
        if let Some(first) = trips.get_mut(ids.index(&id) as usize) {
            return first.skip_duplicate(trip, report);
        }
        if route.is_none() {
            let what = format!("trip {id}, route {:?}", fields.get(2));
            report.note(FILE, line, &what, Reason::UnknownRoute);
        }
        if let Some(reason) = skipped {
            let missing =
                if service.is_none() { " (not in calendar.txt or calendar_dates.txt)" } else { "" };
            let what = format!("trip {id}, service {}{missing}", fields.get(1));
            report.skip(FILE, line, &what, reason);
        }
        trips.push(trip);
    })?;
    trips.iter().filter_map(|trip| trip.service).for_each(|service| used[service as usize] = true);
    for (index, id) in
        services.ids.list().into_iter().enumerate().filter(|(index, _)| !used[*index])
    {
        services.rows[index].report_unused(id, report);
    }
    Ok((ids, trips))
}
