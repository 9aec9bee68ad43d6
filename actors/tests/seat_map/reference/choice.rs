//! Brute-force seat selection.

use proto::ids::{Legs, SeatNo, ZoneNo};
use seatgrid_actors::seat_map::*;

use super::model::Model;

/// The expected seats of a `HoldBest`. An adjacent party must get the best piece. A split party
/// must get suitable seats of one zone, taken from `real`, and before version 3 the fewest pieces.
/// A rolled-back batch does not reveal its seats, so it must not contain a split party.
pub(crate) fn choose(
    model: &Model,
    best: &HoldBest,
    zone: Option<ZoneNo>,
    legs: Legs,
    real: &Outcome,
) -> Result<Vec<SeatNo>, Refusal> {
    let layout = &model.open.layout;
    let numbered = |zone: &ZoneNo| layout.zone(*zone).unwrap().kind == ZoneKind::Numbered;
    let mut zones: Vec<ZoneNo> = match zone {
        Some(zone) => vec![zone],
        None => (0..layout.zones().len() as u16).map(ZoneNo::new).filter(numbered).collect(),
    };
    let quantity = best.quantity as usize;
    zones.retain(|&zone| model.check_stock(zone, legs, best.quantity).is_ok());
    let best_of_zone = |&zone| {
        let pieces = windows(model, best, zone, legs, quantity);
        pieces.into_iter().map(|piece| (score(model, best, legs, &piece), piece)).min()
    };
    let adjacent = zones.iter().filter_map(best_of_zone);
    if let Some((_, mut seats)) =
        adjacent.min_by_key(|(score, _)| model.v3.then_some((score.0, score.1)))
    {
        seats.sort();
        return Ok(seats);
    }
    let enough = zones.iter().find(|zone| suitable(model, best, **zone, legs).len() >= quantity);
    let Some(&zone_chosen) = enough else {
        // `available` is only guaranteed to be an upper bound.
        let Err(Refusal::InsufficientStock { available, .. }) = real else {
            return Err(Refusal::InsufficientStock {
                zone,
                requested: best.quantity,
                available: 0,
            });
        };
        assert!(*available < best.quantity);
        let requested = best.quantity;
        let available = *available;
        return Err(Refusal::InsufficientStock { zone, requested, available });
    };
    if best.adjacent == Adjacent::Required {
        let long = |zone: &ZoneNo, length| !windows(model, best, *zone, legs, length).is_empty();
        let longest = (0..quantity).rev().find(|&length| zones.iter().any(|z| long(z, length)));
        let longest = longest.unwrap_or(0) as u32;
        return Err(Refusal::NotAdjacent { requested: best.quantity, longest });
    }
    let seats = match real {
        Ok(Reply::Held(grant)) => grant.places.seats().to_vec(),
        _ => panic!("there are enough seats in zone {zone_chosen}"),
    };
    let zone_chosen = if model.v3 { model.seat(seats[0]).zone } else { zone_chosen };
    assert!(zones.contains(&zone_chosen));
    let suits = suitable(model, best, zone_chosen, legs);
    assert!(seats.len() == quantity && seats.iter().all(|seat| suits.contains(seat)));
    if !model.v3 {
        assert_eq!(pieces_of(model, &seats), fewest(model, best, zone_chosen, legs, quantity));
    }
    Ok(seats)
}

/// Whether the request gets seats.
pub(crate) fn fits(model: &Model, best: &HoldBest, zone: Option<ZoneNo>, legs: Legs) -> bool {
    let quantity = best.quantity as usize;
    let all = (0..model.open.layout.zones().len() as u16).map(ZoneNo::new);
    all.filter(|&it| zone.is_none_or(|zone| zone == it)).any(|zone| {
        let has_seats = match best.adjacent {
            Adjacent::Required => !windows(model, best, zone, legs, quantity).is_empty(),
            Adjacent::Preferred => suitable(model, best, zone, legs).len() >= quantity,
        };
        has_seats && model.check_stock(zone, legs, best.quantity).is_ok()
    })
}

/// Seats of the zone that are free and may be chosen.
fn suitable(model: &Model, best: &HoldBest, zone: ZoneNo, legs: Legs) -> Vec<SeatNo> {
    let kept = [Attributes::ACCESSIBLE, Attributes::COMPANION, Attributes::WOMEN_ONLY];
    let asked = best.required | best.wanted;
    let suits = |seat: &SeatNo| {
        let spec = model.open.layout.seat(*seat).unwrap();
        let keeps_out =
            |kept: &Attributes| spec.attributes.contains(*kept) && !asked.contains(*kept);
        spec.zone == zone
            && model.may_sell(*seat)
            && model.is_entitled(spec.attributes)
            && model.is_free(*seat, legs)
            && spec.attributes.contains(best.required)
            && spec.attributes.shared_with(best.avoided).is_empty()
            && !kept.iter().any(keeps_out)
    };
    let all = (0..model.open.layout.seats().len() as u32).map(SeatNo::new);
    all.filter(suits).collect()
}

/// Rows as lists of lists without gaps; seats without a row are rows of one.
fn blocks(model: &Model) -> Vec<Vec<SeatNo>> {
    let layout = &model.open.layout;
    let split = |row: &Vec<Option<SeatNo>>| {
        row.split(Option::is_none).map(|part| part.iter().copied().flatten().collect()).collect()
    };
    let mut blocks: Vec<Vec<SeatNo>> =
        layout.rows().iter().flat_map(|row| -> Vec<Vec<SeatNo>> { split(row) }).collect();
    let all = (0..layout.seats().len() as u32).map(SeatNo::new);
    blocks.extend(all.filter(|seat| layout.place(*seat).is_none()).map(|seat| vec![seat]));
    blocks
}

/// All groups of adjacent seats of the given size.
fn windows(
    model: &Model,
    best: &HoldBest,
    zone: ZoneNo,
    legs: Legs,
    length: usize,
) -> Vec<Vec<SeatNo>> {
    if length == 0 {
        return vec![vec![]];
    }
    let suits = suitable(model, best, zone, legs);
    let blocks = blocks(model);
    let windows = blocks.iter().flat_map(|block| block.windows(length));
    windows
        .filter(|window| window.iter().all(|seat| suits.contains(seat)))
        .map(<[SeatNo]>::to_vec)
        .collect()
}

/// Lower is better: wanted attributes missed, rank, single seats left, spare legs, lowest number.
fn score(
    model: &Model,
    best: &HoldBest,
    legs: Legs,
    piece: &[SeatNo],
) -> (u32, u32, usize, u32, SeatNo) {
    let layout = &model.open.layout;
    let missed = piece
        .iter()
        .map(|seat| best.wanted.without(layout.seat(*seat).unwrap().attributes).count());
    let spare = piece.iter().map(|seat| {
        let leg_free = |leg: &u16| model.is_free(*seat, Legs::new(*leg, leg + 1).unwrap());
        let before = (0..legs.from()).rev().take_while(leg_free).count();
        let after = (legs.to()..model.open.leg_count()).take_while(leg_free).count();
        (before + after) as u32
    });
    let block = blocks(model).into_iter().find(|block| block.contains(&piece[0])).unwrap();
    let free = |at: usize| {
        block.get(at).is_some_and(|seat| model.is_free(*seat, legs) && !piece.contains(seat))
    };
    let start = block.iter().position(|seat| *seat == piece[0]).unwrap();
    let neighbours = [start.wrapping_sub(1), start + piece.len()];
    let single = |at: &&usize| free(**at) && !free(at.wrapping_sub(1)) && !free(**at + 1);
    let orphans = neighbours.iter().filter(single).count();
    let ranks = piece.iter().filter_map(|seat| layout.ranks().get(seat.index()));
    let rank = ranks.map(|&rank| if rank == 0 { 1 << 16 } else { u32::from(rank) }).sum();
    (missed.sum(), rank, orphans, spare.sum(), *piece.iter().min().unwrap())
}

/// In how many pieces these seats are.
fn pieces_of(model: &Model, seats: &[SeatNo]) -> usize {
    let runs = |block: Vec<SeatNo>| {
        let parts = block.split(|seat| !seats.contains(seat));
        parts.filter(|part| !part.is_empty()).count()
    };
    blocks(model).into_iter().map(runs).sum()
}

/// The fewest pieces in which so many can be seated: the longest runs first.
fn fewest(model: &Model, best: &HoldBest, zone: ZoneNo, legs: Legs, quantity: usize) -> usize {
    let suits = suitable(model, best, zone, legs);
    let mut runs: Vec<usize> = Vec::new();
    for block in blocks(model) {
        runs.extend(block.split(|seat| !suits.contains(seat)).map(<[SeatNo]>::len));
    }
    runs.sort_by(|a, b| b.cmp(a));
    let mut pieces = 0;
    let mut left = quantity;
    for run in runs {
        if left > 0 {
            pieces += 1;
            left -= run.min(left);
        }
    }
    pieces
}
