//! What a report covers: whose trips, and which hours or days of their time zone.

use base::error::{Error, Result};
use base::time::Time;
use jiff::ToSpan as _;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

const HOUR_MS: usize = 3_600_000;

#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Interval {
    Hour,
    #[default]
    Day,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct ReportQuery {
    /// The first day. The default is today.
    #[param(format = Date)]
    from: Option<String>,
    /// The last day. The default is `from`. A range has at most 366 days, or 31 by hour.
    #[param(format = Date)]
    to: Option<String>,
    /// The default is `day`.
    #[param(inline)]
    by: Option<Interval>,
    /// Only this show.
    show_id: Option<String>,
}

#[derive(Clone, Serialize, ToSchema)]
pub(super) struct Period {
    /// The local date, or the local time with its offset from UTC.
    pub(super) period: String,
    starts_at: Time,
}

pub(super) struct Scope {
    pub(super) tenant: String,
    pub(super) show_id: Option<String>,
    pub(super) start: Time,
    /// Exclusive.
    pub(super) end: Time,
    pub(super) periods: Vec<Period>,
    zone: TimeZone,
}

impl Scope {
    pub(super) fn new(tenant: String, zone: TimeZone, query: ReportQuery) -> Result<Self> {
        let today = Time::now().timestamp().to_zoned_datetime(zone.clone()).date();
        let from = date("from", query.from.as_deref())?.unwrap_or(today);
        let to = date("to", query.to.as_deref())?.unwrap_or(from);
        let by = query.by.unwrap_or_default();
        let max_days = if by == Interval::Hour { 31 } else { 366 };
        if !(0..max_days).contains(&(to - from).get_days()) {
            let reason = format!("must be the day `from` or one of the {} after it", max_days - 1);
            return Err(Error::invalid("to", reason));
        }
        // Where midnight is skipped, this gives the day's first instant.
        let start_of = |day: Date| {
            let start = day.to_zoned_datetime(zone.clone()).map_err(Error::internal)?;
            Ok::<_, Error>(Time(start.timestamp().as_millisecond()))
        };
        let start = start_of(from)?;
        let end = start_of(to + 1.day())?;
        let mut scope = Self {
            tenant,
            show_id: query.show_id,
            start,
            end,
            periods: Vec::new(),
            zone: zone.clone(),
        };
        for day in from.series(1.day()).take_while(|&day| day <= to) {
            let starts_at = start_of(day)?;
            let next = start_of(day + 1.day())?;
            if by == Interval::Day {
                scope.periods.push(Period { period: day.to_string(), starts_at });
                continue;
            }
            for starts_at in (starts_at.0..next.0).step_by(HOUR_MS).map(Time) {
                let period = scope.local_time(starts_at);
                scope.periods.push(Period { period, starts_at });
            }
        }
        Ok(scope)
    }

    /// The period that contains `time`.
    pub(super) fn index_of(&self, time: Time) -> Option<usize> {
        let after = self.periods.partition_point(|period| period.starts_at <= time);
        after.checked_sub(1).filter(|_| time < self.end)
    }

    pub(super) fn local_time(&self, time: Time) -> String {
        time.timestamp()
            .to_zoned_datetime(self.zone.clone())
            .strftime("%Y-%m-%dT%H:%M%:z")
            .to_string()
    }

    pub(super) fn time_zone_name(&self) -> String {
        self.zone.iana_name().unwrap_or("UTC").to_owned()
    }
}

fn date(field: &str, text: Option<&str>) -> Result<Option<Date>> {
    let parse = |text: &str| {
        let day = Date::strptime("%Y-%m-%d", text).ok();
        day.filter(|day| (2000..3000).contains(&day.year()))
            .ok_or_else(|| Error::invalid(field, "must be a date from 2000 on, such as 2030-01-31"))
    };
    text.map(parse).transpose()
}
