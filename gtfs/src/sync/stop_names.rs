//! Tells a renamed stop from another place.

use std::collections::{HashMap, HashSet};

use super::departure::label;
use super::difference::normalized;
use crate::Feed;

/// The ids and stations that a feed has under each stop name, as hashes.
pub(super) struct StopNames(HashMap<u64, HashSet<u64>>);

impl StopNames {
    pub(super) fn new(feed: &Feed) -> Self {
        let mut ids = HashMap::<_, HashSet<_>>::new();
        for stop in &feed.stops {
            let own = [label(&stop.id), label(&stop.station)].into_iter().filter(|id| *id != 0);
            ids.entry(label(&stop.name)).or_default().extend(own);
        }
        Self(ids)
    }

    /// Whether the feed has both names, and at different stations.
    pub(super) fn are_distinct(&self, old: &str, new: &str) -> bool {
        let [old, new] = [old, new].map(|name| self.0.get(&label(name)));
        old.zip(new).is_some_and(|(old, new)| old.is_disjoint(new))
    }
}

/// Whether one name has all words of the other, as `Aachen Hbf` and `Aachen` do.
pub(super) fn are_related(a: &str, b: &str) -> bool {
    let [a, b] = [a, b].map(|name| normalized(name).to_lowercase());
    let [a, b]: [HashSet<_>; 2] = [&a, &b].map(|name| {
        name.split(|it: char| !it.is_alphanumeric()).filter(|word| !word.is_empty()).collect()
    });
    a.is_subset(&b) || b.is_subset(&a)
}
