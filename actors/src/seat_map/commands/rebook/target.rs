//! A copy of what is taken on a trip, on which places can be chosen away from its shard.

use std::sync::Arc;

use proto::ids::{HoldId, Legs, SeatNo, Timestamp, ZoneNo};

use crate::seat_map::encoding::error::DecodeError;
use crate::seat_map::encoding::open::{self, Layouts};
use crate::seat_map::encoding::wire::{from_bytes, invalid, put_message, to_bytes};
use crate::seat_map::model::limits::MAX_CHANNELS;
use crate::seat_map::model::{Channel, Layout, Open, Places, Record, TripDetails, TripPolicy};
use crate::seat_map::state::SeatMap;

/// What a plan needs to know about a trip. It has no buyers and no history.
pub struct TargetState {
    open: Arc<Open>,
    facts: Facts,
}

#[derive(PartialEq, prost::Message)]
struct Facts {
    #[prost(fixed64, tag = "1")]
    at_ms: u64,
    #[prost(uint32, tag = "2")]
    departed_stops: u32,
    #[prost(bool, tag = "3")]
    is_cancelled: bool,
    #[prost(message, required, tag = "4")]
    policy: TripPolicy,
    #[prost(message, required, tag = "5")]
    details: TripDetails,
    #[prost(message, repeated, tag = "6")]
    channels: Vec<Channel>,
    #[prost(message, repeated, tag = "7")]
    taken: Vec<Taken>,
    #[prost(bytes = "vec", tag = "8")]
    opened_by: Vec<u8>,
}

/// The places of one hold, booking or block.
#[derive(PartialEq, prost::Message)]
struct Taken {
    #[prost(uint32, tag = "1")]
    from: u32,
    #[prost(uint32, tag = "2")]
    to: u32,
    #[prost(uint32, repeated, tag = "3")]
    seats: Vec<u32>,
    /// This and `count` are set for general admission.
    #[prost(uint32, tag = "4")]
    zone: u32,
    #[prost(uint32, tag = "5")]
    count: u32,
    #[prost(string, tag = "6")]
    channel: String,
    /// For a hold of a rebooking that is not confirmed: its id, and the trip that it moves from.
    #[prost(bytes = "vec", tag = "7")]
    hold: Vec<u8>,
    #[prost(string, tag = "8")]
    source: String,
}

/// A trip that passengers can move to.
#[derive(Clone)]
pub struct Target {
    /// It has no records. Places are taken by [`SeatMap::reserve`].
    pub(super) map: SeatMap,
    pub(super) at: Timestamp,
    pub(super) departed_stops: u16,
    /// The holds that an earlier rebooking of the same trip has left unconfirmed. Their places
    /// count as free.
    pub unfinished: Vec<HoldId>,
}

impl TargetState {
    /// Visits each live record once.
    pub fn of(map: &SeatMap, at: Timestamp) -> Self {
        let at = at.max(map.clock);
        let records = map.registry.seated_records().map(|(_, record)| record);
        let facts = Facts {
            at_ms: at.as_unix_ms(),
            departed_stops: map.departed_stops(at).into(),
            is_cancelled: map.cancelled,
            policy: map.policy,
            details: TripDetails::clone(&map.trip_details),
            channels: map.channel_specs(),
            taken: records.filter(|record| !record.is_due(at)).map(Taken::of).collect(),
            opened_by: map.opened_by.as_bytes().to_vec(),
        };
        Self { open: Arc::clone(&map.open), facts }
    }

    /// Includes the layout, unless the reader has one with its digest. That of a large hall takes
    /// long to decode.
    pub fn encode(&self, known_digest: &[u8]) -> Vec<u8> {
        let is_known = self.open.layout.digest().0 == known_digest;
        to_bytes(|out| {
            open::put(out, &self.open, if is_known { Layouts::ByDigest } else { Layouts::Inline });
            put_message(out, &self.facts);
        })
    }
}

impl Taken {
    fn of(record: &Record) -> Self {
        let (zone, count) = record.places.standing().unwrap_or((ZoneNo::new(0), 0));
        let mut taken = Self {
            from: record.legs.from().into(),
            to: record.legs.to().into(),
            seats: record.places.seats().iter().map(|seat| seat.get()).collect(),
            zone: zone.index() as u32,
            count,
            channel: record.channel().to_owned(),
            ..Self::default()
        };
        if let Some(exchange) = record.exchange()
            && exchange.is_rebooking
            && exchange.is_unconfirmed_part()
            && let Some(old) = exchange.replaces.first()
        {
            taken.hold = record.booking().as_bytes().to_vec();
            taken.source.clone_from(&old.trip);
        }
        taken
    }

    /// `None` unless the trip has these places, and they are free.
    fn free_places(&self, map: &SeatMap) -> Option<(Places, Legs)> {
        let layout = map.layout();
        let legs = Legs::new(self.from.try_into().ok()?, self.to.try_into().ok()?).ok()?;
        if legs.to() > map.terms.leg_count {
            return None;
        }
        if self.seats.is_empty() {
            let zone = ZoneNo::new(self.zone.try_into().ok()?);
            layout.zone(zone)?;
            let free = layout.capacity(zone) - map.counters.most_taken(zone, legs);
            let fits = !layout.is_numbered(zone) && self.count <= free;
            return fits.then_some((Places::Quantity { zone, count: self.count }, legs));
        }
        let seats = Vec::from_iter(self.seats.iter().copied().map(SeatNo::new));
        let is_free =
            |&seat: &SeatNo| layout.seat(seat).is_some() && map.occupancy.is_free(seat, legs);
        let are_free = seats.is_sorted_by(|a, b| a < b) && seats.iter().all(is_free);
        are_free.then(|| (Places::Seats(seats.into()), legs))
    }
}

impl Target {
    /// Reads an encoded [`TargetState`], for the passengers of the trip `source`.
    pub fn decode(
        bytes: &[u8],
        source: &str,
        known: Option<&Arc<Layout>>,
    ) -> Result<Self, DecodeError> {
        let (open, facts) = from_bytes(bytes, |reader| {
            Ok((open::get(reader, &|_| known.cloned())?, reader.message::<Facts>()?))
        })?;
        let is_valid = open.check().is_ok() && facts.channels.len() <= MAX_CHANNELS;
        let opened_by = HoldId::from_slice(&facts.opened_by).ok();
        let (true, Some(opened_by)) = (is_valid, opened_by) else { return invalid("trip") };
        let departed_stops = facts.departed_stops.try_into().or(invalid("number of stops"))?;
        let mut map = SeatMap::empty(Arc::new(open), opened_by.into());
        map.cancelled = facts.is_cancelled;
        map.policy = facts.policy;
        map.trip_details = facts.details.into();
        map.set_channels(facts.channels);
        let mut unfinished = Vec::new();
        for taken in &facts.taken {
            if taken.source == source {
                unfinished.push(HoldId::from_slice(&taken.hold).or(invalid("id"))?);
                continue;
            }
            let Some((places, legs)) = taken.free_places(&map) else { return invalid("place") };
            map.reserve(&taken.channel, &places, legs);
        }
        let at = Timestamp::from_unix_ms(facts.at_ms);
        Ok(Self { map, at, departed_stops, unfinished })
    }

    /// Whether the trip was cancelled.
    pub fn is_cancelled(&self) -> bool {
        self.map.cancelled
    }
}
