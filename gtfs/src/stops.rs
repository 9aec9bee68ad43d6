//! Reads `stops.txt`.

use std::collections::HashMap;
use std::sync::Arc;

use jiff::tz::TimeZone;

use super::doubts::{Doubt, Guess};
use super::error::GtfsError;
use super::ids::Ids;
use super::limits::MAX_STOP_NAME_BYTES;
use super::location::Location;
use super::names::display_name;
use super::report::{Reason, Report};
use super::source::Source;
use super::table::Column::{Descriptive, Optional, Required};
use super::table::{Column, Fields, for_each_row};
use super::time::without_zero_fraction;

const FILE: &str = "stops.txt";
const COLUMNS: [Column; 9] = [
    Required("stop_id"),
    Optional("stop_name"),
    Descriptive("location_type"),
    Optional("stop_timezone"),
    Optional("parent_station"),
    Descriptive("platform_code"),
    Descriptive("stop_code"),
    Descriptive("stop_lat"),
    Descriptive("stop_lon"),
];

/// Stops that are further apart than this are different places, whatever their names.
const MAX_STATION_METRES: f64 = 5000.0;

/// Bounds the comparisons for one name. Further stops of that name are each a place of their own.
const MAX_PLACES_PER_NAME: usize = 100;

/// What database and spreadsheet exports write for a blank value.
const BLANKS: [&str; 8] = ["-", "\\N", "null", "none", "nan", "na", "n/a", "#n/a"];

/// A stop and its display name.
#[derive(Clone, Debug)]
pub(super) struct Stop {
    pub(super) id: Arc<str>,
    pub(super) name: Arc<str>,
    /// `stops.txt` has no name for it.
    pub(super) unnamed: bool,
    /// The id of its station, or empty.
    pub(super) station: Arc<str>,
    /// The feed names no station. The reader has chosen one to tell distant namesakes apart.
    pub(super) is_station_inferred: bool,
    pub(super) platform: Arc<str>,
    pub(super) location: Location,
    /// The zone in which passengers read its times, unless that is the agency's. The feed's times
    /// are in the agency's zone regardless.
    pub(super) time_zone: Option<TimeZone>,
    /// Set if its `stop_timezone` is unknown.
    time_zone_doubt: Option<Doubt>,
    doubt: Option<Doubt>,
}

impl Stop {
    /// Why it is a guess where the stop is, or what its clocks show.
    pub(super) fn doubts(&self) -> impl Iterator<Item = &Doubt> {
        self.doubt.iter().chain(&self.time_zone_doubt)
    }

    /// Takes the optional fields of its row.
    fn describe(&mut self, fields: &Fields<'_>, report: &mut Report) {
        let line = fields.line;
        self.doubt = fields.misspelt();
        let zone = fields.get(3);
        if !zone.is_empty() && !is_blank(&zone) {
            self.time_zone = time_zones::get(&zone).ok();
            if self.time_zone.is_none() {
                report.note(FILE, line, &zone, Reason::UnknownStopTimeZone);
                let doubt = Doubt::new(Guess::UnknownStopTimeZone, FILE, line, &zone);
                self.time_zone_doubt = Some(doubt);
            }
        }
        let platform = fields.get(5);
        if !is_blank(&platform) {
            let platform = display_name(without_zero_fraction(&platform), MAX_STOP_NAME_BYTES);
            self.platform = platform.into();
        }
        let code = fields.get(6);
        let code = if is_blank(&code) { "" } else { without_zero_fraction(&code) };
        self.location = Location::new(code, &fields.get(7), &fields.get(8));
        if self.unnamed && fields.number(2).unwrap_or(0) == 0 {
            report.note(FILE, line, &format!("stop {}", self.id), Reason::UnnamedStop);
        } else if fields.get(1).len() > MAX_STOP_NAME_BYTES {
            report.note(FILE, line, &format!("stop {}", self.id), Reason::NameTruncated);
        }
    }

    /// Checks a later row with the same id, which may describe another place.
    fn compare(&mut self, fields: &Fields<'_>) {
        let name = display_name(&fields.get(1), MAX_STOP_NAME_BYTES);
        let has_other_name = !name.is_empty() && name != *self.name;
        let has_other_zone = time_zones::get(&fields.get(3)).ok() != self.time_zone;
        if has_other_name || has_other_zone {
            let what = format!("stop {}", self.id);
            self.doubt = Some(Doubt::new(Guess::ConflictingRows, FILE, fields.line, &what));
        }
    }
}

/// The stops of a feed, including those that appear only in `stop_times.txt`.
#[derive(Debug, Default)]
pub(super) struct Stops {
    pub(super) ids: Ids,
    pub(super) list: Vec<Stop>,
    /// The feed has a `stops.txt`. Without one, the ids are meant as names.
    are_listed: bool,
}

impl Stops {
    /// Adds a stop that a row of `file` names, but `stops.txt` lacks.
    pub(super) fn add_unlisted(&mut self, id: &str, file: &'static str, line: u64) -> u32 {
        let index = self.add(id, "").expect("the caller did not find the id");
        if self.are_listed {
            let doubt = Doubt::new(Guess::UnknownStop, file, line, &format!("stop {id}"));
            self.list[index as usize].doubt = Some(doubt);
        }
        index
    }

    /// Adds a stop. Returns `None` for a duplicate id.
    fn add(&mut self, id: &str, name: &str) -> Option<u32> {
        let index = self.ids.insert(id)?;
        let unnamed = name.is_empty();
        let name = if unnamed { id } else { name };
        let name = display_name(name, MAX_STOP_NAME_BYTES).into();
        self.list.push(Stop {
            id: id.into(),
            name,
            unnamed,
            station: Default::default(),
            is_station_inferred: false,
            platform: Default::default(),
            location: Default::default(),
            time_zone: None,
            time_zone_doubt: None,
            doubt: None,
        });
        Some(index)
    }

    /// Gives stops a station if their name belongs to several places, such as two towns called
    /// Springfield. Nothing else would tell them apart once their trips are on sale.
    fn separate_namesakes(&mut self) {
        // For each name, the first stop of each place.
        let mut places: HashMap<Arc<str>, Vec<usize>> = HashMap::new();
        let mut first_of_place = Vec::new();
        for (index, stop) in self.list.iter().enumerate() {
            if stop.location.latitude == 0 {
                continue;
            }
            let is_near = |other: &usize| {
                let metres = stop.location.metres_to(self.list[*other].location);
                metres.is_some_and(|metres| metres <= MAX_STATION_METRES)
            };
            let known = places.entry(stop.name.clone()).or_default();
            let near = known.iter().copied().find(is_near);
            if near.is_none() && known.len() < MAX_PLACES_PER_NAME {
                known.push(index);
            }
            first_of_place.push((index, near.unwrap_or(index)));
        }
        for (index, first) in first_of_place {
            let is_ambiguous = places[&self.list[index].name].len() > 1;
            if is_ambiguous && self.list[index].station.is_empty() {
                let Stop { id, station, .. } = &self.list[first];
                self.list[index].station = if station.is_empty() { id } else { station }.clone();
                self.list[index].is_station_inferred = true;
            }
        }
    }

    fn set_station(&mut self, stop: usize, parent: &str) {
        // A spreadsheet may have formatted this column as numbers.
        let is_separator = |c: char| c.is_whitespace() || ",.'".contains(c);
        let plain = without_zero_fraction(parent).replace(is_separator, "");
        if let Some(station) = self.ids.get(parent).or_else(|| self.ids.get(&plain)) {
            let Stop { id, time_zone, time_zone_doubt, .. } = self.list[station as usize].clone();
            let stop = &mut self.list[stop];
            stop.station = id;
            // GTFS ignores a platform's own zone. A station without one has the agency's.
            stop.time_zone = time_zone;
            stop.time_zone_doubt = time_zone_doubt;
        } else if plain != "0" && !is_blank(parent) && !plain.to_lowercase().contains("e+") {
            // A placeholder or a rounded number would make one station of unrelated stops.
            self.list[stop].station = parent.into();
        }
    }
}

fn is_blank(value: &str) -> bool {
    BLANKS.iter().any(|blank| value.eq_ignore_ascii_case(blank))
}

/// Reads the stops, and gives each platform the time zone of its station.
pub(super) fn read(source: &mut Source, report: &mut Report) -> Result<Stops, GtfsError> {
    let mut stops = Stops { are_listed: source.has(FILE), ..Stops::default() };
    let mut children = Vec::new();
    for_each_row(source, FILE, &COLUMNS, report, |fields, report| {
        let id = fields.get(0);
        let line = fields.line;
        if id.is_empty() {
            return report.skip(FILE, line, "stop_id", Reason::MissingField);
        }
        let Some(index) = stops.add(&id, &fields.get(1)) else {
            let first = stops.ids.index(&id);
            stops.list[first as usize].compare(fields);
            return report.skip(FILE, line, &format!("stop {id}"), Reason::DuplicateId);
        };
        let stop = &mut stops.list[index as usize];
        if fields.shifted {
            let what = format!("stop {id}");
            stop.doubt = Some(Doubt::new(Guess::ExtraValues, FILE, line, &what));
            return report.note(FILE, line, &what, Reason::ExtraValues);
        }
        stop.describe(fields, report);
        let parent = fields.get(4);
        if !parent.is_empty() {
            children.push((index as usize, parent.into_owned()));
        }
    })?;
    for (child, parent) in children {
        stops.set_station(child, &parent);
    }
    stops.separate_namesakes();
    Ok(stops)
}
