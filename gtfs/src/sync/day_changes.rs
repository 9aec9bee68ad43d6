//! Decides which of the operator's changes to a trip outlast a sync.
//!
//! A field keeps its value on sale while the feed says of it what it said at the last import. The
//! fields are the title, the list of stops, and each stop's platform, boarding and alighting.
//! Planned times always follow the feed, because a delay has fields of its own.
//!
//! For example, the feed has a trip leave Ash from platform 1. The operator changes that to 7, and
//! closes Birch. A sync of the same feed keeps both. If the next feed has platform 2, the trip gets
//! platform 2, and Birch stays closed.
//!
//! In two cases it is not known who has changed a stop:
//!
//! - Both the operator and the feed have changed the list of stops. The trip gets the feed's stops.
//! - An earlier release has imported the trip, and stored no [`Baseline`]. Closed stops then stay
//!   closed, and a platform stays while its stop keeps its id. The list of stops stays if it has
//!   another length although the feed's times are the same.

use std::collections::HashMap;

use client_sdk::{OpenTrip, pb};

use super::baseline::{Baseline, LayoutHash, StopRecord};
use super::departure::Schedule;
use super::difference::{access, or_none};
use super::source_key::SourceKey;
use super::stops::{self, StopMatch};
use super::{Import, survey};

/// What is known of the feed from which a trip was last imported.
pub(super) enum LastFeed {
    Known(Baseline),
    /// At most its times are known.
    Unknown(Option<Schedule>),
}

/// The departures of [`Import::previous`], by key.
#[derive(Default)]
pub(super) struct PreviousFeed(HashMap<String, (Schedule, Baseline)>);

impl PreviousFeed {
    pub(super) fn new(import: &Import<'_>) -> Self {
        let Some(feed) = import.previous else { return Self::default() };
        let departures = import.instances_of(feed, survey::MARGIN_DAYS).map(|instance| {
            let stops = stops::to_wire(&instance);
            let baseline = Baseline::new(&instance.title, &stops, LayoutHash::default());
            (instance.trip_key, (Schedule::of(&stops), baseline))
        });
        Self(departures.collect())
    }

    /// The trip's own baseline, or else that of its departure in this feed.
    pub(super) fn last_feed(&self, key: &SourceKey) -> LastFeed {
        if let Some(baseline) = key.baseline() {
            return LastFeed::Known(baseline);
        }
        match self.0.get(&key.trip) {
            // Other times show that the trip was imported from yet another version.
            Some((schedule, baseline)) if key.schedule.is_none_or(|it| it == *schedule) => {
                LastFeed::Known(baseline.clone())
            }
            _ => LastFeed::Unknown(key.schedule),
        }
    }
}

/// Puts the operator's changes into `wanted`, which is the feed's departure. Returns a line for
/// each.
pub(super) fn keep(
    current: &pb::GetTripResponse,
    wanted: &mut OpenTrip,
    matched: &StopMatch,
    last: &LastFeed,
) -> Vec<String> {
    let feed_stops = wanted.stops.clone();
    let mut lines = Vec::new();
    let keeps_list = match last {
        LastFeed::Known(baseline) => {
            if baseline.has_title(&wanted.title) && !baseline.has_title(&current.title) {
                lines.push(format!("title: {} (feed: {})", current.title, wanted.title));
                wanted.title.clone_from(&current.title);
            }
            keep_known_fields(&current.stops, &mut wanted.stops, matched, baseline);
            baseline.has_stop_names(&feed_stops) && !baseline.has_stop_names(&current.stops)
        }
        LastFeed::Unknown(schedule) => {
            for (old, new) in matched.pairs() {
                keep_likely_fields(&current.stops[old], &mut wanted.stops[new]);
            }
            // The schedule covers every stop, so the feed still has as many as it had.
            *schedule == Some(Schedule::of(&feed_stops)) && current.stops.len() != feed_stops.len()
        }
    };
    for (feed, kept) in feed_stops.iter().zip(&wanted.stops) {
        describe_fields(feed, kept, &mut lines);
    }
    if keeps_list && let Some(own) = own_list(&current.stops, &wanted.stops, matched) {
        describe_list(&current.stops, &feed_stops, matched, &mut lines);
        wanted.stops = own;
    }
    lines
}

fn keep_known_fields(
    old: &[pb::Stop],
    new: &mut [pb::Stop],
    matched: &StopMatch,
    baseline: &Baseline,
) {
    // The records are by position, so one of the two lists must be the one that they describe.
    let feed_has_same_list = baseline.has_stop_names(new);
    if !feed_has_same_list && !baseline.has_stop_names(old) {
        return;
    }
    let records = baseline.stop_records(new);
    for (old_at, new_at) in matched.pairs() {
        let position = if feed_has_same_list { new_at } else { old_at };
        let Some(published) = records.get(position) else { continue };
        let on_sale = &old[old_at];
        let stop = &mut new[new_at];
        if stop.no_boarding == published.no_boarding {
            stop.no_boarding = on_sale.no_boarding;
        }
        if stop.no_alighting == published.no_alighting {
            stop.no_alighting = on_sale.no_alighting;
        }
        let feed_has_same_platform = StopRecord::of(stop).platform == published.platform;
        // Without this, two platforms with one hash would hide a change in the feed.
        let operator_has_changed_it = StopRecord::of(on_sale).platform != published.platform;
        if feed_has_same_platform && operator_has_changed_it {
            stop.platform.clone_from(&on_sale.platform);
        }
    }
}

fn keep_likely_fields(on_sale: &pb::Stop, stop: &mut pb::Stop) {
    // A ride to a stop that is not served does more harm than a ride that is not sold.
    stop.no_boarding |= on_sale.no_boarding;
    stop.no_alighting |= on_sale.no_alighting;
    // Feeds have an id for each platform, so they move a trip by giving it another id.
    let has_same_id = on_sale.id == stop.id;
    if has_same_id && !on_sale.platform.is_empty() {
        stop.platform.clone_from(&on_sale.platform);
    }
}

/// The stops on sale, with the feed's values for those that it has. `None` if the feed's times put
/// a stop that the operator has added out of order.
fn own_list(old: &[pb::Stop], new: &[pb::Stop], matched: &StopMatch) -> Option<Vec<pb::Stop>> {
    // The two lists can have different ends, and an end has only one of its two times.
    let time = |own: u64, feed: u64| if own == 0 || feed == 0 { own } else { feed };
    let mut stops = old.to_vec();
    for (old_at, new_at) in matched.pairs() {
        let own = &old[old_at];
        let feed = &new[new_at];
        stops[old_at] = pb::Stop {
            name: own.name.clone(),
            arrival_ms: time(own.arrival_ms, feed.arrival_ms),
            departure_ms: time(own.departure_ms, feed.departure_ms),
            ..feed.clone()
        };
    }
    if runs_forward(old) && !runs_forward(&stops) {
        return None;
    }
    Some(stops)
}

fn runs_forward(stops: &[pb::Stop]) -> bool {
    let times = stops.iter().flat_map(|stop| [stop.arrival_ms, stop.departure_ms]);
    times.filter(|time| *time != 0).is_sorted()
}

fn describe_fields(feed: &pb::Stop, kept: &pb::Stop, lines: &mut Vec<String>) {
    for (what, [own, published]) in [
        ("platform", [&kept.platform, &feed.platform].map(|it| or_none(it))),
        ("boarding", [kept.no_boarding, feed.no_boarding].map(access)),
        ("alighting", [kept.no_alighting, feed.no_alighting].map(access)),
    ] {
        if own != published {
            lines.push(format!("{}: {what} {own} (feed: {published})", feed.name));
        }
    }
}

fn describe_list(
    own: &[pb::Stop],
    feed: &[pb::Stop],
    matched: &StopMatch,
    lines: &mut Vec<String>,
) {
    for (stop, at) in feed.iter().zip(&matched.indexes) {
        match at.map(|at| &own[at].name) {
            None => lines.push(format!("{}: stop removed", stop.name)),
            Some(name) if *name != stop.name => {
                lines.push(format!("{name}: stop renamed (feed: {})", stop.name));
            }
            Some(_) => {}
        }
    }
    for (at, stop) in own.iter().enumerate() {
        if !matched.indexes.contains(&Some(at)) {
            lines.push(format!("{}: stop added", stop.name));
        }
    }
}
