//! HoldBest: atomically holds the best available seats.

use proto::ids::{HoldId, SeatNo, Timestamp, ZoneNo};

use super::channel::Access;
use super::choose::{Miss, Search};
use super::grant::GrantRequest;
use super::{choose, entitlement, grant, together};
use crate::seat_map::model::limits::MAX_BEST_QUANTITY;
use crate::seat_map::model::{
    Adjacent, HoldBest, HoldOptions, Outcome, Places, Refusal, RejectionCode, SeatList,
};
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Checks the zone, quantity and common hold rules. Returns the selected seats.
pub(super) fn check(
    map: &SeatMap,
    at: Timestamp,
    best: &HoldBest,
    options: &HoldOptions,
) -> Result<SeatList, Refusal> {
    let zone = best.zone.as_ref().map(|zone| zone.number());
    if let Some(zone) = zone {
        map.check_zone(zone)?;
        if !map.layout().is_numbered(zone) {
            return Err(Refusal::WrongZone { zone, general_admission: true });
        }
    }
    grant::check_quantity(best.quantity, MAX_BEST_QUANTITY)?;
    let request = request(best, options);
    grant::check(map, at, &request)?;
    let (access, party) = (Access::new(map, at, &options.channel)?, (&request).into());
    let missing = entitlement::missing(map, options.entitlements);
    if !best.required.shared_with(missing).is_empty() {
        return Err(RejectionCode::NotEntitled.because("the required seats need an entitlement"));
    }
    let best = &HoldBest { avoided: best.avoided | missing, ..best.clone() };
    let seats = choose(map, best, zone, access, &|seat| access.allows(seat))?;
    let Err(refusal) = entitlement::check(map, party, &seats) else { return Ok(seats) };
    let companions = entitlement::Companions::new(map, party, &[]);
    let allowed = |seat| access.allows(seat) && !companions.is_alone(seat);
    choose(map, best, zone, access, &allowed).or(Err(refusal))
}

/// Holds the seats chosen.
pub(super) fn apply(
    map: &mut SeatMap,
    ctx: ApplyContext,
    id: HoldId,
    best: &HoldBest,
    options: &HoldOptions,
) -> Outcome {
    let seats = check(map, ctx.at, best, options)?;
    hold(map, ctx, id, (best, options), Places::Seats(seats))
}

/// Holds places that have passed every check, and counts their search.
pub(super) fn hold(
    map: &mut SeatMap,
    ctx: ApplyContext,
    id: HoldId,
    (best, options): (&HoldBest, &HoldOptions),
    places: Places,
) -> Outcome {
    let zone = best.zone.as_ref().map(|zone| zone.number());
    together::count_search(map, zone, places.seats());
    grant::hold(map, ctx, id, &request(best, options), places)
}

/// Searches the requested zone, or all numbered zones. Adjacent seats come first, then preferences
/// and ranks, then the order of zones. Before cluster version 3 the first zone that fits is taken.
fn choose(
    map: &SeatMap,
    best: &HoldBest,
    zone: Option<ZoneNo>,
    access: Access<'_>,
    allowed: &dyn Fn(SeatNo) -> bool,
) -> Result<SeatList, Refusal> {
    let requested = best.quantity;
    let mut nearest = Miss { available: 0, longest: 0 };
    let (mut adjacent, mut roomy) = (Vec::new(), Vec::new());
    for zone in map.layout().zones_to_search(zone) {
        let (search, available) =
            (Search::new(map, best, zone, allowed), access.available(zone, best.legs.legs()));
        let found = if available < requested {
            Err(Miss { available, longest: 0 })
        } else {
            choose::side_by_side(&search)
        };
        match found {
            Ok(((unmet, rank, ..), seats))
                if (unmet, rank) == (0, 0) || search.first_fit || !map.is_v3() =>
            {
                return Ok(seats);
            }
            Ok(((unmet, rank, ..), seats)) => adjacent.push(((unmet, rank), seats)),
            Err(miss) => {
                nearest.available = nearest.available.max(miss.available);
                nearest.longest = nearest.longest.max(miss.longest);
                roomy.extend((miss.available >= requested).then_some(search));
            }
        }
    }
    if let Some((_, seats)) = adjacent.into_iter().min_by_key(|(score, _)| *score) {
        return Ok(seats);
    }
    if nearest.available < requested {
        let available = nearest.available;
        return Err(Refusal::InsufficientStock { zone, requested, available });
    }
    if best.adjacent == Adjacent::Required {
        return Err(Refusal::NotAdjacent { requested, longest: nearest.longest });
    }
    let pieces = if map.is_v3() {
        if together::is_over_limit(map) {
            roomy.truncate(1);
        }
        roomy
            .iter()
            .filter_map(|search| together::closest(search, roomy.len()))
            .min_by_key(|(cost, _)| cost.across_zones())
            .map(|(_, seats)| seats)
    } else {
        roomy.into_iter().find_map(choose::in_pieces)
    };
    Ok(pieces.expect("a zone has enough seats, as counted above"))
}

pub(super) fn request<'a>(best: &'a HoldBest, options: &'a HoldOptions) -> GrantRequest<'a> {
    GrantRequest {
        buyer: &best.buyer,
        quantity: best.quantity,
        legs: best.legs.legs(),
        ttl_ms: best.ttl_ms,
        options,
    }
}
