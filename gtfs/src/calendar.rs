//! Service calendars: weekly patterns and date exceptions.

use std::collections::HashMap;
use std::ops::{Range, RangeInclusive};

use jiff::civil::Date;

use super::doubts::{Doubt, Guess};
use super::error::GtfsError;
use super::ids::{Ids, Indexed};
use super::report::{Reason, Report};
use super::source::Source;
use super::spelling::intended_ids;
use super::table::Column::{Optional, Required};
use super::table::{Column, Fields, for_each_row};
use super::time::{add_days, days_between, parse_date};

const CALENDAR: [Column; 10] = [
    Required("service_id"),
    Required("monday"),
    Required("tuesday"),
    Required("wednesday"),
    Required("thursday"),
    Required("friday"),
    Required("saturday"),
    Required("sunday"),
    Required("start_date"),
    Required("end_date"),
];
const CALENDAR_DATES: [Column; 3] =
    [Required("service_id"), Required("date"), Optional("exception_type")];

/// Bounds the memory for mistyped service ids. Beyond it, all weekly patterns are in doubt.
const MAX_DISPUTED_DAYS: usize = 100_000;

/// The days of one service.
#[derive(Clone, Debug, Default)]
pub(super) struct Service {
    regular: Option<Regular>,
    /// Includes every day of the service's further rows in `calendar.txt`, which are skipped.
    skipped: Option<Regular>,
    /// The days that all those further rows have, and the doubt about the service's other days.
    confirmed: Option<(Regular, Doubt)>,
    /// The days that a skipped row of `calendar_dates.txt` may remove.
    disputed: HashMap<Date, Doubt>,
    /// Exceptions to the weekly pattern, sorted and unique by day.
    exceptions: Vec<Exception>,
    /// One of its rows is unreadable, so its days are not known.
    pub(super) damaged: bool,
}

#[derive(Clone, Copy, Debug)]
struct Exception {
    day: Date,
    runs: bool,
    /// A skipped row says the opposite.
    contradicted: bool,
    line: u64,
}

#[derive(Clone, Copy, Debug)]
struct Regular {
    /// Monday first.
    weekdays: [bool; 7],
    start: Date,
    end: Date,
}

impl Regular {
    fn runs_on(&self, day: Date) -> bool {
        let weekday = day.weekday().to_monday_zero_offset() as usize;
        (self.start..=self.end).contains(&day) && self.weekdays[weekday]
    }

    /// The smallest pattern that has the days of both.
    fn union(self, other: Self) -> Self {
        let weekdays = std::array::from_fn(|day| self.weekdays[day] || other.weekdays[day]);
        Self { weekdays, start: self.start.min(other.start), end: self.end.max(other.end) }
    }

    /// The days that both have.
    fn intersection(self, other: Self) -> Self {
        let weekdays = std::array::from_fn(|day| self.weekdays[day] && other.weekdays[day]);
        Self { weekdays, start: self.start.max(other.start), end: self.end.min(other.end) }
    }

    fn count(&self, range: &Range<Date>) -> u64 {
        let start = self.start.max(range.start);
        let end = add_days(self.end, 1).min(range.end);
        let days = u64::try_from(days_between(start, end)).unwrap_or(0);
        let a_week = self.weekdays.iter().filter(|runs| **runs).count() as u64;
        let rest = (0..days % 7).filter(|day| self.runs_on(add_days(start, *day as i64)));
        days / 7 * a_week + rest.count() as u64
    }
}

impl Service {
    /// Whether the service runs on `day`.
    pub(super) fn runs_on(&self, day: Date) -> bool {
        self.exception(day).unwrap_or_else(|| self.regular.is_some_and(|own| own.runs_on(day)))
    }

    /// Whether the service runs on `day`, or would according to a skipped row.
    pub(super) fn may_run_on(&self, day: Date) -> bool {
        match self.find_exception(day) {
            Some(exception) => exception.runs || exception.contradicted,
            None => [self.regular, self.skipped].iter().flatten().any(|own| own.runs_on(day)),
        }
    }

    /// Why it is a guess that the service runs on `day`, which is one of its days.
    pub(super) fn doubt_on(&self, day: Date) -> Option<&Doubt> {
        if let Some(doubt) = self.disputed.get(&day) {
            return Some(doubt);
        }
        let (confirmed, doubt) = self.confirmed.as_ref()?;
        // An exception adds its day to either pattern.
        if confirmed.runs_on(day) || self.exception(day).is_some() { None } else { Some(doubt) }
    }

    /// Whether the service has days that a lost row of `calendar_dates.txt` could remove.
    pub(super) fn has_pattern(&self) -> bool {
        self.regular.is_some()
    }

    /// Whether a row was skipped because it repeats the service or one of its exceptions.
    pub(super) fn has_skipped_rows(&self) -> bool {
        self.skipped.is_some() || self.exceptions.iter().any(|own| own.contradicted)
    }

    /// Whether the service runs on `day`, if `calendar_dates.txt` says so.
    pub(super) fn exception(&self, day: Date) -> Option<bool> {
        Some(self.find_exception(day)?.runs)
    }

    fn find_exception(&self, day: Date) -> Option<&Exception> {
        let at = self.exceptions.binary_search_by_key(&day, |exception| exception.day).ok()?;
        Some(&self.exceptions[at])
    }

    /// The days of a service that only `calendar_dates.txt` has.
    pub(super) fn single_days(&self) -> impl Iterator<Item = Date> {
        let exceptions = if self.regular.is_none() { self.exceptions.as_slice() } else { &[] };
        exceptions.iter().filter(|own| own.runs).map(|own| own.day)
    }

    /// Whether a row of the service says anything about `day`. Removals after the end of a weekly
    /// pattern do not count: they are often left over from a longer calendar.
    pub(super) fn covers(&self, day: Date) -> bool {
        match self.regular {
            Some(regular) => (regular.start..=regular.end).contains(&day) || self.runs_on(day),
            None => self.exception(day).is_some(),
        }
    }

    /// Whether days are removed from a weekly pattern that the feed does not have.
    pub(super) fn lacks_pattern(&self) -> bool {
        self.regular.is_none() && self.exceptions.iter().any(|own| !own.runs)
    }

    /// Number of days in `range` on which the service runs.
    pub(super) fn count(&self, range: &Range<Date>) -> u64 {
        let mut count = self.regular.map_or(0, |regular| regular.count(range));
        for Exception { day, runs, .. } in
            self.exceptions.iter().filter(|own| range.contains(&own.day))
        {
            match (self.regular.is_some_and(|regular| regular.runs_on(*day)), runs) {
                (false, true) => count += 1,
                (true, false) => count -= 1,
                _ => {}
            }
        }
        count
    }

    /// Whether the feed says when the service runs. Removals alone suggest a lost calendar row.
    pub(super) fn is_known(&self) -> bool {
        !self.damaged && (self.regular.is_some() || self.exceptions.iter().any(|own| own.runs))
    }

    /// Reports the exceptions of a service that no trip uses, unless `calendar.txt` has it. Its id
    /// may be a typo.
    fn report_unused(&self, id: &str, report: &mut Report) {
        for Exception { day, line, .. } in self.exceptions.iter().filter(|_| self.regular.is_none())
        {
            report.skip(
                "calendar_dates.txt",
                *line,
                &format!("service {id}: {day}"),
                Reason::UnusedService,
            );
        }
    }

    /// First and last day on which the service could run.
    pub(super) fn span(&self) -> Option<(Date, Date)> {
        let added = || self.exceptions.iter().filter(|added| added.runs).map(|added| added.day);
        let starts = added().chain(self.regular.map(|regular| regular.start));
        let ends = added().chain(self.regular.map(|regular| regular.end));
        Some((starts.min()?, ends.max()?))
    }
}

/// Reads both calendar files; a feed may have either, or both.
pub(super) fn read(
    source: &mut Source,
    report: &mut Report,
) -> Result<Indexed<Service>, GtfsError> {
    let mut ids = Ids::default();
    let mut services: Vec<Service> = Vec::new();
    let tables: [(_, &[Column], ReadRow); 2] = [
        ("calendar.txt", &CALENDAR, read_regular),
        ("calendar_dates.txt", &CALENDAR_DATES, read_exception),
    ];
    for (file, columns, read_row) in tables {
        for_each_row(source, file, columns, report, |fields, report| {
            let id = fields.get(0);
            if id.is_empty() {
                report.lost_ids = true;
                // A lost addition only leaves a day unsold, and a row without a date is a remark.
                if fields.number(2) != Some(1) && date(fields, 1).is_ok() {
                    report.lose(file, fields.line, "a row without a service_id");
                }
                return report.skip(file, fields.line, "service_id", Reason::MissingField);
            }
            let service = slot(&mut ids, &mut services, &id);
            let read = if fields.shifted {
                Err((Reason::ExtraValues, "the whole row".into()))
            } else {
                read_row(fields, service)
            };
            if let Err((reason, value)) = read {
                service.damaged |= reason != Reason::DuplicateId;
                report.skip(file, fields.line, &format!("service {id}: {value}"), reason);
            }
        })?;
    }
    for service in &mut services {
        // The sort is stable, so deduplication keeps the first row for each day.
        service.exceptions.sort_by_key(|exception| exception.day);
        service.exceptions.dedup_by(|later, earlier| {
            let same = later.day == earlier.day;
            if same {
                let what = format!("date {}", later.day);
                if later.runs != earlier.runs {
                    earlier.contradicted = true;
                    let doubt =
                        Doubt::new(Guess::ConflictingRows, "calendar_dates.txt", later.line, &what);
                    service.disputed.insert(later.day, doubt);
                }
                report.skip("calendar_dates.txt", later.line, &what, Reason::DuplicateId);
            }
            same
        });
    }
    Ok(Indexed { ids, rows: services })
}

/// Reports the exceptions of services that no other file has. If such an id resembles that of a
/// service with trips, the days that it removes are in doubt for that service.
pub(super) fn check_unused(services: &mut Indexed<Service>, used: &[bool], report: &mut Report) {
    let ids = services.ids.list();
    let mut strays = Vec::new();
    for (index, service) in services.rows.iter().enumerate().filter(|(index, _)| !used[*index]) {
        service.report_unused(ids[index], report);
        if service.lacks_pattern() {
            strays.push(index);
        }
    }
    let stray_ids = Vec::from_iter(strays.iter().map(|index| ids[*index]));
    let mut disputes = 0;
    for (stray, intended) in intended_ids(&stray_ids, &ids) {
        if !used[intended] {
            continue;
        }
        let what = format!("service {} instead of {}", stray_ids[stray], ids[intended]);
        let exceptions = services.rows[strays[stray]].exceptions.clone();
        disputes += exceptions.len();
        for Exception { day, line, .. } in exceptions.into_iter().filter(|own| !own.runs) {
            if disputes > MAX_DISPUTED_DAYS {
                return report.lose("calendar_dates.txt", line, &what);
            }
            let doubt = Doubt::new(Guess::MisspeltId, "calendar_dates.txt", line, &what);
            services.rows[intended].disputed.insert(day, doubt);
        }
    }
}

/// The days for which `feed_info.txt` declares the feed complete. No trip depends on this file, so
/// its faults are only reported, and unreadable dates count as absent.
pub(super) fn read_validity(source: &mut Source, report: &mut Report) -> RangeInclusive<Date> {
    const FILE: &str = "feed_info.txt";
    const COLUMNS: [Column; 2] = [Optional("feed_start_date"), Optional("feed_end_date")];
    let mut days = Date::MIN..=Date::MAX;
    let mut of_file = Report::default();
    let _ = for_each_row(source, FILE, &COLUMNS, &mut of_file, |fields, _| {
        let mut read = |column| {
            let read = date(fields, column);
            if let Err((reason, value)) = &read
                && !fields.get(column).is_empty()
            {
                report.note(FILE, fields.line, value, *reason);
            }
            read.ok()
        };
        days = read(0).unwrap_or(Date::MIN)..=read(1).unwrap_or(Date::MAX);
    });
    report.unused_columns.append(&mut of_file.unused_columns);
    days
}

/// Why a row is unreadable, and the offending value.
type RowError = (Reason, String);

type ReadRow = fn(&Fields<'_>, &mut Service) -> Result<(), RowError>;

fn read_regular(fields: &Fields<'_>, service: &mut Service) -> Result<(), RowError> {
    let mut weekdays = [false; 7];
    for (column, runs) in (1..).zip(&mut weekdays) {
        let text = fields.get(column);
        *runs = match (fields.number(column), text.to_ascii_lowercase().as_str()) {
            (Some(1), _) | (_, "true") => true,
            (Some(0), _) | (_, "false") => false,
            _ => return Err((Reason::BadNumber, format!("{} {text:?}", CALENDAR[column].name()))),
        };
    }
    let start = date(fields, 8)?;
    let end = date(fields, 9)?;
    if service.regular.is_some() {
        let row = Regular { weekdays, start: start.min(end), end: start.max(end) };
        service.skipped = Some(service.skipped.map_or(row, |earlier| earlier.union(row)));
        let confirmed = service.confirmed.take().map_or(row, |(days, _)| days.intersection(row));
        let what = format!("service {}", fields.get(0));
        let doubt = Doubt::new(Guess::ConflictingRows, "calendar.txt", fields.line, &what);
        service.confirmed = Some((confirmed, doubt));
        return Err((Reason::DuplicateId, format!("{start} to {end}")));
    }
    if end < start {
        return Err((Reason::BadDate, format!("end_date {end} is before start_date {start}")));
    }
    service.regular = Some(Regular { weekdays, start, end });
    Ok(())
}

fn read_exception(fields: &Fields<'_>, service: &mut Service) -> Result<(), RowError> {
    let day = date(fields, 1)?;
    let Some(kind @ (1 | 2)) = fields.number(2) else {
        return Err((Reason::BadNumber, format!("exception_type {:?}", fields.get(2))));
    };
    service.exceptions.push(Exception {
        day,
        runs: kind == 1,
        contradicted: false,
        line: fields.line,
    });
    Ok(())
}

fn date(fields: &Fields<'_>, column: usize) -> Result<Date, RowError> {
    let text = fields.get(column);
    parse_date(&text).ok_or_else(|| (Reason::BadDate, format!("{text:?}")))
}

fn slot<'a>(ids: &mut Ids, services: &'a mut Vec<Service>, id: &str) -> &'a mut Service {
    let index = ids.index(id);
    if index as usize >= services.len() {
        services.push(Service::default());
    }
    &mut services[index as usize]
}
