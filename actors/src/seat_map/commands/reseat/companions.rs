//! Pairs accessible and companion seats that one buyer has in separate holds or bookings.

use std::collections::BTreeMap;

use proto::ids::SeatNo;

use crate::seat_map::model::{Attributes, Layout, LayoutMatch, Record};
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

/// The records, by slot, of the pairs that cannot stay as close on seats of the same names.
pub(crate) fn separated(
    map: &SeatMap,
    slots: &[u32],
    layouts: LayoutMatch<'_>,
) -> BTreeMap<u32, Partner> {
    let LayoutMatch { old, new, .. } = layouts;
    let records = slots.iter().map(|&slot| (slot, map.registry.record(slot)));
    let records = records.filter(|(_, record)| !record.buyer.is_anonymous());
    let mut accessible = BTreeMap::new();
    for (order, (slot, record)) in records.clone().enumerate() {
        if let Some(seat) = seat_with(old, record.places.seats(), Attributes::ACCESSIBLE) {
            let key = (record.buyer.as_str(), seat, record.legs.from());
            accessible.insert(key, (Partner { accessible: slot, order }, record));
        }
    }
    let partner_if_separated = |record: &Record| {
        let own = seat_with(old, record.places.seats(), Attributes::COMPANION)?;
        let key = (record.buyer.as_str(), own, record.legs.from());
        let before = accessible.range(..key).rev().take(REACH);
        let (&(_, seat, _), &(partner, other)) = before
            .chain(accessible.range(key..).take(REACH))
            .filter(|(_, (_, other))| {
                other.buyer == record.buyer && other.legs.overlaps(record.legs)
            })
            .min_by_key(|((_, seat, _), _)| distance(old, *seat, own))?;
        let can_stay = [record, other].iter().all(|one| layouts.places(&one.places).is_some())
            && distance(new, layouts.seat(seat)?, layouts.seat(own)?) <= distance(old, seat, own);
        (!can_stay).then_some(partner)
    };
    let mut partners = BTreeMap::new();
    for (slot, record) in records {
        if seat_with(old, record.places.seats(), Attributes::ACCESSIBLE).is_none()
            && let Some(partner) = partner_if_separated(record)
        {
            partners.extend([(slot, partner), (partner.accessible, partner)]);
        }
    }
    partners
}

/// The first of `seats` that has the attribute.
pub(crate) fn seat_with(layout: &Layout, seats: &[SeatNo], kind: Attributes) -> Option<SeatNo> {
    seats.iter().copied().find(|&seat| layout.restrictions(seat).contains(kind))
}

/// The distance in places. A seat without a row is far from all others.
pub(crate) fn distance(layout: &Layout, a: SeatNo, b: SeatNo) -> u32 {
    let places = layout.place(a).zip(layout.place(b));
    places
        .map_or(u32::MAX, |(a, b)| a.row.abs_diff(b.row) * ROW_DISTANCE + a.place.abs_diff(b.place))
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
