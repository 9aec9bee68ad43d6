//! Decides what the progress of a trip and an early end mean for the ride of each record.
//!
//! 1. A record is *past* once the trip has left the stop at which it ends.
//! 2. A party is *on board* from its boarding stop until then, with all its remaining segments.
//! 3. A trip *ends early* at the last of its old stops at which one can still alight. If the update
//!    asks for it, the rides that go beyond that stop end there. Only cluster version 7 has this
//!    rule; later ones use `displaced/ride.rs`.
//!
//! Before cluster version 7 no stop counts as left, and no ride is shortened.
//!
//! # Example
//! A coach from Ash to Dale has left Birch, and now ends at Cedar. Ann's ride from Ash to Birch is
//! past. Bob is on board, and his ride to Dale ends at Cedar. Carl was to board at Cedar, so the
//! trip no longer has his ride.

use proto::ids::Legs;

use crate::seat_map::model::{Open, Record};
use crate::seat_map::progress::Progress;
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::revisions::map_legs;

/// The route and progress of a trip after an update.
#[derive(Clone, Copy)]
pub(crate) struct Journey<'a> {
    map: &'a SeatMap,
    /// The new index of each old stop.
    pub(super) stops: &'a [Option<u16>],
    /// In the new numbering.
    pub(crate) progress: &'a Progress,
    /// The old index of the stop to which longer rides are shortened.
    early_end: Option<u16>,
}

impl<'a> Journey<'a> {
    pub(crate) fn new(map: &'a SeatMap, stops: &'a [Option<u16>], progress: &'a Progress) -> Self {
        Self { map, stops, progress, early_end: None }
    }

    /// Shortens the rides that go beyond the last stop that `open` still serves.
    pub(crate) fn shortening(self, open: &Open) -> Self {
        let is_served =
            |stop: &Option<u16>| stop.is_some_and(|it| open.stops[usize::from(it)].alighting);
        let Some(end) = self.stops.iter().rposition(is_served) else { return self };
        // If the trip has passed a later stop, its passengers did not alight there. The departure
        // from the stop itself proves nothing, because its time passes while the trip is stuck.
        let has_gone_on = self.stops[end]
            .is_some_and(|new| new < open.leg_count() && self.progress.has_left(new + 1));
        if has_gone_on {
            return self;
        }
        Self { early_end: Some(end as u16), ..self }
    }

    /// Whether the legs of the record are over, and those of any segments before it.
    pub(crate) fn is_past(self, record: &Record) -> bool {
        if self.progress.departed_stops == 0 || !self.is_over(self.map.legs_of(record)) {
            return false;
        }
        // An earlier segment can have lost a stop, and the ride then needs new segments.
        let earlier = record.split().map_or(0, |split| split.index as usize);
        let mut earlier = self.map.segment_records(record).take(earlier);
        earlier.all(|segment| self.is_over(self.map.legs_of(&segment)))
    }

    /// For a record that is not past, whether its party has boarded.
    pub(super) fn is_on_board(self, record: &Record) -> bool {
        if self.progress.departed_stops == 0 {
            return false;
        }
        let origin = self.stops[usize::from(self.ride(record).from())];
        origin.is_some_and(|stop| self.progress.has_left(stop))
    }

    /// Whether the record belongs to a hold or booking whose ride is shortened.
    pub(crate) fn is_shortened(self, record: &Record) -> bool {
        let Some(end) = self.early_end else { return false };
        let ride = self.ride(record);
        let passes_end = ride.from() < end && end < ride.to();
        // A block has no destination, and follows the ends of the route by itself.
        passes_end && !record.state.is_block() && !self.is_over(ride)
    }

    /// Whether the record is a segment that its shortened ride no longer reaches.
    pub(super) fn is_cut_off(self, record: &Record) -> bool {
        self.is_shortened(record) && Some(self.map.legs_of(record).from()) >= self.early_end
    }

    /// Old legs of the record's ride in the new numbering, as far as the party still travels.
    pub(super) fn new_legs(self, record: &Record, legs: Legs) -> Option<Legs> {
        let to = match self.early_end {
            Some(end) if self.is_shortened(record) => legs.to().min(end),
            _ => legs.to(),
        };
        map_legs(self.stops, Legs::new(legs.from(), to).ok()?)
    }

    /// The old legs of all segments of a record.
    pub(crate) fn ride(self, record: &Record) -> Legs {
        whole_ride(self.map, record).unwrap_or_else(|| self.map.legs_of(record))
    }

    fn is_over(self, old: Legs) -> bool {
        map_legs(self.stops, old).is_some_and(|legs| self.progress.is_over(legs))
    }
}

/// The legs of all segments of a split booking.
pub(crate) fn whole_ride(map: &SeatMap, segment: &Record) -> Option<Legs> {
    let mut all = map.segment_records(segment);
    let first = all.next()?;
    let last = all.last()?;
    Legs::new(map.legs_of(&first).from(), map.legs_of(&last).to()).ok()
}
