//! What the feed said of a trip at its last import, as hashes.
//!
//! A sync compares it with the new feed to tell the publisher's changes from the operator's. It has
//! to fit in the trip's source key. Trips store it, so its hashes and encoding must not change.

use client_sdk::{pb, source_tag};

use super::difference::{self, normalized};
use super::stops::align_by_weight;
use crate::digits;

const HASH_DIGITS: usize = 4;
const HASH_BITS: u32 = 24;
/// The numbers before the stops. Each has `HASH_DIGITS`.
const HEADER_NUMBERS: usize = 5;
const HEADER_BYTES: usize = HEADER_NUMBERS * HASH_DIGITS;

const IDENTITY_DIGITS: usize = 3;
/// Of a stop's id, and of its name.
const LABEL_BITS: u32 = 9;
const FIELDS_DIGITS: usize = 2;
const PLATFORM_BITS: u32 = 10;

/// One of these separates the identities of the stops from their fields.
const CONFIRMED: char = '.';
const UNCONFIRMED: char = '?';

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Baseline {
    /// The layout that an import last gave the trip, or found on it.
    pub(super) layout: LayoutHash,
    /// The trip already differed from the feed when it got its first baseline. The feed may have
    /// made these changes, and not the operator.
    pub(super) is_unconfirmed: bool,
    title: u64,
    stop_names: u64,
    /// As many of the first stops as there was room for.
    first_stops: Vec<(Identity, Fields)>,
    /// The number of the other stops, and one hash of them all.
    later_count: usize,
    later_stops: u64,
}

impl Baseline {
    /// The encoded size without any stop.
    pub(super) const MIN_BYTES: usize = HEADER_BYTES + 1;

    /// A baseline with every stop.
    pub(super) fn new(title: &str, stops: &[pb::Stop]) -> Self {
        Self::with_room(title, stops, usize::MAX)
    }

    /// A baseline whose stops take at most `room` bytes when encoded.
    pub(super) fn with_room(title: &str, stops: &[pb::Stop], room: usize) -> Self {
        let has_fields = stops.iter().any(|stop| Fields::of(stop) != Fields::default());
        let stop_bytes = IDENTITY_DIGITS + if has_fields { FIELDS_DIGITS } else { 0 };
        let (first, later) = stops.split_at(stops.len().min(room / stop_bytes));
        Self {
            layout: LayoutHash::default(),
            is_unconfirmed: false,
            title: hash_title(title),
            stop_names: hash_names(stops),
            first_stops: first.iter().map(|stop| (Identity::of(stop), Fields::of(stop))).collect(),
            later_count: later.len(),
            later_stops: hash_stops(later),
        }
    }

    pub(super) fn has_title(&self, title: &str) -> bool {
        self.title == hash_title(title)
    }

    /// Whether the feed had these stop names, in this order.
    pub(super) fn has_stop_names(&self, stops: &[pb::Stop]) -> bool {
        self.stop_names == hash_names(stops)
    }

    /// What the feed said of each of its stops. The later stops of a long trip are taken from
    /// `feed` as far as it is known to be the same, and otherwise from the trip's `own` stops.
    pub(super) fn records(&self, own: &[pb::Stop], feed: &[pb::Stop]) -> Vec<StopRecord> {
        let first = self.first_stops.iter();
        let first = first.map(|&(identity, fields)| StopRecord { identity, fields: Some(fields) });
        let mut records = Vec::from_iter(first);
        let feed_end = &feed[feed.len().saturating_sub(self.later_count)..];
        let are_fields_known = self.later_stops == hash_stops(feed_end);
        let later = if are_fields_known || self.has_stop_names(feed) {
            feed_end
        } else {
            let is_recorded = |at: &Option<usize>| at.is_some_and(|at| at < records.len());
            let last_recorded = self.positions(&records, own).iter().rposition(is_recorded);
            &own[last_recorded.map_or(0, |last| last + 1)..]
        };
        records.extend(later.iter().map(|stop| StopRecord {
            identity: Identity::of(stop),
            fields: are_fields_known.then(|| Fields::of(stop)),
        }));
        records
    }

    /// The index in `records` of each of `stops`, if the feed had it.
    pub(super) fn positions(
        &self,
        records: &[StopRecord],
        stops: &[pb::Stop],
    ) -> Vec<Option<usize>> {
        if self.has_stop_names(stops) {
            return (0..stops.len()).map(Some).collect();
        }
        let identities = Vec::from_iter(stops.iter().map(Identity::of));
        align_by_weight(records, &identities, |record, stop| record.identity.likeness(*stop))
    }

    pub(super) fn encode(&self) -> String {
        let header: [u64; HEADER_NUMBERS] =
            [self.layout.0, self.title, self.stop_names, self.later_count as u64, self.later_stops];
        let mut text = String::new();
        for number in header {
            text.extend(digits::encode(number, HASH_DIGITS));
        }
        for (identity, _) in &self.first_stops {
            text.extend(digits::encode(identity.bits(), IDENTITY_DIGITS));
        }
        text.push(if self.is_unconfirmed { UNCONFIRMED } else { CONFIRMED });
        // Default fields at the end are left out. Most feeds have them throughout.
        let last_used = self.first_stops.iter().rposition(|(_, it)| *it != Fields::default());
        for (_, fields) in &self.first_stops[..last_used.map_or(0, |last| last + 1)] {
            text.extend(digits::encode(fields.bits(), FIELDS_DIGITS));
        }
        text
    }

    pub(super) fn decode(text: &str) -> Option<Self> {
        let (start, fields) = text.split_once([CONFIRMED, UNCONFIRMED])?;
        let (header, identities) = start.as_bytes().split_at_checked(HEADER_BYTES)?;
        let number = |at: usize| digits::decode(&header[at * HASH_DIGITS..][..HASH_DIGITS]);
        let mut fields = fields.as_bytes().chunks(FIELDS_DIGITS);
        let mut first_stops = Vec::new();
        for identity in identities.chunks(IDENTITY_DIGITS) {
            let identity = Identity::from_bits(digits::decode(identity)?);
            let bits = fields.next().map_or(Some(0), digits::decode)?;
            first_stops.push((identity, Fields::from_bits(bits)));
        }
        Some(Self {
            layout: LayoutHash(number(0)?),
            is_unconfirmed: text.contains(UNCONFIRMED),
            title: number(1)?,
            stop_names: number(2)?,
            first_stops,
            later_count: number(3)? as usize,
            later_stops: number(4)?,
        })
    }
}

/// What the feed said of one stop.
#[derive(Clone, Copy)]
pub(super) struct StopRecord {
    pub(super) identity: Identity,
    /// `None` if they are no longer known.
    pub(super) fields: Option<Fields>,
}

/// Hashes by which a stop is found again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Identity {
    /// Of its station, which outlasts a change of platform, or else of its id.
    id: u16,
    pub(super) name: u16,
}

impl Identity {
    pub(super) fn of(stop: &pb::Stop) -> Self {
        let id = if stop.station.is_empty() { &stop.id } else { &stop.station };
        Self {
            id: short_hash(id, LABEL_BITS) as u16,
            name: short_hash(&normalized(&stop.name), LABEL_BITS) as u16,
        }
    }

    /// 0 for different stops. A name counts for more than an id, because publishers reuse ids.
    fn likeness(self, other: Self) -> u16 {
        2 * u16::from(self.name == other.name) + u16::from(self.id == other.id)
    }

    fn bits(self) -> u64 {
        (u64::from(self.id) << LABEL_BITS) | u64::from(self.name)
    }

    fn from_bits(bits: u64) -> Self {
        Self { id: (bits >> LABEL_BITS) as u16, name: (bits % (1 << LABEL_BITS)) as u16 }
    }
}

/// The other fields of a stop that the operator may change for one day.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Fields {
    /// A hash, or 0 for no platform.
    pub(super) platform: u16,
    pub(super) no_boarding: bool,
    pub(super) no_alighting: bool,
}

impl Fields {
    pub(super) fn of(stop: &pb::Stop) -> Self {
        let has_platform = !stop.platform.is_empty();
        let platform = if has_platform { short_hash(&stop.platform, PLATFORM_BITS) } else { 0 };
        Self {
            platform: platform as u16,
            no_boarding: stop.no_boarding,
            no_alighting: stop.no_alighting,
        }
    }

    fn bits(self) -> u64 {
        let flags = (u64::from(self.no_boarding) << 1) | u64::from(self.no_alighting);
        (u64::from(self.platform) << 2) | flags
    }

    fn from_bits(bits: u64) -> Self {
        let platform = (bits >> 2) as u16;
        Self { platform, no_boarding: bits & 2 != 0, no_alighting: bits & 1 != 0 }
    }
}

/// A hash of the places that a layout sells. The default stands for an unknown layout.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct LayoutHash(u64);

impl LayoutHash {
    /// Covers what [`difference::has_layout`] compares.
    pub(super) fn of(layout: &pb::Layout) -> Self {
        let capacities = layout.zones.iter().filter_map(|zone| zone.general_admission_capacity);
        let capacities = capacities.map(|capacity| format!("{capacity}\n"));
        let seats = difference::seats(layout).map(|seat| {
            let difference::Seat { name, zone, attributes, unit, row, place, deck, rank } = seat;
            format!("{name}\t{zone}\t{attributes}\t{unit}\t{row}\t{place}\t{deck}\t{rank}\n")
        });
        Self(short_hash(&String::from_iter(capacities.chain(seats)), HASH_BITS))
    }
}

fn hash_title(title: &str) -> u64 {
    short_hash(&normalized(title), HASH_BITS)
}

fn hash_names(stops: &[pb::Stop]) -> u64 {
    let names = Vec::from_iter(stops.iter().map(|stop| normalized(&stop.name)));
    short_hash(&names.join("\n"), HASH_BITS)
}

fn hash_stops(stops: &[pb::Stop]) -> u64 {
    let lines = stops.iter().map(|it| {
        let name = normalized(&it.name);
        format!("{name}\t{}\t{}\t{}\n", it.platform, it.no_boarding, it.no_alighting)
    });
    short_hash(&String::from_iter(lines), HASH_BITS)
}

/// Never 0.
fn short_hash(text: &str, bits: u32) -> u64 {
    (source_tag(text) >> (64 - bits)).max(1)
}
