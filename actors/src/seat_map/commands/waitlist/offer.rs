//! Offers free places to the waitlist.
//!
//! The waitlist is scanned after holds have expired and again after the command, if either freed
//! places or changed a rule. No command can therefore take places that a waiting party could have.
//!
//! A scan has the result of trying each entry once, in order, under the rules of an ordinary hold.
//! It skips the groups of entries that `shortage.rs` rules out.

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};
use std::ops::Bound;

use proto::ids::{BuyerId, LogPosition, Timestamp};

use super::shortage;
use super::shortage::Availability;
use crate::seat_map::commands::fares::class_room::ClassRoom;
use crate::seat_map::commands::sale::hold_best::BestRequest;
use crate::seat_map::commands::sale::{grant, hold_best, hold_quantity};
use crate::seat_map::commands::selection::entitlement;
use crate::seat_map::model::{
    ChangeKind, Conditions, HoldQuantity, Join, Places, Refusal, WaitlistEntry, ZoneKind, gate,
};
use crate::seat_map::state::demand::{Demand, Shortage};
use crate::seat_map::state::steps::step;
use crate::seat_map::state::waitlist::Waitlist;
use crate::seat_map::state::{ApplyContext, SeatMap};

/// The entries to visit, earliest first, each with its group. Those without one are to be dropped.
type Queue = BinaryHeap<Reverse<(LogPosition, Option<usize>)>>;

/// How often a waitlist with a pending scan looks whether the cluster has been reopened.
const REOPEN_CHECK_MS: u64 = 5_000;

/// Scans the waitlist if anything may have changed for it.
#[inline]
pub(crate) fn scan_if_due(map: &mut SeatMap, ctx: ApplyContext) {
    if map.waitlist.as_ref().is_some_and(|waitlist| waitlist.is_due(ctx.at)) {
        scan(map, ctx);
    }
}

#[inline(never)]
fn scan(map: &mut SeatMap, ctx: ApplyContext) {
    let Some(mut waitlist) = map.waitlist.take() else { return };
    // A place that looks free may belong to a booking that has not been loaded yet.
    if map.settings.is_closed {
        waitlist.pause(ctx.at.plus_ms(REOPEN_CHECK_MS));
        map.waitlist = Some(waitlist);
        return;
    }
    // Passengers who are being rebooked come first.
    if let Some(until) = map.paused_until() {
        waitlist.pause(until);
        map.waitlist = Some(waitlist);
        return;
    }
    let mut queue = Queue::new();
    let mut scan = Scan::default();
    let mut demand = match waitlist.demand.take() {
        Some(demand) if !waitlist.wakes_by(ctx.at) => demand,
        _ => {
            waitlist.wake_at = next_wake(map, ctx.at);
            index(map, ctx.at, &waitlist, &mut queue)
        }
    };
    // A thaw and the opening of the sale rebuild the index.
    if !map.frozen && map.terms.sale_opens_at <= ctx.at {
        for (key, group) in &mut demand.groups {
            let remaining =
                shortage::remaining(map, ctx.at, group, &demand.freed, &mut scan.classes);
            match remaining.is_none().then(|| group.ready.first()).flatten() {
                Some(&first) => queue.push(Reverse((first, Some(key)))),
                None => group.shortage = remaining,
            }
        }
    }
    let ended = match queue.is_empty() {
        true => Vec::new(),
        false => scan.run(map, ctx, &waitlist, &mut demand, queue),
    };
    waitlist.demand = Some(demand);
    waitlist.mark_scanned();
    map.waitlist = waitlist.without(&ended);
}

/// Groups the entries, and queues those that the rules exclude for good.
fn index(map: &SeatMap, at: Timestamp, waitlist: &Waitlist, queue: &mut Queue) -> Box<Demand> {
    let mut demand = Box::<Demand>::default();
    for entry in waitlist.entries() {
        step();
        let group = demand.insert(entry);
        let options = entry.join.options.borrowed();
        let request = hold_best::request(&entry.join.request, &options);
        let is_excluded = match grant::check(map, at, &request) {
            Ok(()) => false,
            // A party whose ride is over keeps its position, because the trip may only be late.
            Err(Refusal::SaleClosed) => grant::is_closed_by_seller(map, at, request.legs, &options),
            Err(refusal) => !may_pass(&refusal) && !Applicant::Waiting.is_exempt(map, &refusal),
        };
        if is_excluded {
            group.ready.remove(&entry.position);
            queue.push(Reverse((entry.position, None)));
        }
    }
    demand
}

/// What a scan has learned so far.
#[derive(Default)]
struct Scan {
    /// Set once a search has failed. Until then searching is cheaper than building bitmaps.
    availability: Option<Availability>,
    classes: ClassRoom,
    /// Groups whose search has failed since the last offer, for a buyer without accessible seats.
    failed: BTreeSet<usize>,
    /// The buyers with accessible seats, for whom the companion rule can give another result.
    accessible_buyers: Option<BTreeSet<BuyerId>>,
}

impl Scan {
    /// Returns the indexes of the entries that got an offer or were dropped.
    fn run(
        &mut self,
        map: &mut SeatMap,
        ctx: ApplyContext,
        waitlist: &Waitlist,
        demand: &mut Demand,
        mut queue: Queue,
    ) -> Vec<usize> {
        let mut ended = Vec::new();
        while let Some(Reverse((position, key))) = queue.pop() {
            let index = waitlist.index_of(position);
            let entry = &waitlist.entries()[index];
            let Some(key) = key else {
                map.record_waitlist_change(ctx, ChangeKind::WaitlistDropped, &entry.join);
                ended.push(index);
                continue;
            };
            let request = &entry.join.request;
            let mut shortage = self.shortage(map, ctx.at, demand, key);
            // A failed search would also rule out the parties of its group that are exempt.
            let options = entry.join.options.borrowed();
            let is_over = grant::is_over(map, ctx.at, request.legs.legs(), &options);
            if shortage.is_none() && !is_over {
                let limit = grant::check_buyer(map, request.buyer.borrowed(), request.quantity);
                if limit.is_err_and(|refusal| !Applicant::Waiting.is_exempt(map, &refusal)) {
                    demand.suspend(key, entry);
                } else if self.offer(map, ctx, key, entry) {
                    ended.push(index);
                } else if self.availability.is_none() {
                    let availability = self.availability.insert(Availability::default());
                    let need = &demand.groups[key].need;
                    shortage = availability.shortage(map, ctx.at, need, &mut self.classes);
                }
            }
            let group = &mut demand.groups[key];
            match group.ready.range((Bound::Excluded(position), Bound::Unbounded)).next() {
                Some(&next) if shortage.is_none() => queue.push(Reverse((next, Some(key)))),
                _ => group.shortage = shortage,
            }
        }
        ended
    }

    /// Earlier offers may have taken the places for which the group was queued.
    fn shortage(
        &mut self,
        map: &SeatMap,
        at: Timestamp,
        demand: &Demand,
        key: usize,
    ) -> Option<Shortage> {
        if self.failed.contains(&key) {
            return None;
        }
        let group = &demand.groups[key];
        shortage::remaining(map, at, group, &demand.freed, &mut self.classes).or_else(|| {
            self.availability.as_mut()?.shortage(map, at, &group.need, &mut self.classes)
        })
    }

    /// Searches for the entry, unless the same search has just failed. True if it got an offer.
    fn offer(
        &mut self,
        map: &mut SeatMap,
        ctx: ApplyContext,
        key: usize,
        entry: &WaitlistEntry,
    ) -> bool {
        let request = &entry.join.request;
        if self.failed.contains(&key) && !self.has_accessible_seat(map, &request.buyer) {
            return false;
        }
        let Ok(places) = find_places(map, ctx.at, &entry.join, Applicant::Waiting) else {
            if !self.has_accessible_seat(map, &request.buyer) {
                self.failed.insert(key);
            }
            return false;
        };
        if let Some(availability) = &mut self.availability {
            availability.take(map.layout(), places.seats(), request.legs.legs());
        }
        self.failed.clear();
        self.accessible_buyers = None;
        make(map, ctx, entry, places);
        if entry.join.options.borrowed().wants_class() {
            self.classes.refresh(map, request.legs.legs());
        }
        true
    }

    fn has_accessible_seat(&mut self, map: &SeatMap, buyer: &BuyerId) -> bool {
        let buyers = || {
            let seats = map.layout().accessible_seats().iter();
            let owners = seats.flat_map(|&seat| entitlement::owners(map, seat));
            owners.map(|record| record.buyer.clone()).collect()
        };
        map.policy.companion_needs_accessible
            && !buyer.is_anonymous()
            && self.accessible_buyers.get_or_insert_with(buyers).contains(buyer)
    }
}

/// Whether the cause can end while the trip stays on sale, so that the entry keeps its position.
fn may_pass(refusal: &Refusal) -> bool {
    matches!(
        refusal,
        Refusal::MaxPerBuyerExceeded { .. }
            | Refusal::SaleNotOpen { .. }
            | Refusal::TripFrozen
            | Refusal::Rejected(_)
    )
}

/// The party for which places are sought.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Applicant {
    /// It asks to join.
    New,
    /// It is on the waitlist.
    Waiting,
}

impl Applicant {
    /// A party that joined without a buyer id keeps its turn when a limit per buyer is set later.
    fn is_exempt(self, map: &SeatMap, refusal: &Refusal) -> bool {
        self == Self::Waiting && *refusal == Refusal::BuyerRequired && map.has(gate::DISPLACEMENT)
    }
}

/// The places that a hold with this canonical request would get.
pub(crate) fn find_places(
    map: &SeatMap,
    at: Timestamp,
    join: &Join,
    applicant: Applicant,
) -> Result<Places, Refusal> {
    // Of the common rules of a hold, only the limit on records is checked after the buyer.
    let waive = |refusal: Refusal| match applicant.is_exempt(map, &refusal) {
        true => grant::check_records(map),
        false => Err(refusal),
    };
    let Join { request, options, .. } = join;
    let general_admission = request.zone.as_ref().filter(|zone| {
        map.layout().zone(zone.number()).is_some_and(|zone| zone.kind != ZoneKind::Numbered)
    });
    let options = &options.borrowed();
    let Some(zone) = general_admission else {
        let request = BestRequest { best: request, options, conditions: Conditions::NONE };
        let mut choice = hold_best::check(map, at, request)
            .or_else(|refusal| waive(refusal).and_then(|()| hold_best::search(map, at, request)))?;
        return Ok(Places::Seats(choice.remove(0).1));
    };
    let hold = HoldQuantity {
        buyer: request.buyer.clone(),
        zone: zone.clone(),
        quantity: request.quantity,
        legs: request.legs,
        ttl_ms: request.ttl_ms,
    };
    let checked = hold_quantity::check(map, at, &hold, options).or_else(|refusal| {
        waive(refusal).and_then(|()| hold_quantity::check_stock(map, at, &hold, options))
    })?;
    Ok(checked.places)
}

/// Holds places from [`find_places`] for an entry that is not, or no longer, on the waitlist.
pub(crate) fn make(map: &mut SeatMap, ctx: ApplyContext, entry: &WaitlistEntry, places: Places) {
    let Join { hold, request, options, .. } = &entry.join;
    map.record_waitlist_change(ctx, ChangeKind::WaitlistOffered, &entry.join);
    let ctx = ApplyContext { fingerprint: entry.fingerprint, ..ctx };
    let options = &options.borrowed();
    let request = BestRequest { best: request, options, conditions: Conditions::NONE };
    hold_best::hold(map, ctx, *hold, request, places).expect("the places have passed every check");
}

/// The first time after `at` at which a channel is released, a fare class opens, or the sale opens
/// or closes for any stop.
pub(crate) fn next_wake(map: &SeatMap, at: Timestamp) -> Option<Timestamp> {
    let rules = &map.open.rules;
    let releases =
        map.channels.iter().map(|channel| Timestamp::from_unix_ms(channel.spec.release_at_ms));
    let window = [rules.sale_opens_at, rules.sale_closes_at].into_iter().flatten();
    let departures = grant::closing_times(map);
    let classes = map.classes.iter().map(|class| Timestamp::from_unix_ms(class.spec.opens_at_ms));
    releases.chain(classes).chain(window).chain(departures).filter(|&time| time > at).min()
}
