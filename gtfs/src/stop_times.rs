//! Reads `stop_times.txt`, ordering each trip's stops and filling in missing times.

use std::ops::Range;

use super::conflicts::Conflict;
use super::doubts::{Doubt, Guess};
use super::error::GtfsError;
use super::ids::Ids;
use super::limits::{
    MAX_BACKSTEP_S, MAX_HOURS, MAX_ROUNDING_S, MAX_STOPS_PER_TRIP, MAX_WRAPPED_GAP_S,
};
use super::report::{Reason, Report};
use super::source::Source;
use super::stops::Stops;
use super::table::Column::{Descriptive, Optional, Required};
use super::table::{Column, Fields, for_each_row};
use super::time::{DAY_S, parse_seconds};
use super::trips::TripRow;

const FILE: &str = "stop_times.txt";
const COLUMNS: [Column; 11] = [
    Required("trip_id"),
    Required("stop_id"),
    Required("stop_sequence"),
    Optional("arrival_time"),
    Optional("departure_time"),
    Optional("pickup_type"),
    Optional("drop_off_type"),
    Descriptive("start_pickup_drop_off_window"),
    Descriptive("end_pickup_drop_off_window"),
    Descriptive("location_id"),
    Descriptive("location_group_id"),
];

/// Timetables show whole minutes, so a smaller correction changes no ticket.
const MINUTE_S: i32 = 60;

/// A scheduled stop, with times in seconds into the service day.
#[derive(Clone, Copy, Debug)]
pub(super) struct Call {
    pub(super) stop: u32,
    pub(super) arrival: i32,
    pub(super) departure: i32,
    pub(super) boarding: bool,
    pub(super) alighting: bool,
}

/// A parsed row, before correction.
#[derive(Clone, Copy)]
struct CallRow {
    trip: u32,
    sequence: u32,
    stop: u32,
    line: u32,
    arrival: Option<i32>,
    departure: Option<i32>,
    /// The field has text that is not a time.
    has_bad_arrival: bool,
    has_bad_departure: bool,
    boarding: bool,
    alighting: bool,
}

impl CallRow {
    /// Whether both rows are for the same call, but differ in their times.
    fn has_other_times(&self, other: &Self) -> bool {
        self.sequence == other.sequence
            && (self.arrival, self.departure) != (other.arrival, other.departure)
    }

    fn has_other_service(&self, other: &Self) -> bool {
        self.boarding != other.boarding || self.alighting != other.alighting
    }
}

/// How a time that ran backwards was changed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Correction {
    /// Raised by less than a minute.
    Seconds,
    /// Moved past midnight, shortly after the previous time.
    Midnight,
    /// Raised by a few minutes.
    Minutes,
    /// Raised by more. The later times may be in another time zone as well.
    Hours,
    /// Moved to the next day, long after the previous time.
    Day,
}

impl Correction {
    fn reason(self) -> Reason {
        match self {
            Self::Midnight | Self::Day => Reason::NextDay,
            Self::Seconds | Self::Minutes | Self::Hours => Reason::TimeRaised,
        }
    }
}

/// The calls of all trips in one list, with each trip's range.
pub(super) struct Calls {
    pub(super) list: Vec<Call>,
    pub(super) of_trips: Vec<Range<usize>>,
    /// The trip of the file's last row, if the rows of each trip are contiguous.
    pub(super) last_trip: Option<u32>,
}

/// Reads the stop times and skips trips whose times are unusable.
pub(super) fn read(
    source: &mut Source,
    report: &mut Report,
    trip_ids: &Ids,
    trips: &mut [TripRow],
    stops: &mut Stops,
) -> Result<Calls, GtfsError> {
    let mut rows = Vec::new();
    let mut counts = vec![0; trips.len()];
    let mut has_on_demand_rows = vec![false; trips.len()];
    // A trip's rows are usually contiguous, so cache the last lookup.
    let mut last: Option<(String, u32)> = None;
    for_each_row(source, FILE, &COLUMNS, report, |fields, report| {
        let id = fields.get(0);
        let known = last.as_ref().filter(|(known, _)| *known == id).map(|(_, trip)| *trip);
        let Some(trip) = known.or_else(|| trip_ids.get(&id)) else {
            return report.skip(FILE, fields.line, &format!("trip {id}"), Reason::UnknownTrip);
        };
        if known.is_none() {
            last = Some((id.clone().into_owned(), trip));
        }
        if is_on_demand(fields) {
            has_on_demand_rows[trip as usize] = true;
            return report.skip(FILE, fields.line, &format!("trip {id}"), Reason::OnDemand);
        }
        let owner = &mut trips[trip as usize];
        if let Some(doubt) = fields.misspelt() {
            doubt.add_to(&mut owner.doubts);
        }
        let count = &mut counts[trip as usize];
        *count += 1;
        // The margin allows for repeated rows, which are removed after sorting.
        if *count > 2 * MAX_STOPS_PER_TRIP {
            owner.skip(Reason::TooManyStops, report);
        }
        match read_row(fields, report, trip, stops) {
            Ok(row) if owner.skipped.is_none() => rows.push(row),
            Ok(_) => report.skip(FILE, fields.line, &format!("trip {id}"), Reason::TripLeftOut),
            Err((reason, value)) => {
                report.skip(FILE, fields.line, &format!("trip {id}, {value}"), reason);
                owner.skip(Reason::DamagedTrip, report);
            }
        }
    })?;
    // A cut can shorten a value of the last row, or take its flags.
    if let (Some(doubt), Some((_, trip))) = (report.losses.get(FILE), last) {
        doubt.clone().add_to(&mut trips[trip as usize].doubts);
    }
    let runs = rows.chunk_by(|a, b| a.trip == b.trip).count();
    let last_trip = rows.last().map(|row| row.trip);
    rows.sort_unstable_by_key(|row| (row.trip, row.sequence, row.line));
    let last_trip = last_trip.filter(|_| runs == rows.chunk_by(|a, b| a.trip == b.trip).count());

    let mut calls = Calls { list: Vec::with_capacity(rows.len()), of_trips: Vec::new(), last_trip };
    let mut rest = rows.as_slice();
    for (index, trip) in (0_u32..).zip(trips) {
        let length = rest.iter().take_while(|row| row.trip == index).count();
        let (own, behind) = rest.split_at(length);
        rest = behind;
        // Two trips with one id repeat at least two calls.
        if own.windows(2).filter(|pair| pair[0].has_other_times(&pair[1])).count() > 1 {
            trip.conflicts.push(Conflict::of_trip(trip.route.clone(), trip.service));
        }
        if own.len() < 2 && has_on_demand_rows[index as usize] {
            trip.skip(Reason::OnDemand, report);
        }
        let start = calls.list.len();
        if trip.skipped.is_none()
            && let Err(reason) = push_calls(own, report, trip, stops, &mut calls.list)
        {
            calls.list.truncate(start);
            trip.skip(reason, report);
        }
        calls.of_trips.push(start..calls.list.len());
    }
    Ok(calls)
}

/// Whether the row is for an area instead of a stop, or has a window instead of times.
fn is_on_demand(fields: &Fields<'_>) -> bool {
    let has_any = |columns: [usize; 2]| columns.iter().any(|at| !fields.get(*at).is_empty());
    let is_area = has_any([9, 10]) && fields.get(1).is_empty();
    let has_only_window = has_any([7, 8]) && !has_any([3, 4]);
    !fields.shifted && (is_area || has_only_window)
}

fn read_row(
    fields: &Fields<'_>,
    report: &mut Report,
    trip: u32,
    stops: &mut Stops,
) -> Result<CallRow, (Reason, String)> {
    let line = fields.line;
    let stop_id = fields.get(1);
    if fields.shifted {
        return Err((Reason::ExtraValues, format!("stop {stop_id}")));
    }
    if stop_id.is_empty() {
        return Err((Reason::MissingField, "stop_id".into()));
    }
    let bad_number = |column: usize| {
        (Reason::BadNumber, format!("{} {:?}", COLUMNS[column].name(), fields.get(column)))
    };
    let sequence = fields.number(2).ok_or_else(|| bad_number(2))?;
    // 1 means unavailable. 2 and 3 mean on request, which counts as available.
    let available = |column| match fields.number(column) {
        Some(kind @ 0..=3) => Ok(kind != 1),
        None if fields.get(column).is_empty() => Ok(true),
        _ => Err(bad_number(column)),
    };
    let stop = stops.ids.get(&stop_id).unwrap_or_else(|| {
        report.note(FILE, line, &format!("stop {stop_id}"), Reason::UnknownStop);
        stops.add_unlisted(&stop_id, FILE, line)
    });
    let mut time = |column: usize, name: &str| {
        let text = fields.get(column);
        let seconds = parse_seconds(&text);
        let is_bad = seconds.is_none() && !text.is_empty();
        if is_bad {
            report.note(FILE, line, &format!("{name} {text:?}"), Reason::BadTime);
        }
        (seconds, is_bad)
    };
    let (arrival, has_bad_arrival) = time(3, "arrival_time");
    let (departure, has_bad_departure) = time(4, "departure_time");
    Ok(CallRow {
        trip,
        sequence,
        stop,
        line: u32::try_from(line).unwrap_or(u32::MAX),
        arrival,
        departure,
        has_bad_arrival,
        has_bad_departure,
        boarding: available(5)?,
        alighting: available(6)?,
    })
}

/// Appends the calls of one trip, or returns the reason to skip it.
fn push_calls(
    rows: &[CallRow],
    report: &mut Report,
    trip: &mut TripRow,
    stops: &Stops,
    calls: &mut Vec<Call>,
) -> Result<(), Reason> {
    let what = |row: &CallRow| format!("trip {}, stop_sequence {}", trip.id, row.sequence);
    let doubt = |guess, row: &CallRow| Doubt::new(guess, FILE, row.line.into(), &what(row));
    let mut own: Vec<CallRow> = Vec::with_capacity(rows.len());
    for row in rows {
        let Some(last) = own.last().filter(|last| last.sequence == row.sequence) else {
            own.push(*row);
            continue;
        };
        report.skip(FILE, row.line.into(), &what(row), Reason::DuplicateSequence);
        if last.stop != row.stop {
            return Err(Reason::DamagedTrip);
        }
        if last.has_other_times(row) || last.has_other_service(row) {
            doubt(Guess::ConflictingRows, row).add_to(&mut trip.doubts);
        }
    }
    match own.len() {
        0 => return Err(Reason::NoStopTimes),
        1 => return Err(Reason::OneStop),
        stops if stops > MAX_STOPS_PER_TRIP => return Err(Reason::TooManyStops),
        _ => {}
    }
    let ordered = order_times(&mut own, |index, row, correction| {
        report.note(FILE, row.line.into(), &what(row), correction.reason());
        let stop = match correction {
            Correction::Seconds | Correction::Midnight => return,
            Correction::Minutes => Some(index),
            Correction::Hours | Correction::Day => None,
        };
        Doubt { stop, ..doubt(Guess::TimeRunsBack, row) }.add_to(&mut trip.doubts);
    });
    if let Err(row) = ordered {
        report.skip(FILE, row.line.into(), &what(&row), Reason::TimeRunsBack);
        return Err(Reason::DamagedTrip);
    }
    let times = complete_times(&own).ok_or(Reason::NoTimeAtEnd)?;
    for (index, (row, (arrival, departure))) in own.iter().zip(times).enumerate() {
        if row.arrival.or(row.departure).is_none() {
            report.note(FILE, row.line.into(), &what(row), Reason::Interpolated);
        }
        let boarding = row.boarding;
        let alighting = row.alighting;
        calls.push(Call { stop: row.stop, arrival, departure, boarding, alighting });
        // No ride starts or ends at a stop that the vehicle only passes.
        if boarding || alighting {
            let of_time = guessed_time(&own, index).map(|guess| doubt(guess, row));
            let all = stops.list[row.stop as usize].doubts().cloned().chain(of_time);
            trip.doubts.extend(all.map(|doubt| Doubt { stop: Some(index), ..doubt }));
        }
    }
    Ok(())
}

/// Why the feed does not give a time that passengers need at one call of a trip.
fn guessed_time(rows: &[CallRow], index: usize) -> Option<Guess> {
    let row = &rows[index];
    let lacks_arrival = row.has_bad_arrival && index > 0;
    let lacks_departure = row.has_bad_departure && index + 1 < rows.len();
    if lacks_arrival || lacks_departure {
        Some(Guess::UnreadableTime)
    } else if row.arrival.is_none() && row.departure.is_none() {
        Some(Guess::BlankTime)
    } else {
        None
    }
}

/// Corrects times that run backwards, or returns the row whose time is ambiguous.
///
/// A large step back is a clock that wrapped at midnight. A small one is a time zone border,
/// provided that a later stop catches up; otherwise it could be either.
fn order_times(
    rows: &mut [CallRow],
    mut note: impl FnMut(usize, &CallRow, Correction),
) -> Result<(), CallRow> {
    let mut latest = 0;
    let mut behind = None;
    for (index, row) in rows.iter_mut().enumerate() {
        let written = *row;
        let mut correction = None;
        for time in [&mut row.arrival, &mut row.departure].into_iter().flatten() {
            let can_wrap = *time < DAY_S;
            while latest - *time > MAX_BACKSTEP_S {
                *time += DAY_S;
                let is_soon = *time - latest <= MAX_WRAPPED_GAP_S;
                let wrap = if is_soon { Correction::Midnight } else { Correction::Day };
                correction = correction.max(Some(wrap));
                if !can_wrap || *time / 3600 > MAX_HOURS {
                    return Err(written);
                }
            }
            behind = if latest - *time > MAX_ROUNDING_S { behind.or(Some(written)) } else { None };
            if *time < latest {
                let raise = match latest - *time {
                    ..MINUTE_S => Correction::Seconds,
                    MINUTE_S..=MAX_ROUNDING_S => Correction::Minutes,
                    _ => Correction::Hours,
                };
                correction = correction.max(Some(raise));
                *time = latest;
            }
            latest = *time;
        }
        if let Some(correction) = correction {
            note(index, row, correction);
        }
    }
    behind.map_or(Ok(()), Err)
}

/// Returns each row's arrival and departure, interpolating missing times. Returns `None` if the
/// first or last row has no time.
fn complete_times(rows: &[CallRow]) -> Option<Vec<(i32, i32)>> {
    let mut times: Vec<(i32, i32)> = Vec::with_capacity(rows.len());
    for (position, row) in rows.iter().enumerate() {
        let Some(arrival) = row.arrival.or(row.departure) else {
            continue;
        };
        let departure = row.departure.unwrap_or(arrival);
        // Number of rows without a time immediately before this one.
        let blanks = (position - times.len()) as i32;
        if blanks > 0 {
            let (_, from) = *times.last()?;
            let between = (1..=blanks).map(|n| {
                let way = i64::from(arrival - from) * i64::from(n) / i64::from(blanks + 1);
                from + way as i32
            });
            times.extend(between.map(|time| (time, time)));
        }
        times.push((arrival, departure));
    }
    (times.len() == rows.len()).then_some(times)
}
