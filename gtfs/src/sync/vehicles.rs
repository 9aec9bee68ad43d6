//! The layout and fare classes of each departure of an import.

use client_sdk::pb::{Code, Problem};
use client_sdk::{Error, SetClass, pb};

use super::baseline::LayoutHash;
use super::{Import, classes, hash};

/// What a new trip is opened with.
pub(super) struct Template<'a> {
    pub(super) layout: &'a pb::Layout,
    pub(super) classes: &'a [SetClass],
    pub(super) layout_hash: LayoutHash,
    /// A hash of the whole layout and the classes, for plans.
    pub(super) hash: u64,
}

impl<'a> Template<'a> {
    /// Fails if the classes cannot apply to every trip.
    fn new(layout: &'a pb::Layout, classes: &'a [SetClass]) -> Result<Self, String> {
        classes::check(classes, layout)?;
        let hash = hash(&(format!("{layout:?}"), classes::hash_all(classes)));
        Ok(Self { layout, classes, layout_hash: LayoutHash::of(layout), hash })
    }
}

/// What an import has for a departure.
#[derive(Clone, Copy)]
pub(super) enum Choice<'a> {
    Vehicle(&'a Template<'a>),
    Skip,
    NoRule,
}

impl<'a> Choice<'a> {
    pub(super) fn template(self) -> Option<&'a Template<'a>> {
        match self {
            Self::Vehicle(template) => Some(template),
            Self::Skip | Self::NoRule => None,
        }
    }
}

pub(super) struct Vehicles<'a> {
    /// By rule; `None` skips. An import without a fleet has one rule for all trips.
    templates: Vec<Option<Template<'a>>>,
    /// By the index of a trip in the feed.
    rules: Vec<Option<usize>>,
}

impl<'a> Vehicles<'a> {
    pub(super) fn new(import: &'a Import<'a>) -> Result<Self, Error> {
        let invalid = |message: String| Error::from(Problem::new(Code::InvalidArgument, message));
        let Some(fleet) = import.fleet else {
            let template = Template::new(&import.layout, &import.classes).map_err(invalid)?;
            let rules = vec![Some(0); import.feed.trips.len()];
            return Ok(Self { templates: vec![Some(template)], rules });
        };
        let mut templates = Vec::new();
        for (at, rule) in fleet.rules.iter().enumerate() {
            let template = rule.vehicle.as_ref().map(|it| Template::new(&it.layout, &it.classes));
            let in_rule = |cause| invalid(format!("rule {} of the fleet: {cause}", at + 1));
            templates.push(template.transpose().map_err(in_rule)?);
        }
        let rules = fleet.rules_of_trips(import.feed);
        // A feed without any trip has an error of its own.
        if !rules.is_empty() {
            fleet.check_use(import.feed, &rules).map_err(|error| invalid(error.to_string()))?;
        }
        Ok(Self { templates, rules })
    }

    /// The index of the rule for the feed's trip with this index.
    pub(super) fn rule(&self, trip: usize) -> Option<usize> {
        self.rules[trip]
    }

    pub(super) fn choice(&self, trip: usize) -> Choice<'_> {
        match self.rule(trip).map(|rule| &self.templates[rule]) {
            Some(Some(template)) => Choice::Vehicle(template),
            Some(None) => Choice::Skip,
            None => Choice::NoRule,
        }
    }

    /// The size of the largest layout.
    pub(super) fn max_places(&self) -> usize {
        let places = |it: &Template<'_>| it.layout.rows.iter().map(|row| row.places.len()).sum();
        self.templates.iter().flatten().map(places).max().unwrap_or(0)
    }
}
