//! JoinWaitlist and LeaveWaitlist, and the entries' part in updates and in the end of a trip.
//!
//! `offer.rs` turns entries into holds.

use std::collections::BTreeSet;

use proto::ids::{CommandId, HoldId, Timestamp, ZoneNo};

use super::offer::{self, Applicant};
use super::shortage::Availability;
use crate::seat_map::commands::fares::class_room::ClassRoom;
use crate::seat_map::commands::resolve::ride;
use crate::seat_map::commands::sale::{grant, release};
use crate::seat_map::encoding::fingerprint;
use crate::seat_map::model::limits::{MAX_WAITLIST_ENTRIES, MAX_WAITLIST_WORK};
use crate::seat_map::model::stored_wording::{NO_STOP, NO_ZONE};
use crate::seat_map::model::{
    ChangeKind, HoldBest, HoldOptions, Join, Layout, Manage, Open, Places, Receipt, Refusal,
    RejectionCode, Release, Replaced, Span, WaitlistEntry, ZoneRef, stored_wording,
};
use crate::seat_map::state::revisions::map_legs;
use crate::seat_map::state::waitlist::{Waitlist, ZoneTotals};
use crate::seat_map::state::{ApplyContext, SeatMap};

const NO_ROOM: &str = "the waitlist is too long for the new seats and stops";
const NOT_FOR_SALE: &str = "the sale rules no longer allow its request";

/// What a join does. Requests are in canonical form.
pub(crate) enum Admission {
    /// Nothing: the same request joined earlier, and is still waiting or has its offer.
    Known,
    /// The places are free.
    Offer(Join, Places),
    /// The party has to wait.
    Wait(Join),
}

/// Checks the id, every rule of a hold, and for a party that has to wait the waitlist's limits.
pub(crate) fn check_join(
    map: &SeatMap,
    at: Timestamp,
    id: CommandId,
    join: &Join,
) -> Result<Admission, Refusal> {
    if has_joined(map, at, id, join)? {
        return Ok(Admission::Known);
    }
    let HoldOptions { override_rules, after_close, split_seats, bundle, split, ride, .. } =
        &join.options;
    let overrides = *override_rules || *after_close || join.options.override_buyer_limit;
    let is_part = bundle.is_some() || join.options.exchange.is_some();
    if overrides || *split_seats || is_part || split.is_some() || ride.is_some() {
        return Err(stored_wording::unsupported_waitlist_option());
    }
    let mut join = join.clone();
    join.conditions.unavailable.clear();
    ride::resolve(map.route(), map.served_stops(), &mut join.conditions, &mut join.request.legs)?;
    map.canonical_best(&mut join.request)?;
    match offer::find_places(map, at, &join, Applicant::New) {
        // A closed cluster makes no offer.
        Ok(_) if map.settings.is_closed => {}
        Ok(places) => return Ok(Admission::Offer(join, places)),
        Err(Refusal::InsufficientStock { .. } | Refusal::NotAdjacent { .. }) => {}
        Err(refusal)
            if matches!(
                refusal.rejection_code(),
                Some(RejectionCode::ClassClosed | RejectionCode::SelectionRule)
            ) => {}
        Err(refusal) => return Err(refusal),
    }
    check_party_size(map.layout(), &join.request)?;
    check_buyer(map, &join.request)?;
    check_room(map, &join.request)?;
    Ok(Admission::Wait(join))
}

/// Queues the party, or holds its places.
pub(crate) fn join(
    map: &mut SeatMap,
    ctx: ApplyContext,
    id: CommandId,
    join: &Join,
) -> Result<Receipt, Refusal> {
    let entry = |join| WaitlistEntry {
        join,
        joined_at: ctx.at,
        position: ctx.pos,
        fingerprint: ctx.fingerprint,
    };
    match check_join(map, ctx.at, id, join)? {
        Admission::Known => {}
        Admission::Offer(join, places) => {
            map.record_waitlist_change(ctx, ChangeKind::WaitlistJoined, &join);
            offer::make(map, ctx, &entry(join), places);
        }
        Admission::Wait(join) => {
            map.record_waitlist_change(ctx, ChangeKind::WaitlistJoined, &join);
            let mut waitlist = map.waitlist.take().unwrap_or_else(Waitlist::indexed);
            if let Some(group) = waitlist.push(entry(join)).filter(|own| own.shortage.is_none()) {
                let classes = &mut ClassRoom::default();
                group.shortage =
                    Availability::default().shortage(map, ctx.at, &group.need, classes);
            }
            waitlist.wake_at = offer::next_wake(map, ctx.at);
            map.waitlist = Some(waitlist);
            // Its places may be free, so it needs a scan once the cluster has been reopened.
            if map.settings.is_closed {
                map.schedule_waitlist_scan();
            }
        }
    }
    let queue_position = map.waitlist_entry(join.hold).map_or(0, |(index, _)| index as u32 + 1);
    Ok(Receipt { queue_position, ..Receipt::default() })
}

/// An entry can outlive the idempotency record of its command, so a late retry is recognised by
/// the entry or its offer. Refuses a hold id that is in use for anything else.
fn has_joined(map: &SeatMap, at: Timestamp, id: CommandId, join: &Join) -> Result<bool, Refusal> {
    let waiting = map.waitlist_entry(join.hold).map(|(_, entry)| entry.fingerprint);
    let offered = || Some(map.registry.find_hold(join.hold, at)?.record.fingerprint);
    let hold: CommandId = join.hold.into();
    match waiting.or_else(offered) {
        Some(known) if known == fingerprint::of_manage(Manage::JoinWaitlist(join.clone())) => {
            Ok(true)
        }
        None if hold != id && hold != map.opened_by && map.registry.lookup(hold, at).is_none() => {
            Ok(false)
        }
        _ => Err(Refusal::IdReused),
    }
}

/// Refuses a party that would wait in vain. General admission is exempt, because operators raise
/// its capacity in stages.
fn check_party_size(layout: &Layout, request: &HoldBest) -> Result<(), Refusal> {
    let fits = |zone| !layout.is_numbered(zone) || request.quantity <= layout.capacity(zone);
    if layout.zones_to_search(request.zone.as_ref().map(ZoneRef::number)).any(fits) {
        return Ok(());
    }
    Err(stored_wording::party_too_large(request.quantity))
}

/// Places that a buyer waits for count towards the limit, so that one buyer cannot fill the list.
fn check_buyer(map: &SeatMap, request: &HoldBest) -> Result<(), Refusal> {
    if map.terms.max_seats_per_buyer == 0 {
        return Ok(());
    }
    let waiting = map.waitlist.as_ref().map_or(0, |waitlist| waitlist.places_of(&request.buyer));
    grant::check_buyer(map, request.buyer.borrowed(), waiting.saturating_add(request.quantity))
}

pub(crate) fn check_room(map: &SeatMap, request: &HoldBest) -> Result<(), Refusal> {
    let length = map.waitlist().len();
    let zones = map.waitlist.iter().flat_map(|waitlist| &waitlist.by_zone);
    let used: usize = zones.map(|(&zone, &totals)| total_work(map.layout(), zone, totals)).sum();
    let legs = map.waiting_legs() + usize::from(request.legs.legs().count());
    if length < MAX_WAITLIST_ENTRIES
        && used + work(map.layout(), request) <= MAX_WAITLIST_WORK
        && map.classes.len() * legs <= MAX_WAITLIST_WORK
    {
        return Ok(());
    }
    Err(stored_wording::waitlist_full(length))
}

/// The seats and leg counters that a search for the request may visit.
fn work(layout: &Layout, request: &HoldBest) -> usize {
    let zone = request.zone.as_ref().map(ZoneRef::number);
    total_work(layout, zone, ZoneTotals { entries: 1, legs: request.legs.legs().count().into() })
}

fn total_work(layout: &Layout, zone: Option<ZoneNo>, totals: ZoneTotals) -> usize {
    let ZoneTotals { entries, legs } = totals;
    match zone {
        None => entries * layout.seats().len() + layout.zones().len() * legs,
        Some(zone) if layout.is_numbered(zone) => entries * layout.capacity(zone) as usize + legs,
        Some(_) => legs,
    }
}

/// Checks that the party is waiting, or that its offer is live and unconfirmed.
pub(crate) fn check_leave(map: &SeatMap, at: Timestamp, hold: HoldId) -> Result<(), Refusal> {
    match map.waitlist_entry(hold) {
        Some(_) => Ok(()),
        None => release::check(map, at, &Release { hold }).map(drop),
    }
}

/// Removes the entry. A caller cannot rule out an offer made a moment ago, so that is released.
pub(crate) fn leave(
    map: &mut SeatMap,
    ctx: ApplyContext,
    hold: HoldId,
) -> Result<Receipt, Refusal> {
    let Some((index, entry)) = map.waitlist_entry(hold) else {
        release::apply(map, ctx, &Release { hold })?;
        return Ok(Receipt { ended: 1, ..Receipt::default() });
    };
    let join = entry.join.clone();
    map.record_waitlist_change(ctx, ChangeKind::WaitlistLeft, &join);
    map.waitlist = map.waitlist.take().and_then(|waitlist| waitlist.without(&[index]));
    Ok(Receipt::default())
}

/// Drops every entry.
pub(crate) fn clear(map: &mut SeatMap, ctx: ApplyContext) {
    map.retain_waitlist(|map, entry| {
        map.record_waitlist_change(ctx, ChangeKind::WaitlistDropped, &entry.join);
        false
    });
}

/// Adapts the entries to the definition that is about to replace the current one. Drops those that
/// lose their zone or a stop, and the last ones if a larger layout exceeds the work limit.
pub(crate) fn redefine(map: &mut SeatMap, ctx: ApplyContext, new: &Open, old: &Replaced) {
    let mut adapt = adapter(old, new, map.classes.len());
    map.retain_waitlist(|map, entry| {
        let Ok(request) = adapt(&entry.join.request) else {
            map.record_waitlist_change(ctx, ChangeKind::WaitlistDropped, &entry.join);
            return false;
        };
        entry.join.request = request;
        true
    });
}

/// For each entry, the reason to give if the update drops it.
pub(crate) fn drop_reasons(map: &SeatMap, new: &Open, old: &Replaced) -> Vec<&'static str> {
    let is_served = |request: &HoldBest| {
        let legs = request.legs.legs();
        new.stops[usize::from(legs.from())].boarding && new.stops[usize::from(legs.to())].alighting
    };
    let mut adapt = adapter(old, new, map.classes.len());
    let reason = |entry: &WaitlistEntry| match adapt(&entry.join.request) {
        Ok(request) if is_served(&request) => NOT_FOR_SALE,
        Ok(_) => NO_STOP,
        Err(reason) => reason,
    };
    map.waitlist().iter().map(reason).collect()
}

/// The entries that the trip could still serve, but that exceed the waitlist's work limits.
pub(crate) fn displaced(map: &SeatMap, new: &Open, old: &Replaced) -> BTreeSet<HoldId> {
    let entries = map.waitlist().iter().zip(drop_reasons(map, new, old));
    entries.filter(|(_, reason)| *reason == NO_ROOM).map(|(entry, _)| entry.join.hold).collect()
}

/// Adapts requests in the order of the waitlist, up to its work limits.
fn adapter(
    old: &Replaced,
    new: &Open,
    classes: usize,
) -> impl FnMut(&HoldBest) -> Result<HoldBest, &'static str> {
    let mut total_work = 0;
    let mut class_work = 0;
    move |request| {
        let request = adapt(old, request, new)?;
        total_work += work(&new.layout, &request);
        class_work += classes * usize::from(request.legs.legs().count());
        (usize::max(total_work, class_work) <= MAX_WAITLIST_WORK).then_some(request).ok_or(NO_ROOM)
    }
}

fn adapt(old: &Replaced, request: &HoldBest, new: &Open) -> Result<HoldBest, &'static str> {
    let zone = match &request.zone {
        Some(zone) => Some(ZoneRef::Number(old.layouts(new).zone(zone.number()).ok_or(NO_ZONE)?)),
        None => None,
    };
    Ok(HoldBest {
        zone,
        legs: Span::Legs(map_legs(&old.stops, request.legs.legs()).ok_or(NO_STOP)?),
        ttl_ms: request.ttl_ms.clamp(new.rules.ttl_min_ms, new.rules.ttl_max_ms),
        ..request.clone()
    })
}
