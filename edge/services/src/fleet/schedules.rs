//! Recurring schedules: one departure of a route on some days of the week.

use base::error::{Error, Result};
use base::store::columns::{from_json, stored_as, to_json};
use base::store::{Executor, Store, row, sql};
use base::time::Time;
use base::version::Version;
use client_sdk::ids::TripId;
use identity::orgs::Org;
use sales::catalog::local::{Day, TimeOfDay};
use sales::catalog::pricing::Price;
use sales::catalog::schedule_classes::ScheduleClass;
use sales::catalog::shows::{Show, TripState};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::crew::CrewMember;
use super::endings::Endings;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Weekday {
    Mon,
    Tue,
    Wed,
    Thu,
    Fri,
    Sat,
    Sun,
}

impl Weekday {
    pub(super) const ALL: [Self; 7] =
        [Self::Mon, Self::Tue, Self::Wed, Self::Thu, Self::Fri, Self::Sat, Self::Sun];
}

/// Dates and the time are local to the route's first stop.
#[derive(Serialize, Deserialize, ToSchema)]
#[schema(as = ScheduleDefinition)]
pub(super) struct Definition {
    pub(super) departure: TimeOfDay,
    pub(super) weekdays: Vec<Weekday>,
    pub(super) first_day: Day,
    pub(super) last_day: Option<Day>,
    pub(super) except: Vec<Day>,
    /// Trips are on sale for this many days, counting today.
    pub(super) horizon_days: u32,
    pub(super) currency: String,
    pub(super) prices: Vec<Price>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) classes: Vec<ScheduleClass>,
    pub(super) waiting_room: bool,
}
stored_as!(Definition, String, to_json, from_json);

pub(super) struct Schedule {
    pub(super) id: String,
    pub(super) tenant_id: String,
    pub(super) route_id: String,
    pub(super) bus_id: String,
    pub(super) definition: Definition,
    pub(super) revision: i64,
    pub(super) applied_revision: i64,
    /// What the pending revision may end.
    pub(super) consent: Endings,
    /// 0 or 1.
    pub(super) deleted: u32,
    pub(super) problem: Option<String>,
}
row!(Schedule: id, tenant_id, route_id, bus_id, definition, revision, applied_revision, consent,
    deleted, problem);

impl Schedule {
    /// Unlike `revision`, it stays when only the route's stops change.
    pub(super) fn version(&self, crew: &[CrewMember]) -> Version {
        Version::of(&(&self.route_id, &self.bus_id, &self.definition, self.deleted, crew))
    }

    /// Ignores the horizon.
    pub(super) fn runs_on(&self, day: Day) -> bool {
        let Definition { weekdays, first_day, last_day, except, .. } = &self.definition;
        let weekday = Weekday::ALL[day.0.weekday().to_monday_zero_offset() as usize];
        self.deleted == 0
            && weekdays.contains(&weekday)
            && *first_day <= day
            && last_day.is_none_or(|last| day <= last)
            && !except.contains(&day)
    }

    /// The id depends only on the day, so that a new departure time keeps the bookings.
    pub(super) fn trip_id(&self, org: &Org, day: Day) -> Result<TripId> {
        org.trip_id(&self.trip_name(day))
    }

    /// The trip's id without the prefix of the organisation.
    pub(super) fn trip_name(&self, day: Day) -> String {
        format!("schedule/{}@{}", self.id, day.0)
    }
}

pub(super) async fn get(db: impl Executor, org: &str, id: &str) -> Result<Schedule> {
    let select = sql!("SELECT * FROM trip_schedules WHERE tenant_id = $1 AND id = $2", org, id);
    select.optional(db).await?.ok_or_else(|| Error::not_found("schedule"))
}

/// The schedule's shows of the last two days and later, in any state, with their days.
pub(super) async fn recent_shows(store: &Store, id: &str) -> Result<Vec<(Day, Show)>> {
    let since = Time::now().minus_s(2 * 86_400);
    // Another interface can remove a trip's times. Its day then says whether it is recent.
    let select = "SELECT * FROM shows
        WHERE (schedule_id = $1 AND starts_at > $2) OR (schedule_id = $1 AND starts_at IS NULL)
        ORDER BY starts_at";
    let shows: Vec<Show> = sql!(select, id, since).all(&store.reader).await?;
    let today = Time::now().timestamp().to_zoned_datetime(jiff::tz::TimeZone::UTC).date();
    let dated = shows.into_iter().filter_map(|show| Some((day_of(&show)?, show)));
    Ok(dated
        .filter(|(day, show)| show.terms.boarding_ends(0).is_some() || day.0 >= today)
        .collect())
}

/// The day for which a schedule opened the trip.
pub(super) fn day_of(show: &Show) -> Option<Day> {
    show.trip_id.as_str().rsplit_once('@')?.1.parse().ok().map(Day)
}

/// Whether the schedule may still change this trip.
pub(super) fn is_upcoming(show: &Show) -> bool {
    matches!(show.trip_state, TripState::Open | TripState::Unpriced) && !show.has_departed(0)
}

/// Counts the schedules in the organisation's present currency.
pub(super) async fn count_in_currency(store: &Store, org: &str) -> Result<i64> {
    // PostgreSQL refuses JSON with an escaped NUL.
    let select = "SELECT COUNT(*) FROM trip_schedules s JOIN organisations o ON o.id = s.tenant_id
        WHERE o.id = $1 AND deleted = 0
            AND json(REPLACE(definition, 'u0000', 'u0020')) ->> 'currency' = o.currency";
    sql!(select, org).count(&store.reader).await
}
