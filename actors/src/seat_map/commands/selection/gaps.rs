//! The rule against single gaps: a choice must not leave a free seat without a free neighbour, if
//! as many adjacent seats of the zone would not.
//!
//! The rule never refuses a party that has no such alternative, and never splits one.

use std::collections::BTreeMap;

use proto::ids::{SeatNo, ZoneNo};

use super::choose::Piece;
use super::rules::Selection;
use super::together::ROW_DISTANCE;
use crate::seat_map::model::Layout;

impl Selection<'_> {
    /// If the rule refuses the seats, which are ascending: a seat that they isolate, and the nearest
    /// choice that it accepts. That uses only free seats that suit.
    pub(super) fn without_gaps(
        self,
        seats: &[SeatNo],
        suits: &dyn Fn(SeatNo) -> bool,
    ) -> Option<(SeatNo, Vec<SeatNo>)> {
        if !self.no_single_gaps {
            return None;
        }
        let layout = self.map.layout();
        let mut better = Vec::new();
        let mut by_zone = BTreeMap::<ZoneNo, Vec<SeatNo>>::new();
        for &seat in seats {
            match self.is_in_unit(seat) {
                true => better.push(seat),
                false => by_zone.entry(layout.zone_of(seat)).or_default().push(seat),
            }
        }
        let mut isolated = None;
        for (zone, own) in by_zone {
            let is_exempt = own.iter().any(|&seat| !layout.restrictions(seat).is_empty());
            let single = self.isolated_by(&own).filter(|_| !is_exempt);
            let is_free = |seat| self.map.occupancy.is_free(seat, self.legs) && suits(seat);
            let run = single.and_then(|_| self.nearest_run(zone, &own, &is_free, &|_| Some(0)));
            isolated = isolated.or(single.filter(|_| run.is_some()));
            better.extend(run.unwrap_or(own));
        }
        better.sort_unstable();
        Some((isolated?, better))
    }

    /// A free seat next to one of `seats` that would have no free neighbour.
    pub(super) fn isolated_by(self, seats: &[SeatNo]) -> Option<SeatNo> {
        self.isolated(seats).next().map(|(single, _)| single)
    }

    /// Every such seat, with its neighbour among `seats`.
    pub(super) fn isolated(self, seats: &[SeatNo]) -> impl Iterator<Item = (SeatNo, SeatNo)> {
        let is_left =
            move |seat: &SeatNo| seats.binary_search(seat).is_err() && self.is_vacant(*seat);
        let isolated = move |(seat, side)| {
            let next = neighbour(self.map.layout(), seat, side).filter(is_left)?;
            neighbour(self.map.layout(), next, side)
                .filter(is_left)
                .is_none()
                .then_some((next, seat))
        };
        seats.iter().flat_map(|&seat| [(seat, -1), (seat, 1)]).filter_map(isolated)
    }

    /// The run of as many suitable seats that isolates none and is nearest to `seats`. `penalty`
    /// adds to the distance of a run, or excludes it.
    pub(super) fn nearest_run(
        self,
        zone: ZoneNo,
        seats: &[SeatNo],
        suits: &dyn Fn(SeatNo) -> bool,
        penalty: &dyn Fn(Piece) -> Option<usize>,
    ) -> Option<Vec<SeatNo>> {
        let layout = self.map.layout();
        let places = seats.iter().map(|&seat| Piece::of(layout, seat));
        let (row, start) = places.map(|piece| (piece.row(), piece.start)).min()?;
        let mut nearest: Option<(usize, Vec<SeatNo>)> = None;
        for piece in layout.segments_of(zone).iter().map(Piece::from) {
            let rows_away = piece.row().abs_diff(row) * ROW_DISTANCE;
            if nearest.as_ref().is_some_and(|(least, _)| *least <= rows_away) {
                continue;
            }
            let places = piece.places(layout);
            let is_vacant = |at: Option<usize>| {
                at.and_then(|at| *places.get(at)?).is_some_and(|seat| self.is_vacant(seat))
            };
            let mut run = 0;
            for (last, seat) in places.iter().flatten().enumerate() {
                run = if suits(*seat) && !self.is_in_unit(*seat) { run + 1 } else { 0 };
                if run < seats.len() {
                    continue;
                }
                let first = last + 1 - seats.len();
                let mut candidate = piece;
                candidate.start = piece.start + first;
                candidate.len = seats.len();
                let Some(penalty) = penalty(candidate) else { continue };
                let distance = penalty + rows_away + candidate.start.abs_diff(start);
                let isolates = is_vacant(first.checked_sub(1)) && !is_vacant(first.checked_sub(2))
                    || is_vacant(Some(last + 1)) && !is_vacant(Some(last + 2));
                if !isolates && nearest.as_ref().is_none_or(|(least, _)| distance < *least) {
                    nearest =
                        Some((distance, places[first..=last].iter().flatten().copied().collect()));
                }
            }
        }
        nearest.map(|(_, seats)| seats)
    }

    /// Whether the seat could be sold on its own after the command.
    fn is_vacant(self, seat: SeatNo) -> bool {
        (self.map.occupancy.is_free(seat, self.legs) || self.given.binary_search(&seat).is_ok())
            && !self.is_in_unit(seat)
    }
}

/// The adjacent seat of the same zone on the left (-1) or right (1).
fn neighbour(layout: &Layout, seat: SeatNo, side: isize) -> Option<SeatNo> {
    let at = layout.place(seat)?;
    let place = (at.place as usize).checked_add_signed(side)?;
    let next = (*layout.rows()[at.row as usize].get(place)?)?;
    (layout.zone_of(next) == layout.zone_of(seat)).then_some(next)
}
