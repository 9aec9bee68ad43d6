//! The stored form of the feed. A page is a header and changes, each protobuf with a length.

use std::ops::Range;

use prost::Message as _;
use xxhash_rust::xxh3::xxh3_64;

use super::definition::Definition;
use super::gaps::Gap;
use crate::ids::TripId;
use crate::seat_map::codec::{Resolver, StoredChange, StoredDefinition};
use crate::seat_map::{Change, ChangeDetail, Class, HistorySummary, HoldOptions, OwnerState};

/// Size of a page's Bloom filter of trip ids. With 750 trips it gives 1 % false positives.
const FILTER_BYTES: usize = 1 << 10;

/// A change as the feed delivers it.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct FeedChange {
    /// Its number in the shard's feed.
    pub offset: u64,
    /// The trip.
    pub trip: TripId,
    /// The change.
    pub change: Change,
    /// The names of its seats at the time, or the name of its general-admission zone.
    pub names: Vec<String>,
    /// The optional fields of its hold.
    pub options: HoldOptions,
    /// Its hold, booking or block afterwards, from cluster version 4 on.
    pub owner: Option<OwnerState>,
    /// The trip after an opening or update, from cluster version 4 on.
    pub definition: Option<Box<Definition>>,
    pub(super) history: HistorySummary,
    stored_definition: Option<Box<StoredDefinition>>,
    before: Option<Class>,
    replaced: Vec<u8>,
}

impl FeedChange {
    /// `None` if the bytes are malformed.
    pub(crate) fn decode(offset: u64, bytes: &[u8]) -> Option<Self> {
        Self::new(offset, StoredChange::decode(bytes).ok()?)
    }

    pub(super) fn new(offset: u64, stored: StoredChange) -> Option<Self> {
        let (change, owner) = stored.load()?;
        Some(Self {
            offset,
            trip: TripId::new(&stored.trip).ok()?,
            change,
            owner,
            before: stored.class_before(),
            history: stored.load_history()?,
            definition: None,
            stored_definition: stored.definition,
            names: stored.names,
            options: stored.options.map(|options| *options).unwrap_or_default(),
            replaced: stored.replaced,
        })
    }

    /// Fills in `definition`. Returns `None` if it cannot be decoded.
    pub(super) fn load_definition(&mut self, layouts: Resolver<'_>) -> Option<()> {
        if let Some(stored) = self.stored_definition.take() {
            self.definition = Some(Box::new(stored.load(self.detail(layouts)?, layouts)?));
        }
        Some(())
    }

    pub(super) fn detail(&self, layouts: Resolver<'_>) -> Option<ChangeDetail> {
        ChangeDetail::load(self.before, &self.replaced, layouts)
    }
}

#[derive(Clone, prost::Message)]
pub(crate) struct PageHeader {
    #[prost(uint64, tag = "1")]
    pub(super) first_offset: u64,
    #[prost(uint64, tag = "2")]
    pub(super) end_offset: u64,
    #[prost(uint64, tag = "3")]
    pub(super) last_at_ms: u64,
    #[prost(bytes = "vec", tag = "4")]
    trips: Vec<u8>,
    /// The offsets whose changes were damaged and have been left out, in order.
    #[prost(message, repeated, tag = "5")]
    pub(super) missing: Vec<Gap>,
    /// Whether every other replica has said that it lacks them too.
    #[prost(bool, tag = "6")]
    pub(super) is_lost: bool,
}

impl PageHeader {
    pub(super) fn new(offset: u64) -> Self {
        Self { first_offset: offset, end_offset: offset, ..Self::default() }
    }

    pub(super) fn offsets(&self) -> Range<u64> {
        self.first_offset..self.end_offset
    }

    /// The header of a page of which nothing but its place is known.
    pub(super) fn unknown(offsets: Range<u64>, latest_ms: u64) -> Self {
        let Range { start, end } = offsets;
        Self {
            first_offset: start,
            end_offset: end,
            last_at_ms: latest_ms,
            trips: vec![u8::MAX; FILTER_BYTES],
            missing: Vec::from_iter((start < end).then_some(Gap { start, end })),
            is_lost: false,
        }
    }

    /// The first offset, unless the page begins with lost changes. Then the one after them.
    pub(super) fn first_retained(&self) -> u64 {
        match self.missing.first() {
            Some(hole) if self.is_lost && hole.start == self.first_offset => hole.end,
            _ => self.first_offset,
        }
    }

    /// Whether a peer may still have changes that the page lacks.
    pub(super) fn awaits_changes(&self) -> bool {
        !self.missing.is_empty() && !self.is_lost
    }

    pub(super) fn add_trip(&mut self, trip: &str) {
        self.trips.resize(FILTER_BYTES, 0);
        filter_bits(trip).into_iter().for_each(|(byte, bit)| self.trips[byte] |= bit);
    }

    pub(super) fn may_have(&self, trip: &str) -> bool {
        filter_bits(trip)
            .into_iter()
            .all(|(byte, bit)| self.trips.get(byte).is_some_and(|byte| byte & bit != 0))
    }
}

fn filter_bits(trip: &str) -> [(usize, u8); 4] {
    let hash = xxh3_64(trip.as_bytes());
    [0, 16, 32, 48]
        .map(|shift| ((hash >> shift >> 3) as usize % FILTER_BYTES, 1 << (hash >> shift & 7)))
}

/// Passes each change of a page to `visit`, with its offset. `None` if the page is malformed or
/// `visit` has returned that.
pub(super) fn split_page<'a>(
    mut page: &'a [u8],
    mut visit: impl FnMut(u64, &'a [u8]) -> Option<()>,
) -> Option<PageHeader> {
    let header = PageHeader::decode_length_delimited(&mut page).ok()?;
    let end = Gap { start: header.end_offset, end: header.end_offset };
    let mut next = header.first_offset;
    for hole in header.missing.iter().chain([&end]) {
        for offset in next..hole.start {
            let length = prost::decode_length_delimiter(&mut page).ok()?;
            visit(offset, page.split_off(..length)?)?;
        }
        next = hole.end;
    }
    Some(header)
}

/// Returns a page's header and its changes from offset `from` on, optionally of one trip.
pub(crate) fn decode_page<T>(
    page: &[u8],
    from: u64,
    trip: Option<&TripId>,
    mut decode: impl FnMut(u64, &[u8]) -> Option<T>,
) -> Option<(PageHeader, Vec<T>)> {
    // The trip is the first field, so other trips' changes need not be decoded.
    let prefix = StoredChange::prefix_of(trip.map_or("", TripId::as_str));
    let mut changes = Vec::new();
    let header = split_page(page, |offset, bytes| {
        if offset >= from && bytes.starts_with(&prefix) {
            changes.push(decode(offset, bytes)?);
        }
        Some(())
    })?;
    Some((header, changes))
}
