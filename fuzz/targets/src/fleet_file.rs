//! The fleet file of a timetable import.
//!
//! Rules and mistakes name a line of the text. Each departure of a feed counts for one rule, or for
//! none.

// The module is private to the `cli` crate.
#[expect(dead_code, reason = "the files that a rule names are not read")]
#[path = "../linked/fleet_syntax.rs"]
mod fleet_syntax;

use std::path::Path;
use std::sync::LazyLock;

use gtfs::fleet::{Fleet, Rule, Selector};
use gtfs::{Feed, Options};

use crate::Seed;

const DAYS: u32 = 7;

static FEED: LazyLock<Feed> = LazyLock::new(|| {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("linked/gtfs");
    gtfs::read(&folder, &Options::default()).expect("the sample is a valid feed")
});

/// Parses the input, and applies its rules to the sample feed.
pub fn run(bytes: &[u8]) {
    let Ok(text) = std::str::from_utf8(bytes) else { return };
    let lines = 1..=text.split('\n').count();
    let entries = match fleet_syntax::parse(text) {
        Ok(entries) => entries,
        Err(mistake) => {
            assert!(lines.contains(&mistake.line) && !mistake.cause.is_empty());
            return;
        }
    };
    let mut fleet = Fleet::default();
    for (line, entry) in entries {
        assert!(lines.contains(&line));
        let selector = Selector::new(&entry.routes, &entry.route_ids, &entry.numbers);
        let Ok(selector) = selector.and_then(|it| it.route_types(&entry.route_types)) else {
            return;
        };
        fleet.rules.push(Rule::new(selector, None));
    }
    let (from, _) = FEED.service_span().expect("the sample has trips");
    let coverage = fleet.coverage(&FEED, from, DAYS);
    let matched: u64 = coverage.rules.iter().map(|rule| rule.trips).sum();
    assert_eq!(matched + coverage.unmatched.trips, FEED.count(from, DAYS));
}

/// Files with every key and every kind of entry.
pub fn seeds() -> Vec<Seed> {
    let every_key = "[[rule]]\nroutes = ['N*', '*o*k *']\nlayout = 'a'\nclasses = 'b'\n\
        [[rule]]\nroute_ids = 'd2'\nnumbers = [1, 2.0, '3-9', 'D*']\nskip = true\n";
    let types = "[[rule]]\nroute_types = [3, 'ferry']\nnumbers = 'd 2'\noptional = true\n";
    vec![("every-key", every_key.into()), ("route-types", types.into())]
}
