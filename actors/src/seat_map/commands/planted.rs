//! Planted bugs of the sale rules, which the chaos harness must find.

use mutants::{InventoryMutant, Mutant, planted};
use proto::ids::{HoldId, Legs, LogPosition, Timestamp};

use crate::seat_map::model::{CommandRef, Outcome, Record, Refusal};
use crate::seat_map::state::SeatMap;

/// [`Mutant::AppliesTwice`]: a command at a position that was applied before runs again.
pub(super) fn apply_twice(
    map: &mut SeatMap,
    at: Timestamp,
    pos: LogPosition,
    command: &CommandRef<'_>,
) -> Option<Outcome> {
    if pos > map.position || !planted(Mutant::AppliesTwice) {
        return None;
    }
    let ctx = map.before_command(at, pos);
    let id = command.id.into();
    let outcome = if command.body.is_deduplicated() {
        map.to_canonical(&command.body, &mut None).and_then(|body| map.decide(ctx, id, body))
    } else {
        map.decide(ctx, id, &command.body)
    };
    map.after_command(ctx);
    Some(outcome)
}

/// [`Mutant::ExpiresEarly`]: holds expire a second before their deadline.
pub(super) fn expire_early(at: Timestamp) -> Timestamp {
    if planted(Mutant::ExpiresEarly) { at.plus_ms(1_000) } else { at }
}

/// [`Mutant::IgnoresTheCap`]: a hold can be extended without end.
pub(super) fn ignore_cap(record: &Record, wanted: Timestamp) -> Option<Result<Timestamp, Refusal>> {
    planted(Mutant::IgnoresTheCap).then_some(Ok(wanted.max(record.deadline)))
}

/// [`InventoryMutant::ChecksClassOnFirstLeg`]: class limits apply only to a ride's first leg.
pub(super) fn keep_first_leg(legs: Legs) -> Legs {
    let first = Legs::new(legs.from(), legs.from() + 1).unwrap_or(legs);
    if InventoryMutant::ChecksClassOnFirstLeg.is_planted() { first } else { legs }
}

/// [`InventoryMutant::SkipsLastSegment`]: a command misses the last segment of a split booking.
pub(super) fn skip_last_segment(mut ids: Vec<HoldId>) -> Vec<HoldId> {
    ids.pop_if(|_| InventoryMutant::SkipsLastSegment.is_planted());
    ids
}
