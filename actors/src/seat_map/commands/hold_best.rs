//! HoldBest: atomically holds the best available seats.

use proto::ids::{HoldId, Timestamp, ZoneNo};

use super::choose::Miss;
use super::grant::GrantRequest;
use super::{choose, grant};
use crate::seat_map::model::limits::MAX_BEST_QUANTITY;
use crate::seat_map::model::{Adjacent, HoldBest, Outcome, Places, Refusal, SeatList, ZoneKind};
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Checks the zone, quantity and common hold rules. Returns the selected seats.
pub(super) fn check(map: &SeatMap, at: Timestamp, best: &HoldBest) -> Result<SeatList, Refusal> {
    let zone = best.zone.as_ref().map(|zone| zone.number());
    if let Some(zone) = zone {
        map.check_zone(zone)?;
        if map.terms.layout.zones()[zone.index()].kind != ZoneKind::Numbered {
            return Err(Refusal::WrongZone { zone, general_admission: true });
        }
    }
    grant::check_quantity(best.quantity, MAX_BEST_QUANTITY)?;
    grant::check(map, at, &request(best))?;
    choose(map, best, zone)
}

/// Holds the seats chosen.
pub(super) fn apply(map: &mut SeatMap, ctx: ApplyContext, id: HoldId, best: &HoldBest) -> Outcome {
    let seats = check(map, ctx.at, best)?;
    grant::hold(map, ctx, id, &request(best), Places::Seats(seats))
}

/// Searches the requested zone, or all numbered zones. Prefers the first with adjacent seats; if
/// adjacency is optional, falls back to the first with enough seats.
fn choose(map: &SeatMap, best: &HoldBest, zone: Option<ZoneNo>) -> Result<SeatList, Refusal> {
    let requested = best.quantity;
    let zones = map.terms.layout.zones();
    let numbered = (0..).map(ZoneNo::new).zip(zones).filter(|(_, z)| z.kind == ZoneKind::Numbered);
    let candidates: Vec<ZoneNo> = match zone {
        Some(zone) => vec![zone],
        None => numbered.map(|(zone, _)| zone).collect(),
    };
    let mut nearest = Miss { available: 0, longest: 0 };
    for &zone in &candidates {
        match choose::side_by_side(map, best, zone) {
            Ok(seats) => return Ok(seats),
            Err(miss) => {
                nearest.available = nearest.available.max(miss.available);
                nearest.longest = nearest.longest.max(miss.longest);
            }
        }
    }
    if nearest.available < requested {
        let available = nearest.available;
        return Err(Refusal::InsufficientStock { zone, requested, available });
    }
    if best.adjacent == Adjacent::Required {
        return Err(Refusal::NotAdjacent { requested, longest: nearest.longest });
    }
    let pieces = candidates.iter().find_map(|&zone| choose::in_pieces(map, best, zone));
    Ok(pieces.expect("a zone has enough seats, as counted above"))
}

fn request(best: &HoldBest) -> GrantRequest<'_> {
    GrantRequest {
        buyer: &best.buyer,
        quantity: best.quantity,
        legs: best.legs.legs(),
        ttl_ms: best.ttl_ms,
    }
}
