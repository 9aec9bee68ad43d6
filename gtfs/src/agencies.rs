//! Reads `agency.txt`, which gives each route its time zone.

use std::collections::HashMap;

use jiff::tz::TimeZone;

use super::doubts::{Doubt, Guess};
use super::error::GtfsError;
use super::report::{Reason, Report};
use super::source::Source;
use super::table::Column::Optional;
use super::table::{Column, for_each_row};

const FILE: &str = "agency.txt";
const COLUMNS: [Column; 3] =
    [Optional("agency_timezone"), Optional("agency_id"), Optional("agency_name")];

#[derive(Debug, Default)]
pub(super) struct Agencies {
    /// The distinct time zones, at least one.
    pub(super) zones: Vec<TimeZone>,
    /// Index into `zones` by agency id.
    zone_by_id: HashMap<String, usize>,
    /// Set if no agency has a time zone.
    doubt_of_all: Option<Doubt>,
    doubt_by_id: HashMap<String, Doubt>,
}

impl Agencies {
    /// Reads the agencies. `forced` replaces their time zones.
    pub(super) fn read(
        source: &mut Source,
        report: &mut Report,
        forced: Option<&TimeZone>,
    ) -> Result<Self, GtfsError> {
        let mut agencies = Self::default();
        let mut unknown = None;
        for_each_row(source, FILE, &COLUMNS, report, |fields, report| {
            let name = fields.get(0);
            let line = fields.line;
            if fields.shifted {
                report.note(FILE, line, &fields.get(2), Reason::ExtraValues);
            }
            if forced.is_some() || unknown.is_some() {
                return;
            }
            let id = fields.get(1);
            if name.is_empty() {
                return agencies.add_doubt(&id, Guess::NoTimeZone, line);
            }
            match time_zones::get(&name) {
                Ok(zone) => {
                    if !agencies.add(&id, zone) {
                        agencies.add_doubt(&id, Guess::ConflictingRows, line);
                        report.skip(FILE, line, &format!("agency {id}"), Reason::DuplicateId);
                    }
                }
                Err(_) => unknown = Some(GtfsError::UnknownTimeZone { line, name: name.into() }),
            }
        })?;
        agencies.zones.extend(forced.cloned());
        if agencies.zones.is_empty() {
            report.note(FILE, 1, "no agency_timezone", Reason::NoTimeZone);
            agencies.zones.push(TimeZone::UTC);
            agencies.doubt_of_all = Some(Doubt::new(Guess::NoTimeZone, FILE, 1, "agency_timezone"));
        }
        unknown.map_or(Ok(agencies), Err)
    }

    /// The index of an agency's time zone. The id matters only if there are several zones.
    pub(super) fn zone(&self, id: &str) -> Option<usize> {
        if self.zones.len() == 1 { Some(0) } else { self.zone_by_id.get(id).copied() }
    }

    /// Why an agency's time zone is a guess.
    pub(super) fn doubt(&self, id: &str) -> Option<&Doubt> {
        self.doubt_of_all.as_ref().or_else(|| self.doubt_by_id.get(id))
    }

    fn add_doubt(&mut self, id: &str, guess: Guess, line: u64) {
        // No route can refer to a row without an id.
        if !id.is_empty() {
            let doubt = Doubt::new(guess, FILE, line, &format!("agency {id}"));
            self.doubt_by_id.entry(id.to_owned()).or_insert(doubt);
        }
    }

    /// Returns `false` if the id already has another time zone, which it keeps.
    fn add(&mut self, id: &str, zone: TimeZone) -> bool {
        let known = self.zones.iter().position(|known| known.iana_name() == zone.iana_name());
        let index = known.unwrap_or_else(|| {
            self.zones.push(zone);
            self.zones.len() - 1
        });
        id.is_empty() || *self.zone_by_id.entry(id.to_owned()).or_insert(index) == index
    }
}
