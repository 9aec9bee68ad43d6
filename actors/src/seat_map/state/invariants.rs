//! Seat map invariants. Tests check them after every step and chaos runs at the end; replicas can
//! check them online.

use std::borrow::Cow;
use std::fmt;

use proto::ids::{HoldId, Legs, SeatNo, ZoneNo};

use super::counters::Counters;
use super::idempotency::Entry;
use super::map::SeatMap;
use super::occupancy::Claim;
use super::registry::Known;
use super::terms::Terms;
use crate::seat_map::encoding::finished::Finished;
use crate::seat_map::model::limits::MAX_REMEMBERED;
use crate::seat_map::model::{Places, Record, ZoneKind};

/// A violated invariant, which indicates a bug.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Violation {
    /// Two owners have a seat on the same leg.
    DoubleOwner {
        /// The seat.
        seat: SeatNo,
        /// The legs of the second owner.
        legs: Legs,
        /// The second owner.
        hold: HoldId,
    },
    /// A seat's bits are not the union of its holds, bookings and blocks.
    Bits {
        /// The seat.
        seat: SeatNo,
    },
    /// A seat's list of claims is not the list of its owners in order of legs.
    Claims {
        /// The seat.
        seat: SeatNo,
    },
    /// A zone's counters are not the sum of its holds, bookings and blocks.
    Counters,
    /// More places are taken on a leg than the zone has.
    Oversold {
        /// The zone.
        zone: ZoneNo,
        /// The leg.
        leg: u16,
    },
    /// The deadline index does not hold exactly the live holds.
    Deadlines,
    /// A buyer's counter is not the sum of the buyer's live holds and bookings.
    Buyers,
    /// The id index or the index of displaced bookings does not match the records, the idempotency
    /// log and the waitlist.
    Ids,
    /// The idempotency log is inconsistent or exceeds its limit.
    Memory,
    /// A record is inconsistent.
    Record {
        /// The record.
        hold: HoldId,
    },
    /// The journal does not match the trip version.
    Changes,
    /// The cached sale terms do not match the trip.
    Terms,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::DoubleOwner { seat, legs, hold } => {
                write!(f, "seat {seat} on {legs} belongs to {hold} and another owner")
            }
            Self::Bits { seat } => write!(f, "occupancy of seat {seat} does not match its owners"),
            Self::Claims { seat } => write!(f, "claims on seat {seat} do not match its owners"),
            Self::Counters => f.write_str("counters are not the sum of holds, bookings and blocks"),
            Self::Oversold { zone, leg } => write!(f, "zone {zone} is oversold on leg {leg}"),
            Self::Deadlines => f.write_str("the deadline index does not match the live holds"),
            Self::Buyers => f.write_str("a buyer's counter is not the sum of the buyer's places"),
            Self::Ids => f.write_str("the id index does not match the stored records"),
            Self::Memory => f.write_str("the idempotency log is inconsistent or too large"),
            Self::Record { hold } => write!(f, "the record of {hold} is inconsistent"),
            Self::Changes => f.write_str("the journal does not match the trip version"),
            Self::Terms => f.write_str("the cached sale terms do not match the trip"),
        }
    }
}

impl std::error::Error for Violation {}

/// Checks all invariants. Costs about as much as rebuilding the state.
pub fn check(map: &SeatMap) -> Result<(), Violation> {
    check_records(map)?;
    check_seats(map)?;
    check_counters(map)?;
    check_deadlines(map)?;
    check_buyers(map)?;
    check_ids(map)?;
    check_idempotency(map)?;
    check_changes(map)?;
    if map.terms == Terms::of(&map.open) { Ok(()) } else { Err(Violation::Terms) }
}

fn check_records(map: &SeatMap) -> Result<(), Violation> {
    let finished = map.registry.idempotency().iter().filter_map(|(_, entry)| match entry.read() {
        Finished::Record(record) => Some((false, Cow::Owned(record))),
        Finished::Command { .. } => None,
    });
    let live = map.registry.records().map(|(_, record)| (true, Cow::Borrowed(record)));
    for (live, record) in live.chain(finished) {
        let ascending = record.places.seats().is_sorted_by(|a, b| a < b);
        let in_trip = record.legs.to() <= map.definition_of(&record).leg_count()
            && (!live || map.has_ride_of(&record));
        if live != record.state.class().is_some()
            || !ascending
            || !in_trip
            || record.places.count() == 0
            || live && record.is_unswept(map.clock)
            || record.fence.get() > map.position.packed()
            || live && !is_in_step_with_segments(map, &record)
        {
            return Err(Violation::Record { hold: record.id });
        }
    }
    Ok(())
}

/// Whether all segments of a split booking are live, alike and in order. Without a stored ride they
/// must also be consecutive.
pub(in crate::seat_map) fn is_in_step_with_segments(map: &SeatMap, record: &Record) -> bool {
    let Some(split) = record.split() else { return true };
    // The first segment checks all others.
    if split.index > 0 {
        let first = map.registry.live_slot(split.booking()).map(|slot| map.registry.record(slot));
        let count = first.and_then(Record::split).map(|first| first.count);
        return count == Some(split.count);
    }
    let segments = split.ids().map(|id| Some(map.registry.record(map.registry.live_slot(id)?)));
    let Some(segments) = segments.collect::<Option<Vec<_>>>() else { return false };
    map.has_splits
        && segments.is_sorted_by(|a, b| {
            let is_in_order = match a.sold_ride() {
                // Its segments fill the gaps between the places that it shares.
                _ if a.is_detached() => b.is_detached() && !b.is_unseated(),
                Some(_) => a.legs.from() <= b.legs.from() && !a.is_unseated() && !b.is_unseated(),
                None => map.legs_of(a).to() == map.legs_of(b).from(),
            };
            (a.state, a.deadline, &a.buyer) == (b.state, b.deadline, &b.buyer)
                && a.sold_ride() == b.sold_ride()
                && is_in_order
        })
}

fn check_seats(map: &SeatMap) -> Result<(), Violation> {
    let mut owned = Vec::new();
    for (owner, record) in map.registry.seated_records() {
        let claim = Claim { owner, legs: record.legs };
        owned.extend(record.places.seats().iter().map(|&seat| (seat, claim)));
    }
    owned.sort_unstable_by_key(|(seat, claim)| (*seat, claim.legs.from()));
    let mut by_seat = owned.chunk_by(|a, b| a.0 == b.0).peekable();
    for seat in (0..).map(SeatNo::new).take(map.open.layout.seats().len()) {
        let own = by_seat.next_if(|own| own[0].0 == seat).unwrap_or_default();
        let claims = own.iter().map(|(_, claim)| *claim);
        let mut pairs = claims.clone().zip(claims.clone().skip(1));
        if let Some((_, Claim { owner, legs })) = pairs.find(|(a, b)| a.legs.overlaps(b.legs)) {
            return Err(Violation::DoubleOwner { seat, legs, hold: map.registry.record(owner).id });
        }
        if !map.occupancy.claims_on(seat).eq(claims) {
            return Err(Violation::Claims { seat });
        }
        if !map.occupancy.bits_match_claims(seat) {
            return Err(Violation::Bits { seat });
        }
    }
    by_seat.next().map_or(Ok(()), |unknown| Err(Violation::Claims { seat: unknown[0].0 }))
}

fn check_counters(map: &SeatMap) -> Result<(), Violation> {
    let layout = &map.open.layout;
    let leg_count = map.open.leg_count();
    let mut counters = Counters::new(layout.zones().len(), leg_count);
    for (_, record) in map.registry.seated_records() {
        let Some(class) = record.state.class() else { continue };
        match &record.places {
            Places::Seats(seats) => {
                for seat in seats {
                    counters.add(layout.seats()[seat.index()].zone, record.legs, class, 1);
                }
            }
            Places::Quantity { zone, count } => counters.add(*zone, record.legs, class, *count),
        }
    }
    if counters.cells() != map.counters.cells()
        || !map.channels_match_records()
        || !map.classes_match_records()
    {
        return Err(Violation::Counters);
    }
    for (zone, spec) in (0..).map(ZoneNo::new).zip(layout.zones()) {
        let capacity = match spec.kind {
            ZoneKind::Numbered => layout.capacity(zone),
            ZoneKind::GeneralAdmission { capacity } => capacity,
        };
        let taken = |leg: &u16| counters.on_leg(zone, *leg).iter().sum::<u32>();
        if let Some(leg) = (0..leg_count).find(|leg| taken(leg) > capacity) {
            return Err(Violation::Oversold { zone, leg });
        }
    }
    Ok(())
}

fn check_deadlines(map: &SeatMap) -> Result<(), Violation> {
    let expected = |(slot, record): (u32, &Record)| map.deadlines.get(slot) == record.timer();
    let timers = map.registry.records().filter_map(|(_, record)| record.timer()).count();
    let sound = map.deadlines.is_consistent()
        && timers == map.deadlines.len()
        && map.registry.records().all(expected);
    if sound { Ok(()) } else { Err(Violation::Deadlines) }
}

fn check_buyers(map: &SeatMap) -> Result<(), Violation> {
    let mut expected = std::collections::BTreeMap::new();
    for (_, record) in map.registry.records().filter(|(_, record)| map.counts(record)) {
        *expected.entry(&record.buyer).or_insert(0) += record.places.count();
    }
    let right = expected.iter().all(|(buyer, count)| map.buyers.count(buyer) == *count);
    if right && expected.len() == map.buyers.len() { Ok(()) } else { Err(Violation::Buyers) }
}

fn check_ids(map: &SeatMap) -> Result<(), Violation> {
    let registry = &map.registry;
    let live = |(slot, record): (u32, &Record)| {
        registry.find(record.id.into(), map.clock) == Some(Known::Live(slot))
    };
    let finished = |(place, entry): (_, Entry<'_>)| registry.resolves_to(entry.id(), place);
    let sound = registry.id_count() == registry.record_count() + registry.idempotency().len()
        && registry.records().all(live)
        && registry.listings_match_records()
        && registry.idempotency().iter().all(finished)
        && map.is_waitlist_consistent()
        && map.is_displaced_index_consistent();
    if sound { Ok(()) } else { Err(Violation::Ids) }
}

fn check_idempotency(map: &SeatMap) -> Result<(), Violation> {
    let idempotency = map.registry.idempotency();
    let ends = || idempotency.iter().map(|(_, entry)| entry.at());
    let sound = ends().is_sorted()
        && idempotency.since() == ends().next()
        && ends().all(|at| at <= map.clock)
        && idempotency.len() <= MAX_REMEMBERED
        && idempotency.is_consistent();
    if sound { Ok(()) } else { Err(Violation::Memory) }
}

fn check_changes(map: &SeatMap) -> Result<(), Violation> {
    let expected = (1..=map.version).rev();
    let sound = map.changes().zip(expected).all(|(change, version)| change.version == version);
    if sound { Ok(()) } else { Err(Violation::Changes) }
}
