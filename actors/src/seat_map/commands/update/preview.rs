//! The dry run of an update: its plan, as the caller sees it.
//!
//! 1. Its seats are ranked by the stage, as admission would do.
//! 2. It is planned like a real one. Losses are listed, and are no reason to refuse.
//! 3. If parties are waiting, the plan runs on a copy to find those that leave the waitlist.
//!
//! # Example
//! Ann has the companion seat 1B, and the new coach has no companion seats. The preview has her
//! move to an ordinary seat, with `COMPANION` among its `lost_attributes`.

use std::sync::Arc;

use proto::ids::{Legs, Timestamp};

use super::departures::Departures;
use super::effects::{AllocationChange, ClassChange, Retiming, UnitChange, WaitlistChange};
use super::plan::UpdatePlan;
use super::{apply, consent};
use crate::seat_map::commands::reseat::carried::{Loss, Reseated};
use crate::seat_map::commands::reseat::placement::{Movement, Placed};
use crate::seat_map::commands::waitlist;
use crate::seat_map::commands::waitlist::offer;
use crate::seat_map::hashes::derived_id;
use crate::seat_map::matching::LayoutMatch;
use crate::seat_map::model::{
    Attributes, Open, Places, Refusal, Ride, SeatSegment, Seating, TripDetails, Update,
    ZoneMapping, gate,
};
use crate::seat_map::state::{ApplyContext, HoldDetails, SeatMap};

/// What an update would do.
#[derive(Debug)]
#[non_exhaustive]
pub struct UpdatePreview<'a> {
    /// The new definition.
    pub trip: Arc<Open>,
    /// Holds, bookings and blocks that keep their places.
    pub kept: usize,
    /// The others. Those that do not fit come first.
    pub moves: Vec<Move<'a>>,
    /// Channels that get other or fewer places, and blocks that lose seats.
    pub allocations: Vec<AllocationChange>,
    /// Holds and bookings that depart or arrive at another time.
    pub retimings: Vec<Retiming>,
    /// The zones that get another name.
    pub zone_mapping: ZoneMapping,
    /// The entries of fare classes that change or end.
    pub classes: Vec<ClassChange>,
    /// The parties that lose or divide a table or compartment.
    pub units: Vec<UnitChange>,
    /// The parties that leave the waitlist, in its order.
    pub waitlist: Vec<WaitlistChange<'a>>,
    /// How many of them are dropped.
    pub waitlist_dropped: usize,
    /// The value for [`Update::if_plan`]; `None` before cluster version 4.
    pub plan_id: Option<u64>,
    /// The rest of the new definition.
    pub details: Arc<TripDetails>,
    /// How many holds and bookings are shortened.
    pub shortened: usize,
    /// The effect on the trip's progress; `None` before cluster version 7.
    pub departures: Option<Departures>,
    /// The trip's displaced bookings after the update, if none ends.
    pub displaced: usize,
    /// The bookings that are displaced, and get all their places.
    pub seated: usize,
}

impl UpdatePreview<'_> {
    /// The changes that need [`Update::force`], apart from the records that do not fit.
    pub fn shrunk(&self) -> usize {
        self.allocations.iter().filter(|change| change.shrinks()).count()
            + self.classes.iter().filter(|change| change.needs_force).count()
            + self.units.iter().filter(|change| change.needs_force).count()
            + self.waitlist.iter().filter(|change| change.needs_force).count()
    }
}

/// A hold, booking or block that cannot keep its places.
#[derive(Debug)]
#[non_exhaustive]
pub struct Move<'a> {
    /// Its present state.
    pub from: HoldDetails<'a>,
    /// Its places in the new layout, or why it does not fit. It then ends, unless it is `kept`.
    pub to: Result<Places, &'static str>,
    /// Its legs in the new numbering, if it has places.
    pub legs: Option<Legs>,
    /// Whether it is a segment that its split booking no longer needs. It then gets no places.
    pub joined: bool,
    /// The restricted attributes of which it gets fewer seats.
    pub lost_attributes: Attributes,
    /// Whether it stays on its seats, and only their names, zones or attributes change, or its ride
    /// is shortened.
    pub same_seats: bool,
    /// Whether it loses a stop of its ride.
    pub shortened: bool,
    /// Whether its ride is over and it is unseated. It then gets no places, and does not end.
    pub ride_over: bool,
    /// Set if the move stands for a whole booking that has or gets a stored ride.
    pub kept: Option<KeptBooking>,
}

/// A booking after an update with [`Update::displace`].
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct KeptBooking {
    /// `None` if its places are again what was sold.
    pub ride: Option<Ride>,
    /// All its places, in the new layout.
    pub segments: Vec<SeatSegment>,
    /// Whether it gets no place and is not on board, so that [`Update::force`] ends it.
    pub ends_if_forced: bool,
    /// Whether [`Update::shorten_rides`] is all the consent that it lacks.
    pub is_only_shortened: bool,
}

impl SeatMap {
    /// Plans an update at the time of the last command, without applying it.
    pub fn preview(&self, update: &Update) -> Result<UpdatePreview<'_>, Refusal> {
        self.preview_at(self.clock, update)
    }

    /// Like [`SeatMap::preview`] at a later time, by which the trip may have left more stops.
    pub fn preview_at(&self, at: Timestamp, update: &Update) -> Result<UpdatePreview<'_>, Refusal> {
        let update = &mut update.clone();
        // Admission does the same to the update itself.
        update.rank_by_stage();
        let plan = UpdatePlan::new(self, at.max(self.clock), update)?;
        let mut moves = Vec::from_iter(plan.moves().map(|one| self.describe(one, &plan)));
        let changed = plan.bookings.iter().filter(|booking| booking.is_changed);
        let segments: usize = changed.clone().map(|it| self.segment_slots(it.slot).len()).sum();
        let kept = self.registry.record_count() - moves.len() - segments - plan.lifted.len();
        moves.extend(changed.map(|booking| self.describe_booking(booking, update, &plan)));
        moves.sort_by_key(|one| one.to.is_ok());
        let is_displaced =
            |it: &&Reseated| it.new.ride.as_ref().is_some_and(|ride| ride.is_displaced);
        let displaced = if plan.keeps_all {
            let departed_stops = self.unless_stranded(plan.departures.progress.departed_stops);
            let rides =
                self.displaced_slots().filter_map(|it| self.registry.record(it).sold_ride());
            rides.filter(|ride| ride.is_displaced_after(departed_stops)).count()
        } else {
            plan.bookings.iter().filter(is_displaced).count()
        };
        let plan_id = if self.has(gate::UPDATE_PLANS) { Some(plan.id(self)) } else { None };
        let mut preview = UpdatePreview {
            kept,
            displaced,
            seated: plan.bookings.iter().filter(|booking| booking.is_seated_again).count(),
            moves,
            allocations: plan.allocations(self),
            retimings: plan.retimings(self).collect(),
            plan_id,
            classes: plan.class_changes.clone(),
            units: plan.unit_changes.clone(),
            zone_mapping: plan.replaced.zones.clone(),
            trip: Arc::clone(&plan.open),
            details: Arc::clone(&plan.details),
            shortened: plan.shortened_rides(self),
            departures: self.has(gate::TRIP_PROGRESS).then(|| plan.departures.clone()),
            waitlist: self.waitlist_changes(plan),
            waitlist_dropped: 0,
        };
        preview.waitlist_dropped =
            preview.waitlist.iter().filter_map(|one| one.drop_reason).count();
        Ok(preview)
    }

    fn describe(&self, (slot, placement): &Placed, plan: &UpdatePlan) -> Move<'_> {
        let record = self.registry.record(*slot);
        let mut described = Move {
            from: self.details(record),
            to: placement.as_ref().map(|to| to.places.clone()).map_err(|reason| *reason),
            legs: None,
            joined: false,
            lost_attributes: Attributes::NONE,
            same_seats: false,
            shortened: plan.shortened.contains_key(slot),
            ride_over: false,
            kept: None,
        };
        let Ok(to) = placement else { return described };
        if to.is_unseated() {
            described.ride_over = true;
            described.legs = Some(to.legs);
            return described;
        }
        described.same_seats = to.movement != Movement::Reseated;
        if to.is_joined() {
            // Its party stays on the seats of another segment, so it loses nothing.
            described.joined = true;
            return described;
        }
        described.legs = Some(to.legs);
        if !record.state.is_block() {
            let layouts =
                LayoutMatch { old: described.from.layout, ..plan.replaced.layouts(&plan.open) };
            described.lost_attributes =
                layouts.lost_kinds(record.places.seats(), to.places.seats());
        }
        described
    }

    fn describe_booking(&self, booking: &Reseated, update: &Update, plan: &UpdatePlan) -> Move<'_> {
        let from = self.details(self.registry.record(booking.slot));
        let Reseated { new, .. } = booking;
        let first = new.segments.first();
        let places = first.map_or_else(Places::none, |first| first.places.clone());
        let loss = consent::open_loss(booking, update);
        let is_whole = new.ride.as_ref().is_none_or(|ride| !ride.is_displaced) && first.is_some();
        let lost_attributes = if is_whole {
            let layouts = LayoutMatch { old: from.layout, ..plan.replaced.layouts(&plan.open) };
            layouts.lost_kinds(from.hold.places.seats(), places.seats())
        } else {
            Attributes::NONE
        };
        let segment = |(index, Seating { places, legs }): (u32, &Seating)| SeatSegment {
            hold: derived_id::of_segment(from.hold.id, index),
            seats: places.seats().into(),
            standing: places.standing(),
            legs: *legs,
            other_layout: None,
        };
        let departed_stops = self.unless_stranded(plan.departures.progress.departed_stops);
        let is_over = new.ride.as_ref().is_some_and(|ride| ride.is_over_after(departed_stops));
        let kept = KeptBooking {
            ride: new.ride.clone(),
            segments: (0..).zip(&new.segments).map(segment).collect(),
            ends_if_forced: booking.ends_if_forced,
            is_only_shortened: loss == Some(Loss::Stop),
        };
        Move {
            from,
            to: loss.map_or(Ok(places), |loss| Err(loss.reason())),
            legs: first.map(|first| first.legs).or(new.ride.as_ref().and_then(Ride::legs)),
            joined: false,
            lost_attributes,
            same_seats: booking.has_same_seats,
            shortened: booking.is_shortened,
            ride_over: is_over && first.is_none(),
            kept: Some(kept),
        }
    }

    /// Runs the plan on a copy, because offers depend on every sale rule. Only a whole `apply`
    /// writes to the spill store that the copy shares.
    fn waitlist_changes(&self, plan: UpdatePlan) -> Vec<WaitlistChange<'_>> {
        if self.waitlist().is_empty() {
            return Vec::new();
        }
        let reasons = waitlist::drop_reasons(self, &plan.open, &plan.replaced);
        let displaced = plan.displaced.clone();
        let mut after = self.clone();
        let ctx = ApplyContext { at: self.clock, pos: self.position, fingerprint: 0 };
        apply::execute(&mut after, ctx, plan);
        offer::scan_if_due(&mut after, ctx);
        let mut changes = Vec::new();
        for (entry, reason) in self.waitlist().iter().zip(reasons) {
            let id = entry.join.hold;
            if after.waitlist_entry(id).is_some() {
                continue;
            }
            let has_offer = after.registry.live_slot(id).is_some();
            let drop_reason = if has_offer { None } else { Some(reason) };
            changes.push(WaitlistChange {
                entry,
                drop_reason,
                needs_force: displaced.contains(&id),
            });
        }
        changes
    }
}
