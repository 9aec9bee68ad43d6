//! Decides the places of all records under a new definition, from cluster version 8 on.
//!
//! 1. Blocked seats stay blocked, and the update's own block is made.
//! 2. Bookings that have a stored ride keep what remains of their places (`carried.rs`).
//! 3. All others stay or move as a whole (`planner.rs`).
//! 4. A booking or payment for which that fails is carried over too. The seater then gives all
//!    carried bookings the places that are left. An unpaid hold that does not fit ends.
//! 5. The past legs come last.
//!
//! Steps 2 to 4 first run for all records together, so that everybody who can stay does. If that
//! costs a [`Tier`] places while a lower one has some, they run again tier by tier. If there is any
//! loss, all this is repeated without regard to tables and compartments. A later attempt wins only
//! if it loses less.
//!
//! # Example
//! Ann holds 1A, Bob has booked 2A, and the new vehicle has only 1A. In the first attempt Ann stays
//! and Bob is displaced. The second gives 1A to Bob and ends Ann's hold, so it wins.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use proto::ids::{HoldId, Timestamp};

use super::carried::{Carried, Loss, Passage, Reseated};
use super::companions;
use super::journey::Journey;
use super::occupants::Occupants;
use super::placement::{Movement, Placed, Placement};
use super::planner::{Planner, Task};
use crate::seat_map::commands::displaced::booking::{self, Booking};
use crate::seat_map::commands::displaced::ride::RouteChange;
use crate::seat_map::commands::displaced::seater::{self, Seater};
use crate::seat_map::commands::displaced::stretches::{between, first_remaining_leg};
use crate::seat_map::commands::displaced::upkeep;
use crate::seat_map::matching::LayoutMatch;
use crate::seat_map::model::stored_wording::{NO_ROOM, NO_STOP};
use crate::seat_map::model::{
    Attributes, Blocking, Class, HoldState, Layout, Open, Places, Record, Refusal, Seating, Taken,
    TripPolicy, Update,
};
use crate::seat_map::state::SeatMap;

/// A new definition, and what else an update asks for.
#[derive(Clone, Copy)]
pub(crate) struct Target<'a> {
    pub(crate) open: &'a Arc<Open>,
    pub(crate) policy: TripPolicy,
    pub(crate) journey: Journey<'a>,
    pub(crate) route: &'a RouteChange<'a>,
    pub(crate) layouts: LayoutMatch<'a>,
    pub(crate) at: Timestamp,
    pub(crate) update: &'a Update,
    /// The places of its block.
    pub(crate) block: Option<&'a Seating>,
    /// The places of the exchanges in progress, whose records are not planned.
    pub(crate) fixed: &'a [Seating],
    /// Whether channels get their places afterwards, so that bookings can take theirs.
    pub(crate) reallocates: bool,
}

/// Every live record is in one of the two lists, unless the update lifts it or it is detached.
pub(crate) struct Arrangement {
    pub(crate) placements: Vec<Placed>,
    pub(crate) bookings: Vec<Reseated>,
}

/// Who comes first when there is too little room.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Tier {
    /// A booking or payment that needs a kind of seat.
    Needs,
    OnBoard,
    Booking,
    Payment,
    /// An unpaid hold, or a block of general admission.
    Other,
}

/// For each tier, the places times legs that it loses, and then its records that have any loss.
type Losses = [(u64, usize); Tier::Other as usize + 1];

/// The records to place, sorted by tier and then by age.
struct Records<'a> {
    old: &'a SeatMap,
    target: Target<'a>,
    blocked_seats: Vec<u32>,
    /// The records that are placed as a whole, and the first segments of those with a stored ride.
    slots: Vec<(Tier, u32)>,
    past: Vec<u32>,
}

pub(crate) fn place_all(old: &SeatMap, target: Target<'_>) -> Result<Arrangement, Refusal> {
    let records = Records::new(old, target);
    let whole = records.slots.iter().map(|&(_, slot)| slot);
    let whole =
        Vec::from_iter(whole.filter(|&slot| !old.registry.record(slot).differs_from_sale()));
    let Target { open, policy, journey, layouts, .. } = target;
    let partners = if layouts.old == layouts.new {
        BTreeMap::new()
    } else {
        companions::separated(old, &whole, layouts)
    };
    let task = Task {
        old,
        open,
        policy,
        journey,
        layouts,
        partners: &partners,
        past: &[],
        joins_on_board: false,
    };
    if !open.layout.has_units() {
        return Ok(records.best_attempt(task, None)?.1);
    }
    let (losses, with_units) = records.best_attempt(task, Some(&Occupants::of(old)))?;
    // Nobody loses a place for the sake of a unit.
    if losses != Losses::default()
        && let Ok((fewer, without_units)) = records.best_attempt(task, None)
        && fewer < losses
    {
        return Ok(without_units);
    }
    Ok(with_units)
}

impl<'a> Records<'a> {
    fn new(old: &'a SeatMap, target: Target<'a>) -> Self {
        let mut records =
            Self { old, target, blocked_seats: Vec::new(), slots: Vec::new(), past: Vec::new() };
        let lifted = BTreeSet::from_iter(&target.update.unblock);
        for slot in old.live_slots() {
            let record = old.registry.record(slot);
            if lifted.contains(&record.id)
                || record.is_detached()
                || (record.differs_from_sale() && record.is_continuation())
            {
                continue;
            }
            if !record.differs_from_sale() && target.journey.is_past(record) {
                records.past.push(slot);
            } else if record.state.is_block() && record.places.standing().is_none() {
                records.blocked_seats.push(slot);
            } else {
                records.slots.push((records.tier(record), slot));
            }
        }
        // The sort is stable, so older records come first within a tier.
        records.slots.sort_by_key(|&(tier, _)| tier);
        records
    }

    /// All segments of a booking have the same tier.
    fn tier(&self, record: &Record) -> Tier {
        let Target { policy, journey, route, .. } = self.target;
        if !is_paid(record) {
            return Tier::Other;
        }
        let is_need = |kind: Attributes| !booking::required(&policy, kind).is_empty();
        let (has_need, is_on_board) = if let Some(ride) = record.sold_ride() {
            let has_need = ride.groups.iter().any(|group| is_need(group.attributes()));
            (has_need, ride.legs().is_some_and(|legs| legs.from() < route.old_departed))
        } else {
            let has_need = |segment: &Record| {
                let layout = &self.old.definition_of(segment).layout;
                segment.places.seats().iter().any(|&seat| is_need(layout.restrictions(seat)))
            };
            let has_need =
                has_need(record) || self.old.segment_records(record).any(|it| has_need(&it));
            (has_need, journey.ride(record).from() < route.old_departed)
        };
        match record.state {
            _ if has_need => Tier::Needs,
            HoldState::Sold if is_on_board => Tier::OnBoard,
            HoldState::Sold => Tier::Booking,
            _ => Tier::Payment,
        }
    }

    fn best_attempt(
        &self,
        task: Task<'_>,
        occupants: Option<&Occupants<'_>>,
    ) -> Result<(Losses, Arrangement), Refusal> {
        let together = self.attempt(task, occupants, &[&self.slots])?;
        let losses = self.losses(&together);
        // The lowest tier has nobody to take places from.
        let lowest = self.slots.last().map_or(0, |&(tier, _)| tier as usize);
        if losses[..lowest].iter().all(|&lost| lost == (0, 0)) {
            return Ok((losses, together));
        }
        let tiers = Vec::from_iter(self.slots.chunk_by(|a, b| a.0 == b.0));
        let by_tier = self.attempt(task, occupants, &tiers)?;
        let fewer = self.losses(&by_tier);
        // This moves records that could stay, so it must save something in a higher tier.
        Ok(if fewer[..lowest] < losses[..lowest] { (fewer, by_tier) } else { (losses, together) })
    }

    fn losses(&self, arrangement: &Arrangement) -> Losses {
        let mut losses = Losses::default();
        let mut add = |slot: u32, lost_legs: u64| {
            let tier = &mut losses[self.tier(self.old.registry.record(slot)) as usize];
            *tier = (tier.0 + lost_legs, tier.1 + 1);
        };
        for (slot, _) in arrangement.placements.iter().filter(|(_, to)| to.is_err()) {
            add(*slot, 0);
        }
        for booking in &arrangement.bookings {
            if matches!(booking.loss, Some(Loss::Places(_))) {
                add(booking.slot, booking.lost_legs);
            }
        }
        losses
    }

    /// Each group of records gets what the earlier ones have left.
    fn attempt(
        &self,
        task: Task<'_>,
        occupants: Option<&Occupants<'_>>,
        groups: &[&[(Tier, u32)]],
    ) -> Result<Arrangement, Refusal> {
        let Target { route, layouts, update, at, block, .. } = self.target;
        let mut attempt = Attempt {
            target: self.target,
            passage: Passage { old: self.old, route, layouts, other_zones: &update.other_zones },
            planner: Planner::new(task, occupants),
            seater: Seater::new(at, route.new_departed),
            carried: Vec::new(),
            taken_over: BTreeSet::new(),
        };
        self.target.fixed.iter().for_each(|held| attempt.planner.block(held));
        attempt.planner.place(&self.blocked_seats)?;
        block.map_or(Ok(()), |block| reserve_block(&mut attempt.planner, block))?;
        let last_paid =
            groups.iter().rposition(|group| group.iter().any(|&(tier, _)| tier != Tier::Other));
        for (index, group) in groups.iter().enumerate() {
            attempt.place(group.iter().map(|&(_, slot)| slot), Some(index) == last_paid)?;
        }
        Ok(attempt.finish(&self.past))
    }
}

struct Attempt<'a> {
    target: Target<'a>,
    passage: Passage<'a>,
    planner: Planner<'a>,
    seater: Seater,
    carried: Vec<Carried>,
    /// The bookings that were taken from the planner, which no longer places any of their segments.
    taken_over: BTreeSet<HoldId>,
}

impl Attempt<'_> {
    /// Places one group. After the last one with bookings, these also get other kinds of place.
    fn place(
        &mut self,
        slots: impl Iterator<Item = u32>,
        is_last_paid: bool,
    ) -> Result<(), Refusal> {
        let old = self.passage.old;
        let (with_ride, whole): (Vec<_>, Vec<_>) =
            slots.partition(|&slot| old.registry.record(slot).differs_from_sale());
        let mut carried =
            Vec::from_iter(with_ride.into_iter().map(|slot| self.carry(slot, NO_ROOM)));
        let first_placed = self.planner.placed.len();
        let others = self.carried.iter().chain(&carried).flat_map(|Carried { booking, .. }| {
            booking.places.0.iter().map(|stretch| (booking.slot, stretch))
        });
        self.planner.place_beside(&whole, &Vec::from_iter(others))?;
        carried.extend(self.take_over(first_placed));
        let departed_stops = self.passage.route.new_departed;
        if !old.cancelled {
            carried.iter_mut().for_each(|one| one.extend(&mut self.planner.new, departed_stops));
        }
        let is_paid = |one: &Carried| is_paid(old.registry.record(one.booking.slot));
        let (mut paid, unpaid): (Vec<_>, Vec<_>) = carried.into_iter().partition(is_paid);
        self.seat_as_sold(&mut paid);
        self.carried.append(&mut paid);
        if is_last_paid {
            let mut waiting = waiting(self.passage, &mut self.carried);
            self.seater.seat_elsewhere(&mut self.planner.new, &mut waiting);
        }
        unpaid.into_iter().for_each(|hold| self.place_hold(hold));
        Ok(())
    }

    fn seat_as_sold(&mut self, carried: &mut [Carried]) {
        let Passage { old, layouts, .. } = self.passage;
        // In another vehicle everybody boards anew. The planner has tried this for the others.
        let is_other_vehicle =
            layouts.old.seats() != layouts.new.seats() && !layouts.seats.keeps_each_seat;
        let may_move = |booking: &Booking| {
            is_other_vehicle && old.registry.record(booking.slot).differs_from_sale()
        };
        self.seater.seat_as_sold(
            &mut self.planner.new,
            &mut waiting(self.passage, carried),
            may_move,
        );
    }

    /// Starts a booking on the places that it can keep on its remaining legs.
    fn carry(&mut self, slot: u32, reason: &'static str) -> Carried {
        let mut carried = Carried::new(self.passage, slot, reason);
        let remaining = carried.booking.remaining_legs(self.passage.route.new_departed);
        let has_all = carried.keep(self.passage, &mut self.planner.new, remaining);
        // A booking is worth more than an unsold allocation, but one that waits already is not
        // seated at a channel's expense.
        carried.booking.may_take_allocations = !has_all && self.target.reallocates;
        carried
    }

    /// Takes the bookings from the planner's latest results that need a stored ride.
    fn take_over(&mut self, first_placed: usize) -> Vec<Carried> {
        let old = self.passage.old;
        let mut reasons = BTreeMap::new();
        for (slot, to) in &self.planner.placed[first_placed..] {
            let record = old.registry.record(*slot);
            let reason = match to {
                Err(NO_STOP) if self.target.update.shorten_rides && !record.state.is_block() => {
                    NO_STOP
                }
                Err(reason) if is_paid(record) => reason,
                Ok(to) if is_paid(record) && self.gains_need(record, to) => NO_ROOM,
                _ => continue,
            };
            reasons.entry(record.booking()).or_insert(reason);
        }
        if reasons.is_empty() {
            return Vec::new();
        }
        let is_taken_over =
            |(slot, _): &mut Placed| reasons.contains_key(&old.registry.record(*slot).booking());
        for (slot, to) in
            Vec::from_iter(self.planner.placed.extract_if(first_placed.., is_taken_over))
        {
            if let Ok(to) = to {
                self.planner.vacate(old.registry.record(slot), &to.places, to.legs);
            }
        }
        self.taken_over.extend(reasons.keys());
        let first = |(id, reason)| {
            (old.registry.live_slot(id).expect("segments are live together"), reason)
        };
        let mut bookings = Vec::from_iter(reasons.into_iter().map(first));
        bookings.sort_by_key(|&(slot, _)| old.registry.record(slot).decided_at());
        bookings.into_iter().map(|(slot, reason)| self.carry(slot, reason)).collect()
    }

    /// Whether a party gets spare accessible seats. Without a stored ride, it would need them from
    /// then on.
    fn gains_need(&self, record: &Record, to: &Placement) -> bool {
        // In an edited hall, a seat that gets the mark is the one that was sold.
        let seats = self.passage.layouts.seats;
        let is_same_hall = seats.keeps_each_seat || seats.across_zones;
        let has_other_seats = to.movement == Movement::Reseated || (to.is_move() && !is_same_hall);
        if !has_other_seats {
            return false;
        }
        let accessible = |layout: &Layout, places: &Places| {
            let is_accessible =
                |&&seat: &&_| layout.restrictions(seat).contains(Attributes::ACCESSIBLE);
            places.seats().iter().filter(is_accessible).count()
        };
        accessible(self.passage.layouts.new, &to.places)
            > accessible(&self.passage.old.definition_of(record).layout, &record.places)
    }

    /// An unpaid hold can have a shorter ride, but is never displaced.
    fn place_hold(&mut self, mut hold: Carried) {
        self.seater.seat_as_sold(&mut self.planner.new, &mut [&mut hold.booking], |_| false);
        if hold.is_whole(self.passage.route.new_departed) {
            return self.carried.push(hold);
        }
        seater::release(&mut self.planner.new, &hold.booking, &hold.booking.places.0);
        let reason = if hold.booking.ride.legs().is_some() { NO_ROOM } else { NO_STOP };
        let slots = self.passage.old.segment_slots(hold.booking.slot);
        self.planner.placed.extend(slots.into_iter().map(|slot| (slot, Err(reason))));
    }

    fn finish(mut self, past: &[u32]) -> Arrangement {
        let passage = self.passage;
        let past_legs = between(0, first_remaining_leg(passage.route.new_departed));
        for one in &mut self.carried {
            one.keep(passage, &mut self.planner.new, past_legs);
        }
        for &slot in past {
            if !self.taken_over.contains(&passage.old.registry.record(slot).booking()) {
                self.planner.place_past(slot);
            }
        }
        let bookings = self.carried.into_iter().map(|one| one.finish(passage)).collect();
        Arrangement { placements: self.planner.finish(), bookings }
    }
}

fn is_paid(record: &Record) -> bool {
    matches!(record.state, HoldState::Sold | HoldState::Paying)
}

/// The bookings that the update may seat. While the trip seats nobody, it only replaces the places
/// of those who had all of theirs.
fn waiting<'a>(passage: Passage<'_>, carried: &'a mut [Carried]) -> Vec<&'a mut Booking> {
    let may_seat =
        |one: &&mut Carried| upkeep::may_seat(passage.old) || !one.was_displaced(passage.route);
    carried.iter_mut().filter(may_seat).map(|one| &mut one.booking).collect()
}

/// Takes the places of the update's block. Only other blocks of seats have theirs by now.
fn reserve_block(planner: &mut Planner<'_>, block: &Seating) -> Result<(), Refusal> {
    let Seating { places, legs } = block;
    let new = &planner.new;
    if let Some(&seat) = places.seats().iter().find(|&&seat| !new.occupancy.is_free(seat, *legs)) {
        let blocking = [Blocking { seat, legs: *legs, state: Class::Blocked }][..].into();
        return Err(Refusal::SeatsTaken(Taken {
            blocking,
            retry_at: None,
            alternatives: Default::default(),
        }));
    }
    planner.block(block);
    Ok(())
}
