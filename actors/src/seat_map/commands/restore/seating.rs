//! Decides who loses their places in a restore if the layout of the backup has too little room.
//!
//! Seating is attempted up to four times. A later attempt wins only if it loses less.
//!
//! 1. All groups are seated together, so that the operator's preference decides.
//! 2. If a booking or payment finds no room, holds and blocks come last.
//! 3. If a live booking or payment still finds none, groups are seated in the order of [`Rank`].
//! 4. If that fails too, the live bookings and payments first take the places that they have now.
//!
//! In every attempt, the groups that an earlier restore has placed keep their places.
//!
//! # Example
//! Ann had 1A when the trip was deleted. Bob has bought it since, and the zone is full. If the
//! earlier booking is preferred, the first attempt ends Bob's. The third leaves him on 1A and wins,
//! so Ann's booking is lost.

use std::cmp::min_by_key;

use super::chosen_units::ChosenUnits;
use super::group::{Group, Presence, Seated};
use super::seater::{Prefer, Seater};
use crate::seat_map::commands::update::redefinition::Redefinition;
use crate::seat_map::model::HoldState;
use crate::seat_map::state::SeatMap;

/// Who comes first when there is too little room.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Rank {
    /// A live booking.
    Live,
    /// A hold whose payment has begun.
    Paying,
    /// A booking that returns. Its buyer may have been refunded.
    Returning,
    /// Any other hold, or a block.
    Other,
}

impl Rank {
    fn of(group: &Group<'_>) -> Self {
        if group.is_booking() {
            return match group.presence {
                Presence::Live { .. } | Presence::Joined(_) => Self::Live,
                Presence::Ended => Self::Returning,
            };
        }
        let is_paying = matches!(group.presence, Presence::Live { state: HoldState::Paying, .. });
        if is_paying { Self::Paying } else { Self::Other }
    }
}

/// The bookings and payments without room. Compared field by field.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
struct Losses {
    live: usize,
    paying: usize,
    returning: usize,
}

impl Losses {
    fn of(groups: &[Group<'_>], all: &[Seated]) -> Self {
        let mut losses = Self::default();
        for (group, _) in groups.iter().zip(all).filter(|(_, to)| to.seatings.is_none()) {
            match Rank::of(group) {
                Rank::Live => losses.live += 1,
                Rank::Paying => losses.paying += 1,
                Rank::Returning => losses.returning += 1,
                Rank::Other => {}
            }
        }
        losses
    }

    /// Whether the restore would end something that a buyer has paid for, or is paying for.
    fn ends_paid(&self) -> bool {
        self.live > 0 || self.paying > 0
    }
}

/// The result for each group, in their order. `present` relates the present trip to the backup.
pub(super) fn seat_all<'a>(
    backup: &SeatMap,
    present: &Redefinition,
    groups: &'a [Group<'a>],
    prefer: Prefer,
) -> Vec<Seated> {
    use Rank::{Live, Other, Paying, Returning};
    const BY_RANK: &[&[Rank]] = &[&[Live], &[Paying], &[Returning], &[Other]];

    let chosen = ChosenUnits::new(groups);
    // The ranks of `staying` keep their present places. Each tier then gets what is left.
    let attempt = |tiers: &[&[Rank]], staying: &[Rank]| {
        let mut seater = Seater::new(backup, present, &chosen, prefer);
        let mut all = vec![Seated::default(); groups.len()];
        for (group, to) in groups.iter().zip(&mut all) {
            if group.is_settled() || staying.contains(&Rank::of(group)) {
                *to = seater.keep(group);
            }
        }
        for ranks in tiers {
            let is_next =
                |&at: &usize| all[at].seatings.is_none() && ranks.contains(&Rank::of(&groups[at]));
            seater.seat(groups, (0..groups.len()).filter(is_next).collect(), &mut all);
        }
        all
    };
    let losses = |all: &Vec<Seated>| Losses::of(groups, all);

    let mut best = attempt(&[&[Live, Paying, Returning, Other]], &[]);
    // A hold or block never keeps its seats at the cost of a booking.
    if losses(&best) != Losses::default() {
        best = min_by_key(best, attempt(&[&[Live, Paying, Returning], &[Other]], &[]), losses);
    }
    // A live booking or payment never ends for a returning one.
    if losses(&best).ends_paid() {
        best = min_by_key(best, attempt(BY_RANK, &[]), losses);
    }
    // Their former places can fit together worse than their present ones.
    if losses(&best).ends_paid() {
        best = min_by_key(best, attempt(BY_RANK, &[Live, Paying]), losses);
    }
    if backup.policy.whole_units {
        chosen.mark_losses(backup, groups, &mut best);
    }
    best
}
