//! What the feed said of a trip at its last import, as hashes.
//!
//! A sync compares it with the new feed to tell the publisher's changes from the operator's. It has
//! to fit in the trip's source key. Trips store it, so its hashes and encoding must not change.

use client_sdk::{pb, source_tag};

use super::difference::normalized;
use crate::digits;

const HASH_DIGITS: usize = 4;
const HASH_BITS: u32 = 24;
const STOP_DIGITS: usize = 2;
const PLATFORM_BITS: u32 = 10;

/// The stops after these share one hash.
const MAX_SINGLE_STOPS: usize = 64;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Baseline {
    /// The layout that an import last gave the trip, or found on it.
    pub(super) layout: LayoutHash,
    title: u64,
    stop_names: u64,
    later_stops: u64,
    /// Without the default records at the end, which most feeds have throughout.
    stops: Vec<StopRecord>,
}

impl Baseline {
    pub(super) fn new(title: &str, stops: &[pb::Stop], layout: LayoutHash) -> Self {
        let mut records = Vec::from_iter(stops.iter().take(MAX_SINGLE_STOPS).map(StopRecord::of));
        let last_used = records.iter().rposition(|it| *it != StopRecord::default());
        records.truncate(last_used.map_or(0, |last| last + 1));
        Self {
            layout,
            title: hash_title(title),
            stop_names: hash_names(stops),
            later_stops: hash_later_stops(stops),
            stops: records,
        }
    }

    pub(super) fn has_title(&self, title: &str) -> bool {
        self.title == hash_title(title)
    }

    /// Whether the feed had these stop names, in this order.
    pub(super) fn has_stop_names(&self, stops: &[pb::Stop]) -> bool {
        self.stop_names == hash_names(stops)
    }

    /// What the feed said of each of its stops, as far as that is known. `new` are its stops now.
    pub(super) fn stop_records(&self, new: &[pb::Stop]) -> Vec<StopRecord> {
        let mut records = self.stops.clone();
        records.resize(MAX_SINGLE_STOPS, StopRecord::default());
        if self.has_stop_names(new) && self.later_stops == hash_later_stops(new) {
            records.extend(new.iter().skip(MAX_SINGLE_STOPS).map(StopRecord::of));
        }
        records
    }

    pub(super) fn encode(&self) -> String {
        let hashes = [self.layout.0, self.title, self.stop_names, self.later_stops];
        let hashes = hashes.into_iter().flat_map(|hash| digits::encode(hash, HASH_DIGITS));
        let stops = self.stops.iter().flat_map(|stop| digits::encode(stop.bits(), STOP_DIGITS));
        hashes.chain(stops).collect()
    }

    pub(super) fn decode(text: &str) -> Option<Self> {
        let (hashes, stops) = text.as_bytes().split_at_checked(4 * HASH_DIGITS)?;
        let hash = |at: usize| digits::decode(&hashes[at * HASH_DIGITS..][..HASH_DIGITS]);
        let stops =
            stops.chunks(STOP_DIGITS).map(|it| digits::decode(it).map(StopRecord::from_bits));
        Some(Self {
            layout: LayoutHash(hash(0)?),
            title: hash(1)?,
            stop_names: hash(2)?,
            later_stops: hash(3)?,
            stops: stops.collect::<Option<_>>()?,
        })
    }
}

/// The fields of a stop that the operator may change for one day.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct StopRecord {
    /// A hash, or 0 for no platform.
    pub(super) platform: u64,
    pub(super) no_boarding: bool,
    pub(super) no_alighting: bool,
}

impl StopRecord {
    pub(super) fn of(stop: &pb::Stop) -> Self {
        let platform =
            if stop.platform.is_empty() { 0 } else { short_hash(&stop.platform, PLATFORM_BITS) };
        Self { platform, no_boarding: stop.no_boarding, no_alighting: stop.no_alighting }
    }

    fn bits(self) -> u64 {
        (self.platform << 2) | (u64::from(self.no_boarding) << 1) | u64::from(self.no_alighting)
    }

    fn from_bits(bits: u64) -> Self {
        Self { platform: bits >> 2, no_boarding: bits & 2 != 0, no_alighting: bits & 1 != 0 }
    }
}

/// A hash of the places that a layout sells. The default is that of no layout.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct LayoutHash(u64);

impl LayoutHash {
    /// Covers what [`super::difference::has_layout`] compares.
    pub(super) fn of(layout: &pb::Layout) -> Self {
        let zones = layout.zones.iter().map(|zone| {
            format!("{}\t{}\n", zone.name, zone.general_admission_capacity.unwrap_or(0))
        });
        let places = layout.rows.iter().flat_map(|row| &row.places);
        let places =
            places.map(|it| format!("{}\t{}\t{}\t{}\n", it.seat, it.zone, it.attributes, it.unit));
        Self(short_hash(&String::from_iter(zones.chain(places)), HASH_BITS))
    }
}

fn hash_title(title: &str) -> u64 {
    short_hash(&normalized(title), HASH_BITS)
}

fn hash_names(stops: &[pb::Stop]) -> u64 {
    let names = Vec::from_iter(stops.iter().map(|stop| normalized(&stop.name)));
    short_hash(&names.join("\n"), HASH_BITS)
}

fn hash_later_stops(stops: &[pb::Stop]) -> u64 {
    let later = stops.iter().skip(MAX_SINGLE_STOPS);
    let lines =
        later.map(|it| format!("{}\t{}\t{}\n", it.platform, it.no_boarding, it.no_alighting));
    short_hash(&String::from_iter(lines), HASH_BITS)
}

/// Never 0.
fn short_hash(text: &str, bits: u32) -> u64 {
    (source_tag(text) >> (64 - bits)).max(1)
}
