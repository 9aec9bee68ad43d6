//! Transport routes: stops with their travel times. Here they are lines, because a route is also
//! a path of the API.

use std::collections::HashSet;
use std::ops::Range;

use base::error::{Error, Result};
use base::store::{Executor, Row, columns, sql};
use base::time::Time;
use base::validate;
use base::version::Version;
use client_sdk::pb;
use identity::orgs::Org;
use sales::catalog::local::{Day, TimeOfDay};
use sales::catalog::time_zones::{self, TimeZones};
use serde::{Deserialize, Serialize};
use sqlx::any::AnyRow;
use utoipa::ToSchema;

use super::stop_ids::{self, Identity};
use crate::app::App;

const MAX_STOPS: usize = 200;
/// The cluster's limit.
const MAX_STOP_NAME_BYTES: usize = 128;
/// At four bytes each, they are within the same limit.
const MAX_STATION_CHARS: usize = 32;
pub(super) const MAX_MINUTES: u32 = 14 * 24 * 60;

#[derive(Serialize, ToSchema)]
#[schema(as = Route)]
pub(super) struct Line {
    pub(super) id: String,
    pub(super) name: String,
    pub(super) stops: Vec<LineStop>,
    /// The organisation's time zone when the route was saved, if a stop has taken it.
    #[serde(skip)]
    pub(super) default_time_zone: Option<String>,
}

impl sqlx::FromRow<'_, AnyRow> for Line {
    fn from_row(row: &AnyRow) -> sqlx::Result<Self> {
        let id = columns::get(row, "id")?;
        let name = columns::get(row, "name")?;
        let default_time_zone = columns::get(row, "default_time_zone")?;
        let mut line = Self { id, name, stops: columns::get(row, "stops")?, default_time_zone };
        // Earlier releases stored no ids.
        if line.stops.iter().any(|stop| stop.id.is_empty()) {
            line.identify(&[]);
        }
        Ok(line)
    }
}

impl Row for Line {
    fn columns() -> Vec<&'static str> {
        vec!["id", "name", "stops", "default_time_zone"]
    }
}

#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RouteStop)]
pub(super) struct LineStop {
    /// Assigned by the server. In an update, a stop with this id is the same stop under any name.
    /// The id `new` replaces a stop with another place of a similar name.
    #[serde(default)]
    id: String,
    name: String,
    /// The time from the first departure to the arrival here; 0 at the first stop.
    #[serde(default)]
    minutes: u32,
    #[serde(default)]
    dwell_minutes: u32,
    /// A code for the place. Trips of other sellers connect here if they have the same name and
    /// code for it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schema(example = "8011160")]
    station: String,
    /// The default is the organisation's. It is required if that has none.
    #[serde(default)]
    #[schema(example = "Europe/Berlin")]
    time_zone: String,
    #[serde(default)]
    no_boarding: bool,
    #[serde(default)]
    no_alighting: bool,
}

fn identities(stops: &[LineStop]) -> Vec<Identity<'_>> {
    stops
        .iter()
        .map(|it| Identity { id: &it.id, name: &it.name, minutes: it.minutes.into() })
        .collect()
}

impl Line {
    /// Gives each stop the id that it has among the `old` ones, or a new one.
    fn identify(&mut self, old: &[LineStop]) {
        let mut taken: HashSet<_> = old.iter().map(|stop| stop.id.clone()).collect();
        let found = stop_ids::find(&identities(old), &identities(&self.stops));
        for (stop, index) in self.stops.iter_mut().zip(found) {
            stop.id = match index {
                Some(index) => old[index].id.clone(),
                None => stop_ids::assign(&self.id, &stop.name, &mut taken),
            };
        }
    }

    /// The date at the first stop.
    pub(super) fn day_of(&self, time: Time) -> Result<Day> {
        let zone = time_zones::parse("time_zone", &self.stops[0].time_zone)?;
        Ok(Day(zone.to_datetime(time.timestamp()).date()))
    }

    /// The instant of a local time at the first stop. A time that the clocks skip moves forward by
    /// the gap, and one that they repeat means its first occurrence.
    pub(super) fn departure(&self, day: Day, time: TimeOfDay) -> Result<Time> {
        let zone = time_zones::parse("time_zone", &self.stops[0].time_zone)?;
        let instant = zone.to_timestamp(day.0.to_datetime(time.0)).map_err(Error::internal)?;
        Ok(Time(instant.as_millisecond()))
    }

    /// Travel times are elapsed time, so they hold across a change of the clocks.
    pub(super) fn stops_from(&self, departure: Time) -> Vec<pb::Stop> {
        let last = self.stops.len() - 1;
        let after = |minutes: u32, known: bool| {
            Time::to_wire(known.then(|| departure.plus_s(minutes * 60)))
        };
        let stop = |(index, stop): (usize, &LineStop)| pb::Stop {
            id: stop.id.clone(),
            name: stop.name.clone(),
            station: stop.station.clone(),
            arrival_ms: after(stop.minutes, index > 0),
            departure_ms: after(stop.minutes + stop.dwell_minutes, index < last),
            no_boarding: stop.no_boarding,
            no_alighting: stop.no_alighting,
            ..Default::default()
        };
        self.stops.iter().enumerate().map(stop).collect()
    }

    /// The id and name of each stop.
    pub(super) fn stop_names(&self) -> Vec<(String, String)> {
        self.stops.iter().map(|stop| (stop.id.clone(), stop.name.clone())).collect()
    }

    /// From the departure to the last arrival.
    pub(super) fn span_from(&self, departure: Time) -> Range<Time> {
        departure..departure.plus_s(self.stops.last().map_or(0, |stop| stop.minutes * 60))
    }

    pub(super) fn time_zones(&self) -> TimeZones {
        let mut zones = TimeZones::all(&self.stops[0].time_zone);
        for stop in &self.stops {
            zones.stops.entry(stop.name.clone()).or_insert_with(|| stop.time_zone.clone());
            zones.ids.insert(stop.id.clone(), stop.time_zone.clone());
        }
        zones
    }

    /// Fails if stops still have a default that the organisation has since replaced. Only staff
    /// know whether the stops are in the old zone or the new one.
    pub(super) fn check_time_zones(&self, org: &Org) -> Result<()> {
        match &self.default_time_zone {
            Some(former) if *former != org.time_zone => {
                let reason = format!(
                    "the route has stops in {former}, which is no longer the organisation's time \
                    zone; check the time zone of each stop, and save the route"
                );
                Err(Error::invalid("route_id", reason))
            }
            _ => Ok(()),
        }
    }
}

/// A trip's title, within the cluster's limit.
pub(super) fn title(field: &str, text: &str) -> Result<String> {
    let title = validate::line(field, text, 1..=200)?;
    if title.len() > 256 {
        return Err(Error::invalid(field, "must be at most 256 bytes long"));
    }
    Ok(title)
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({
    "name": "Coast express",
    "stops": [{"name": "Central"}, {"name": "Coast", "minutes": 90}]
}))]
pub(super) struct RouteRequest {
    /// The title of its trips.
    name: String,
    stops: Vec<LineStop>,
    /// In an update: ends and refunds the bookings at stops that are no longer served.
    #[serde(default)]
    pub(super) force: bool,
    /// The `plan_id` of a preview. A forced update is refused if it would affect other bookings.
    pub(super) plan_id: Option<String>,
    /// In an update: false allows the new times to give a vehicle two trips at once.
    #[schema(default = true)]
    pub(super) if_vehicle_free: Option<bool>,
    /// A preview does not check it.
    pub(super) if_version: Option<Version>,
}

impl RouteRequest {
    pub(super) fn into_line(
        mut self,
        app: &App,
        id: String,
        org: &Org,
        old: &[LineStop],
    ) -> Result<Line> {
        if !(2..=MAX_STOPS).contains(&self.stops.len()) {
            return Err(Error::invalid("stops", format!("a route has 2 to {MAX_STOPS} stops")));
        }
        let mut left = None;
        let mut default_time_zone = None;
        for (index, stop) in self.stops.iter_mut().enumerate() {
            let field = |name: &str| format!("stops[{index}].{name}");
            stop.name = validate::line(&field("name"), &stop.name, 1..=MAX_STOP_NAME_BYTES)?;
            if stop.name.len() > MAX_STOP_NAME_BYTES {
                return Err(Error::invalid(&field("name"), "must be at most 128 bytes long"));
            }
            stop.station = validate::line(&field("station"), &stop.station, 0..=MAX_STATION_CHARS)?;
            let given = Some(stop.time_zone.as_str()).filter(|zone| !zone.is_empty());
            if given.is_none() {
                default_time_zone = Some(org.time_zone.clone());
            }
            stop.time_zone = time_zones::chosen(app, org, &field("time_zone"), given)?;
            validate::number(&field("minutes"), stop.minutes, 0..=MAX_MINUTES)?;
            validate::number(&field("dwell_minutes"), stop.dwell_minutes, 0..=24 * 60)?;
            let reason = match left {
                None if stop.minutes + stop.dwell_minutes > 0 => "the first stop is at 0".into(),
                Some(left) if stop.minutes <= left => {
                    format!("must be more than {left}, when the previous stop is left")
                }
                _ => String::new(),
            };
            if !reason.is_empty() {
                return Err(Error::invalid(&field("minutes"), reason));
            }
            left = Some(stop.minutes + stop.dwell_minutes);
        }
        let mut line =
            Line { id, name: title("name", &self.name)?, stops: self.stops, default_time_zone };
        stop_ids::ensure_unambiguous(&identities(old), &identities(&line.stops))?;
        line.identify(old);
        Ok(line)
    }
}

pub(super) async fn get(db: impl Executor, org: &str, id: &str) -> Result<Line> {
    let select = sql!("SELECT * FROM routes WHERE tenant_id = $1 AND id = $2", org, id);
    select.optional(db).await?.ok_or_else(|| Error::not_found("route"))
}
