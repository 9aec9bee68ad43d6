//! Decides who loses their places if a new definition has too little room.
//!
//! Reseating is attempted up to four times. A later attempt wins only if it loses less.
//!
//! 1. All records are placed together, so that everybody who can stay does.
//! 2. If a booking or payment has no place, bookings are placed first, then payments, then holds
//!    and blocks.
//! 3. If any record still has no place, both attempts are repeated without regard to tables and
//!    compartments.
//!
//! # Example
//! Ann holds 1A, Bob has booked 2A, and the new vehicle has only 1A. In the first attempt Ann stays
//! and Bob has no seat. The second gives 1A to Bob and ends Ann's hold, so it wins.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::companions;
use super::occupants::Occupants;
use super::placement::Placed;
use super::planner::{Planner, Task};
use crate::seat_map::model::{HoldState, LayoutMatch, Open, Refusal, TripPolicy, gate};
use crate::seat_map::state::SeatMap;

/// Who comes first when there is too little room.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Tier {
    Booking,
    /// A hold whose payment has begun, from cluster version 4 on.
    Payment,
    /// Any other hold, or a block.
    Other,
}

impl Tier {
    fn of(map: &SeatMap, slot: u32) -> Self {
        match map.registry.record(slot).state {
            HoldState::Sold => Self::Booking,
            HoldState::Paying if map.has(gate::RESEAT_BY_NEEDS) => Self::Payment,
            _ => Self::Other,
        }
    }
}

/// The records without a place. Compared field by field, so one booking outweighs all holds.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Losses {
    bookings: usize,
    payments: usize,
    others: usize,
}

impl Losses {
    const NONE: Self = Self { bookings: 0, payments: 0, others: 0 };

    fn of(map: &SeatMap, placed: &[Placed]) -> Self {
        let mut losses = Self::NONE;
        for (slot, _) in placed.iter().filter(|(_, to)| to.is_err()) {
            match Tier::of(map, *slot) {
                Tier::Booking => losses.bookings += 1,
                Tier::Payment => losses.payments += 1,
                Tier::Other => losses.others += 1,
            }
        }
        losses
    }

    /// Only the bookings and payments.
    fn paid(self) -> Self {
        Self { others: 0, ..self }
    }
}

/// Places every live record.
pub(crate) fn place_all(
    old: &SeatMap,
    open: &Arc<Open>,
    policy: TripPolicy,
    stops: &[Option<u16>],
    layouts: LayoutMatch<'_>,
) -> Result<Vec<Placed>, Refusal> {
    // The sort is stable, so older records come first within a tier.
    let mut slots = old.live_slots();
    slots.sort_by_cached_key(|&slot| Tier::of(old, slot));

    let may_separate_pairs = old.has(gate::RESEAT_BY_NEEDS) && layouts.old != layouts.new;
    let partners = if may_separate_pairs {
        companions::separated(old, &slots, layouts)
    } else {
        BTreeMap::new()
    };
    let task = Task { old, open, policy, stops, layouts, partners: &partners };

    let regards_units = old.has(gate::RESEAT_UNITS) && open.layout.has_units();
    if !regards_units {
        return protect_paid(task, &slots, None);
    }
    let with_units = protect_paid(task, &slots, Some(&Occupants::of(old)))?;
    let losses = Losses::of(old, &with_units);
    // No record ends for the sake of a unit.
    if losses != Losses::NONE
        && let Ok(without_units) = protect_paid(task, &slots, None)
        && Losses::of(old, &without_units) < losses
    {
        return Ok(without_units);
    }
    Ok(with_units)
}

/// Places all records together, or tier by tier if that saves a booking or payment.
fn protect_paid(
    task: Task<'_>,
    slots: &[u32],
    occupants: Option<&Occupants<'_>>,
) -> Result<Vec<Placed>, Refusal> {
    let old = task.old;
    let together = attempt(task, &[slots], occupants)?;
    let paid_losses = Losses::of(old, &together).paid();
    let tiers = Vec::from_iter(slots.chunk_by(|&a, &b| Tier::of(old, a) == Tier::of(old, b)));
    // With a single tier, the second attempt would equal the first.
    if paid_losses == Losses::NONE || tiers.len() == 1 {
        return Ok(together);
    }
    // This can take seats from holds that could stay, so it must save something that is paid.
    let by_tier = attempt(task, &tiers, occupants)?;
    let saves_paid = Losses::of(old, &by_tier).paid() < paid_losses;
    Ok(if saves_paid { by_tier } else { together })
}

/// Each tier gets what the earlier ones have left.
fn attempt(
    task: Task<'_>,
    tiers: &[&[u32]],
    occupants: Option<&Occupants<'_>>,
) -> Result<Vec<Placed>, Refusal> {
    let mut planner = Planner::new(task, occupants);
    for slots in tiers {
        planner.place(slots)?;
    }
    Ok(planner.finish())
}
