//! Extend: postpones a hold's expiry, up to the trip's hold cap.

use mutants::hook;
use proto::ids::{CommandId, HoldId, Timestamp};

use super::{grant, lookup};
use crate::seat_map::commands::parts::intents;
use crate::seat_map::model::{ChangeKind, Extend, Outcome, Refusal, Reply};
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Checks the TTL, freeze, hold and cap. Returns the slot and the new deadline.
pub(crate) fn check(
    map: &SeatMap,
    at: Timestamp,
    id: CommandId,
    extend: &Extend,
) -> Result<(u32, Timestamp), Refusal> {
    if intents::is_accepted(map, extend.hold, id, extend.ttl_ms) {
        return up_to_cap(map, at, extend.hold, extend.ttl_ms);
    }
    grant::check_ttl(map, extend.ttl_ms)?;
    if map.frozen {
        return Err(Refusal::TripFrozen);
    }
    let slot = lookup::live(map, at, extend.hold)?;
    let deadline = capped(map, slot, at.plus_ms(extend.ttl_ms))?;
    Ok((slot, deadline))
}

/// Moves the expiry.
pub(crate) fn apply(
    map: &mut SeatMap,
    ctx: ApplyContext,
    id: CommandId,
    extend: &Extend,
) -> Outcome {
    let (slot, expires_at) = check(map, ctx.at, id, extend)?;
    intents::end(map, slot, |intent| intent.announces(id, extend.ttl_ms));
    map.set_deadline(slot, expires_at);
    let places = map.registry.record(slot).places.clone();
    map.record_change(ctx.at, ctx.pos, ChangeKind::Extended, slot, places);
    Ok(Reply::Extended { hold: extend.hold, expires_at })
}

/// The slot and the new deadline of a live hold, for a command that no rule may refuse.
pub(crate) fn up_to_cap(
    map: &SeatMap,
    at: Timestamp,
    hold: HoldId,
    duration_ms: u64,
) -> Result<(u32, Timestamp), Refusal> {
    let slot = lookup::live(map, at, hold)?;
    let deadline = capped(map, slot, at.plus_ms(duration_ms));
    Ok((slot, deadline.unwrap_or(map.registry.record(slot).deadline)))
}

/// Clamps `wanted` between the current deadline and the hold cap. Refuses to extend a hold that is
/// already at the cap.
pub(crate) fn capped(map: &SeatMap, slot: u32, wanted: Timestamp) -> Result<Timestamp, Refusal> {
    let record = map.registry.record(slot);
    let cap = record.granted_at.plus_ms(map.open.rules.hold_cap_ms + u64::from(record.outage_ms()));
    hook!(return crate::seat_map::commands::planted::ignore_cap(record, wanted));
    if record.deadline >= cap && wanted > cap {
        return Err(Refusal::HoldCapReached { until: record.deadline });
    }
    Ok(wanted.min(cap).max(record.deadline))
}
