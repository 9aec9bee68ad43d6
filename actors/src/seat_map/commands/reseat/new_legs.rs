//! Decides which legs a record has under a new definition.

use proto::ids::Legs;

use super::planner::Planner;
use crate::seat_map::model::{Record, gate};

impl Planner<'_> {
    /// The record's legs in the new numbering; `None` if the trip no longer has its ride.
    pub(super) fn legs(&self, record: &Record) -> Option<Legs> {
        let old_legs = self.old.legs_of(record);
        if record.state.is_block() {
            return self.legs_of_block(old_legs);
        }
        let legs = self.journey.new_legs(record, old_legs)?;
        let mut can_begin = self.can_board(legs.from());
        let mut can_end = self.new.open.stops[usize::from(legs.to())].alighting;
        // A party stays on board where it changes seats.
        if self.old.has(gate::RESEAT_SPLITS)
            && let Some(split) = record.split()
        {
            can_begin |= split.index > 0;
            can_end |= split.index + 1 < split.count;
        }
        if can_begin && can_end { Some(legs) } else { None }
    }

    /// Those who boarded at a stop that the trip has left are not affected by its closure.
    pub(super) fn can_board(&self, new_stop: u16) -> bool {
        self.new.open.stops[usize::from(new_stop)].boarding
            || self.journey.progress.has_left(new_stop)
    }

    /// A block of the whole trip stays one. Other blocks shrink to their remaining stops.
    fn legs_of_block(&self, legs: Legs) -> Option<Legs> {
        if legs == self.old.legs() {
            return Some(self.new.legs());
        }
        let mut remaining = (legs.from()..=legs.to()).filter_map(|stop| self.stop_of_block(stop));
        let from = remaining.next()?;
        let to = remaining.next_back()?;
        Legs::new(from, to).ok()
    }

    fn stop_of_block(&self, stop: u16) -> Option<u16> {
        let matched = self.journey.stops[usize::from(stop)];
        if matched.is_some() || !self.old.has(gate::ROUTE_ENDS) {
            return matched;
        }
        // A block that reached an end of the route also reaches the stop that replaces it.
        if stop == 0 {
            Some(0)
        } else if stop == self.old.legs().to() {
            Some(self.new.legs().to())
        } else {
            None
        }
    }
}
