//! Ownership mutations. All go through this module, which keeps occupancy, counters, deadlines,
//! buyer counts and the journal consistent.

use std::sync::Arc;

use mutants::{Mutant, planted};
use proto::ids::{BuyerRef, HoldId, Legs, LogPosition, Timestamp};

use super::counters::Counters;
use super::map::{ApplyContext, SeatMap};
use crate::seat_map::model::{ChangeKind, Class, Extra, HoldState, Places, Record, gate};

/// How a record ends: its final state, and the change that reports it.
#[derive(Clone, Copy)]
pub(in crate::seat_map) struct Ending {
    state: HoldState,
    pub(in crate::seat_map) change: ChangeKind,
}

impl Ending {
    pub(in crate::seat_map) const EXPIRED: Self =
        Self { state: HoldState::Expired, change: ChangeKind::Expired };
    pub(in crate::seat_map) const RELEASED: Self =
        Self { state: HoldState::Released, change: ChangeKind::Released };
    pub(in crate::seat_map) const CANCELLED: Self =
        Self { state: HoldState::Cancelled, change: ChangeKind::Cancelled };
    pub(in crate::seat_map) const UNBLOCKED: Self =
        Self { state: HoldState::Unblocked, change: ChangeKind::Unblocked };
    pub(in crate::seat_map) const SWAPPED_OUT: Self =
        Self { state: HoldState::Released, change: ChangeKind::SwappedOut };
}

/// A hold or block to create.
pub(in crate::seat_map) struct NewRecord<'a> {
    pub(in crate::seat_map) id: HoldId,
    pub(in crate::seat_map) buyer: BuyerRef<'a>,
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
        let version = if self.has(gate::HOLD_HISTORY) { self.version + 1 } else { 0 };
        let revision = self.revision();
        let slot = self.registry.insert(Record {
            id,
            buyer: buyer.to_id(),
            places: places.clone(),
            legs,
            state,
            fence: ctx.pos.into(),
            granted_at: ctx.at,
            ttl_ms,
            deadline,
            fingerprint: ctx.fingerprint,
            version,
            revision,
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
        at: Timestamp,
        pos: LogPosition,
        slot: u32,
        ending: Ending,
    ) {
        let places = self.registry.record(slot).places.clone();
        self.free_places(slot, &places);
        if self.deadlines.get(slot).is_some() {
            self.deadlines.remove(slot);
        }
        if self.registry.record(slot).sold_ride().is_some() {
            self.end_displacement(slot);
        }
        self.record_change(at, pos, ending.change, slot, places);
        let record = self.registry.record_mut(slot);
        record.state = ending.state;
        record.remove_intents(|_| true);
        // Only an expired hold can become live again and need its history.
        if ending.state != HoldState::Expired {
            record.clear_history();
        }
        self.registry.finish(slot, at);
    }

    /// A booking that ends no longer waits for a place.
    fn end_displacement(&mut self, slot: u32) {
        let record = self.registry.record_mut(slot);
        record.edit_ride_note(|note| note.sold.iter_mut().for_each(|it| it.is_displaced = false));
        self.note_ride(slot);
    }

    /// Marks places, which are free, as taken by a live record.
    pub(in crate::seat_map) fn take_places(&mut self, slot: u32, places: &Places) {
        let record = self.registry.record(slot);
        if !record.counts_for_limits() {
            return;
        }
        if self.counts(record) {
            self.buyers.add(&record.buyer, places.count());
        }
        self.classes.count(&self.terms.layout, record, places, 1);
        if record.is_unseated() {
            return;
        }
        let legs = record.legs;
        let class = live_class(record);
        self.channels.count(&self.terms.layout, record, places, Counters::add);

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
        if !record.counts_for_limits() {
            return;
        }
        if self.counts(record) {
            self.buyers.subtract(&record.buyer, places.count());
        }
        self.classes.count(&self.terms.layout, record, places, -1);
        if record.is_unseated() {
            // A waiting party may have lacked only its share of a limit.
            return self.schedule_waitlist_scan();
        }
        let legs = record.legs;
        let class = live_class(record);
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
        self.channels.count(&self.terms.layout, record, places, Counters::subtract);
        if let Some(waitlist) = &mut self.waitlist {
            waitlist.note_freed(&self.terms.layout, record, places);
        }
        self.schedule_seating();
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
            _ if record.is_unseated() => {}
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

    /// The slots of all live records, in an order that is the same on every replica.
    pub(in crate::seat_map) fn live_slots(&self) -> Vec<u32> {
        let mut slots: Vec<_> =
            self.registry.records().map(|(slot, record)| (record.fence, record.id, slot)).collect();
        slots.sort_unstable();
        slots.into_iter().map(|(.., slot)| slot).collect()
    }

    /// Ends a hold, booking or block on behalf of the operator.
    pub(in crate::seat_map) fn revoke(&mut self, ctx: ApplyContext, slot: u32) {
        let ending = match live_class(self.registry.record(slot)) {
            Class::Held | Class::Paying => Ending::RELEASED,
            Class::Sold => Ending::CANCELLED,
            Class::Blocked => Ending::UNBLOCKED,
        };
        self.finish(ctx.at, ctx.pos, slot, ending);
    }

    /// Ends the last segment of a split booking, whose legs the earlier ones take over. Its change is
    /// a swap, because the buyer loses nothing.
    pub(in crate::seat_map) fn drop_last_segment(&mut self, ctx: ApplyContext, slot: u32) {
        let split = self.registry.record(slot).split().expect("the record is a segment").clone();
        self.finish(ctx.at, ctx.pos, slot, Ending::SWAPPED_OUT);
        for id in split.ids().take(split.index as usize) {
            let slot = self.registry.live_slot(id).expect("segments are live together");
            let own = &mut self.registry.record_mut(slot).options_mut().split;
            own.iter_mut().for_each(|own| Arc::make_mut(own).count = split.index);
            own.take_if(|own| own.count == 1);
        }
    }

    /// Moves the deadline of a live hold.
    pub(in crate::seat_map) fn set_deadline(&mut self, slot: u32, deadline: Timestamp) {
        self.registry.record_mut(slot).deadline = deadline;
        self.reschedule(slot);
    }

    /// Updates the deadline index after a change of a live record's timer.
    pub(in crate::seat_map) fn reschedule(&mut self, slot: u32) {
        if self.deadlines.get(slot).is_some() {
            self.deadlines.remove(slot);
        }
        if let Some(timer) = self.registry.record(slot).timer() {
            self.deadlines.insert(slot, timer);
        }
    }

    /// Whether the trip counts a record towards its buyer's limit.
    #[inline]
    pub(in crate::seat_map) fn counts(&self, record: &Record) -> bool {
        self.terms.max_seats_per_buyer != 0
            && !record.buyer.is_anonymous()
            && record.state.counts_for_buyer()
            && !record.is_continuation()
            && record.counts_for_limits()
    }
}

/// The occupancy class of a live record.
#[inline]
fn live_class(record: &Record) -> Class {
    record.state.class().expect("a finished hold has no places")
}
