//! What an import stores with a trip, as JSON in its `source_key`.

use client_sdk::{pb, source_tag};
use serde::{Deserialize, Serialize};

use super::departure::Schedule;
use crate::names::split_key;
use crate::{Feed, TripInstance};

#[derive(Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct SourceKey {
    /// The departure's key in the feed of the last sync. The trip's id is that of the first import.
    pub(super) trip: String,
    /// The hash of its `route_id`, which can have any length.
    pub(super) route: u64,
    /// The length of the import's id prefix.
    pub(super) prefix: usize,
    /// Its times in that feed. The operator may have changed those of the trip since.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) schedule: Option<Schedule>,
    /// A sync cancelled the trip while it had no sales, so a later import may open it again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) withdrawn: bool,
}

impl SourceKey {
    pub(super) fn new(feed: &Feed, instance: &TripInstance, stops: &[pb::Stop]) -> Self {
        let (trip, route) = (instance.trip_key.clone(), source_tag(&instance.route_id));
        let schedule = Some(Schedule::of(stops));
        Self { trip, route, prefix: feed.key_prefix.len(), schedule, withdrawn: false }
    }

    /// `None` if the trip was imported before cluster version 4, or not imported.
    pub(super) fn of(trip: &pb::GetTripResponse) -> Option<Self> {
        let key: Self = serde_json::from_str(&trip.source_key).ok()?;
        let has_valid_start =
            key.schedule.is_none_or(|it| jiff::Timestamp::from_second(it.start).is_ok());
        (has_valid_start && split_key(&key.trip).is_some()).then_some(key)
    }

    /// The stored key, or what the trip's id says of it.
    pub(super) fn or_from_id(feed: &Feed, trip: &pb::GetTripResponse) -> Self {
        Self::of(trip).unwrap_or_else(|| {
            let (trip, prefix) = (trip.trip_id.clone(), feed.key_prefix.len());
            Self { trip, route: 0, prefix, schedule: None, withdrawn: false }
        })
    }

    pub(super) fn encode(&self) -> String {
        serde_json::to_string(self).expect("the key has only text and numbers")
    }
}
