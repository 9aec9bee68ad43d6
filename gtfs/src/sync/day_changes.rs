//! Decides which of the operator's changes to a trip outlast a sync.
//!
//! A field keeps its value on sale while the feed says of it what it said at the last import. That
//! applies to the title and to each stop (`merge`). Planned times always follow the feed, because a
//! delay has fields of its own.
//!
//! For example, the feed has a trip leave Ash from platform 1. The operator changes that to 7, and
//! closes Birch. A sync of the same feed keeps both. If the next feed has platform 2, the trip gets
//! platform 2, and Birch stays closed.
//!
//! An earlier release has stored no [`Baseline`]. Unless [`Import::previous`] supplies it, the sync
//! guesses one. The changes that it then keeps are unconfirmed for as long as they last, and any
//! later import with that feed ends those that the operator did not make.

use std::collections::HashMap;

use client_sdk::{OpenTrip, pb};

use super::baseline::Baseline;
use super::departure::Schedule;
use super::merge::Merge;
use super::source_key::SourceKey;
use super::stops::{self, StopMatch};
use super::{Import, survey};

/// The departures of [`Import::previous`], by key.
#[derive(Default)]
pub(super) struct PreviousFeed(HashMap<String, (Schedule, Baseline)>);

impl PreviousFeed {
    pub(super) fn new(import: &Import<'_>) -> Self {
        let Some(feed) = import.previous else { return Self::default() };
        let departures = import.instances_of(feed, survey::MARGIN_DAYS).map(|instance| {
            let stops = stops::to_wire(&instance);
            let baseline = Baseline::new(&instance.title, &stops);
            (instance.trip_key, (Schedule::of(&stops), baseline))
        });
        Self(departures.collect())
    }
}

/// The operator's changes that stay.
#[derive(Default)]
pub(super) struct KeptChanges {
    /// One for each change.
    pub(super) lines: Vec<String>,
    /// See [`Baseline::is_unconfirmed`].
    pub(super) are_unconfirmed: bool,
    /// See [`Merge::stops_on_sale`]. `None` if these are all the stops of the feed.
    pub(super) stops_on_sale: Option<Vec<usize>>,
}

/// Puts the operator's changes into `wanted`, which is the feed's departure.
pub(super) fn keep(
    current: &pb::GetTripResponse,
    key: &SourceKey,
    previous: &PreviousFeed,
    wanted: &mut OpenTrip,
    matched: &StopMatch,
) -> KeptChanges {
    // The key follows a feed that renumbers the trip, but the id stays as it was.
    let earlier = previous.0.get(&key.trip).or_else(|| previous.0.get(&current.trip_id));
    let last = match (key.baseline(), earlier) {
        (Some(stored), _) => stored,
        // Other times show that the trip was imported from yet another version.
        (None, Some((schedule, baseline))) if key.schedule.is_none_or(|it| it == *schedule) => {
            baseline.clone()
        }
        (None, _) => guess_baseline(current, key, &wanted.stops, matched),
    };
    let mut baselines = vec![&last];
    if last.is_unconfirmed
        && let Some((_, baseline)) = earlier
    {
        baselines.push(baseline);
    }

    let mut lines = Vec::new();
    if last.has_title(&wanted.title) && !last.has_title(&current.title) {
        lines.push(format!("title: {} (feed: {})", current.title, wanted.title));
        wanted.title.clone_from(&current.title);
    }
    let feed_stops = std::mem::take(&mut wanted.stops);
    let merge = Merge::new(current, &feed_stops, matched, &baselines);
    wanted.stops = merge.stops();
    let stop_lines = merge.describe();
    let are_unconfirmed = last.is_unconfirmed && !stop_lines.is_empty();
    lines.extend(stop_lines);
    let stops_on_sale = Some(merge.stops_on_sale()).filter(|it| it.len() < feed_stops.len());
    KeptChanges { lines, are_unconfirmed, stops_on_sale }
}

/// What the feed has probably said of a trip that has no baseline.
fn guess_baseline(
    current: &pb::GetTripResponse,
    key: &SourceKey,
    feed: &[pb::Stop],
    matched: &StopMatch,
) -> Baseline {
    // The schedule covers every stop, so the feed still has as many as it had.
    let has_own_list =
        key.schedule == Some(Schedule::of(feed)) && current.stops.len() != feed.len();
    let mut stops = if has_own_list { feed.to_vec() } else { current.stops.clone() };
    for (own_at, feed_at) in matched.pairs() {
        let own = &current.stops[own_at];
        let published = &feed[feed_at];
        // Feeds have an id for each platform, so they usually move a trip by giving it another id.
        let has_own_platform = own.id == published.id && !own.platform.is_empty();
        let platform = if has_own_platform { &published.platform } else { &own.platform };
        stops[if has_own_list { feed_at } else { own_at }] = pb::Stop {
            platform: platform.clone(),
            // A ride to a stop that is not served does more harm than a ride that is not sold, so
            // a stop stays closed if either list closes it.
            no_boarding: own.no_boarding && published.no_boarding,
            no_alighting: own.no_alighting && published.no_alighting,
            ..own.clone()
        };
    }
    let mut baseline = Baseline::new(&current.title, &stops);
    baseline.is_unconfirmed = true;
    baseline
}
