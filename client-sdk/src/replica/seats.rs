//! The state of numbered seats per leg.

use std::collections::BTreeMap;

use proto::pb::{self, SeatState};

/// Stands in for absent legs.
pub(super) const ALL_LEGS: pb::Legs = pb::Legs { from: 0, to: u32::MAX };

/// The seats of a trip by number.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Seats(BTreeMap<u32, Seat>);

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Seat {
    pub(super) info: pb::SeatInfo,
    /// Disjoint ranges of legs on which the seat is taken, ascending.
    taken: Vec<(pb::Legs, SeatState)>,
}

impl Seat {
    /// The state on the least available of these legs.
    pub(super) fn state(&self, legs: pb::Legs) -> SeatState {
        let taken = self.taken.iter().filter(|(taken, _)| overlap(*taken, legs));
        taken.map(|(_, state)| *state).max().unwrap_or(SeatState::Free)
    }
}

impl Seats {
    /// Creates seats that are all free.
    pub(super) fn new(seats: impl IntoIterator<Item = pb::SeatInfo>) -> Self {
        let free = |mut info: pb::SeatInfo| {
            info.set_state(SeatState::Free);
            (info.number, Seat { info, taken: Vec::new() })
        };
        Self(seats.into_iter().map(free).collect())
    }

    pub(super) fn get(&self, number: u32) -> Option<&Seat> {
        self.0.get(&number)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Seat> {
        self.0.values()
    }

    /// Replaces every range that overlaps `legs`.
    pub(super) fn set(&mut self, numbers: &[u32], legs: Option<pb::Legs>, state: SeatState) {
        let legs = legs.unwrap_or(ALL_LEGS);
        for number in numbers {
            let Some(seat) = self.0.get_mut(number) else { continue };
            seat.taken.retain(|(taken, _)| !overlap(*taken, legs));
            if state != SeatState::Free {
                let at = seat.taken.partition_point(|(taken, _)| taken.from < legs.from);
                seat.taken.insert(at, (legs, state));
            }
            seat.info.state = seat.state(ALL_LEGS).into();
        }
    }
}

fn overlap(one: pb::Legs, other: pb::Legs) -> bool {
    one.from < other.to && other.from < one.to
}
