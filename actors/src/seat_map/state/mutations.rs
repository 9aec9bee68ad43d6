//! Ownership mutations. All go through this module, which keeps occupancy, counters, deadlines,
//! buyer counts and the journal consistent.

use std::sync::Arc;

use mutants::{Mutant, planted};
use proto::ids::{BuyerId, BuyerRef, HoldId, Legs, LogPosition, Timestamp};

use super::counters::Counters;
use super::journal::NOWHERE;
use super::map::{ApplyContext, SeatMap};
use crate::seat_map::codec::values::history::{self, Item};
use crate::seat_map::model::{
    Change, ChangeDetail, ChangeKind, Channel, Class, Extra, HoldState, Join, Note, OwnerState,
    Places, Record, Replaced, gate,
};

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
        self.record_change(at, pos, kind, slot, places);
        let record = self.registry.record_mut(slot);
        record.state = end;
        record.remove_intents(|_| true);
        // Only an expired hold can become live again and need its history.
        if end != HoldState::Expired {
            record.clear_history();
        }
        self.registry.finish(slot, at);
    }

    /// Marks places, which are free, as taken by a live record.
    pub(in crate::seat_map) fn take_places(&mut self, slot: u32, places: &Places) {
        let record = self.registry.record(slot);
        let (legs, class) = (record.legs, live_class(record));
        if self.counts(record) {
            self.buyers.add(&record.buyer, places.count());
        }
        self.channels.count(&self.terms.layout, record, places, Counters::add);
        self.classes.count(&self.terms.layout, record, places, 1);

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
        if self.counts(record) {
            self.buyers.subtract(&record.buyer, places.count());
        }
        self.channels.count(&self.terms.layout, record, places, Counters::subtract);
        self.classes.count(&self.terms.layout, record, places, -1);
        if let Some(waitlist) = &mut self.waitlist {
            waitlist.note_freed(&self.terms.layout, record, places);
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

    /// The slots of all live records, in an order that is the same on every replica.
    pub(in crate::seat_map) fn live_slots(&self) -> Vec<u32> {
        let mut slots: Vec<_> =
            self.registry.records().map(|(slot, record)| (record.fence, record.id, slot)).collect();
        slots.sort_unstable();
        slots.into_iter().map(|(.., slot)| slot).collect()
    }

    /// Ends a hold, booking or block on behalf of the operator.
    pub(in crate::seat_map) fn revoke(&mut self, ctx: ApplyContext, slot: u32) {
        let (end, kind) = match live_class(self.registry.record(slot)) {
            Class::Held | Class::Paying => (HoldState::Released, ChangeKind::Released),
            Class::Sold => (HoldState::Cancelled, ChangeKind::Cancelled),
            Class::Blocked => (HoldState::Unblocked, ChangeKind::Unblocked),
        };
        self.finish((ctx.at, ctx.pos), slot, end, kind);
    }

    /// Ends the last segment of a split booking, whose legs the earlier ones take over. Its change is
    /// a swap, because the buyer loses nothing.
    pub(in crate::seat_map) fn drop_last_segment(&mut self, ctx: ApplyContext, slot: u32) {
        let split = self.registry.record(slot).split().expect("the record is a segment").clone();
        self.finish((ctx.at, ctx.pos), slot, HoldState::Released, ChangeKind::SwappedOut);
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

    /// Writes a change record about a hold, booking or block. Call it before changing its state.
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
        let detail = ChangeDetail {
            before: record.state.class(),
            options: record.reported_options().map(|it| it.to_hold_options().into()),
            owner: self.has(gate::SELF_CONTAINED_CHANGES).then(|| owner_state(record, kind)),
            ..ChangeDetail::default()
        };
        self.version += 1;
        let change = Change { version: self.version, pos, at, kind, hold, buyer, legs, places };
        // The grant is derived from the record, and extensions are unbounded in number.
        let is_history = match kind {
            ChangeKind::Held
            | ChangeKind::Blocked
            | ChangeKind::Extended
            | ChangeKind::Released
            | ChangeKind::Expired => false,
            ChangeKind::Paying => record.state == HoldState::Held,
            _ => true,
        };
        if is_history && self.has(gate::HOLD_HISTORY) {
            let record = self.registry.record_mut(slot);
            let legs = record.legs;
            history::put_step(&mut record.extra_mut().history, &change, legs);
        }
        if !(planted(Mutant::DropsAChange) && self.version.is_multiple_of(7)) {
            self.last_change = self.journal.push(self.last_change, change, detail);
        }
    }

    /// Writes a change record about a party on the waitlist. Its request must be canonical.
    pub(in crate::seat_map) fn record_waitlist_change(
        &mut self,
        ctx: ApplyContext,
        kind: ChangeKind,
        join: &Join,
    ) {
        self.version += 1;
        let change = Change {
            version: self.version,
            pos: ctx.pos,
            at: ctx.at,
            kind,
            hold: Some(join.hold),
            buyer: join.request.buyer.clone(),
            legs: Some(join.request.legs.legs()),
            places: Places::none(),
        };
        let options = (!join.options.is_empty()).then(|| join.options.clone().into());
        let detail = ChangeDetail { options, ..ChangeDetail::default() };
        self.last_change = self.journal.push(self.last_change, change, detail);
    }

    /// Writes a change record about the whole trip.
    pub(in crate::seat_map) fn record_trip_change(
        &mut self,
        at: Timestamp,
        pos: LogPosition,
        kind: ChangeKind,
    ) {
        self.push_trip_change((at, pos), kind, ChangeDetail::default());
    }

    /// Records an update. Watchers cannot apply one, so the chain ends and they get a snapshot.
    pub(in crate::seat_map) fn record_update(
        &mut self,
        ctx: ApplyContext,
        replaced: Option<Replaced>,
        channels: Vec<Channel>,
    ) {
        let detail = ChangeDetail {
            replaced: replaced.map(Box::new),
            channels: channels.into(),
            ..ChangeDetail::default()
        };
        self.push_trip_change((ctx.at, ctx.pos), ChangeKind::Updated, detail);
        self.last_change = NOWHERE;
    }

    fn push_trip_change(
        &mut self,
        (at, pos): (Timestamp, LogPosition),
        kind: ChangeKind,
        detail: ChangeDetail,
    ) {
        self.schedule_waitlist_scan();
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
        self.last_change = self.journal.push(self.last_change, change, detail);
    }

    /// Whether the trip counts a record towards its buyer's limit.
    #[inline]
    pub(in crate::seat_map) fn counts(&self, record: &Record) -> bool {
        self.terms.max_seats_per_buyer != 0
            && !record.buyer.is_anonymous()
            && record.state.counts_for_buyer()
            && !record.is_continuation()
    }
}

/// The state of a record once the change is complete.
#[inline]
fn owner_state(record: &Record, kind: ChangeKind) -> OwnerState {
    use ChangeKind::*;
    let state = match kind {
        Paying => HoldState::Paying,
        Confirmed => HoldState::Sold,
        _ => record.state,
    };
    let frees = matches!(kind, Released | Expired | Cancelled | Unblocked | SwappedOut);
    let previous_buyer = || {
        let buyers = history::items(record.history()).filter_map(|item| match item {
            Item::BuyerReplaced(buyer) => Some(buyer),
            Item::Step(_) | Item::Outcome(_) => None,
        });
        buyers.last().filter(|buyer| !buyer.is_anonymous()).map(Box::new)
    };
    OwnerState {
        class: state.class().filter(|_| !frees),
        fence: record.fence,
        expires_at: state.can_expire().then_some(record.deadline),
        previous_buyer: if kind == Transferred { previous_buyer() } else { None },
        note: (!record.note().is_empty()).then(|| Box::new(Note::new(record.note()))),
    }
}

/// The occupancy class of a live record.
#[inline]
fn live_class(record: &Record) -> Class {
    record.state.class().expect("a finished hold has no places")
}
