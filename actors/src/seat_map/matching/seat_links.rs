//! The seats of two layouts that are known to be the same, and the choice among equal labels.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use proto::ids::SeatNo;

use super::shown_seats::{Shown, groups};

/// The index of the old layout in a pair. The new one follows it.
pub(super) const OLD: usize = 0;
pub(super) const NEW: usize = 1;

/// The groups of equal labels, and the seats of each, that estimate how far a section has moved.
const SAMPLE: usize = 32;

/// Old and new seats with the same labels.
pub(super) type Candidates<'a> = [Vec<&'a Shown>; 2];

pub(super) struct Links {
    /// For each old and each new seat, its match in the other layout.
    partners: [Vec<Option<SeatNo>>; 2],
}

impl Links {
    pub(super) fn new(seats: &[Vec<Shown>; 2]) -> Self {
        Self { partners: seats.each_ref().map(|seats| vec![None; seats.len()]) }
    }

    pub(super) fn partner(&self, side: usize, seat: &Shown) -> Option<SeatNo> {
        self.partners[side][seat.seat.index()]
    }

    pub(super) fn is_free(&self, side: usize, seat: &Shown) -> bool {
        self.partner(side, seat).is_none()
    }

    /// Does nothing if one of them has a match already.
    pub(super) fn link(&mut self, old: &Shown, new: &Shown) {
        if self.is_free(OLD, old) && self.is_free(NEW, new) {
            self.partners[OLD][old.seat.index()] = Some(new.seat);
            self.partners[NEW][new.seat.index()] = Some(old.seat);
        }
    }

    /// Links the candidates of one section. Real plans repeat row A in every block of a floor, and
    /// their generated names depend on the order of the blocks. The position therefore decides
    /// first, then the spelling, the name and the order.
    pub(super) fn link_all(&mut self, all: &[Candidates<'_>]) {
        let is_unique = |[old, new]: &Candidates<'_>| old.len() == 1 && new.len() == 1;
        let shift = if all.iter().all(is_unique) { None } else { common_shift(all) };
        let position = |side: usize, seat: &Shown| {
            let [x, y] = seat.at?;
            let [dx, dy] = shift?;
            Some(if side == OLD { [x + dx, y + dy] } else { [x, y] })
        };
        for seats in all {
            if is_unique(seats) {
                self.link(seats[OLD][0], seats[NEW][0]);
                continue;
            }
            self.link_by(seats, |side, seat| position(side, seat).zip(seat.namesake));
            self.link_by(seats, position);
            self.link_by(seats, |_, seat| Some((seat.spelling, seat.namesake?)));
            self.link_by(seats, |_, seat| Some(seat.spelling));
            self.link_by(seats, |_, _| Some(()));
        }
    }

    fn link_by<K: Ord>(
        &mut self,
        seats: &Candidates<'_>,
        key: impl Fn(usize, &Shown) -> Option<K>,
    ) {
        let free = groups(seats, |side, seat| key(side, seat).filter(|_| self.is_free(side, seat)));
        for [old, new] in free {
            old.into_iter().zip(new).for_each(|(old, new)| self.link(old, new));
        }
    }
}

/// The distance by which most seats have moved on the drawing, if there is one. Of equally common
/// ones it is the shortest.
fn common_shift(all: &[Candidates<'_>]) -> Option<[i64; 2]> {
    let mut votes = BTreeMap::<[i64; 2], usize>::new();
    let mut seats = 0;
    for [old, new] in all.iter().step_by(all.len().div_ceil(SAMPLE)) {
        seats += old.len().min(new.len()).min(SAMPLE);
        for [x, y] in old.iter().take(SAMPLE).filter_map(|seat| seat.at) {
            for [new_x, new_y] in new.iter().take(SAMPLE).filter_map(|seat| seat.at) {
                *votes.entry([new_x - x, new_y - y]).or_default() += 1;
            }
        }
    }
    let rank = |&([dx, dy], count): &([i64; 2], usize)| (count, Reverse(dx.abs() + dy.abs()));
    votes.into_iter().max_by_key(rank).filter(|(_, count)| 2 * count > seats).map(|(by, _)| by)
}
