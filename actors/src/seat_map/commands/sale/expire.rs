//! Expire: removes due holds and old idempotency entries. ExpireNow: expires holds early.

use mutants::{Mutant, hook, planted};
use proto::ids::{LogPosition, Timestamp};
use smallvec::SmallVec;

use super::lookup;
use crate::seat_map::commands::parts::pins;
use crate::seat_map::model::{ExpireNow, Outcome, Refusal, Reply, gate};
use crate::seat_map::state::mutations::Ending;
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Whether a hold or idempotency entry expires by `at`.
#[inline]
fn is_anything_due(map: &SeatMap, at: Timestamp) -> bool {
    hook!(let at = crate::seat_map::commands::planted::expire_early(at));
    let expires = map.deadlines.earliest().is_some_and(|deadline| deadline <= at);
    (expires || map.registry.has_old(at)) && !planted(Mutant::NeverExpires)
}

/// Expires everything due at `at` and returns the number of holds. They are processed by deadline,
/// fence and id, so that all replicas use the same order.
#[inline]
pub(crate) fn sweep(map: &mut SeatMap, at: Timestamp, pos: LogPosition) -> u32 {
    if is_anything_due(map, at) { sweep_due(map, at, pos) } else { 0 }
}

fn sweep_due(map: &mut SeatMap, at: Timestamp, pos: LogPosition) -> u32 {
    hook!(let at = crate::seat_map::commands::planted::expire_early(at));
    map.registry.forget_old(at);
    let mut due: SmallVec<u32, 8> = std::iter::from_fn(|| map.deadlines.pop_due(at)).collect();
    due.sort_unstable_by_key(|&slot| {
        let record = map.registry.record(slot);
        (record.deadline, record.fence, record.id)
    });
    due.retain(|slot| !pins::postpone_if_unfinished(map, at, *slot));
    for &slot in &due {
        map.finish(at, pos, slot, Ending::EXPIRED);
    }
    u32::try_from(due.len()).expect("holds are counted in 32 bits")
}

/// Checks that the hold, if specified, is live.
pub(crate) fn check(map: &SeatMap, at: Timestamp, expire: &ExpireNow) -> Result<(), Refusal> {
    expire.hold.map_or(Ok(()), |hold| lookup::live(map, at, hold).map(drop))
}

/// Brings deadlines forward to now, and sweeps.
pub(crate) fn apply(map: &mut SeatMap, ctx: ApplyContext, expire: &ExpireNow) -> Outcome {
    let slots = match expire.hold {
        Some(hold) => vec![lookup::live(map, ctx.at, hold)?],
        None => map.deadlines.slots().collect(),
    };
    for slot in slots {
        map.set_deadline(slot, ctx.at);
    }
    Ok(Reply::Expired { count: sweep(map, ctx.at, ctx.pos) })
}

/// Adds the outage time since the trip's previous command to its live holds.
#[inline]
pub(crate) fn credit_outage(map: &mut SeatMap) {
    let credit_ms = map.settings.outage_ms.saturating_sub(map.outage_ms);
    if credit_ms == 0 {
        return;
    }
    map.outage_ms += credit_ms;
    for slot in map.deadlines.slots().collect::<Vec<_>>() {
        let record = map.registry.record_mut(slot);
        record.extra_mut().outage_ms =
            record.outage_ms().saturating_add(credit_ms.try_into().unwrap_or(u32::MAX));
        let deadline = record.deadline.plus_ms(credit_ms);
        map.set_deadline(slot, deadline);
    }
}

/// Moves idempotency entries out of memory. Before cluster version 3 they are dropped.
pub(crate) fn forget(map: &mut SeatMap, before: Timestamp) -> Outcome {
    if map.has(gate::IDEMPOTENCY_WINDOW) {
        map.spill(before);
    } else {
        map.registry.forget_before(before, map.clock);
    }
    Ok(Reply::Expired { count: map.swept })
}
