//! Decides which trips on sale belong to the imported feed.

use std::collections::{HashMap, HashSet};

use client_sdk::pb;

use super::difference::normalized;
use super::source_key::SourceKey;
use crate::Feed;
use crate::names::{split_key, stop_key};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Owner {
    ThisFeed,
    /// The trip serves this feed's stops under an id that the feed does not list.
    Unknown,
    /// The feed has the ids of all its stops, but only half of their names. The trip belongs to
    /// the feed only if it matches a departure.
    Possible,
    /// The trip has a few of this feed's stops, only their ids, or most of them and another tag. It
    /// is never changed, but it keeps the same departure from being opened again.
    Unlikely,
    OtherFeed,
}

impl Owner {
    /// Whether a trip without a departure counts as that of another feed.
    pub(super) fn is_foreign(self) -> bool {
        !matches!(self, Self::ThisFeed | Self::Unknown)
    }
}

pub(super) struct Ownership<'a> {
    source: u64,
    prefix: usize,
    key_bases: HashSet<&'a str>,
    stop_names: HashSet<String>,
    names_by_id: HashMap<String, &'a str>,
}

impl<'a> Ownership<'a> {
    pub(super) fn new(source: u64, feed: &'a Feed, previous: Option<&'a Feed>) -> Self {
        let versions = || previous.into_iter().chain([feed]);
        Self {
            source,
            prefix: feed.key_prefix.len(),
            key_bases: versions().flat_map(Feed::key_bases).collect(),
            stop_names: versions().flat_map(Feed::stop_names).map(normalized).collect(),
            names_by_id: feed.stops.iter().map(|stop| (stop_key(&stop.id), &*stop.name)).collect(),
        }
    }

    pub(super) fn of(&self, trip: &pb::GetTripResponse, key: &SourceKey) -> Owner {
        if trip.source != 0 && trip.source == self.source {
            return Owner::ThisFeed;
        }
        // Ids such as `1` occur in many feeds, so most names must match too. Ids break a tie.
        let known = trip.stops.iter().filter(|stop| self.knows(stop)).count();
        let has_ids = trip.stops.iter().all(|stop| self.names_by_id.contains_key(&stop.id));
        let evidence = 2 * known + usize::from(has_ids);
        match split_key(&key.trip) {
            _ if evidence == 0 || key.prefix != self.prefix => Owner::OtherFeed,
            _ if trip.source != 0 && 2 * known <= trip.stops.len() => Owner::OtherFeed,
            _ if trip.source != 0 || evidence <= trip.stops.len() => Owner::Unlikely,
            _ if 2 * known == trip.stops.len() => Owner::Possible,
            Some((base, _)) if self.key_bases.contains(base) => Owner::ThisFeed,
            _ => Owner::Unknown,
        }
    }

    /// Whether the feed has the stop's name, or a longer or shorter form of it under the same id.
    fn knows(&self, stop: &pb::Stop) -> bool {
        self.stop_names.contains(&normalized(&stop.name))
            || self.names_by_id.get(&stop.id).is_some_and(|name| {
                let old = stop.name.to_lowercase();
                let new = name.to_lowercase();
                old.contains(&new) || new.contains(&old)
            })
    }
}
