//! Finds trips that need one vehicle at the same time.
//!
//! Trips of an uploaded timetable do not count, because their vehicle only supplies the layout.

use std::ops::Range;

use base::error::{Code, Result};
use base::store::sql;
use base::time::Time;
use identity::orgs::{self, Org};
use jiff::ToSpan as _;
use sales::catalog::local::Day;
use sales::catalog::shows::{Show, TripState};
use sales::catalog::time_zones;

use super::lines::{self, Line, MAX_MINUTES};
use super::schedules::Schedule;
use crate::app::App;

const VEHICLE_BUSY: Code = Code::new("VEHICLE_BUSY", 409);

const COMPARED_DAYS: usize = 366;
const COMPARED_SCHEDULES: u32 = 200;
const COMPARED_TRIPS: u32 = 5000;
/// For a single trip: the latest trips that start before its end.
const COMPARED_NEIGHBOURS: u32 = 8;

/// The times at which a trip or a schedule needs a vehicle.
pub(super) struct Demand<'a> {
    bus: &'a str,
    /// The id of the show or the schedule, which does not conflict with itself.
    own: &'a str,
    /// In order, and of equal length.
    spans: Vec<Range<Time>>,
}

impl<'a> Demand<'a> {
    pub(super) fn of_trip(bus: &'a str, show: &'a str, span: Option<Range<Time>>) -> Self {
        Self { bus, own: show, spans: span.into_iter().collect() }
    }

    pub(super) fn of_schedule(schedule: &'a Schedule, line: &Line) -> Result<Self> {
        let first = line.day_of(Time::now())?.max(schedule.definition.first_day);
        Ok(Self { bus: &schedule.bus_id, own: &schedule.id, spans: runs(schedule, line, first)? })
    }

    pub(super) async fn ensure_free(&self, app: &App, org: &Org) -> Result<()> {
        let conflict = self.conflict(app, org).await?;
        conflict.map_or(Ok(()), |text| Err(VEHICLE_BUSY.error(text).detail("field", "bus_id")))
    }

    /// Describes one overlap with a trip that is on sale or that a schedule will open.
    pub(super) async fn conflict(&self, app: &App, org: &Org) -> Result<Option<String>> {
        if self.spans.windows(2).any(|pair| pair[1].start < pair[0].end) {
            return Ok(Some("the vehicle is still under way at its next departure".into()));
        }
        let found = match self.trip(app).await? {
            None => self.scheduled_trip(app, org).await?,
            found => found,
        };
        found.map(|trip| describe(org, trip)).transpose()
    }

    fn overlaps(&self, other: &Range<Time>) -> bool {
        let next = self.spans.partition_point(|span| span.end <= other.start);
        self.spans.get(next).is_some_and(|span| span.start < other.end)
    }

    /// The title and start of an overlapping trip.
    async fn trip(&self, app: &App) -> Result<Option<(String, Time)>> {
        let Some((first, last)) = self.spans.first().zip(self.spans.last()) else {
            return Ok(None);
        };
        let select = "SELECT * FROM shows WHERE bus_id = $1 AND listed_until BETWEEN $3 AND $4
            AND starts_at < $5 AND trip_state IN ('open', 'unpriced')
            AND id <> $2 AND COALESCE(schedule_id, '') <> $2 ORDER BY listed_until DESC LIMIT $6";
        let from = first.start.minus_s(MAX_MINUTES * 60);
        let until = last.end.plus_s(MAX_MINUTES * 60);
        let limit = if first == last { COMPARED_NEIGHBOURS } else { COMPARED_TRIPS };
        let select = sql!(select, self.bus, self.own, from, until, last.end, limit);
        let shows: Vec<Show> = select.all(&app.store.reader).await?;
        Ok(shows.into_iter().rev().filter(is_dispatched).find_map(|show| {
            span_of(&show).filter(|span| self.overlaps(span)).map(|span| (show.title, span.start))
        }))
    }

    /// Like [`Self::trip`], for the days that are not on sale yet.
    async fn scheduled_trip(&self, app: &App, org: &Org) -> Result<Option<(String, Time)>> {
        let Some(first) = self.spans.first() else { return Ok(None) };
        let select = "SELECT * FROM trip_schedules WHERE bus_id = $1 AND id <> $2 LIMIT $3";
        let select = sql!(select, self.bus, self.own, COMPARED_SCHEDULES);
        for other in select.all::<Schedule>(&app.store.reader).await? {
            let line = lines::get(&app.store.reader, &org.id, &other.route_id).await?;
            let horizon = i64::from(other.definition.horizon_days).days();
            let unopened = Day(line.day_of(Time::now())?.0.saturating_add(horizon));
            let from = unopened.max(line.day_of(first.start.minus_s(MAX_MINUTES * 60))?);
            if let Some(span) = runs(&other, &line, from)?.iter().find(|span| self.overlaps(span)) {
                return Ok(Some((line.name, span.start)));
            }
        }
        Ok(None)
    }
}

/// Describes a trip on sale that overlaps this one, as after a delay.
pub(super) async fn of_show(app: &App, show: &Show) -> Result<Option<String>> {
    let Some(bus) = show.bus_id.as_ref().filter(|_| is_dispatched(show)) else { return Ok(None) };
    let Some(other) = Demand::of_trip(bus, &show.id, span_of(show)).trip(app).await? else {
        return Ok(None);
    };
    describe(&orgs::get(&app.store, &show.tenant_id).await?, other).map(Some)
}

/// `None` if the trip has no times or is over.
pub(super) fn span_of(show: &Show) -> Option<Range<Time>> {
    let end = show.terms.stops.last()?.arrival.filter(|end| !end.has_passed())?;
    Some(show.terms.boarding_ends(0)?..end)
}

fn is_dispatched(show: &Show) -> bool {
    let name = show.trip_id.as_str().split_once(':').map_or("", |(_, name)| name);
    matches!(show.trip_state, TripState::Open | TripState::Unpriced)
        && (show.schedule_id.is_some() || name.starts_with("trip/"))
}

fn runs(schedule: &Schedule, line: &Line, first: Day) -> Result<Vec<Range<Time>>> {
    let mut spans = Vec::new();
    for day in first.0.series(1.day()).take(COMPARED_DAYS).map(Day) {
        let start = line.departure(day, schedule.definition.departure)?;
        if schedule.runs_on(day) && !start.has_passed() {
            spans.push(line.span_from(start));
        }
    }
    Ok(spans)
}

fn describe(org: &Org, (title, start): (String, Time)) -> Result<String> {
    let start =
        start.timestamp().to_zoned_datetime(time_zones::parse("time_zone", &org.time_zone)?);
    let start = start.strftime("%-d %b %Y at %H:%M %Z");
    Ok(format!("the vehicle is also needed for {title}, which departs on {start}"))
}
