//! Finds trips that need one vehicle or hall at the same time.
//!
//! A change is compared with the claims of requests in progress, the trips on sale, and the trips
//! that schedules will open or move, in that order. Only the time that the change adds counts.
//!
//! For example, a trip from 08:00 to 10:00 is moved by half an hour. It conflicts with a trip that
//! leaves at 10:15. It does not conflict with one that ends at 09:00, which it overlapped before.

use std::ops::Range;

use base::error::Result;
use base::store::{Executor, Transaction, sql};
use base::tenant;
use base::time::Time;
use jiff::ToSpan as _;
use sales::catalog::edit::overrides::Aspect;
use sales::catalog::facilities::{Facility, Need};
use sales::catalog::local::Day;
use sales::catalog::shows::{self, Show};
use sales::catalog::time_zones;

use super::lines::{self, Line, MAX_MINUTES};
use super::schedules::Schedule;
use crate::app::App;

/// Weekdays and changes of the clocks repeat after this time, so two schedules that do not meet
/// within it never do.
const YEAR_S: u32 = 366 * 86_400;

/// A list of trips compares each with this many of the latest that start before its end.
const LISTED_NEIGHBOURS: i64 = 8;

/// The overrides with which a trip uses a vehicle otherwise than its schedule says.
const OWN_USE: i64 = Aspect::Vehicle as i64 | Aspect::Times as i64;

/// The departures of a schedule on a version of its route.
#[derive(Clone, Copy)]
pub(super) struct Runs<'a> {
    pub(super) schedule: &'a Schedule,
    pub(super) line: &'a Line,
}

impl Runs<'_> {
    fn first_departure(self) -> Result<Time> {
        let definition = &self.schedule.definition;
        Ok(self.line.departure(definition.first_day, definition.departure)?.max(Time::now()))
    }

    /// Those that overlap the window and have not left. A trip that has left has a show.
    fn within(self, window: &Range<Time>) -> Result<Vec<(Day, Range<Time>)>> {
        let mut runs = Vec::new();
        let length_ms = self.line.span_from(Time(0)).end.0;
        let first = self.line.day_of(Time(window.start.0 - length_ms))?;
        let last = self.line.day_of(window.end)?;
        for day in first.0.series(1.day()).map(Day).take_while(|day| *day <= last) {
            if self.schedule.runs_on(day) {
                let departure = self.line.departure(day, self.schedule.definition.departure)?;
                let span = self.line.span_from(departure);
                if overlap(&span, window) && !departure.has_passed() {
                    runs.push((day, span));
                }
            }
        }
        Ok(runs)
    }

    fn show_id(self, day: Day) -> String {
        let prefix = tenant::trip_prefix(&self.schedule.tenant_id);
        shows::id_of(&(prefix + &self.schedule.trip_name(day)))
    }

    /// Whether the schedule has yet to open this day's trip, or to give it its times and vehicle.
    /// Otherwise the show tells where the trip is.
    async fn is_pending(self, tx: &mut Transaction, day: Day) -> Result<bool> {
        let select = "SELECT COUNT(*) FROM shows WHERE id = $1
            AND (trip_state = 'cancelled' OR COALESCE(schedule_revision, $2) = $2
                OR trip_state <> 'removed' AND (overrides & $3) <> 0)";
        let select = sql!(select, self.show_id(day), self.schedule.revision, OWN_USE);
        Ok(select.count(&mut **tx).await? == 0)
    }
}

/// The time that a change wants from a facility.
pub(super) enum Demand<'a> {
    Trip(&'a Need<'a>),
    Schedule {
        new: Runs<'a>,
        /// What the schedule had on the same vehicle before.
        old: Option<Runs<'a>>,
        /// Whether the other schedules of its route move too.
        moves_route: bool,
    },
}

/// A trip that is in the way.
struct Other {
    title: String,
    start: Time,
}

impl<'a> Demand<'a> {
    pub(super) fn of_schedule(new: Runs<'a>, mut old: Option<Runs<'a>>) -> Self {
        old.take_if(|old| old.schedule.bus_id != new.schedule.bus_id);
        Self::Schedule { new, old, moves_route: false }
    }

    /// For one schedule of a route that has changed from `old` to `new`.
    pub(super) fn of_route(schedule: &'a Schedule, new: &'a Line, old: &'a Line) -> Self {
        let old = Some(Runs { schedule, line: old });
        Self::Schedule { new: Runs { schedule, line: new }, old, moves_route: true }
    }

    /// The answer holds for as long as the transaction has the organisation's lock.
    pub(super) async fn ensure_free(&self, tx: &mut Transaction) -> Result<()> {
        match self.conflict(tx).await? {
            Some(conflict) => Err(self.facility().refusal(&conflict)),
            None => Ok(()),
        }
    }

    /// Describes one overlap.
    #[base::boxed]
    pub(super) async fn conflict(&self, tx: &mut Transaction) -> Result<Option<String>> {
        if self.overlaps_itself()? {
            return Ok(Some("the vehicle is still under way at its next departure".into()));
        }
        // A request writes its show before it deletes its claim, so this order sees one of them.
        let mut other = self.claimed_trip(tx).await?;
        if other.is_none() {
            other = self.trip_on_sale(tx).await?;
        }
        if other.is_none() {
            other = self.scheduled_trip(tx).await?;
        }
        match other {
            Some(other) => {
                describe(&mut **tx, self.tenant(), self.facility(), other).await.map(Some)
            }
            None => Ok(None),
        }
    }

    fn facility(&self) -> Facility<'a> {
        match *self {
            Self::Trip(need) => need.facility,
            Self::Schedule { new, .. } => Facility::Vehicle(&new.schedule.bus_id),
        }
    }

    fn tenant(&self) -> &'a str {
        match *self {
            Self::Trip(need) => need.tenant,
            Self::Schedule { new, .. } => &new.schedule.tenant_id,
        }
    }

    fn is_schedule(&self, id: Option<&String>) -> bool {
        matches!(self, Self::Schedule { new, .. } if id == Some(&new.schedule.id))
    }

    fn is_show(&self, id: &str) -> bool {
        matches!(self, Self::Trip(need) if need.show == id)
    }

    /// A schedule can have no last day, so its span ends with the range of times.
    fn span(&self) -> Result<Option<Range<Time>>> {
        Ok(match self {
            Self::Trip(need) => need.span.clone(),
            Self::Schedule { new, .. } => Some(new.first_departure()?..Time(i64::MAX)),
        })
    }

    /// Whether a ride has become so long that it reaches the schedule's next departure.
    fn overlaps_itself(&self) -> Result<bool> {
        let Self::Schedule { new, old, .. } = *self else { return Ok(false) };
        let start = new.first_departure()?;
        let overlaps = |runs: Runs<'_>| -> Result<bool> {
            let all = runs.within(&(start..start.plus_s(YEAR_S)))?;
            Ok(all.windows(2).any(|pair| overlap(&pair[0].1, &pair[1].1)))
        };
        Ok(overlaps(new)? && !old.map_or(Ok(false), overlaps)?)
    }

    /// Whether the change adds time within `other`.
    async fn meets(&self, tx: &mut Transaction, other: &Range<Time>) -> Result<bool> {
        match *self {
            Self::Trip(need) => {
                Ok(need.span.as_ref().is_some_and(|span| adds_time(span, &need.present, other)))
            }
            Self::Schedule { new, old, .. } => {
                let present = old.map_or(Ok(Vec::new()), |old| old.within(other))?;
                let present = Vec::from_iter(present.into_iter().map(|(_, span)| span));
                for (day, span) in new.within(other)? {
                    if adds_time(&span, &present, other) && new.is_pending(tx, day).await? {
                        return Ok(true);
                    }
                }
                Ok(false)
            }
        }
    }

    async fn claimed_trip(&self, tx: &mut Transaction) -> Result<Option<Other>> {
        for claim in self.facility().claims(tx).await? {
            let is_own =
                self.is_show(&claim.show_id) || self.is_schedule(claim.schedule_id.as_ref());
            if !is_own && self.meets(tx, &(claim.starts_at..claim.ends_at)).await? {
                return Ok(Some(Other { title: claim.title, start: claim.starts_at }));
            }
        }
        Ok(None)
    }

    async fn trip_on_sale(&self, tx: &mut Transaction) -> Result<Option<Other>> {
        let Some(own) = self.span()? else { return Ok(None) };
        let facility = self.facility();
        for (show, span) in shows_near(&mut **tx, facility, &own, i64::MAX).await? {
            if !self.is_show(&show.id)
                && self.meets(tx, &span).await?
                && !self.moves(tx, &show).await?
            {
                return Ok(Some(Other { title: show.title, start: span.start }));
            }
        }
        Ok(None)
    }

    /// Whether the change also moves this trip, so that its present times do not count.
    async fn moves(&self, tx: &mut Transaction, show: &Show) -> Result<bool> {
        let Self::Schedule { new, moves_route, .. } = *self else { return Ok(false) };
        let is_of_route =
            show.schedule_id.is_some() && show.route_id.as_ref() == Some(&new.line.id);
        let is_concerned =
            self.is_schedule(show.schedule_id.as_ref()) || (moves_route && is_of_route);
        if !is_concerned || show.has_departed(0) {
            return Ok(false);
        }
        let select = "SELECT overrides & $2 FROM shows WHERE id = $1";
        Ok(sql!(select, show.id, OWN_USE).count(&mut **tx).await? == 0)
    }

    async fn scheduled_trip(&self, tx: &mut Transaction) -> Result<Option<Other>> {
        let (Facility::Vehicle(bus), Some(own)) = (self.facility(), self.span()?) else {
            return Ok(None);
        };
        let select =
            "SELECT * FROM trip_schedules WHERE tenant_id = $1 AND bus_id = $2 ORDER BY id";
        let schedules: Vec<Schedule> = sql!(select, self.tenant(), bus).all(&mut **tx).await?;
        for schedule in &schedules {
            if self.is_schedule(Some(&schedule.id)) {
                continue;
            }
            let line = lines::get(&mut **tx, &schedule.tenant_id, &schedule.route_id).await?;
            let other = Runs { schedule, line: &line };
            let start = own.start.max(other.first_departure()?);
            let end = own.end.min(start.plus_s(YEAR_S));
            if start >= end {
                continue;
            }
            for (day, span) in other.within(&(start..end))? {
                if self.meets(tx, &span).await?
                    && !self.is_show(&other.show_id(day))
                    && other.is_pending(tx, day).await?
                {
                    return Ok(Some(Other { title: line.name.clone(), start: span.start }));
                }
            }
        }
        Ok(None)
    }
}

pub(crate) async fn ensure_free(tx: &mut Transaction, need: &Need<'_>) -> Result<()> {
    Demand::Trip(need).ensure_free(tx).await
}

/// Describes a trip on sale that overlaps this one, as after a delay.
pub(super) async fn of_show(app: &App, show: &Show) -> Result<Option<String>> {
    let db = &app.store.reader;
    let Some(facility) = Facility::of(show) else { return Ok(None) };
    let Some(own) = facility.span_of(show) else { return Ok(None) };
    for (other, span) in shows_near(db, facility, &own, LISTED_NEIGHBOURS).await? {
        if other.id != show.id && overlap(&own, &span) {
            let other = Other { title: other.title, start: span.start };
            return describe(db, &show.tenant_id, facility, other).await.map(Some);
        }
    }
    Ok(None)
}

/// The facility's trips that may overlap the window, in order. The `limit` keeps the latest.
async fn shows_near(
    db: impl Executor,
    facility: Facility<'_>,
    window: &Range<Time>,
    limit: i64,
) -> Result<Vec<(Show, Range<Time>)>> {
    let (select, longest_s) = match facility {
        // The last line keeps an upload's trips, which can be very many, from being read.
        Facility::Vehicle(_) => (
            "SELECT * FROM shows WHERE bus_id = $1 AND listed_until BETWEEN $2 AND $3
            AND starts_at < $4 AND trip_state IN ('open', 'unpriced')
            AND (schedule_id IS NOT NULL OR has_own_vehicle = 1 OR trip_id LIKE '%:trip/%')
            ORDER BY listed_until DESC LIMIT $5",
            MAX_MINUTES * 60,
        ),
        Facility::Hall(_) => (
            "SELECT * FROM shows WHERE hall_id = $1 AND listed_until BETWEEN $2 AND $3
            AND starts_at < $4 AND trip_state IN ('open', 'unpriced')
            ORDER BY listed_until DESC LIMIT $5",
            YEAR_S,
        ),
    };
    let from = window.start.minus_s(longest_s);
    let until = window.end.0.saturating_add(i64::from(longest_s) * 1000);
    let shows: Vec<Show> =
        sql!(select, facility.id(), from, until, window.end, limit).all(db).await?;
    let mut near = Vec::new();
    for show in shows.into_iter().rev() {
        if let Some(span) = facility.span_of(&show) {
            near.push((show, span));
        }
    }
    Ok(near)
}

fn overlap(a: &Range<Time>, b: &Range<Time>) -> bool {
    a.start < b.end && b.start < a.end
}

/// Whether `new` and `other` share a moment that none of the `present` spans has.
fn adds_time(new: &Range<Time>, present: &[Range<Time>], other: &Range<Time>) -> bool {
    let mut moment = new.start.max(other.start);
    while let Some(span) = present.iter().find(|span| span.contains(&moment)) {
        moment = span.end;
    }
    moment < new.end.min(other.end)
}

async fn describe(
    db: impl Executor,
    org: &str,
    facility: Facility<'_>,
    Other { title, start }: Other,
) -> Result<String> {
    let select = sql!("SELECT time_zone FROM organisations WHERE id = $1", org);
    let (zone,): (String,) = select.one(db).await?;
    let start = start.timestamp().to_zoned_datetime(time_zones::parse("time_zone", &zone)?);
    let start = start.strftime("%-d %b %Y at %H:%M %Z");
    Ok(match facility {
        Facility::Vehicle(_) => {
            format!("the vehicle is also needed for {title}, which departs on {start}")
        }
        Facility::Hall(_) => {
            format!("the hall is also needed for {title}, which starts on {start}")
        }
    })
}
