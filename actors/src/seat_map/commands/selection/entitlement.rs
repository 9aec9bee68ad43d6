//! Rules for accessible, companion and women-only seats.

use std::cell::OnceCell;

use proto::ids::{BuyerRef, HoldId, Legs, SeatNo};
use smallvec::SmallVec;

use crate::seat_map::model::{Attributes, Layout, Record, Refusal, stored_wording};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::steps::step;

/// The party that is to occupy some seats.
#[derive(Clone, Copy)]
pub(crate) struct Party<'a> {
    pub(crate) buyer: BuyerRef<'a>,
    pub(crate) entitlements: u32,
    pub(crate) legs: Legs,
    /// The hold whose seats are being replaced.
    pub(crate) hold: Option<HoldId>,
}

/// Checks that an existing hold may have `seats` in place of its own.
pub(crate) fn check_record(
    map: &SeatMap,
    record: &Record,
    seats: &[SeatNo],
) -> Result<(), Refusal> {
    // The hold may predate the rule, so its current seats count as stated.
    let own = record
        .places
        .seats()
        .iter()
        .map(|seat| map.terms.layout.seats()[seat.index()].attributes.bits());
    let entitlements = own
        .fold(record.options().map_or(0, |options| options.entitlements), |all, bits| all | bits);
    check(
        map,
        Party {
            buyer: record.buyer.borrowed(),
            entitlements,
            legs: record.legs,
            hold: Some(record.id),
        },
        seats,
    )
}

#[inline]
pub(crate) fn check(map: &SeatMap, party: Party<'_>, seats: &[SeatNo]) -> Result<(), Refusal> {
    if map.policy.entitlements == 0 && !map.policy.companion_needs_accessible {
        return Ok(());
    }
    let companions = Companions::new(map, party, seats);
    for &seat in seats {
        let spec = &map.terms.layout.seats()[seat.index()];
        let missing = spec.attributes.shared_with(missing(map, party.entitlements));
        if !missing.shared_with(Attributes::KEPT).is_empty() {
            return Err(stored_wording::not_entitled(&spec.name, missing));
        }
        if companions.is_alone(seat) {
            return Err(stored_wording::companion_alone(&spec.name));
        }
    }
    Ok(())
}

/// The entitlements that the trip demands and the party lacks.
pub(crate) fn missing(map: &SeatMap, entitlements: u32) -> Attributes {
    Attributes::from_bits(map.policy.entitlements & !entitlements)
}

/// The kinds of restricted seat to which a party says that it is entitled.
pub(crate) fn stated(entitlements: u32) -> Attributes {
    Attributes::from_bits(entitlements).shared_with(Attributes::KEPT)
}

/// Those of the ascending `seats` that the companion rule lets a party have all at once.
pub(crate) fn without_lone_companions(
    map: &SeatMap,
    party: Party<'_>,
    seats: &[SeatNo],
) -> Vec<SeatNo> {
    let companions = Companions::new(map, party, seats);
    seats.iter().copied().filter(|&seat| !companions.is_alone(seat)).collect()
}

/// The companion rule for a party that is to occupy `seats`, which are ascending.
pub(crate) struct Companions<'a> {
    map: &'a SeatMap,
    party: Party<'a>,
    seats: &'a [SeatNo],
    /// Whether the party has any accessible seat of the layout.
    has_any: OnceCell<bool>,
}

impl<'a> Companions<'a> {
    pub(crate) fn new(map: &'a SeatMap, party: Party<'a>, seats: &'a [SeatNo]) -> Self {
        Self { map, party, seats, has_any: OnceCell::new() }
    }

    /// Whether `seat` needs an accessible seat that the party does not have. If none is near, any
    /// accessible seat will do.
    pub(crate) fn is_alone(&self, seat: SeatNo) -> bool {
        let layout = self.map.layout();
        if !self.map.policy.companion_needs_accessible
            || !layout.seats()[seat.index()].attributes.contains(Attributes::COMPANION)
        {
            return false;
        }
        match &nearest_accessible(layout, seat)[..] {
            [] => !self.has_any.get_or_init(|| self.has_one_of(layout.accessible_seats())),
            nearest => !self.has_one_of(nearest),
        }
    }

    fn has_one_of(&self, accessible: &[SeatNo]) -> bool {
        let Self { map, party, seats, .. } = self;
        let is_buyers = |record: &Record| {
            record.buyer.borrowed() == party.buyer
                && Some(record.id) != party.hold
                && record.legs.from() <= party.legs.from()
                && party.legs.to() <= record.legs.to()
        };
        // The party of an enquiry is anonymous, so no record is read for it.
        let has_already = |seat| !party.buyer.is_anonymous() && owners(map, seat).any(is_buyers);
        accessible.iter().any(|&seat| seats.binary_search(&seat).is_ok() || has_already(seat))
    }
}

pub(crate) fn owners(map: &SeatMap, seat: SeatNo) -> impl Iterator<Item = &Record> {
    step();
    map.occupancy.claims_on(seat).map(|claim| map.registry.record(claim.owner))
}

/// The nearest accessible seats in the same or a neighbouring row.
fn nearest_accessible(layout: &Layout, companion: SeatNo) -> SmallVec<SeatNo, 6> {
    let all = layout.accessible_seats();
    let mut near = SmallVec::new();
    let Some(own) = layout.place(companion) else { return near };
    let place = |seat: SeatNo| layout.place(seat).map(|at| (at.row, at.place));
    for row in own.row.saturating_sub(1)..=own.row + 1 {
        let next = all.partition_point(|&seat| place(seat) < Some((row, own.place)));
        let either_side = all[next.saturating_sub(1)..].iter().take(2).copied();
        near.extend(either_side.filter(|&seat| place(seat).is_some_and(|at| at.0 == row)));
    }
    let distance = |seat| place(seat).map(|at| (at.0.abs_diff(own.row), at.1.abs_diff(own.place)));
    let least = near.iter().filter_map(|&seat| distance(seat)).min();
    near.retain(|seat| distance(*seat) == least);
    near
}
