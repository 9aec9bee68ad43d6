//! Finds the fewest seat changes for a ride on which no seats are free throughout.
//!
//! Seats that are free on some legs are also free on any part of them. Riding as far as possible
//! before each change therefore gives the fewest changes.

use proto::ids::{Legs, SeatNo, ZoneNo};
use smallvec::SmallVec;

use super::choose::Search;
use super::entitlement::Party;
use super::rules::Selection;
use super::seating::Seating;
use crate::seat_map::model::limits::MAX_SEGMENTS;
use crate::seat_map::model::{Adjacent, HoldBest, SeatList, Span};

/// The seats for each part of a ride. There are several only for split seats.
pub(crate) type Choice = SmallVec<(Legs, SeatList), 1>;

/// The seats of each segment, in the zone that needs the fewest. Earlier zones win a tie.
pub(crate) fn find(seating: Seating<'_>, zones: impl Iterator<Item = ZoneNo>) -> Option<Choice> {
    let Selection { access, legs, .. } = seating.rules;
    let zones = zones.filter(|&zone| access.has(zone, legs, seating.best.quantity));
    let mut plans: Vec<_> =
        zones.filter_map(|zone| Some((segments(seating, zone)?, zone))).collect();
    plans.sort_by_key(|(segments, _)| segments.len());
    plans.into_iter().find_map(|(segments, zone)| {
        segments
            .into_iter()
            .map(|legs| {
                let best = &on_legs(seating.best, legs);
                let party = Party { legs, ..seating.party };
                let rules = Selection { legs, ..seating.rules };
                let part = Seating { best, party, rules, conditions: seating.conditions };
                Some((legs, part.outside_units(&[zone]).ok()?))
            })
            .collect()
    })
}

/// The party changes seats only where it could also alight and board, so that each segment is a
/// ride of its own to updates and late confirms.
fn segments(seating: Seating<'_>, zone: ZoneNo) -> Option<Vec<Legs>> {
    let stops = &seating.rules.map.open.stops;
    let ride = seating.rules.legs;
    let may_change = |stop: &u16| {
        let served = &stops[usize::from(*stop)];
        *stop == ride.to() || served.boarding && served.alighting
    };
    let mut segments = Vec::new();
    let mut from = ride.from();
    while from < ride.to() && segments.len() < MAX_SEGMENTS {
        let to = (from + 1..=furthest(seating, zone, from)?).rev().find(may_change)?;
        segments.push(Legs::new(from, to).ok()?);
        from = to;
    }
    (from == ride.to()).then_some(segments)
}

/// The last stop that the whole party can reach from `from` on one set of seats.
fn furthest(seating: Seating<'_>, zone: ZoneNo, from: u16) -> Option<u16> {
    let map = seating.rules.map;
    let end = seating.rules.legs.to();
    let reach = |seat: SeatNo| {
        let mut free_until = from + 1;
        let mut at_most = end;
        while free_until < at_most {
            let stop = (free_until + at_most).div_ceil(2);
            match Legs::new(from, stop).is_ok_and(|legs| map.occupancy.is_free(seat, legs)) {
                true => free_until = stop,
                false => at_most = stop - 1,
            }
        }
        free_until
    };
    let best = on_legs(seating.best, Legs::new(from, from + 1).ok()?);
    let allowed = |seat| seating.allows(seat);
    let quantity = best.quantity as usize;
    let search = Search::new(map, &best, zone, &allowed);
    let runs = search.runs().map(|run| search.seats_of(&run).map(reach).collect::<Vec<_>>());
    match best.adjacent {
        Adjacent::Required => {
            let of_run = |run: Vec<u16>| {
                run.windows(quantity).filter_map(|seats| seats.iter().min()).max().copied()
            };
            runs.filter_map(of_run).max()
        }
        Adjacent::Preferred => {
            let mut all: Vec<_> = runs.flatten().collect();
            let index = all.len().checked_sub(quantity)?;
            Some(*all.select_nth_unstable(index).1)
        }
    }
}

fn on_legs(best: &HoldBest, legs: Legs) -> HoldBest {
    HoldBest { legs: Span::Legs(legs), ..best.clone() }
}
