//! Release: frees a hold's places before it expires.

use proto::ids::Timestamp;

use super::lookup;
use crate::seat_map::model::{Outcome, Refusal, Release, Reply};
use crate::seat_map::state::mutations::Ending;
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Checks that the hold is live and unconfirmed. Returns its slot.
pub(crate) fn check(map: &SeatMap, at: Timestamp, release: &Release) -> Result<u32, Refusal> {
    lookup::live(map, at, release.hold)
}

/// Frees the places.
pub(crate) fn apply(map: &mut SeatMap, ctx: ApplyContext, release: &Release) -> Outcome {
    let slot = check(map, ctx.at, release)?;
    map.finish(ctx.at, ctx.pos, slot, Ending::RELEASED);
    Ok(Reply::Released { hold: release.hold })
}
