//! The rule against single gaps for a swap, from cluster version 5 on.
//!
//! It judges all seats that the party would have. The swap must not leave a new gap next to them,
//! if the party could move to adjacent seats that leave none.

use std::collections::BTreeMap;

use proto::ids::{SeatNo, ZoneNo};

use super::choose::Piece;
use super::rules::Selection;
use crate::seat_map::model::{Refusal, gate, stored_wording};

/// Ranks a run for which the party must give up other seats after all that need no such change.
const OTHER_SWAP: usize = usize::MAX / 2;

impl Selection<'_> {
    pub(super) fn judges_whole_party(self) -> bool {
        self.no_single_gaps && !self.given.is_empty() && self.map.has(gate::SWAP_RULES)
    }

    /// Checks the seats that a swap takes. The refusal's alternatives replace them. If the party
    /// must also give up other seats, only the message says where to go.
    pub(super) fn check_party(
        self,
        taken: &[SeatNo],
        suits: &dyn Fn(SeatNo) -> bool,
    ) -> Result<(), Refusal> {
        let layout = self.map.layout();
        let before = sorted([self.kept, self.given].concat());
        let mut better = Vec::new();
        let mut by_zone = BTreeMap::<ZoneNo, Vec<SeatNo>>::new();
        for seat in sorted([self.kept, taken].concat()) {
            match self.is_in_unit(seat) {
                true => better.push(seat),
                false => by_zone.entry(layout.zone_of(seat)).or_default().push(seat),
            }
        }
        let mut isolated = None;
        let mut other_swap = None;
        for (zone, own) in by_zone {
            let is_exempt = own.iter().any(|&seat| !layout.restrictions(seat).is_empty());
            let is_new = |&(single, beside): &_| has(self.given, single) || has(taken, beside);
            let gap = self.isolated(&own).find(is_new).filter(|_| !is_exempt);
            match gap.zip(gap.and_then(|_| self.run_for_party(zone, &own, &before, suits))) {
                Some(((single, _), run)) => {
                    isolated.get_or_insert(single);
                    let kept =
                        |seats: &[SeatNo]| seats.iter().filter(|&&it| has(self.kept, it)).count();
                    if kept(&run) < kept(&own) || run.iter().any(|&seat| has(self.given, seat)) {
                        other_swap.get_or_insert((run[0], run[run.len() - 1]));
                    }
                    better.extend(run);
                }
                None => better.extend(own),
            }
        }
        let Some(single) = isolated else { return Ok(()) };

        better.retain(|&seat| other_swap.is_none() && !has(self.kept, seat));
        let run = other_swap.map(|(first, last)| self.name(first)..=self.name(last));
        Err(stored_wording::single_gap(self.name(single), run, self.alternatives(&sorted(better))))
    }

    /// The nearest run for the party's seats in a zone, other than the seats that it had `before`.
    fn run_for_party(
        self,
        zone: ZoneNo,
        own: &[SeatNo],
        before: &[SeatNo],
        suits: &dyn Fn(SeatNo) -> bool,
    ) -> Option<Vec<SeatNo>> {
        let layout = self.map.layout();
        let is_usable = |seat| {
            has(self.kept, seat)
                || (has(self.given, seat) || self.map.occupancy.is_free(seat, self.legs))
                    && suits(seat)
        };
        let kept = own.iter().filter(|&&seat| has(self.kept, seat)).count();
        let [kept_places, given_places] = [self.kept, self.given].map(|seats| {
            let in_zone = seats.iter().filter(|&&seat| layout.zone_of(seat) == zone);
            let pieces = in_zone.map(|&seat| Piece::of(layout, seat));
            sorted(pieces.map(|piece| (piece.row(), piece.start)).collect())
        });
        let penalty = |run: Piece| {
            let count = |places: &[(usize, usize)]| {
                let before = |place| places.partition_point(|&at| at < (run.row(), place));
                before(run.end()) - before(run.start)
            };
            match (count(&kept_places), count(&given_places)) {
                (stays, returns) if stays + returns == run.len => None,
                counts => Some(if counts == (kept, 0) { 0 } else { OTHER_SWAP }),
            }
        };
        Selection { kept: &[], given: before, ..self }.nearest_run(zone, own, &is_usable, &penalty)
    }
}

fn has(seats: &[SeatNo], seat: SeatNo) -> bool {
    seats.binary_search(&seat).is_ok()
}

fn sorted<T: Ord>(mut items: Vec<T>) -> Vec<T> {
    items.sort_unstable();
    items
}
