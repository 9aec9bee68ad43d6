//! BeginPayment: extends a hold so that it does not expire during payment.

use proto::ids::{CommandId, Timestamp};

use super::{extend, lookup};
use crate::seat_map::commands::parts::intents;
use crate::seat_map::model::limits::MIN_TTL_MS;
use crate::seat_map::model::{BeginPayment, ChangeKind, HoldState, Outcome, Refusal, Reply};
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Checks the window, hold and cap. Returns the slot and the new deadline.
pub(crate) fn check(
    map: &SeatMap,
    at: Timestamp,
    id: CommandId,
    payment: &BeginPayment,
) -> Result<(u32, Timestamp), Refusal> {
    if intents::is_accepted(map, payment.hold, id, payment.window_ms) {
        return extend::up_to_cap(map, at, payment.hold, payment.window_ms);
    }
    let max_ms = map.open.rules.payment_window_ms;
    if !(MIN_TTL_MS..=max_ms).contains(&payment.window_ms) {
        let ttl_ms = payment.window_ms;
        return Err(Refusal::InvalidTtl { ttl_ms, min_ms: MIN_TTL_MS, max_ms });
    }
    let slot = lookup::live(map, at, payment.hold)?;
    let deadline = extend::capped(map, slot, at.plus_ms(payment.window_ms))?;
    Ok((slot, deadline))
}

/// Starts the payment window. A second payment restarts it, subject to the same cap.
pub(crate) fn apply(
    map: &mut SeatMap,
    ctx: ApplyContext,
    id: CommandId,
    payment: &BeginPayment,
) -> Outcome {
    let (slot, expires_at) = check(map, ctx.at, id, payment)?;
    intents::end(map, slot, |intent| intent.announces(id, payment.window_ms));
    map.set_deadline(slot, expires_at);
    let places = map.registry.record(slot).places.clone();
    map.record_change(ctx.at, ctx.pos, ChangeKind::Paying, slot, places);
    map.reclass(slot, HoldState::Paying);
    Ok(Reply::Paying { hold: payment.hold, expires_at })
}
