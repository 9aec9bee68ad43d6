//! GTFS times: seconds since noon minus twelve hours, in the agency's time zone.
//!
//! This origin is midnight except on daylight saving transitions, where it keeps daytime values
//! correct: 08:00 still means 08:00 local time.

use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Span};

use super::limits::MAX_HOURS;

pub(super) const DAY_S: i32 = 24 * 3600;

/// Strips the `.0` or `,00` that spreadsheets append to whole numbers. Three zeros are kept, since
/// `1.000` may be a thousand.
pub(super) fn without_zero_fraction(text: &str) -> &str {
    match text.split_once(['.', ',']) {
        Some((whole, zeros)) if zeros.len() != 3 && zeros.bytes().all(|byte| byte == b'0') => whole,
        _ => text,
    }
}

/// Parses `H:MM:SS` or `H:MM` as seconds into the service day. Hours may exceed 24, unless `AM` or
/// `PM` follows.
pub(super) fn parse_seconds(text: &str) -> Option<i32> {
    let Some(text) = text.strip_suffix(['M', 'm']) else { return parse_clock(text) };
    let seconds = parse_clock(text.strip_suffix(['A', 'a', 'P', 'p'])?.trim_end())?;
    let offset = if text.ends_with(['P', 'p']) { DAY_S / 2 } else { 0 };
    (1..=12).contains(&(seconds / 3600)).then_some(seconds % (DAY_S / 2) + offset)
}

fn parse_clock(text: &str) -> Option<i32> {
    let mut parts = text.strip_suffix(".000").unwrap_or(text).split(':').map(|part| {
        let digits = (1..=3).contains(&part.len()) && part.bytes().all(|b| b.is_ascii_digit());
        if digits { part.parse::<i32>().ok() } else { None }
    });
    let hours = parts.next()??;
    let minutes = parts.next()??;
    let seconds = parts.next().unwrap_or(Some(0))?;
    if parts.next().is_some() || hours > MAX_HOURS || minutes > 59 || seconds > 59 {
        return None;
    }
    Some(hours * 3600 + minutes * 60 + seconds)
}

/// Formats as `HH:MM:SS`. Hours may exceed 24.
pub(super) fn format_seconds(seconds: i32) -> String {
    format!("{:02}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60)
}

/// Parses `YYYYMMDD`, `YYYY-MM-DD` or `YYYY/MM/DD`. Dates that end with the year are ambiguous.
pub(super) fn parse_date(text: &str) -> Option<Date> {
    let midnight = text.strip_suffix("00:00:00").and_then(|day| day.strip_suffix([' ', 'T']));
    let text = without_zero_fraction(midnight.unwrap_or(text));
    if let Some(separator @ (b'-' | b'/')) = text.as_bytes().get(4) {
        let (month, day) = text[5..].split_once(char::from(*separator))?;
        return Date::new(text[..4].parse().ok()?, month.parse().ok()?, day.parse().ok()?).ok();
    }
    if text.len() != 8 || !text.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let part = |range: std::ops::Range<usize>| text.get(range)?.parse::<i16>().ok();
    let year = part(0..4)?;
    let month = part(4..6)?;
    let day = part(6..8)?;
    Date::new(year, i8::try_from(month).ok()?, i8::try_from(day).ok()?).ok()
}

/// Start of a service day in Unix milliseconds, or `None` if out of range.
pub(super) fn day_start_ms(day: Date, zone: &TimeZone) -> Option<i64> {
    let noon = zone.to_ambiguous_timestamp(day.at(12, 0, 0, 0)).compatible().ok()?;
    let start = noon.checked_sub(SignedDuration::from_hours(12)).ok()?;
    Some(start.as_millisecond())
}

/// Whole days from `from` to `to`.
pub(super) fn days_between(from: Date, to: Date) -> i64 {
    // Civil dates are at most 20,000 years apart, so this cannot overflow.
    from.until((jiff::Unit::Day, to)).map_or(0, |span| i64::from(span.get_days()))
}

/// Adds days, saturating at the limits of `Date`.
pub fn add_days(day: Date, days: i64) -> Date {
    let end = if days < 0 { Date::MIN } else { Date::MAX };
    Span::new().try_days(days).and_then(|span| day.checked_add(span)).unwrap_or(end)
}

/// Moves trip instances by whole days, so that an old timetable can be sold today.
///
/// Local times are preserved across daylight saving changes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Shift {
    days: i64,
}

impl Shift {
    /// The shift that maps `from` to `to`.
    pub fn between(from: Date, to: Date) -> Self {
        Self { days: days_between(from, to) }
    }

    /// Returns the shifted date.
    pub fn apply(self, day: Date) -> Date {
        if self.days == 0 { day } else { add_days(day, self.days) }
    }
}
