//! Decides which trips on sale belong to the imported feed.

use std::collections::HashSet;

use client_sdk::pb;

use super::difference::normalized;
use crate::Feed;
use crate::names::split_key;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Owner {
    ThisFeed,
    /// The trip serves this feed's stops under an id that the feed does not list.
    Unknown,
    OtherFeed,
}

pub(super) struct Ownership<'a> {
    source: u64,
    key_bases: HashSet<&'a str>,
    stop_names: HashSet<String>,
}

impl<'a> Ownership<'a> {
    pub(super) fn new(source: u64, feed: &'a Feed, previous: Option<&'a Feed>) -> Self {
        let versions = || previous.into_iter().chain([feed]);
        Self {
            source,
            key_bases: versions().flat_map(Feed::key_bases).collect(),
            stop_names: versions().flat_map(Feed::stop_names).map(normalized).collect(),
        }
    }

    pub(super) fn of(&self, trip: &pb::GetTripResponse) -> Owner {
        if trip.source != 0 {
            return if trip.source == self.source { Owner::ThisFeed } else { Owner::OtherFeed };
        }
        // Ids such as `1` occur in many feeds, so most stops must match too.
        let known =
            trip.stops.iter().filter(|stop| self.stop_names.contains(&normalized(&stop.name)));
        if 2 * known.count() <= trip.stops.len() {
            return Owner::OtherFeed;
        }
        match split_key(&trip.trip_id) {
            Some((base, _)) if self.key_bases.contains(base) => Owner::ThisFeed,
            _ => Owner::Unknown,
        }
    }
}
