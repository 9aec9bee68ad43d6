//! Ownership mutations. All go through this module, which keeps occupancy, counters, deadlines,
//! buyer counts and the journal consistent.

use mutants::{Mutant, planted};
use proto::ids::{BuyerId, HoldId, Legs, LogPosition, Timestamp};

use super::map::{ApplyContext, SeatMap};
use crate::seat_map::model::{
    Change, ChangeKind, Class, Extra, HoldOptions, HoldState, Places, Record,
};

/// A hold or block to create.
pub(in crate::seat_map) struct NewRecord<'a> {
    pub(in crate::seat_map) id: HoldId,
    pub(in crate::seat_map) buyer: &'a BuyerId,
    pub(in crate::seat_map) places: &'a Places,
    pub(in crate::seat_map) legs: Legs,
    pub(in crate::seat_map) state: HoldState,
    /// TTL in milliseconds.
    pub(in crate::seat_map) ttl_ms: u32,
    pub(in crate::seat_map) extra: Option<Box<Extra>>,
}

impl SeatMap {
    /// Adds a hold or block on free places and returns its slot.
    #[inline]
    pub(in crate::seat_map) fn admit(
        &mut self,
        ctx: ApplyContext,
        new: NewRecord<'_>,
        kind: ChangeKind,
    ) -> u32 {
        let NewRecord { id, buyer, places, legs, state, ttl_ms, extra } = new;
        let deadline = ctx.at.plus_ms(ttl_ms.into());
        let slot = self.registry.insert(Record {
            id,
            buyer: buyer.clone(),
            places: places.clone(),
            legs,
            state,
            fence: ctx.pos.into(),
            granted_at: ctx.at,
            ttl_ms,
            deadline,
            fingerprint: ctx.fingerprint,
            extra,
        });
        self.take_places(slot, places);
        if state.can_expire() {
            self.deadlines.insert(slot, deadline);
        }
        self.record_change(ctx.at, ctx.pos, kind, slot, places.clone());
        slot
    }

    /// Ends a hold, booking or block: its places are free from now on.
    pub(in crate::seat_map) fn finish(
        &mut self,
        (at, pos): (Timestamp, LogPosition),
        slot: u32,
        end: HoldState,
        kind: ChangeKind,
    ) {
        let places = self.registry.record(slot).places.clone();
        self.free_places(slot, &places);
        if self.deadlines.get(slot).is_some() {
            self.deadlines.remove(slot);
        }
        self.registry.record_mut(slot).state = end;
        self.record_change(at, pos, kind, slot, places);
        self.registry.finish(slot, at);
    }

    /// Marks places, which are free, as taken by a live record.
    pub(in crate::seat_map) fn take_places(&mut self, slot: u32, places: &Places) {
        let record = self.registry.record(slot);
        let (legs, class) = (record.legs, live_class(record));
        if self.counts(&record.buyer, record.state) {
            self.buyers.add(&record.buyer, places.count());
        }

        match places {
            Places::Seats(seats) => {
                for &seat in seats {
                    self.occupancy.take(seat, legs, slot);
                    let zone = self.terms.layout.zone_of(seat);
                    self.counters.add(zone, legs, class, 1);
                }
            }
            Places::Quantity { zone, count } => self.counters.add(*zone, legs, class, *count),
        }
    }

    /// Marks places of a live record as free.
    pub(in crate::seat_map) fn free_places(&mut self, slot: u32, places: &Places) {
        let record = self.registry.record(slot);
        let (legs, class) = (record.legs, live_class(record));
        match places {
            Places::Seats(seats) => {
                for &seat in seats {
                    self.occupancy.give_back(seat, legs, slot);
                    let zone = self.terms.layout.zone_of(seat);
                    if !planted(Mutant::ForgetsTheCounters) {
                        self.counters.subtract(zone, legs, class, 1);
                    }
                }
            }
            Places::Quantity { zone, count } => self.counters.subtract(*zone, legs, class, *count),
        }
        if self.counts(&record.buyer, record.state) {
            self.buyers.subtract(&record.buyer, places.count());
        }
    }

    /// Moves a live record to another live state, with all its places.
    pub(in crate::seat_map) fn reclass(&mut self, slot: u32, state: HoldState) {
        let record = self.registry.record(slot);
        let legs = record.legs;
        let from = live_class(record);
        let to = state.class().expect("a live record stays live");
        if from == to {
            return;
        }
        match &record.places {
            Places::Seats(seats) => {
                for &seat in seats {
                    let zone = self.terms.layout.zone_of(seat);
                    self.counters.subtract(zone, legs, from, 1);
                    self.counters.add(zone, legs, to, 1);
                }
            }
            Places::Quantity { zone, count } => {
                self.counters.subtract(*zone, legs, from, *count);
                self.counters.add(*zone, legs, to, *count);
            }
        }
        self.registry.record_mut(slot).state = state;
    }

    /// Stores the options of a hold that has just been granted.
    pub(in crate::seat_map) fn set_options(&mut self, id: HoldId, options: &HoldOptions) {
        let slot = self.registry.find_hold(id, self.clock).expect("the hold is live").slot;
        self.registry.record_mut(slot).extra.get_or_insert_default().options = options.clone();
    }

    /// Moves the deadline of a live hold.
    pub(in crate::seat_map) fn set_deadline(&mut self, slot: u32, deadline: Timestamp) {
        self.deadlines.remove(slot);
        self.deadlines.insert(slot, deadline);
        self.registry.record_mut(slot).deadline = deadline;
    }

    /// Writes a change record about a hold, booking or block.
    pub(in crate::seat_map) fn record_change(
        &mut self,
        at: Timestamp,
        pos: LogPosition,
        kind: ChangeKind,
        slot: u32,
        places: Places,
    ) {
        let record = self.registry.record(slot);
        let (hold, buyer, legs) = (Some(record.id), record.buyer.clone(), Some(record.legs));
        self.version += 1;
        let change = Change { version: self.version, pos, at, kind, hold, buyer, legs, places };
        if !(planted(Mutant::DropsAChange) && self.version.is_multiple_of(7)) {
            self.last_change = self.journal.push(self.last_change, change);
        }
    }

    /// Writes a change record about the whole trip.
    pub(in crate::seat_map) fn record_trip_change(
        &mut self,
        at: Timestamp,
        pos: LogPosition,
        kind: ChangeKind,
    ) {
        self.version += 1;
        let change = Change {
            version: self.version,
            pos,
            at,
            kind,
            hold: None,
            buyer: BuyerId::default(),
            legs: None,
            places: Places::none(),
        };
        self.last_change = self.journal.push(self.last_change, change);
    }

    /// Whether the trip counts a record of this buyer, in this state, towards the buyer's limit.
    #[inline]
    pub(in crate::seat_map) fn counts(&self, buyer: &BuyerId, state: HoldState) -> bool {
        self.terms.max_seats_per_buyer != 0 && !buyer.is_anonymous() && state.counts_for_buyer()
    }
}

/// The occupancy class of a live record.
#[inline]
fn live_class(record: &Record) -> Class {
    record.state.class().expect("a finished hold has no places")
}
