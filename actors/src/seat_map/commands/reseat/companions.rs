//! Decides which accessible and companion seats move together, although their buyer has them in
//! separate holds or bookings.
//!
//! 1. A record with a companion seat and no accessible one is paired with the nearest accessible
//!    seat that its buyer has on any of its legs.
//! 2. The pair stays if the new layout has all seats of both records, and the two are no further
//!    apart than before. Otherwise it is separated, and the planner reseats both.
//!
//! # Example
//! Ann has booked the accessible seat 1A, and later the companion seat 1B. The new coach has its
//! accessible seat at 5A. Both bookings move, even if 1B is still a companion seat.

use std::collections::BTreeMap;

use proto::ids::SeatNo;

use crate::seat_map::matching::LayoutMatch;
use crate::seat_map::model::{Attributes, Layout, Record};
use crate::seat_map::state::SeatMap;

/// The distance between rows, in places: more than that across an aisle.
pub(crate) const ROW_DISTANCE: u32 = 3;

/// Accessible seats of the buyer that are compared on each side of a companion seat.
const REACH: usize = 8;

/// A record that has to move together with another.
#[derive(Clone, Copy)]
pub(crate) struct Partner {
    /// The slot of the record with the accessible seat, which may be this one.
    pub(crate) accessible: u32,
    /// Orders the pairs. Unlike a slot, it is the same on every replica.
    pub(crate) order: usize,
}

/// The first accessible seat of each record, by its buyer, that seat and its boarding stop.
type AccessibleSeats<'a> = BTreeMap<(&'a str, SeatNo, u16), (Partner, &'a Record)>;

/// The records, by slot, of the pairs that cannot stay as close on seats of the same names.
pub(crate) fn separated(
    map: &SeatMap,
    slots: &[u32],
    layouts: LayoutMatch<'_>,
) -> BTreeMap<u32, Partner> {
    let old = layouts.old;
    let records = slots.iter().map(|&slot| (slot, map.registry.record(slot)));
    let records = records.filter(|(_, record)| !record.is_unseated());
    // Nothing says that two anonymous records belong to one buyer.
    let records = records.filter(|(_, record)| !record.buyer.is_anonymous());

    let mut accessible = AccessibleSeats::new();
    for (order, (slot, record)) in records.clone().enumerate() {
        if let Some(seat) = seat_with(old, record.places.seats(), Attributes::ACCESSIBLE) {
            let key = (record.buyer.as_str(), seat, record.legs.from());
            accessible.insert(key, (Partner { accessible: slot, order }, record));
        }
    }

    let mut partners = BTreeMap::new();
    for (slot, record) in records {
        // A record with both kinds of seat is kept together as one party.
        let has_own_accessible_seat =
            seat_with(old, record.places.seats(), Attributes::ACCESSIBLE).is_some();
        if !has_own_accessible_seat
            && let Some(partner) = separated_partner(&accessible, record, layouts)
        {
            partners.insert(slot, partner);
            partners.insert(partner.accessible, partner);
        }
    }
    partners
}

/// The partner of a record with a companion seat, unless both can stay.
fn separated_partner<'a>(
    accessible: &AccessibleSeats<'a>,
    record: &'a Record,
    layouts: LayoutMatch<'_>,
) -> Option<Partner> {
    let LayoutMatch { old, new, .. } = layouts;
    let companion = seat_with(old, record.places.seats(), Attributes::COMPANION)?;
    // An agency can have any number of seats, so only those with close numbers are compared.
    let key = (record.buyer.as_str(), companion, record.legs.from());
    let before = accessible.range(..key).rev().take(REACH);
    let after = accessible.range(key..).take(REACH);
    let travels_along =
        |other: &Record| other.buyer == record.buyer && other.legs.overlaps(record.legs);
    let (&(_, seat, _), &(partner, other)) = before
        .chain(after)
        .filter(|(_, (_, other))| travels_along(other))
        .min_by_key(|((_, seat, _), _)| distance(old, *seat, companion))?;

    let has_all_seats = |record: &Record| layouts.places(&record.places).is_some();
    if !has_all_seats(record) || !has_all_seats(other) {
        return Some(partner);
    }
    let new_distance = distance(new, layouts.seat(seat)?, layouts.seat(companion)?);
    let is_further_apart = new_distance > distance(old, seat, companion);
    if is_further_apart { Some(partner) } else { None }
}

/// Whether `seats` include an accessible and a companion seat.
pub(crate) fn has_both_kinds(layout: &Layout, seats: &[SeatNo]) -> bool {
    seat_with(layout, seats, Attributes::ACCESSIBLE).is_some()
        && seat_with(layout, seats, Attributes::COMPANION).is_some()
}

/// The first of `seats` that has the attribute.
pub(crate) fn seat_with(layout: &Layout, seats: &[SeatNo], kind: Attributes) -> Option<SeatNo> {
    seats.iter().copied().find(|&seat| layout.restrictions(seat).contains(kind))
}

/// The distance in places. A seat without a row is far from all others.
pub(crate) fn distance(layout: &Layout, a: SeatNo, b: SeatNo) -> u32 {
    let (Some(a), Some(b)) = (layout.place(a), layout.place(b)) else { return u32::MAX };
    a.row.abs_diff(b.row) * ROW_DISTANCE + a.place.abs_diff(b.place)
}

/// The other seats within `reach`, which is at most [`ROW_DISTANCE`].
pub(crate) fn around(layout: &Layout, seat: SeatNo, reach: u32) -> impl Iterator<Item = SeatNo> {
    let places = layout.place(seat).into_iter().flat_map(move |at| {
        let places = at.place.saturating_sub(reach)..=at.place + reach;
        let in_row = places.map(move |place| (at.row, place));
        in_row.chain([(at.row.saturating_sub(1), at.place), (at.row + 1, at.place)])
    });
    places
        .filter_map(move |(row, place)| *layout.rows().get(row as usize)?.get(place as usize)?)
        .filter(move |&other| (1..=reach).contains(&distance(layout, seat, other)))
}
