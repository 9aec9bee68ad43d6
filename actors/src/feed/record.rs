//! The stored form of the feed. A page is a header and changes, each protobuf with a length.

use std::ops::Range;

use prost::Message as _;
use xxhash_rust::xxh3::xxh3_64;

use crate::ids::{BuyerId, HoldId, Legs, LogPosition, SeatNo, Timestamp, TripId, ZoneNo};
use crate::seat_map::codec::{self, Resolver};
use crate::seat_map::{Change, ChangeDetail, ChangeKind, Class, HoldOptions, Layout, Places};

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
    before: Option<Class>,
    replaced: Vec<u8>,
}

impl FeedChange {
    pub(super) fn detail(&self, layouts: Resolver<'_>) -> Option<ChangeDetail> {
        let replaced = (!self.replaced.is_empty()).then(|| {
            codec::from_bytes(&self.replaced, |reader| codec::get_replaced(reader, layouts))
        });
        Some(ChangeDetail {
            before: self.before,
            options: None,
            replaced: replaced.transpose().ok()?.map(Box::new),
        })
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
}

impl PageHeader {
    pub(super) fn new(offset: u64) -> Self {
        Self { first_offset: offset, end_offset: offset, ..Self::default() }
    }

    pub(super) fn offsets(&self) -> Range<u64> {
        self.first_offset..self.end_offset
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

#[derive(prost::Message)]
pub(super) struct StoredChange {
    #[prost(string, tag = "1")]
    trip: String,
    #[prost(uint64, tag = "2")]
    version: u64,
    #[prost(uint64, tag = "3")]
    position: u64,
    #[prost(uint64, tag = "4")]
    at_ms: u64,
    #[prost(uint32, tag = "5")]
    kind: u32,
    #[prost(bytes = "vec", tag = "6")]
    hold: Vec<u8>,
    #[prost(string, tag = "7")]
    buyer: String,
    #[prost(uint32, tag = "8")]
    from: u32,
    #[prost(uint32, tag = "9")]
    to: u32,
    #[prost(uint32, repeated, tag = "10")]
    numbers: Vec<u32>,
    #[prost(string, repeated, tag = "11")]
    names: Vec<String>,
    #[prost(uint32, tag = "12")]
    quantity: u32,
    #[prost(uint32, tag = "13")]
    before: u32,
    #[prost(message, optional, boxed, tag = "14")]
    options: Option<Box<HoldOptions>>,
    #[prost(bytes = "vec", tag = "15")]
    replaced: Vec<u8>,
}

impl StoredChange {
    /// Overwrites every field and reuses the buffers.
    pub(super) fn set(
        &mut self,
        trip: &str,
        change: &Change,
        detail: ChangeDetail,
        layout: &Layout,
    ) {
        let Change { version, pos, at, kind, hold, buyer, legs, places } = change;
        trip.clone_into(&mut self.trip);
        (self.version, self.position, self.at_ms, self.kind) =
            (*version, pos.packed(), at.as_unix_ms(), *kind as u32);
        hold.as_ref().map_or(&[][..], |hold| hold.as_bytes()).clone_into(&mut self.hold);
        buyer.as_str().clone_into(&mut self.buyer);
        (self.from, self.to) = legs.map_or((0, 0), |legs| (legs.from().into(), legs.to().into()));
        self.numbers.clear();
        self.quantity = match places {
            Places::Seats(seats) => {
                self.numbers.extend(seats.iter().map(|seat| seat.get()));
                0
            }
            Places::Quantity { zone, count } => {
                self.numbers.push(zone.get().into());
                *count
            }
        };
        self.names.resize_with(self.numbers.len(), String::new);
        for (name, &number) in self.names.iter_mut().zip(&self.numbers) {
            let text: &str = if self.quantity == 0 {
                &layout.seats()[number as usize].name
            } else {
                &layout.zones()[number as usize].name
            };
            text.clone_into(name);
        }
        self.before = detail.before.unwrap_or_default() as u32;
        self.options = detail.options;
        self.replaced.clear();
        if let Some(replaced) = detail.replaced {
            codec::put_replaced(&mut self.replaced, &replaced);
        }
    }

    fn load(self, offset: u64) -> Option<FeedChange> {
        let places = match self.quantity {
            0 => Places::Seats(self.numbers.into_iter().map(SeatNo::new).collect()),
            count => Places::Quantity {
                zone: ZoneNo::new((*self.numbers.first()?).try_into().ok()?),
                count,
            },
        };
        let change = Change {
            version: self.version,
            pos: LogPosition::from_packed(self.position),
            at: Timestamp::from_unix_ms(self.at_ms),
            kind: ChangeKind::from_number(self.kind)?,
            hold: HoldId::from_slice(&self.hold).ok(),
            buyer: BuyerId::new(&self.buyer).ok()?,
            legs: Legs::new(self.from.try_into().ok()?, self.to.try_into().ok()?).ok(),
            places,
        };
        Some(FeedChange {
            offset,
            trip: TripId::new(&self.trip).ok()?,
            change,
            names: self.names,
            options: self.options.map(|options| *options).unwrap_or_default(),
            before: [Class::Held, Class::Paying, Class::Sold, Class::Blocked]
                .get(self.before as usize)
                .copied(),
            replaced: self.replaced,
        })
    }
}

/// Returns a page's offsets and its changes from offset `from` on, optionally of one trip.
pub(crate) fn decode_page(
    mut page: &[u8],
    from: u64,
    trip: Option<&TripId>,
) -> Option<(Range<u64>, Vec<FeedChange>)> {
    let header = PageHeader::decode_length_delimited(&mut page).ok()?;
    // The trip is the first field, so other trips' changes need not be decoded.
    let prefix = StoredChange {
        trip: trip.map(TripId::to_string).unwrap_or_default(),
        ..StoredChange::default()
    }
    .encode_to_vec();
    let mut changes = Vec::new();
    for offset in header.offsets() {
        let length = prost::decode_length_delimiter(&mut page).ok()?;
        let bytes = page.split_off(..length)?;
        if offset >= from && bytes.starts_with(&prefix) {
            changes.push(StoredChange::decode(bytes).ok()?.load(offset)?);
        }
    }
    Some((header.offsets(), changes))
}
