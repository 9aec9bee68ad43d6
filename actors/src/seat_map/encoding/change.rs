//! Encoding of a change, for watchers and the feed: protobuf with a length.

use prost::encoding::{DecodeContext, decode_key, skip_field, uint32, uint64};
use prost::{DecodeError, Message as _};
use proto::ids::{BuyerId, BuyerRef, Fence, HoldId, Legs, LogPosition, SeatNo, Timestamp, ZoneNo};
use proto::pipeline::fields::{self, Writer, delimited, varint};

use super::open::{Resolver, get_replaced, put_replaced};
use super::options;
use super::restore::{get_summary, put_summary};
use super::tags::{CLASSES, change, owner};
use super::wire::from_bytes;
use crate::seat_map::model::{
    Change, ChangeDetail, ChangeKind, Channel, Class, FareClass, HistorySummary, HoldOptions,
    Layout, Note, OptionsRef, OwnerState, Places, Replaced, TripDetails, TripPolicy,
};

/// A [`Change`] to write, with what the feed stores beside it. It borrows from the trip.
pub(crate) struct NewChange<'a> {
    pub(crate) version: u64,
    pub(crate) pos: LogPosition,
    pub(crate) at: Timestamp,
    pub(crate) kind: ChangeKind,
    pub(crate) hold: Option<HoldId>,
    pub(crate) buyer: BuyerRef<'a>,
    pub(crate) legs: Option<Legs>,
    pub(crate) places: &'a Places,
    /// The class of the hold before the change.
    pub(crate) before: Option<Class>,
    pub(crate) owner: Option<OwnerState>,
    pub(crate) options: Option<OptionsRef<'a>>,
    /// See [`encode_definitions`] and [`encode_history`].
    pub(crate) rare_fields: &'a [u8],
}

impl<'a> From<&'a Change> for NewChange<'a> {
    fn from(change: &'a Change) -> Self {
        let &Change { version, pos, at, kind, hold, ref buyer, legs, ref places } = change;
        let buyer = buyer.borrowed();
        Self {
            version,
            pos,
            at,
            kind,
            hold,
            buyer,
            legs,
            places,
            before: Default::default(),
            owner: Default::default(),
            options: Default::default(),
            rare_fields: Default::default(),
        }
    }
}

/// Appends a change without building the message. `layout` names its places.
#[inline]
pub(crate) fn put(out: &mut Vec<u8>, trip: &str, change: &NewChange<'_>, layout: &Layout) {
    fields::append(out, |out| {
        let message = out.begin_delimited();
        out.bytes(delimited(change::TRIP), trip.as_bytes());
        out.number(varint(change::VERSION), change.version);
        out.number(varint(change::POSITION), change.pos.packed());
        out.number(varint(change::AT_MS), change.at.as_unix_ms());
        out.number(varint(change::KIND), change.kind as u64);
        if let Some(hold) = &change.hold {
            out.element(delimited(change::HOLD), hold.as_bytes());
        }
        out.bytes(delimited(change::BUYER), change.buyer.as_str().as_bytes());
        if let Some(legs) = change.legs {
            out.number(varint(change::FROM), legs.from().into());
            out.number(varint(change::TO), legs.to().into());
        }
        // A change that is handed over to another journal can be older than the layout.
        for seat in change.places.seats() {
            out.head(varint(change::NUMBERS), seat.get().into());
            let name = layout.seats().get(seat.index()).map_or("", |seat| &seat.name);
            out.element(delimited(change::NAMES), name.as_bytes());
        }
        if let &Places::Quantity { zone, count } = change.places {
            out.head(varint(change::NUMBERS), zone.get().into());
            out.element(
                delimited(change::NAMES),
                layout.zone(zone).map_or("", |zone| &zone.name).as_bytes(),
            );
            out.number(varint(change::QUANTITY), count.into());
        }
        out.number(varint(change::BEFORE), change.before.unwrap_or_default() as u64);
        if let Some(owner) = &change.owner {
            let nested = out.begin(delimited(change::OWNER));
            StoredOwner::write(out, owner, change);
            out.end(nested);
        }
        if let Some(set) = &change.options {
            let nested = out.begin(delimited(change::OPTIONS));
            options::write(out, set);
            out.end(nested);
        }
        if !change.rare_fields.is_empty() {
            out.encoded(change.rare_fields);
        }
        out.end(message);
    });
}

/// Appends a change that has no hold and no places.
pub(crate) fn put_without_places(out: &mut Vec<u8>, trip: &str, change: &Change) {
    let stored = StoredChange {
        trip: trip.to_owned(),
        version: change.version,
        position: change.pos.packed(),
        at_ms: change.at.as_unix_ms(),
        kind: change.kind as u32,
        ..StoredChange::default()
    };
    stored.encode_length_delimited(out).expect("a Vec grows as needed");
}

/// The fields for the definitions of a trip before and after a change.
pub(crate) fn encode_definitions(old: Option<&Replaced>, new: Option<StoredDefinition>) -> Vec<u8> {
    let mut fields = StoredChange { definition: new.map(Box::new), ..StoredChange::default() };
    if let Some(old) = old {
        put_replaced(&mut fields.replaced, old);
    }
    fields.encode_to_vec()
}

/// The field for the history of a booking or block that ends. A restore needs it.
pub(crate) fn encode_history(summary: &HistorySummary) -> Vec<u8> {
    if *summary == HistorySummary::default() {
        return Vec::new();
    }
    let mut fields = StoredChange::default();
    put_summary(&mut fields.history, summary);
    fields.encode_to_vec()
}

/// The layout is stored by digest. A shard keeps every layout.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct StoredDefinition {
    #[prost(bytes = "vec", tag = "1")]
    pub(crate) open: Vec<u8>,
    #[prost(message, required, tag = "2")]
    pub(crate) policy: TripPolicy,
    #[prost(message, required, tag = "3")]
    pub(crate) details: TripDetails,
    #[prost(uint64, tag = "4")]
    pub(crate) opened_at: u64,
    #[prost(message, repeated, tag = "5")]
    pub(crate) channels: Vec<Channel>,
    #[prost(message, repeated, tag = "6")]
    pub(crate) classes: Vec<FareClass>,
    /// For the update of a restore, the packed position of its backup; otherwise 0.
    #[prost(uint64, tag = "7")]
    pub(crate) restored_from: u64,
}

#[derive(prost::Message)]
pub(crate) struct StoredChange {
    #[prost(string, tag = "1")]
    pub(crate) trip: String,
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
    pub(crate) names: Vec<String>,
    #[prost(uint32, tag = "12")]
    quantity: u32,
    #[prost(uint32, tag = "13")]
    before: u32,
    #[prost(message, optional, boxed, tag = "14")]
    pub(crate) options: Option<Box<HoldOptions>>,
    #[prost(bytes = "vec", tag = "15")]
    pub(crate) replaced: Vec<u8>,
    #[prost(message, optional, tag = "16")]
    owner: Option<StoredOwner>,
    #[prost(message, optional, boxed, tag = "17")]
    pub(crate) definition: Option<Box<StoredDefinition>>,
    #[prost(bytes = "vec", tag = "18")]
    history: Vec<u8>,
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
    fn write(out: &mut Writer<'_>, owner: &OwnerState, change: &NewChange<'_>) {
        let OwnerState { class, fence, expires_at, previous_buyer, note, ride: _ } = owner;
        if let Some(class) = class {
            out.head(varint(owner::CLASS), *class as u64);
        }
        out.number(varint(owner::FENCE_AGE), change.pos.packed().wrapping_sub(fence.get()));
        if let Some(at) = expires_at {
            let ms = at.as_unix_ms().wrapping_sub(change.at.as_unix_ms()).cast_signed();
            out.head(varint(owner::EXPIRES_IN_MS), (ms << 1 ^ ms >> 63).cast_unsigned());
        }
        if let Some(buyer) = previous_buyer {
            out.element(delimited(owner::PREVIOUS_BUYER), buyer.as_str().as_bytes());
        }
        if let Some(note) = note {
            out.element(delimited(owner::NOTE), note.as_str().as_bytes());
        }
    }

    fn load(&self, change: &Change, options: Option<&HoldOptions>) -> OwnerState {
        let at = |ms| Timestamp::from_unix_ms(change.at.as_unix_ms().wrapping_add_signed(ms));
        OwnerState {
            class: self.class.and_then(|class| CLASSES.get(class as usize).copied()),
            fence: Fence::new(change.pos.packed().wrapping_sub(self.fence_age)),
            expires_at: self.expires_in_ms.map(at),
            previous_buyer: self
                .previous_buyer
                .as_ref()
                .and_then(|id| id.parse().ok())
                .map(Box::new),
            note: self.note.as_ref().map(|text| Box::new(Note::new(text))),
            ride: options.and_then(HoldOptions::sold_ride).cloned().map(Box::new),
        }
    }
}

impl StoredChange {
    /// Decodes only what [`StoredChange::load`] reads. Names and definitions can be large.
    pub(crate) fn decode_briefly(mut bytes: &[u8]) -> Result<Self, DecodeError> {
        prost::decode_length_delimiter(&mut bytes)?;
        let mut change = Self::default();
        while !bytes.is_empty() {
            let (tag, kind) = decode_key(&mut bytes)?;
            let context = DecodeContext::default();
            match u64::from(tag) {
                change::VERSION..=change::NUMBERS
                | change::QUANTITY
                | change::OPTIONS
                | change::OWNER => change.merge_field(tag, kind, &mut bytes, context)?,
                _ => skip_field(kind, tag, &mut bytes, context)?,
            }
        }
        Ok(change)
    }

    /// Decodes only a change's version and position, and whether it may list one of `seats`. That
    /// allocates nothing but the scratch space `numbers`.
    pub(crate) fn skim(
        mut bytes: &[u8],
        seats: &[SeatNo],
        numbers: &mut Vec<u32>,
    ) -> Result<(u64, LogPosition, bool), DecodeError> {
        let mut version = 0;
        let mut position = 0;
        numbers.clear();
        while !bytes.is_empty() {
            let (tag, kind) = decode_key(&mut bytes)?;
            let context = DecodeContext::default();
            match u64::from(tag) {
                change::VERSION => uint64::merge(kind, &mut version, &mut bytes, context)?,
                change::POSITION => uint64::merge(kind, &mut position, &mut bytes, context)?,
                change::NUMBERS => uint32::merge_repeated(kind, numbers, &mut bytes, context)?,
                _ => skip_field(kind, tag, &mut bytes, context)?,
            }
        }
        let has_seat = seats.iter().any(|seat| numbers.contains(&seat.get()));
        Ok((version, LogPosition::from_packed(position), has_seat))
    }

    /// The first field of every change of the trip.
    pub(crate) fn prefix_of(trip: &str) -> Vec<u8> {
        Self { trip: trip.into(), ..Self::default() }.encode_to_vec()
    }

    /// The class of the hold before the change.
    pub(crate) fn class_before(&self) -> Option<Class> {
        CLASSES.get(self.before as usize).copied()
    }

    /// `None` if it cannot be decoded.
    pub(crate) fn load_history(&self) -> Option<HistorySummary> {
        match &self.history[..] {
            [] => Some(HistorySummary::default()),
            bytes => from_bytes(bytes, get_summary).ok(),
        }
    }

    pub(crate) fn load(&self) -> Option<(Change, Option<OwnerState>)> {
        let places = match self.quantity {
            0 => Places::Seats(self.numbers.iter().copied().map(SeatNo::new).collect()),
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
        let owner = self.owner.as_ref().map(|owner| owner.load(&change, self.options.as_deref()));
        Some((change, owner))
    }
}

impl ChangeDetail {
    /// Decodes these fields of a [`StoredChange`].
    pub(crate) fn load(
        before: Option<Class>,
        replaced: &[u8],
        layouts: Resolver<'_>,
    ) -> Option<Self> {
        let replaced =
            (!replaced.is_empty()).then(|| from_bytes(replaced, |it| get_replaced(it, layouts)));
        Some(Self { before, replaced: replaced.transpose().ok()?.map(Box::new) })
    }
}
