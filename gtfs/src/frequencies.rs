//! Expands `frequencies.txt` into departures.

use std::collections::BTreeMap;
use std::iter::StepBy;
use std::ops::Range;

use super::doubts::{Doubt, Guess};
use super::error::GtfsError;
use super::ids::Ids;
use super::limits::{MAX_DEPARTURES, MAX_DEPARTURES_PER_DAY};
use super::report::{Reason, Report};
use super::source::Source;
use super::spelling::intended_ids;
use super::table::Column::Required;
use super::table::{Column, Fields, for_each_row};
use super::time::{format_seconds, parse_seconds};
use super::trips::TripRow;

const FILE: &str = "frequencies.txt";
const COLUMNS: [Column; 4] =
    [Required("trip_id"), Required("start_time"), Required("end_time"), Required("headway_secs")];

/// Returns each trip's sorted departure times, in seconds into the service day.
///
/// `None` means that the trip runs once, at its stop times. `exact_times` is ignored, because
/// selling a seat always requires a specific departure.
pub(super) fn read(
    source: &mut Source,
    report: &mut Report,
    trip_ids: &Ids,
    trips: &mut [TripRow],
) -> Result<Vec<Option<Vec<i32>>>, GtfsError> {
    let mut of_trips: Vec<Option<Vec<i32>>> = vec![None; trips.len()];
    let mut total = 0;
    let mut overflow = None;
    let mut unknown = BTreeMap::new();
    for_each_row(source, FILE, &COLUMNS, report, |fields, report| {
        let id = fields.get(0);
        let line = fields.line;
        let Some(trip) = trip_ids.get(&id) else {
            if id.is_empty() {
                report.lose(FILE, line, "a row without a trip_id");
            } else {
                unknown.entry(id.to_string()).or_insert(line);
            }
            return report.skip(FILE, line, &format!("trip {id}"), Reason::UnknownTrip);
        };
        if trips[trip as usize].skipped.is_some_and(|reason| reason != Reason::DamagedTrip) {
            return report.skip(FILE, line, &format!("trip {id}"), Reason::TripLeftOut);
        }
        let starts = of_trips[trip as usize].get_or_insert_default();
        let departures = match departures(fields, MAX_DEPARTURES_PER_DAY - starts.len()) {
            Ok(departures) => departures,
            Err(reason) => {
                let [from, to, headway] = [1, 2, 3].map(|column| fields.get(column));
                let what = format!("trip {id}: {from} to {to} every {headway:?} s");
                report.skip(FILE, line, &what, reason);
                return trips[trip as usize].skip(Reason::DamagedTrip, report);
            }
        };
        total += departures.len();
        if total > MAX_DEPARTURES {
            overflow.get_or_insert(GtfsError::TooManyDepartures { line });
            return;
        }
        for start in departures {
            match starts.binary_search(&start) {
                Err(at) => starts.insert(at, start),
                Ok(_) => {
                    let what = format!("trip {id} at {}", format_seconds(start));
                    report.note(FILE, line, &what, Reason::DuplicateDeparture);
                }
            }
        }
    })?;
    // A trip that has lost its rows would run once, at times that are only a template.
    let unknown_ids = Vec::from_iter(unknown.keys().map(String::as_str));
    let known_ids = trip_ids.list();
    for (stray, intended) in intended_ids(&unknown_ids, &known_ids) {
        if of_trips[intended].is_none() {
            let id = unknown_ids[stray];
            let what = format!("trip {id} instead of {}", known_ids[intended]);
            trips[intended].doubts.push(Doubt::new(Guess::MisspeltId, FILE, unknown[id], &what));
        }
    }
    if let Some(doubt) = report.losses.get(FILE) {
        for (trip, departures) in trips.iter_mut().zip(&of_trips) {
            if departures.is_none() {
                doubt.clone().add_to(&mut trip.doubts);
            }
        }
    }
    overflow.map_or(Ok(of_trips), Err)
}

/// The departures of one row, if there are at most `max`.
fn departures(fields: &Fields<'_>, max: usize) -> Result<StepBy<Range<i32>>, Reason> {
    let [from, to] = [1, 2].map(|column| parse_seconds(&fields.get(column)));
    match (from, to, fields.number(3)) {
        _ if fields.shifted => Err(Reason::ExtraValues),
        (Some(from), Some(to), Some(headway @ 1..)) if from < to => {
            let departures = (from..to).step_by(headway as usize);
            if departures.len() <= max { Ok(departures) } else { Err(Reason::TooManyDepartures) }
        }
        _ => Err(Reason::BadFrequency),
    }
}
