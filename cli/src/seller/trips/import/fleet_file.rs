//! A TOML file with the rules that give the trips of a feed their layouts and fare classes.

use std::collections::HashMap;
use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use client_sdk::ids::TripId;
use client_sdk::{SetClass, pb};
use gtfs::Feed;
use gtfs::fleet::{Fleet, Matched, Rule, Selector, Vehicle};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};

use super::fleet_syntax::{self, Entry, Mistake};
use crate::base::failure::Failure;
use crate::base::output::{Show, table, table_text};
use crate::context::Context;
use crate::seller::inventory::class_file;
use crate::seller::trips::layout;

const MAX_BYTES: u64 = 1 << 20;

/// How many routes or trains of a rule the table names.
const MAX_NAMES: usize = 4;

/// The rules as a feed stores them. They name the files of their layouts and classes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct FleetSource {
    pub(super) path: PathBuf,
    /// `None` if it must be read from `path`.
    pub(super) text: Option<String>,
}

impl FleetSource {
    /// Whether the file still exists here, and no longer has the stored rules.
    pub(super) fn is_edited(&self) -> bool {
        let Some(stored) = &self.text else { return false };
        node::text_file::read(&self.path, MAX_BYTES).is_ok_and(|present| present != *stored)
    }
}

pub(super) struct FleetFile {
    /// With an absolute path.
    pub(super) source: FleetSource,
    pub(super) fleet: Fleet,
    /// One for each rule of `fleet`.
    sources: Vec<Source>,
}

/// Where a rule and its layout come from.
struct Source {
    line: usize,
    /// As the file names it. `None` if the rule skips.
    layout: Option<String>,
    classes: Option<String>,
}

impl FleetFile {
    /// Also reads the layouts and classes that the file names.
    pub(super) fn read(context: &Context, source: FleetSource) -> Result<Self, Failure> {
        let path = &source.path;
        let unreadable =
            |error: &dyn Display| Failure::new(format!("cannot read {}: {error}", path.display()));
        let text = match source.text {
            Some(text) => text,
            None => node::text_file::read(path, MAX_BYTES).map_err(|error| unreadable(&error))?,
        };
        let entries = fleet_syntax::parse(&text).map_err(|Mistake { line, cause }| {
            let message = format!("{}, line {line}: {cause}", path.display());
            Failure::usage(message).hint(
                "a rule is [[rule]] with lines such as routes = [\"ICE *\"] and \
                 layout = \"ice.json\"; names and paths need quotes",
            )
        })?;
        let folder = path.parent().unwrap_or(Path::new(""));
        let mut reader = RuleReader { context, folder, layouts: HashMap::new() };
        let absolute = std::path::absolute(path).map_err(|error| unreadable(&error))?;
        let source = FleetSource { path: absolute, text: Some(text) };
        let mut file = Self { source, fleet: Fleet::default(), sources: Vec::new() };
        for (line, entry) in entries {
            let place = format!("{}, rule at line {line}", path.display());
            let mut rule = reader.rule(&entry).map_err(|it| it.within(&place))?;
            rule.optional = entry.optional;
            file.fleet.rules.push(rule);
            let Entry { layout, classes, .. } = entry;
            file.sources.push(Source { line, layout, classes });
        }
        Ok(file)
    }

    /// What each rule matches in `days` days of the feed.
    pub(super) fn report(&self, feed: &Feed, from: Date, days: u32) -> FleetReport {
        let coverage = self.fleet.coverage(feed, from, days);
        let rules = self.sources.iter().zip(coverage.rules).map(|(source, matched)| RuleReport {
            line: source.line,
            layout: source.layout.clone(),
            classes: source.classes.clone(),
            matched,
        });
        FleetReport { rules: rules.collect(), unmatched: coverage.unmatched }
    }
}

struct RuleReader<'a> {
    context: &'a Context,
    folder: &'a Path,
    /// Each file is read, and its warnings are printed, only once for each mapping.
    layouts: HashMap<(PathBuf, String), Arc<pb::Layout>>,
}

impl RuleReader<'_> {
    fn rule(&mut self, entry: &Entry) -> Result<Rule, Failure> {
        let selector = Selector::new(&entry.routes, &entry.route_ids, &entry.numbers)
            .and_then(|selector| selector.route_types(&entry.route_types))
            .map_err(|error| Failure::usage(error.to_string()))?;
        if entry.skip {
            if entry.layout.is_some() || entry.classes.is_some() {
                return Err(Failure::usage("a rule that skips cannot have `layout` or `classes`"));
            }
            return Ok(Rule::new(selector, None));
        }
        let Some(layout) = &entry.layout else {
            return Err(Failure::usage("expected a `layout`, or `skip = true`"));
        };
        let layout = self.layout(layout, &entry.columns)?;
        let classes = entry.classes.as_ref().map(|name| read_classes(&self.path(name)));
        let classes = classes.transpose()?.unwrap_or_default();
        Ok(Rule::new(selector, Some(Vehicle::new(layout, classes))))
    }

    fn layout(&mut self, name: &str, columns: &str) -> Result<Arc<pb::Layout>, Failure> {
        let key = (self.path(name), columns.to_owned());
        if let Some(known) = self.layouts.get(&key) {
            return Ok(known.clone());
        }
        let advice = "add it to the rule as `columns`";
        let document = layout::load_with_advice(self.context, &key.0, columns, advice)?;
        let layout = Arc::new(document.to_wire());
        self.layouts.insert(key, layout.clone());
        Ok(layout)
    }

    /// A file that was written on Windows has backslashes.
    fn path(&self, name: &str) -> PathBuf {
        self.folder.join(name.trim().replace('\\', "/"))
    }
}

/// Reads the classes that an import gives to new trips.
pub(super) fn read_classes(path: &Path) -> Result<Vec<SetClass>, Failure> {
    let any_trip = TripId::new("template").expect("the id is valid");
    Ok(class_file::read(path)?.request(&any_trip).changes)
}

#[derive(Debug, Serialize)]
pub(super) struct FleetReport {
    rules: Vec<RuleReport>,
    unmatched: Matched,
}

#[derive(Debug, Serialize)]
struct RuleReport {
    line: usize,
    /// `None` if the rule skips.
    layout: Option<String>,
    classes: Option<String>,
    #[serde(flatten)]
    matched: Matched,
}

impl Show for FleetReport {
    fn text(&self) -> String {
        let mut table = table(["RULE", "LAYOUT", "CLASSES", "TRIPS", "MATCHED"]);
        for (at, RuleReport { line, layout, classes, matched }) in self.rules.iter().enumerate() {
            table.add_row([
                format!("{} (line {line})", at + 1),
                layout.clone().unwrap_or_else(|| "skipped".into()),
                classes.clone().unwrap_or_default(),
                matched.trips.to_string(),
                names(matched),
            ]);
        }
        if self.unmatched.trips > 0 {
            let trips = self.unmatched.trips.to_string();
            table.add_row(["no rule", "", "", &trips, &names(&self.unmatched)]);
        }
        table_text(&table)
    }
}

fn names(matched: &Matched) -> String {
    let first = Vec::from_iter(matched.names.iter().take(MAX_NAMES).map(String::as_str)).join(", ");
    match matched.names.len() {
        0 => "nothing".into(),
        1..=MAX_NAMES => first,
        all => format!("{first} and {} more", all - MAX_NAMES),
    }
}
