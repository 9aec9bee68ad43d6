//! Reads `stop_times.txt`, ordering each trip's stops and filling in missing times.

use std::ops::Range;

use super::conflicts::Conflict;
use super::error::GtfsError;
use super::ids::Ids;
use super::limits::{MAX_BACKSTEP_S, MAX_HOURS, MAX_ROUNDING_S, MAX_STOPS_PER_TRIP};
use super::report::{Reason, Report};
use super::source::Source;
use super::table::Column::{Optional, Required};
use super::table::{Column, Fields, for_each_row};
use super::time::{DAY_S, parse_seconds};
use super::trips::{Stops, TripRow};

const FILE: &str = "stop_times.txt";
const COLUMNS: [Column; 7] = [
    Required("trip_id"),
    Required("stop_id"),
    Required("stop_sequence"),
    Optional("arrival_time"),
    Optional("departure_time"),
    Optional("pickup_type"),
    Optional("drop_off_type"),
];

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
    boarding: bool,
    alighting: bool,
}

impl CallRow {
    /// Whether both rows are for the same call, but differ in their times.
    fn has_other_times(&self, other: &Self) -> bool {
        self.sequence == other.sequence
            && (self.arrival, self.departure) != (other.arrival, other.departure)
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
        let owner = &mut trips[trip as usize];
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
        let start = calls.list.len();
        if trip.skipped.is_none()
            && let Err(reason) = push_calls(own, report, &trip.id, &mut calls.list)
        {
            calls.list.truncate(start);
            trip.skip(reason, report);
        }
        calls.of_trips.push(start..calls.list.len());
    }
    Ok(calls)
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
        stops.add(&stop_id, "").expect("the id was not found")
    });
    let mut time = |column: usize, name: &str| {
        let text = fields.get(column);
        let seconds = parse_seconds(&text);
        if seconds.is_none() && !text.is_empty() {
            report.note(FILE, line, &format!("{name} {text:?}"), Reason::BadTime);
        }
        seconds
    };
    Ok(CallRow {
        trip,
        sequence,
        stop,
        line: u32::try_from(line).unwrap_or(u32::MAX),
        arrival: time(3, "arrival_time"),
        departure: time(4, "departure_time"),
        boarding: available(5)?,
        alighting: available(6)?,
    })
}

/// Appends the calls of one trip, or returns the reason to skip it.
fn push_calls(
    rows: &[CallRow],
    report: &mut Report,
    trip_id: &str,
    calls: &mut Vec<Call>,
) -> Result<(), Reason> {
    let what = |row: &CallRow| format!("trip {trip_id}, stop_sequence {}", row.sequence);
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
    }
    match own.len() {
        0 => return Err(Reason::NoStopTimes),
        1 => return Err(Reason::OneStop),
        stops if stops > MAX_STOPS_PER_TRIP => return Err(Reason::TooManyStops),
        _ => {}
    }
    let ordered =
        order_times(&mut own, |row, reason| report.note(FILE, row.line.into(), &what(row), reason));
    if let Err(row) = ordered {
        report.skip(FILE, row.line.into(), &what(&row), Reason::TimeRunsBack);
        return Err(Reason::DamagedTrip);
    }
    let times = complete_times(&own).ok_or(Reason::NoTimeAtEnd)?;
    for (row, (arrival, departure)) in own.iter().zip(times) {
        if row.arrival.or(row.departure).is_none() {
            report.note(FILE, row.line.into(), &what(row), Reason::Interpolated);
        }
        let boarding = row.boarding;
        let alighting = row.alighting;
        calls.push(Call { stop: row.stop, arrival, departure, boarding, alighting });
    }
    Ok(())
}

/// Corrects times that run backwards, or returns the row whose time is ambiguous.
///
/// A large step back is a clock that wrapped at midnight. A small one is a time zone border,
/// provided that a later stop catches up; otherwise it could be either.
fn order_times(
    rows: &mut [CallRow],
    mut note: impl FnMut(&CallRow, Reason),
) -> Result<(), CallRow> {
    let mut latest = 0;
    let mut behind = None;
    for row in rows {
        let written = *row;
        let mut correction = None;
        for time in [&mut row.arrival, &mut row.departure].into_iter().flatten() {
            let can_wrap = *time < DAY_S;
            while latest - *time > MAX_BACKSTEP_S {
                *time += DAY_S;
                correction = Some(Reason::NextDay);
                if !can_wrap || *time / 3600 > MAX_HOURS {
                    return Err(written);
                }
            }
            behind = if latest - *time > MAX_ROUNDING_S { behind.or(Some(written)) } else { None };
            if *time < latest {
                *time = latest;
                correction = Some(Reason::TimeRaised);
            }
            latest = *time;
        }
        if let Some(reason) = correction {
            note(row, reason);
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
