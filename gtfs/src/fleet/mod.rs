//! Decides which vehicle runs each trip of a feed.
//!
//! A [`Fleet`] is a list of rules. The first rule whose [`Selector`] matches a trip decides: the
//! trip gets the rule's [`Vehicle`], or is skipped if the rule has none.
//!
//! For example, one rule gives the routes `NJ *` a sleeper, and a second gives the numbers
//! `400-499` a day train. `NJ 421` gets the sleeper, and `IC 437` the day train. `IC 2037` matches
//! no rule, so an import refuses to open it.
//!
//! A rule that decides no trip of the whole feed is a mistake, unless it is optional. The trips
//! that it was written for would get the vehicle of another rule.

mod number;
mod pattern;
mod selector;
mod transport;

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use client_sdk::{SetClass, pb};
use jiff::civil::Date;
use serde::Serialize;

use self::selector::Labels;
pub use self::selector::{Selector, SelectorError};
pub(crate) use self::transport::Transport;
use crate::{Feed, names};

/// The rules that give trips their vehicles, in order.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Fleet {
    /// The first rule that matches a trip decides.
    pub rules: Vec<Rule>,
}

/// Some trips of a feed, and their vehicle.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Rule {
    /// The trips.
    pub selector: Selector,
    /// `None` skips the trips.
    pub vehicle: Option<Vehicle>,
    /// The rule may match no trip, as for a train that not every version of the feed has.
    pub optional: bool,
}

impl Rule {
    /// A rule with the given fields.
    #[must_use]
    pub fn new(selector: Selector, vehicle: Option<Vehicle>) -> Self {
        Self { selector, vehicle, optional: false }
    }
}

/// A rule that decides no trip of a feed. Rules are counted from 1.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum UnusedRule {
    /// Its selector matches no trip.
    #[error("rule {0} of the fleet matches no trip of the feed; correct it, or make it optional")]
    NoMatch(usize),
    /// Earlier rules take all its trips.
    #[error(
        "rule {rule} of the fleet gets no trip, because rule {earlier} matches first; move it up"
    )]
    Shadowed {
        /// The unused rule.
        rule: usize,
        /// A rule that takes some of its trips.
        earlier: usize,
    },
}

/// What a new trip sells.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Vehicle {
    /// Its seats. Several rules can share them.
    pub layout: Arc<pb::Layout>,
    /// See [`Import::classes`](crate::sync::Import::classes).
    pub classes: Vec<SetClass>,
}

impl Vehicle {
    /// A vehicle with the given fields.
    #[must_use]
    pub fn new(layout: Arc<pb::Layout>, classes: Vec<SetClass>) -> Self {
        Self { layout, classes }
    }
}

/// What the rules of a fleet match on some days.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Coverage {
    /// One entry for each rule.
    pub rules: Vec<Matched>,
    /// The trips that match no rule.
    pub unmatched: Matched,
}

/// Some departures of a feed.
#[derive(Clone, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Matched {
    /// Their number.
    pub trips: u64,
    /// Their routes, with the train number if they have one, such as `ICE 521`.
    pub names: BTreeSet<String>,
}

impl Fleet {
    /// Counts the departures of `days` days from `from` that each rule decides.
    #[must_use]
    pub fn coverage(&self, feed: &Feed, from: Date, days: u32) -> Coverage {
        let days = feed.days_by_service(from, days);
        let mut rules = vec![Matched::default(); self.rules.len()];
        let mut unmatched = Matched::default();
        for (trip, rule) in feed.trips.iter().zip(self.rules_of_trips(feed)) {
            let departures = days[trip.service as usize] * trip.departures_a_day() as u64;
            if departures == 0 {
                continue;
            }
            let matched = rule.map_or(&mut unmatched, |rule| &mut rules[rule]);
            matched.trips += departures;
            let name = names::title(&trip.route, &trip.number, "");
            matched.names.insert(if name.is_empty() { trip.key_base.clone() } else { name });
        }
        Coverage { rules, unmatched }
    }

    /// Fails unless each rule decides a trip on some day of the feed. `rules_of_trips` are those of
    /// [`Self::rules_of_trips`].
    pub(crate) fn check_use(
        &self,
        feed: &Feed,
        rules_of_trips: &[Option<usize>],
    ) -> Result<(), UnusedRule> {
        let used: BTreeSet<_> = rules_of_trips.iter().flatten().collect();
        // A rule for all other trips is right even if there are none.
        let mut needed = self.rules.iter().enumerate();
        let unused = needed.find(|(at, rule)| {
            !used.contains(at) && !rule.optional && !rule.selector.matches_all()
        });
        let Some((at, rule)) = unused else { return Ok(()) };
        let taken = feed.trips.iter().position(|trip| rule.selector.matches(&Labels::of(trip)));
        match taken.and_then(|trip| rules_of_trips[trip]) {
            Some(earlier) => Err(UnusedRule::Shadowed { rule: at + 1, earlier: earlier + 1 }),
            None => Err(UnusedRule::NoMatch(at + 1)),
        }
    }

    /// For each trip of the feed, the index of the first rule that matches it.
    pub(crate) fn rules_of_trips(&self, feed: &Feed) -> Vec<Option<usize>> {
        // A feed has far fewer routes and numbers than trips.
        let mut known = HashMap::new();
        let rules = feed.trips.iter().map(|trip| {
            *known.entry((&trip.route_id, &trip.number)).or_insert_with(|| {
                let labels = Labels::of(trip);
                self.rules.iter().position(|rule| rule.selector.matches(&labels))
            })
        });
        rules.collect()
    }
}
