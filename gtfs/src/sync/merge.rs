//! Merges the stops of a trip on sale with those of the feed, given what the feed said last time.
//!
//! One rule decides each field of each stop: it keeps its value on sale if the operator has changed
//! it and the feed has not. The fields are the name, platform, boarding and alighting, and whether
//! the trip calls at the stop at all. Stops that the feed adds beyond an end that the operator has
//! cut off count as removed too.
//!
//! The feed decides where the result could not run. The operator's additional stops go if the
//! feed's times put them out of order, and the removed ones return if fewer than two would be left.
//!
//! For example, the feed had Ash, Birch, Cedar and Dale. The operator has removed Dale and closed
//! Birch. The feed now calls Ash "Ash Hbf", and goes on to Elm. The trip gets the new name, still
//! ends at Cedar, and Birch stays closed.

use client_sdk::pb;

use super::baseline::{Baseline, Fields, Identity, StopRecord};
use super::difference::{access, or_none};
use super::stops::StopMatch;

/// A stop of either list, with its index in each list that has it.
#[derive(Clone, Copy)]
enum Call {
    Both { own: usize, feed: usize, kept: KeptFields },
    OnlyOwn { own: usize, is_added: bool },
    OnlyFeed { feed: usize, is_removed: bool },
}

/// The fields of a stop that keep their value on sale.
#[derive(Clone, Copy)]
struct KeptFields {
    name: bool,
    platform: bool,
    boarding: bool,
    alighting: bool,
}

impl KeptFields {
    const ALL: Self = Self { name: true, platform: true, boarding: true, alighting: true };

    /// `record` is `None` for a stop that both the operator and the feed have added.
    fn restrict(&mut self, own: &pb::Stop, feed: &pb::Stop, record: Option<&StopRecord>) {
        let [own_name, feed_name] = [own, feed].map(|stop| Identity::of(stop).name);
        self.name &= record.is_some_and(|it| is_own_change(it.identity.name, own_name, feed_name));
        let [own, feed] = [own, feed].map(Fields::of);
        // Without earlier values, the feed decides.
        let last = record.and_then(|it| it.fields).unwrap_or(own);
        self.platform &= is_own_change(last.platform, own.platform, feed.platform);
        self.boarding &= is_own_change(last.no_boarding, own.no_boarding, feed.no_boarding);
        self.alighting &= is_own_change(last.no_alighting, own.no_alighting, feed.no_alighting);
    }
}

/// The values can be hashes. Two with one hash never hide a change that only the feed has made.
fn is_own_change<T: Copy + PartialEq>(last: T, own: T, feed: T) -> bool {
    own != last && feed == last
}

pub(super) struct Merge<'a> {
    own: &'a [pb::Stop],
    feed: &'a [pb::Stop],
    /// The stops of both lists, in the order of travel.
    calls: Vec<Call>,
}

impl<'a> Merge<'a> {
    /// Keeps the differences that are the operator's changes by all `baselines`.
    pub(super) fn new(
        trip: &'a pb::GetTripResponse,
        feed: &'a [pb::Stop],
        matched: &StopMatch,
        baselines: &[&Baseline],
    ) -> Self {
        let own = trip.stops.as_slice();
        let mut merge = Self { own, feed, calls: interleave(own, feed, matched) };
        for baseline in baselines {
            merge.restrict(matched, baseline);
        }
        merge.ensure_it_can_run(trip.progress.as_ref().map_or(0, |it| it.departed_stops as usize));
        merge
    }

    /// Gives up the differences that are not the operator's changes by this baseline.
    fn restrict(&mut self, matched: &StopMatch, baseline: &Baseline) {
        let records = baseline.records(self.own, self.feed);
        let of_feed = baseline.positions(&records, self.feed);
        let of_own = if baseline.has_stop_names(self.feed) {
            // The match with the feed uses times, so it also tells two visits of one stop apart.
            let mut positions = vec![None; self.own.len()];
            for (own, feed) in matched.pairs() {
                positions[own] = Some(feed);
            }
            positions
        } else {
            baseline.positions(&records, self.own)
        };
        let was_removed = |position: usize| !of_own.contains(&Some(position));
        let is_start_cut = !records.is_empty() && was_removed(0);
        let is_end_cut = !records.is_empty() && was_removed(records.len() - 1);
        let first_shared = matched.indexes.iter().position(Option::is_some);
        let last_shared = matched.indexes.iter().rposition(Option::is_some);
        for call in &mut self.calls {
            match call {
                Call::Both { own, feed, kept } => {
                    let record = of_own[*own].and_then(|position| records.get(position));
                    kept.restrict(&self.own[*own], &self.feed[*feed], record);
                }
                Call::OnlyOwn { own, is_added } => *is_added &= of_own[*own].is_none(),
                Call::OnlyFeed { feed, is_removed } => {
                    let is_before = is_start_cut && first_shared.is_some_and(|it| *feed < it);
                    let is_beyond = is_end_cut && last_shared.is_some_and(|it| *feed > it);
                    *is_removed &= of_feed[*feed].map_or(is_before || is_beyond, was_removed);
                }
            }
        }
    }

    fn ensure_it_can_run(&mut self, departed_stops: usize) {
        // The stops that were left keep their times, whatever the feed says.
        let is_in_order = |stops: &[pb::Stop]| runs_forward(stops.iter().skip(departed_stops));
        if is_in_order(self.own) && !is_in_order(&self.stops()) {
            self.calls.retain(|call| !matches!(call, Call::OnlyOwn { .. }));
        }
        if self.stops().len() < 2 {
            for call in &mut self.calls {
                if let Call::OnlyFeed { is_removed, .. } = call {
                    *is_removed = false;
                }
            }
        }
    }

    /// The stops that the trip is to have.
    pub(super) fn stops(&self) -> Vec<pb::Stop> {
        let remains = |call: &&Call| match **call {
            Call::Both { .. } => true,
            Call::OnlyOwn { is_added, .. } => is_added,
            Call::OnlyFeed { is_removed, .. } => !is_removed,
        };
        let calls = Vec::from_iter(self.calls.iter().filter(remains));
        let stops = calls.iter().enumerate().map(|(at, call)| match **call {
            Call::OnlyOwn { own, .. } => self.own[own].clone(),
            Call::OnlyFeed { feed, .. } => self.feed[feed].clone(),
            Call::Both { own, feed, kept } => {
                let own = &self.own[own];
                let mut stop = with_kept_fields(own, &self.feed[feed], kept);
                // An end can lack one of its two times, and the two lists can have other ends.
                let has_other_start = (at == 0) != (feed == 0);
                let has_other_end = (at + 1 == calls.len()) != (feed + 1 == self.feed.len());
                if has_other_start && (own.arrival_ms == 0 || stop.arrival_ms == 0) {
                    stop.arrival_ms = own.arrival_ms;
                }
                if has_other_end && (own.departure_ms == 0 || stop.departure_ms == 0) {
                    stop.departure_ms = own.departure_ms;
                }
                stop
            }
        });
        stops.collect()
    }

    /// The indexes of the feed's stops, less those that the operator has removed, or has closed at
    /// either end of the trip.
    pub(super) fn stops_on_sale(&self) -> Vec<usize> {
        let mut stops = Vec::new();
        let mut has_started = false;
        let mut up_to_last_exit = 0;
        for call in &self.calls {
            let (feed, is_entry, is_exit) = match *call {
                Call::Both { own, feed, kept } => {
                    let own = &self.own[own];
                    let has_closed_entry = kept.boarding && own.no_boarding;
                    let has_closed_exit = kept.alighting && own.no_alighting;
                    (Some(feed), !has_closed_entry, !has_closed_exit)
                }
                Call::OnlyOwn { is_added, .. } => (None, is_added, is_added),
                Call::OnlyFeed { is_removed: true, .. } => continue,
                Call::OnlyFeed { feed, .. } => (Some(feed), true, true),
            };
            has_started |= is_entry;
            if has_started {
                stops.extend(feed);
            }
            if is_exit {
                up_to_last_exit = stops.len();
            }
        }
        stops.truncate(up_to_last_exit);
        stops
    }

    /// A line for each change that stays.
    pub(super) fn describe(&self) -> Vec<String> {
        let mut fields = Vec::new();
        let mut removed = Vec::new();
        let mut added = Vec::new();
        for call in &self.calls {
            match *call {
                Call::Both { own, feed, kept } => {
                    let feed = &self.feed[feed];
                    let merged = with_kept_fields(&self.own[own], feed, kept);
                    describe_fields(&merged, feed, &mut fields);
                }
                Call::OnlyFeed { feed, is_removed: true } => {
                    removed.push(format!("{}: stop removed", self.feed[feed].name));
                }
                Call::OnlyOwn { own, is_added: true } => {
                    added.push(format!("{}: stop added", self.own[own].name));
                }
                Call::OnlyFeed { .. } | Call::OnlyOwn { .. } => {}
            }
        }
        [fields, removed, added].concat()
    }
}

/// The stops of both lists, with every difference kept. Times order those between two shared stops.
fn interleave(own: &[pb::Stop], feed: &[pb::Stop], matched: &StopMatch) -> Vec<Call> {
    let time = |stop: &pb::Stop| stop.arrival_ms.max(stop.departure_ms);
    let only_own = |own: usize| Call::OnlyOwn { own, is_added: true };
    let mut calls = Vec::new();
    let mut next = 0;
    for (at, paired) in matched.indexes.iter().enumerate() {
        if let Some(paired) = *paired {
            calls.extend((next..paired).map(only_own));
            calls.push(Call::Both { own: paired, feed: at, kept: KeptFields::ALL });
            next = paired + 1;
            continue;
        }
        let next_shared = matched.indexes[at..].iter().find_map(|it| *it).unwrap_or(own.len());
        while next < next_shared && time(&own[next]) <= time(&feed[at]) {
            calls.push(only_own(next));
            next += 1;
        }
        calls.push(Call::OnlyFeed { feed: at, is_removed: true });
    }
    calls.extend((next..own.len()).map(only_own));
    calls
}

fn with_kept_fields(own: &pb::Stop, feed: &pb::Stop, kept: KeptFields) -> pb::Stop {
    let source = |is_kept: bool| if is_kept { own } else { feed };
    pb::Stop {
        name: source(kept.name).name.clone(),
        platform: source(kept.platform).platform.clone(),
        no_boarding: source(kept.boarding).no_boarding,
        no_alighting: source(kept.alighting).no_alighting,
        ..feed.clone()
    }
}

fn runs_forward<'a>(stops: impl Iterator<Item = &'a pb::Stop>) -> bool {
    let times = stops.flat_map(|stop| [stop.arrival_ms, stop.departure_ms]);
    times.filter(|time| *time != 0).is_sorted()
}

fn describe_fields(kept: &pb::Stop, feed: &pb::Stop, lines: &mut Vec<String>) {
    if kept.name != feed.name {
        lines.push(format!("{}: stop renamed (feed: {})", kept.name, feed.name));
    }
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
