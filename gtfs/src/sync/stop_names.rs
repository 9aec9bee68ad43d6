//! Tells a renamed stop from another place.

use std::collections::{HashMap, HashSet};

use super::departure::label;
use super::difference::composed;
use super::hash;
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
    Words::of(a).are_related(&Words::of(b))
}

/// The hashes of the words of a name, ignoring case.
pub(super) struct Words(pub(super) Box<[u64]>);

impl Words {
    pub(super) fn of(name: &str) -> Self {
        let name = composed(name).to_lowercase();
        let words = name.split(|it: char| !it.is_alphanumeric()).filter(|word| !word.is_empty());
        Self(words.map(|word| hash(&word)).collect())
    }

    pub(super) fn are_related(&self, other: &Self) -> bool {
        let includes = |a: &Self, b: &Self| b.0.iter().all(|word| a.0.contains(word));
        includes(self, other) || includes(other, self)
    }
}
