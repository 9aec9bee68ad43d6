//! HoldBest: atomically holds the best available seats.

use proto::ids::{HoldId, Timestamp, ZoneNo};
use smallvec::SmallVec;

use super::grant::{CheckedPlaces, GrantRequest};
use super::{grant, segments};
use crate::seat_map::commands::fares::channel::Access;
use crate::seat_map::commands::fares::class_limits::Fares;
use crate::seat_map::commands::selection::seating::Seating;
use crate::seat_map::commands::selection::split_ride::Choice;
use crate::seat_map::commands::selection::{Selection, entitlement, split_ride, together};
use crate::seat_map::model::limits::MAX_BEST_QUANTITY;
use crate::seat_map::model::{
    Conditions, HoldBest, OptionsRef, Outcome, Places, Refusal, stored_wording,
};
use crate::seat_map::state::{ApplyContext, SeatMap};

type Zones = SmallVec<ZoneNo, 8>;

/// A request for the best seats, from a command or a waitlist entry.
#[derive(Clone, Copy)]
pub(crate) struct BestRequest<'a> {
    pub(crate) best: &'a HoldBest,
    pub(crate) options: &'a OptionsRef<'a>,
    pub(crate) conditions: &'a Conditions,
}

/// Checks the zone, quantity and common hold rules. Returns the selected seats.
pub(crate) fn check(
    map: &SeatMap,
    at: Timestamp,
    asked: BestRequest<'_>,
) -> Result<Choice, Refusal> {
    let BestRequest { best, options, .. } = asked;
    let zone = best.zone.as_ref().map(|zone| zone.number());
    if let Some(zone) = zone {
        map.check_zone(zone)?;
        if !map.layout().is_numbered(zone) {
            return Err(Refusal::WrongZone { zone, general_admission: true });
        }
    }
    grant::check_quantity(best.quantity, MAX_BEST_QUANTITY)?;
    if options.split_seats && options.bundle.is_some() {
        return Err(stored_wording::split_of_part());
    }
    let request = request(best, options);
    grant::check(map, at, &request)?;
    search(map, at, asked)
}

/// Selects the seats, whatever the state of the sale and the limits on the buyer.
#[inline]
pub(crate) fn search(
    map: &SeatMap,
    at: Timestamp,
    asked: BestRequest<'_>,
) -> Result<Choice, Refusal> {
    let BestRequest { best, options, conditions } = asked;
    let zone = best.zone.as_ref().map(|zone| zone.number());
    let request = request(best, options);
    let access = Access::new(map, at, options.channel)?;
    let fares = Fares::of(map, at, options, request.legs)?;
    let missing = entitlement::missing(map, options.entitlements);
    if !best.required.shared_with(missing).is_empty() {
        return Err(stored_wording::required_seats_restricted());
    }
    let best = &HoldBest { avoided: best.avoided | missing, ..best.clone() };
    let rules = Selection::new(map, access, options, request.legs);
    let seating = Seating { best, party: (&request).into(), rules, conditions };
    let zones: Zones = map.layout().zones_to_search(zone).collect();
    match fares {
        Some(fares) => choose_by_class(seating, &fares, &zones, options.split_seats),
        None => choose(seating, &[zones], options.split_seats),
    }
}

/// Searches the zones in the order of their cheapest class.
fn choose_by_class(
    seating: Seating<'_>,
    fares: &Fares<'_>,
    zones: &[ZoneNo],
    may_split: bool,
) -> Result<Choice, Refusal> {
    let quantity = seating.best.quantity;
    let Selection { access, legs, .. } = seating.rules;
    let mut ranked: SmallVec<_, 8> =
        zones.iter().map(|&zone| (fares.tier(zone, quantity), zone)).collect();
    ranked.sort_unstable();
    let (closed, open) = ranked.split_at(ranked.partition_point(|(tier, _)| tier.is_none()));
    let zones_of = |part: &[(Option<u32>, ZoneNo)]| part.iter().map(|(_, zone)| *zone).collect();
    let tiers: SmallVec<Zones, 2> = open.chunk_by(|a, b| a.0 == b.0).map(zones_of).collect();
    choose(seating, &tiers, may_split).map_err(|refusal| {
        let mut roomy: Zones = zones_of(closed);
        roomy.retain(|zone| access.has(*zone, legs, quantity));
        fares.refuse_zones(&roomy, quantity).unwrap_or(refusal)
    })
}

/// Searches each group of zones in turn. Seats for the whole ride come before any split.
fn choose(seating: Seating<'_>, tiers: &[Zones], may_split: bool) -> Result<Choice, Refusal> {
    let mut first_refusal = None;
    for zones in tiers {
        match seating.find(zones) {
            Ok(seats) => return Ok(SmallVec::from([(seating.rules.legs, seats)])),
            Err(refusal) => first_refusal = first_refusal.or(Some(refusal)),
        }
    }
    let zones = tiers.iter().flatten().copied();
    may_split.then(|| split_ride::find(seating, zones)).flatten().ok_or_else(|| {
        let HoldBest { zone, quantity: requested, .. } = seating.best;
        let zone = zone.as_ref().map(|zone| zone.number());
        first_refusal.unwrap_or(Refusal::InsufficientStock {
            zone,
            requested: *requested,
            available: 0,
        })
    })
}

/// Holds the seats chosen.
pub(crate) fn apply(
    map: &mut SeatMap,
    ctx: ApplyContext,
    id: HoldId,
    asked: BestRequest<'_>,
) -> Outcome {
    let mut choice = check(map, ctx.at, asked)?;
    if choice.len() > 1 {
        return segments::hold(map, ctx, id, &request(asked.best, asked.options), choice);
    }
    hold(map, ctx, id, asked, Places::Seats(choice.remove(0).1))
}

/// Holds places that have passed every check, and counts their search.
pub(crate) fn hold(
    map: &mut SeatMap,
    ctx: ApplyContext,
    id: HoldId,
    asked: BestRequest<'_>,
    places: Places,
) -> Outcome {
    let BestRequest { best, options, .. } = asked;
    let zone = best.zone.as_ref().map(|zone| zone.number());
    together::count_search(map, zone, places.seats());
    let request = request(best, options);
    let class = grant::cheapest_class(map, ctx.at, &request, &places);
    grant::hold(map, ctx, id, &request, CheckedPlaces { places, class })
}

pub(crate) fn request<'a>(best: &'a HoldBest, options: &'a OptionsRef<'a>) -> GrantRequest<'a> {
    GrantRequest {
        buyer: best.buyer.borrowed(),
        quantity: best.quantity,
        legs: best.legs.legs(),
        ttl_ms: best.ttl_ms,
        options,
    }
}
