//! Expire: end every hold whose time has come, and forget what finished long ago. Expire now: the time of
//! some has come because somebody says so.

use mutants::{Mutant, planted};
use proto::ids::{LogPosition, Timestamp};
use smallvec::SmallVec;

use super::lookup;
use crate::seat_map::model::{ChangeKind, ExpireNow, HoldState, Outcome, Refusal, Reply};
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Whether something expires or is forgotten at a moment.
#[inline]
fn is_anything_due(map: &SeatMap, at: Timestamp) -> bool {
    let at = if planted(Mutant::ExpiresEarly) { at.plus_ms(1_000) } else { at };
    let expires = map.deadlines.earliest().is_some_and(|deadline| deadline <= at);
    (expires || map.registry.has_old(at)) && !planted(Mutant::NeverExpires)
}

/// Expires everything that is due at `at` and says how many holds that were. Holds that are due expire
/// in order of deadline, fence and id, which is the same on every replica.
#[inline]
pub(super) fn sweep(map: &mut SeatMap, at: Timestamp, pos: LogPosition) -> u32 {
    if is_anything_due(map, at) { sweep_due(map, at, pos) } else { 0 }
}

fn sweep_due(map: &mut SeatMap, at: Timestamp, pos: LogPosition) -> u32 {
    let at = if planted(Mutant::ExpiresEarly) { at.plus_ms(1_000) } else { at };
    map.registry.forget_old(at);
    let mut due: SmallVec<[u32; 8]> = std::iter::from_fn(|| map.deadlines.pop_due(at)).collect();
    due.sort_unstable_by_key(|&slot| {
        let record = map.registry.record(slot);
        (record.deadline, record.fence, record.id)
    });
    for &slot in &due {
        map.finish((at, pos), slot, HoldState::Expired, ChangeKind::Expired);
    }
    u32::try_from(due.len()).expect("holds are counted in 32 bits")
}

/// The ladder of [`ExpireNow`]: the hold, if one is named, is alive.
pub(super) fn check(map: &SeatMap, at: Timestamp, expire: &ExpireNow) -> Result<(), Refusal> {
    expire.hold.map_or(Ok(()), |hold| lookup::live(map, at, hold).map(drop))
}

/// Brings deadlines forward to now, and sweeps.
pub(super) fn apply(map: &mut SeatMap, turn: ApplyContext, expire: &ExpireNow) -> Outcome {
    let slots = match expire.hold {
        Some(hold) => vec![lookup::live(map, turn.at, hold)?],
        None => map.deadlines.slots().collect(),
    };
    for slot in slots {
        map.set_deadline(slot, turn.at);
    }
    Ok(Reply::Expired { count: sweep(map, turn.at, turn.pos) })
}
