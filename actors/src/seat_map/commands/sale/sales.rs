//! Freeze, Thaw, CloseSales and PauseSales: trip-wide flags. Setting a flag to its current value is
//! a no-op.

use crate::seat_map::model::{ChangeKind, Outcome, Receipt, Reply, SalesPause};
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Suspends holds, extensions and swaps. Existing holds can be paid, confirmed and released, and
/// still expire.
pub(crate) fn freeze(map: &mut SeatMap, ctx: ApplyContext) -> Outcome {
    if !std::mem::replace(&mut map.frozen, true) {
        map.record_trip_change(ctx.at, ctx.pos, ChangeKind::Frozen);
    }
    Ok(Reply::Frozen)
}

/// Resumes sales.
pub(crate) fn thaw(map: &mut SeatMap, ctx: ApplyContext) -> Outcome {
    if std::mem::replace(&mut map.frozen, false) {
        map.record_trip_change(ctx.at, ctx.pos, ChangeKind::Thawed);
    }
    Ok(Reply::Thawed)
}

/// Permanently refuses new holds. Existing holds can be extended, paid and confirmed.
pub(crate) fn close(map: &mut SeatMap, ctx: ApplyContext) -> Outcome {
    if !std::mem::replace(&mut map.closed, true) {
        map.record_trip_change(ctx.at, ctx.pos, ChangeKind::SalesClosed);
    }
    Ok(Reply::SalesClosed)
}

/// Delays holds, swaps, late confirms and waitlist offers. It is too short for the feed to report.
pub(crate) fn pause(map: &mut SeatMap, ctx: ApplyContext, pause: SalesPause) -> Receipt {
    map.set_pause(ctx.at, pause);
    Receipt::default()
}
