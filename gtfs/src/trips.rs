//! Reads routes and trips.

use std::sync::Arc;

use jiff::civil::Date;

use super::agencies::Agencies;
use super::calendar::{self, Service};
use super::conflicts::Conflict;
use super::doubts::{Doubt, Guess};
use super::error::GtfsError;
use super::ids::{Ids, Indexed};
use super::report::{Reason, Report};
use super::source::Source;
use super::table::Column::{Descriptive, Optional, Required};
use super::table::{Column, for_each_row};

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
    pub(super) route_type: Option<u32>,
    pub(super) number: String,
    pub(super) headsign: String,
    /// Why the trip cannot be sold.
    pub(super) skipped: Option<Reason>,
    /// The skipped rows that have its id, but describe another trip.
    pub(super) conflicts: Vec<Conflict>,
    pub(super) doubts: Vec<Doubt>,
}

impl TripRow {
    /// Reports a later row with the same id.
    fn skip_duplicate(&mut self, other: Self, report: &mut Report) {
        let what = format!("trip {}", self.id);
        report.skip("trips.txt", other.line, &what, Reason::DuplicateId);
        let [own, others] =
            [&*self, &other].map(|it| (it.service, &it.route_id, &it.number, &it.headsign));
        if own != others {
            Doubt::new(Guess::ConflictingRows, "trips.txt", other.line, &what)
                .add_to(&mut self.doubts);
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

/// A row of `routes.txt`.
#[derive(PartialEq)]
pub(super) struct Route {
    name: Arc<str>,
    long_name: Arc<str>,
    agency: Box<str>,
    /// Its `route_type`.
    kind: Option<u32>,
    doubt: Option<Doubt>,
}

/// Reads routes, indexed by interned id.
pub(super) fn read_routes(
    source: &mut Source,
    report: &mut Report,
) -> Result<Indexed<Route>, GtfsError> {
    const COLUMNS: [Column; 5] = [
        Required("route_id"),
        Optional("route_short_name"),
        Optional("route_long_name"),
        Descriptive("agency_id"),
        Descriptive("route_type"),
    ];
    const FILE: &str = "routes.txt";
    let mut ids = Ids::default();
    let mut routes = Vec::<Route>::new();
    for_each_row(source, FILE, &COLUMNS, report, |fields, report| {
        let id = fields.get(0);
        let short = fields.get(1);
        let long = fields.get(2);
        let line = fields.line;
        if id.is_empty() {
            return report.skip(FILE, line, "route_id", Reason::MissingField);
        }
        let what = format!("route {id}");
        let long_name = Arc::<str>::from(long);
        let name = if short.is_empty() { long_name.clone() } else { short.into() };
        let agency = fields.get(3).into();
        let mut route = Route { name, long_name, agency, kind: fields.number(4), doubt: None };
        if let Some(first) = routes.get_mut(ids.index(&id) as usize) {
            if *first != route {
                first.doubt.get_or_insert(Doubt::new(Guess::ConflictingRows, FILE, line, &what));
            }
            return report.skip(FILE, line, &what, Reason::DuplicateId);
        }
        route.doubt = fields.misspelt();
        if fields.shifted {
            report.note(FILE, line, &what, Reason::ExtraValues);
            route.doubt = Some(Doubt::new(Guess::ExtraValues, FILE, line, &what));
        }
        routes.push(route);
    })?;
    Ok(Indexed { ids, rows: routes })
}

/// Reads trips, indexed by interned id.
pub(super) fn read_trips(
    source: &mut Source,
    report: &mut Report,
    services: &mut Indexed<Service>,
    routes: &Indexed<Route>,
    agencies: &Agencies,
) -> Result<(Ids, Vec<TripRow>), GtfsError> {
    const COLUMNS: [Column; 5] = [
        Required("trip_id"),
        Required("service_id"),
        Optional("route_id"),
        Optional("trip_short_name"),
        Descriptive("trip_headsign"),
    ];
    const FILE: &str = "trips.txt";
    let mut ids = Ids::default();
    let mut trips = Vec::<TripRow>::new();
    let runs =
        Vec::from_iter(services.rows.iter().map(|own| own.count(&(Date::MIN..Date::MAX)) > 0));
    let mut used = vec![false; runs.len()];
    let are_routes_listed = source.has("routes.txt");
    for_each_row(source, FILE, &COLUMNS, report, |fields, report| {
        let id = fields.get(0);
        let line = fields.line;
        report.lost_ids |= id.is_empty() || fields.shifted;
        if id.is_empty() {
            return report.skip(FILE, line, "trip_id", Reason::MissingField);
        }
        let service = services.ids.get(&fields.get(1));
        let route = routes.ids.get(&fields.get(2)).map(|route| &routes.rows[route as usize]);
        let agency = route.map_or("", |route| &route.agency);
        let zone = agencies.zone(agency);
        let skipped = match service.map(|index| index as usize) {
            _ if fields.shifted => Some(Reason::ExtraValues),
            Some(index) if services.rows[index].damaged => Some(Reason::DamagedTrip),
            Some(index) if runs[index] => zone.is_none().then_some(Reason::UnknownAgency),
            _ => Some(Reason::UnknownService),
        };
        let mut trip = TripRow {
            id: id.to_string(),
            line,
            service,
            zone: zone.unwrap_or(0),
            route: route.map(|route| route.name.clone()).unwrap_or_default(),
            route_long_name: route.map(|route| route.long_name.clone()).unwrap_or_default(),
            route_id: fields.get(2).into(),
            route_type: route.and_then(|route| route.kind),
            number: fields.get(3).into_owned(),
            headsign: fields.get(4).into_owned(),
            skipped,
            conflicts: Vec::new(),
            doubts: Vec::new(),
        };
        if let Some(first) = trips.get_mut(ids.index(&id) as usize) {
            return first.skip_duplicate(trip, report);
        }
        let of_route = route.and_then(|route| route.doubt.clone());
        for doubt in
            [agencies.doubt(agency).cloned(), of_route, fields.misspelt()].into_iter().flatten()
        {
            doubt.add_to(&mut trip.doubts);
        }
        if route.is_none() {
            let what = format!("trip {id}, route {:?}", fields.get(2));
            report.note(FILE, line, &what, Reason::UnknownRoute);
            if are_routes_listed {
                trip.doubts.push(Doubt::new(Guess::UnknownRoute, FILE, line, &what));
            }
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
    calendar::check_unused(services, &used, report);
    // A cut can shorten the last id of the row.
    if let (Some(doubt), Some(last)) = (report.losses.get(FILE), trips.last_mut()) {
        last.doubts.push(doubt.clone());
    }
    Ok((ids, trips))
}
