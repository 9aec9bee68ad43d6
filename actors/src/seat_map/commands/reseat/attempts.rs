//! Decides who loses their places if a new definition has too little room, before cluster
//! version 8. `with_rides.rs` has the present rule.
//!
//! Reseating is attempted up to six times. A later attempt wins only if it loses less.
//!
//! 1. All records are placed together, so that everybody who can stay does.
//! 2. If a booking or payment has no place, the bookings of those on board are placed first. Other
//!    bookings follow, then payments, then holds and blocks.
//! 3. If a party on board still has no place, the split bookings on board give up their seat
//!    changes, because each can keep several seats from others.
//! 4. If any record still has no place, these attempts are repeated without regard to tables and
//!    compartments.
//!
//! In each attempt, the records whose legs are over come last (`past.rs`).
//!
//! # Example
//! Ann holds 1A, Bob has booked 2A, and the new vehicle has only 1A. In the first attempt Ann stays
//! and Bob has no seat. The second gives 1A to Bob and ends Ann's hold, so it wins.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::companions;
use super::journey::Journey;
use super::occupants::Occupants;
use super::placement::Placed;
use super::planner::{Planner, Task};
use crate::seat_map::matching::LayoutMatch;
use crate::seat_map::model::{HoldState, Open, Refusal, TripPolicy, gate};
use crate::seat_map::state::SeatMap;

/// Who comes first when there is too little room.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Tier {
    /// A booking whose party has boarded, from cluster version 7 on.
    OnBoard,
    Booking,
    /// A hold whose payment has begun, from cluster version 4 on.
    Payment,
    /// Any other hold, or a block.
    Other,
}

impl Tier {
    fn of(map: &SeatMap, journey: Journey<'_>, slot: u32) -> Self {
        let record = map.registry.record(slot);
        match record.state {
            HoldState::Sold if journey.is_on_board(record) => Self::OnBoard,
            HoldState::Sold => Self::Booking,
            HoldState::Paying if map.has(gate::RESEAT_BY_NEEDS) => Self::Payment,
            _ => Self::Other,
        }
    }
}

/// The records without a place. Compared field by field, so one booking outweighs all holds.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Losses {
    /// A split booking counts once, because all its segments end together.
    on_board: usize,
    bookings: usize,
    payments: usize,
    others: usize,
}

impl Losses {
    const NONE: Self = Self { on_board: 0, bookings: 0, payments: 0, others: 0 };

    fn of(task: Task<'_>, placed: &[Placed]) -> Self {
        let mut losses = Self::NONE;
        let mut on_board = BTreeSet::new();
        for (slot, _) in placed.iter().filter(|(_, to)| to.is_err()) {
            match Tier::of(task.old, task.journey, *slot) {
                Tier::OnBoard => {
                    let record = task.old.registry.record(*slot);
                    on_board.insert(record.split().map_or(record.id, |split| split.booking()));
                }
                Tier::Booking => losses.bookings += 1,
                Tier::Payment => losses.payments += 1,
                Tier::Other => losses.others += 1,
            }
        }
        Self { on_board: on_board.len(), ..losses }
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
    journey: Journey<'_>,
    layouts: LayoutMatch<'_>,
) -> Result<Vec<Placed>, Refusal> {
    // The sort is stable, so older records come first within a tier.
    let mut slots = old.live_slots();
    let past =
        Vec::from_iter(slots.extract_if(.., |slot| journey.is_past(old.registry.record(*slot))));
    slots.sort_by_cached_key(|&slot| Tier::of(old, journey, slot));

    let may_separate_pairs = old.has(gate::RESEAT_BY_NEEDS) && layouts.old != layouts.new;
    let partners = if may_separate_pairs {
        companions::separated(old, &slots, layouts)
    } else {
        BTreeMap::new()
    };
    let task = Task {
        old,
        open,
        policy,
        journey,
        layouts,
        partners: &partners,
        past: &past,
        joins_on_board: false,
    };

    let regards_units = old.has(gate::RESEAT_UNITS) && open.layout.has_units();
    if !regards_units {
        return protect_on_board(task, &slots, None);
    }
    let with_units = protect_on_board(task, &slots, Some(&Occupants::of(old)))?;
    let losses = Losses::of(task, &with_units);
    // No record ends for the sake of a unit.
    if losses != Losses::NONE
        && let Ok(without_units) = protect_on_board(task, &slots, None)
        && Losses::of(task, &without_units) < losses
    {
        return Ok(without_units);
    }
    Ok(with_units)
}

/// Removes the seat changes of those on board, if that saves the booking of one of them.
fn protect_on_board(
    task: Task<'_>,
    slots: &[u32],
    occupants: Option<&Occupants<'_>>,
) -> Result<Vec<Placed>, Refusal> {
    let with_changes = protect_paid(task, slots, occupants)?;
    let lost = Losses::of(task, &with_changes).on_board;
    if lost == 0 || !task.old.has_splits {
        return Ok(with_changes);
    }
    let joining = Task { joins_on_board: true, ..task };
    match attempt(joining, &tiers(task, slots), occupants) {
        Ok(joined) if Losses::of(task, &joined).on_board < lost => Ok(joined),
        _ => Ok(with_changes),
    }
}

/// Divides slots that are sorted by tier.
fn tiers<'a>(task: Task<'_>, slots: &'a [u32]) -> Vec<&'a [u32]> {
    let tier = |slot: &u32| Tier::of(task.old, task.journey, *slot);
    slots.chunk_by(|a, b| tier(a) == tier(b)).collect()
}

/// Places all records together, or tier by tier if that saves a booking or payment.
fn protect_paid(
    task: Task<'_>,
    slots: &[u32],
    occupants: Option<&Occupants<'_>>,
) -> Result<Vec<Placed>, Refusal> {
    let together = attempt(task, &[slots], occupants)?;
    let paid_losses = Losses::of(task, &together).paid();
    let tiers = tiers(task, slots);
    // With a single tier, the second attempt would equal the first.
    if paid_losses == Losses::NONE || tiers.len() == 1 {
        return Ok(together);
    }
    // This can take seats from holds that could stay, so it must save something that is paid.
    let by_tier = attempt(task, &tiers, occupants)?;
    let saves_paid = Losses::of(task, &by_tier).paid() < paid_losses;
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
    for &slot in task.past {
        planner.place_past(slot);
    }
    Ok(planner.finish())
}
