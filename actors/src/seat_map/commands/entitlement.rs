//! Rules for accessible, companion and women-only seats.

use proto::ids::{BuyerId, HoldId, Legs, SeatNo};

use super::grant::GrantRequest;
use crate::seat_map::model::{Attributes, Layout, Record, Refusal, RejectionCode};
use crate::seat_map::state::SeatMap;

/// The party that is to occupy some seats.
#[derive(Clone, Copy)]
pub(super) struct Party<'a> {
    pub(super) buyer: &'a BuyerId,
    pub(super) entitlements: u32,
    pub(super) legs: Legs,
    /// The hold whose seats are being replaced.
    pub(super) hold: Option<HoldId>,
}

impl<'a> From<&GrantRequest<'a>> for Party<'a> {
    fn from(request: &GrantRequest<'a>) -> Self {
        Self {
            buyer: request.buyer,
            entitlements: request.options.entitlements,
            legs: request.legs,
            hold: None,
        }
    }
}

/// Checks that an existing hold may have `seats` in place of its own.
pub(super) fn check_record(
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
        Party { buyer: &record.buyer, entitlements, legs: record.legs, hold: Some(record.id) },
        seats,
    )
}

#[inline]
pub(super) fn check(map: &SeatMap, party: Party<'_>, seats: &[SeatNo]) -> Result<(), Refusal> {
    if map.policy.entitlements == 0 && !map.policy.companion_needs_accessible {
        return Ok(());
    }
    for &seat in seats {
        let spec = &map.terms.layout.seats()[seat.index()];
        let missing = spec.attributes.shared_with(missing(map, party));
        let needs = if missing.contains(Attributes::ACCESSIBLE) {
            "the accessible entitlement"
        } else if missing.contains(Attributes::COMPANION) {
            "the companion entitlement"
        } else if missing.contains(Attributes::WOMEN_ONLY) {
            "the women_only entitlement"
        } else if is_lone_companion(map, party, seat, seats) {
            "its accessible seat, in the same hold or for the same buyer"
        } else {
            continue;
        };
        return Err(RejectionCode::NotEntitled.because(format!("seat {} needs {needs}", spec.name)));
    }
    Ok(())
}

/// The entitlements that the trip demands and the party lacks.
pub(super) fn missing(map: &SeatMap, party: Party<'_>) -> Attributes {
    Attributes::from_bits(map.policy.entitlements & !party.entitlements)
}

/// Whether `seat` needs an accessible seat that is neither among `seats` nor owned by the buyer.
pub(super) fn is_lone_companion(
    map: &SeatMap,
    party: Party<'_>,
    seat: SeatNo,
    seats: &[SeatNo],
) -> bool {
    let layout = &map.terms.layout;
    if !map.policy.companion_needs_accessible
        || !layout.seats()[seat.index()].attributes.contains(Attributes::COMPANION)
    {
        return false;
    }
    let is_buyers = |record: &Record| {
        record.buyer == *party.buyer
            && !party.buyer.is_anonymous()
            && Some(record.id) != party.hold
            && record.legs.from() <= party.legs.from()
            && party.legs.to() <= record.legs.to()
    };
    !accessible_seats(layout, seat).into_iter().any(|other| {
        seats.contains(&other)
            || map
                .occupancy
                .claims_on(other)
                .any(|claim| is_buyers(map.registry.record(claim.owner)))
    })
}

/// The nearest accessible seats in the same or a neighbouring row, or else all of the layout.
fn accessible_seats(layout: &Layout, companion: SeatNo) -> Vec<SeatNo> {
    let is_accessible =
        |seat: &SeatNo| layout.seats()[seat.index()].attributes.contains(Attributes::ACCESSIBLE);
    if let Some(own) = layout.place(companion) {
        let rows = layout
            .rows()
            .iter()
            .take(own.row as usize + 2)
            .skip(own.row.saturating_sub(1) as usize);
        let near = rows.flatten().flatten().copied().filter(is_accessible);
        let distance = |seat| {
            layout.place(seat).map(|at| (at.row.abs_diff(own.row), at.place.abs_diff(own.place)))
        };
        if let Some(least) = near.clone().map(distance).min() {
            return near.filter(|&seat| distance(seat) == least).collect();
        }
    }
    layout.accessible_seats().to_vec()
}
