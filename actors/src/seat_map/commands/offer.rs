//! Offers free places to the waitlist.
//!
//! The waitlist is scanned after holds have expired and again after the command, if either freed
//! places or changed a rule. No command can therefore take places that a waiting party could have.
//! A scan tries each entry once, in order, under the rules of an ordinary hold.

use proto::ids::Timestamp;

use super::{grant, hold_best, hold_quantity};
use crate::seat_map::model::{
    ChangeKind, HoldQuantity, Join, Places, Refusal, WaitlistEntry, ZoneKind,
};
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Scans the waitlist if anything may have changed for it.
#[inline]
pub(super) fn scan_if_due(map: &mut SeatMap, ctx: ApplyContext) {
    if map.waitlist.as_ref().is_some_and(|waitlist| waitlist.is_due(ctx.at)) {
        scan(map, ctx);
    }
}

#[cold]
fn scan(map: &mut SeatMap, ctx: ApplyContext) {
    map.retain_waitlist(|map, entry| {
        match find_places(map, ctx.at, &entry.join) {
            Ok(places) => make(map, ctx, entry, places),
            Err(refusal) if may_pass(&refusal) => return true,
            Err(_) => map.record_waitlist_change(ctx, ChangeKind::WaitlistDropped, &entry.join),
        }
        false
    });
    let wake_at = next_wake(map, ctx.at);
    if let Some(waitlist) = &mut map.waitlist {
        waitlist.mark_scanned(wake_at);
    }
}

/// Whether the cause can end while the trip stays on sale, so that the entry keeps its position.
fn may_pass(refusal: &Refusal) -> bool {
    matches!(
        refusal,
        Refusal::InsufficientStock { .. }
            | Refusal::NotAdjacent { .. }
            | Refusal::MaxPerBuyerExceeded { .. }
            | Refusal::SaleNotOpen { .. }
            | Refusal::TripFrozen
            | Refusal::Rejected(_)
    )
}

/// The places that a hold with this canonical request would get.
pub(super) fn find_places(map: &SeatMap, at: Timestamp, join: &Join) -> Result<Places, Refusal> {
    let Join { request, options, .. } = join;
    let general_admission = request.zone.as_ref().filter(|zone| {
        map.layout().zone(zone.number()).is_some_and(|zone| zone.kind != ZoneKind::Numbered)
    });
    let Some(zone) = general_admission else {
        return hold_best::check(map, at, request, options).map(Places::Seats);
    };
    let hold = HoldQuantity {
        buyer: request.buyer.clone(),
        zone: zone.clone(),
        quantity: request.quantity,
        legs: request.legs,
        ttl_ms: request.ttl_ms,
    };
    hold_quantity::check(map, at, &hold, options)
}

/// Holds places from [`find_places`] for an entry that is not, or no longer, on the waitlist.
pub(super) fn make(map: &mut SeatMap, ctx: ApplyContext, entry: &WaitlistEntry, places: Places) {
    let Join { hold, request, options, .. } = &entry.join;
    map.record_waitlist_change(ctx, ChangeKind::WaitlistOffered, &entry.join);
    let ctx = ApplyContext { fingerprint: entry.fingerprint, ..ctx };
    grant::hold(map, ctx, *hold, &hold_best::request(request, options), places)
        .expect("the places have passed every check");
}

/// The first time after `at` at which a channel is released, or the sale opens or closes for any
/// stop.
pub(super) fn next_wake(map: &SeatMap, at: Timestamp) -> Option<Timestamp> {
    let rules = &map.open.rules;
    let releases =
        map.channels.iter().map(|channel| Timestamp::from_unix_ms(channel.spec.release_at_ms));
    let window = [rules.sale_opens_at, rules.sale_closes_at].into_iter().flatten();
    let departures = (0..map.open.stops.len()).filter(|_| map.policy.close_at_departure);
    let departures = departures.filter_map(|stop| grant::closes_at(map, stop));
    releases.chain(window).chain(departures).filter(|&time| time > at).min()
}
