//! The stored form of the feed. A page is a header and changes, each protobuf with a length.

use std::ops::Range;
use std::sync::Arc;

use prost::Message as _;
use proto::pipeline::fields::{self, Writer, delimited, varint};
use xxhash_rust::xxh3::xxh3_64;

use super::definition::{Definition, StoredDefinition};
use crate::ids::{BuyerId, Fence, HoldId, Legs, LogPosition, SeatNo, Timestamp, TripId, ZoneNo};
use crate::seat_map::codec::{self, Resolver};
use crate::seat_map::{
    Change, ChangeDetail, ChangeKind, Class, HoldOptions, Layout, Note, OwnerState, Places,
    SeatMap, gate,
};

/// Size of a page's Bloom filter of trip ids. With 750 trips it gives 1 % false positives.
const FILTER_BYTES: usize = 1 << 10;

/// By discriminant.
const CLASSES: [Class; 4] = [Class::Held, Class::Paying, Class::Sold, Class::Blocked];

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
    stored_definition: Option<Box<StoredDefinition>>,
    before: Option<Class>,
    replaced: Vec<u8>,
}

impl FeedChange {
    /// Fills in `definition`. Returns `None` if it cannot be decoded.
    pub(super) fn load_definition(&mut self, layouts: Resolver<'_>) -> Option<()> {
        if let Some(stored) = self.stored_definition.take() {
            self.definition = Some(Box::new(stored.load(self.detail(layouts)?, layouts)?));
        }
        Some(())
    }

    pub(super) fn detail(&self, layouts: Resolver<'_>) -> Option<ChangeDetail> {
        let replaced = (!self.replaced.is_empty()).then(|| {
            codec::from_bytes(&self.replaced, |reader| codec::get_replaced(reader, layouts))
        });
        Some(ChangeDetail {
            before: self.before,
            replaced: replaced.transpose().ok()?.map(Box::new),
            ..ChangeDetail::default()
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
    #[prost(message, optional, tag = "16")]
    owner: Option<StoredOwner>,
    #[prost(message, optional, boxed, tag = "17")]
    definition: Option<Box<StoredDefinition>>,
}

/// The fence and the deadline are relative to the change, which makes them short.
#[derive(prost::Message)]
struct StoredOwner {
    #[prost(uint32, optional, tag = "1")]
    class: Option<u32>,
    #[prost(uint64, tag = "2")]
    fence_age: u64,
    #[prost(sint64, optional, tag = "3")]
    expires_in_ms: Option<i64>,
    #[prost(string, optional, tag = "4")]
    previous_buyer: Option<String>,
    #[prost(string, optional, tag = "5")]
    note: Option<String>,
}

impl StoredOwner {
    #[inline]
    fn write(out: &mut Writer<'_>, owner: &OwnerState, change: &Change) {
        let OwnerState { class, fence, expires_at, previous_buyer, note } = owner;
        if let Some(class) = class {
            out.head(varint(1), *class as u64);
        }
        out.number(varint(2), change.pos.packed().wrapping_sub(fence.get()));
        if let Some(at) = expires_at {
            let ms = at.as_unix_ms().wrapping_sub(change.at.as_unix_ms()).cast_signed();
            out.head(varint(3), (ms << 1 ^ ms >> 63).cast_unsigned());
        }
        if let Some(buyer) = previous_buyer {
            out.element(delimited(4), buyer.as_str().as_bytes());
        }
        if let Some(note) = note {
            out.element(delimited(5), note.as_str().as_bytes());
        }
    }

    fn load(self, change: &Change) -> OwnerState {
        let at = |ms| Timestamp::from_unix_ms(change.at.as_unix_ms().wrapping_add_signed(ms));
        OwnerState {
            class: self.class.and_then(|class| CLASSES.get(class as usize).copied()),
            fence: Fence::new(change.pos.packed().wrapping_sub(self.fence_age)),
            expires_at: self.expires_in_ms.map(at),
            previous_buyer: self.previous_buyer.and_then(|id| BuyerId::new(&id).ok()).map(Box::new),
            note: self.note.map(|text| Box::new(Note::new(&text))),
        }
    }
}

/// The layout before a command, if the command was an update.
pub(super) fn replaced_layout(changes: &[(Change, ChangeDetail)]) -> Option<Arc<Layout>> {
    changes.iter().find_map(|(_, detail)| Some(Arc::clone(&detail.replaced.as_ref()?.open.layout)))
}

impl StoredChange {
    /// Appends a change with its length, without building the message. `map` is the trip after the
    /// command. `earlier` starts as its [`replaced_layout`], and is cleared at the update.
    pub(super) fn append(
        page: &mut Vec<u8>,
        trip: &str,
        (change, detail): &(Change, ChangeDetail),
        map: &SeatMap,
        earlier: &mut Option<Arc<Layout>>,
    ) {
        earlier.take_if(|_| detail.replaced.is_some());
        let layout = earlier.as_deref().unwrap_or(map.layout());
        let Change { version, pos, at, kind, hold, buyer, legs, places } = change;
        let has_definition = matches!(kind, ChangeKind::Opened | ChangeKind::Updated)
            && map.has(gate::SELF_CONTAINED_CHANGES);
        let rare = (has_definition || detail.replaced.is_some())
            .then(|| Self::rare_fields(detail, has_definition.then_some(map)));
        fields::append(page, |out| {
            let message = out.begin_delimited();
            out.bytes(delimited(1), trip.as_bytes());
            out.number(varint(2), *version);
            out.number(varint(3), pos.packed());
            out.number(varint(4), at.as_unix_ms());
            out.number(varint(5), *kind as u64);
            if let Some(hold) = hold {
                out.element(delimited(6), hold.as_bytes());
            }
            out.bytes(delimited(7), buyer.as_str().as_bytes());
            if let Some(legs) = legs {
                out.number(varint(8), legs.from().into());
                out.number(varint(9), legs.to().into());
            }
            for seat in places.seats() {
                out.head(varint(10), seat.get().into());
                out.element(delimited(11), layout.seats()[seat.index()].name.as_bytes());
            }
            if let Places::Quantity { zone, count } = places {
                out.head(varint(10), zone.get().into());
                out.element(delimited(11), layout.zones()[zone.index()].name.as_bytes());
                out.number(varint(12), (*count).into());
            }
            out.number(varint(13), detail.before.unwrap_or_default() as u64);
            if let Some(owner) = &detail.owner {
                let nested = out.begin(delimited(16));
                StoredOwner::write(out, owner, change);
                out.end(nested);
            }
            if let Some(options) = &detail.options {
                let nested = out.begin(delimited(14));
                codec::write_options(out, &options.borrowed());
                out.end(nested);
            }
            if let Some(rare) = &rare {
                out.encoded(rare);
            }
            out.end(message);
        });
    }

    fn rare_fields(detail: &ChangeDetail, defined: Option<&SeatMap>) -> Vec<u8> {
        let definition =
            defined.map(|map| Box::new(StoredDefinition::of(map, detail.channels.to_vec())));
        let mut rare = Self { definition, ..Self::default() };
        if let Some(replaced) = &detail.replaced {
            codec::put_replaced(&mut rare.replaced, replaced);
        }
        rare.encode_to_vec()
    }

    pub(super) fn load(self, offset: u64) -> Option<FeedChange> {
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
            owner: self.owner.map(|owner| owner.load(&change)),
            definition: None,
            stored_definition: self.definition,
            change,
            names: self.names,
            options: self.options.map(|options| *options).unwrap_or_default(),
            before: CLASSES.get(self.before as usize).copied(),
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
