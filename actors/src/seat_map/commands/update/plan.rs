//! Decides what an update does, without changing the trip. A preview and its update share this.
//!
//! 1. `redefinition.rs` works out the new definition, and `departures.rs` the progress in it.
//! 2. The update's [`Scope`] says whether the records all end, all stay, or must be placed.
//! 3. Fare classes follow their zones and stops.
//! 4. The records are placed, and the segments of split bookings are brought in step. A booking
//!    that cannot be placed as a whole gets the places that are left.
//! 5. Lost units and displaced waiting parties are listed.
//! 6. Channels get their share of what the records have left.
//!
//! # Example
//! A delay keeps all records, and the plan lists only their new times. A coach without row 12 needs
//! placements: Ann stays on 1A, and Bob moves from 12A to 3C. The channel that had 12B then gets a
//! seat that is still free.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use proto::ids::{HoldId, Legs, Timestamp};

use super::departures::{self, Departures};
use super::effects::{AllocationChange, ClassChange, Retiming, UnitChange};
use super::redefinition::Redefinition;
use super::requests::{self, PlannedBlock};
use super::scope::Scope;
use super::{carry_classes, open_exchanges, reallocate, unit_changes};
use crate::seat_map::commands::displaced::ride::RouteChange;
use crate::seat_map::commands::reseat::carried::Reseated;
use crate::seat_map::commands::reseat::journey::{Journey, whole_ride};
use crate::seat_map::commands::reseat::occupants::Occupants;
use crate::seat_map::commands::reseat::placement::{Placed, Placement};
use crate::seat_map::commands::reseat::split;
use crate::seat_map::commands::reseat::with_rides::{self, Arrangement, Target};
use crate::seat_map::commands::{reseat, waitlist};
use crate::seat_map::model::stored_wording::ARCHIVED;
use crate::seat_map::model::{
    Cause, Channel, FareClass, Open, PartForm, Record, Refusal, Replaced, Route, TripDetails,
    TripPolicy, Update, gate,
};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::revisions::map_legs;

/// A new definition, and where the trip's records and channels go in it.
pub(crate) struct UpdatePlan {
    pub(crate) open: Arc<Open>,
    pub(crate) policy: TripPolicy,
    pub(crate) details: Arc<TripDetails>,
    pub(crate) replaced: Replaced,
    /// Whether the old definition must be kept.
    pub(crate) is_revision: bool,
    /// Whether all records and indexes stay as they are, so that none has to be visited.
    pub(crate) keeps_all: bool,
    /// Every live record that the next two lists do not cover, unless `keeps_all`.
    pub(crate) placements: Vec<Placed>,
    /// The bookings that have or get a stored ride. Empty before cluster version 8.
    pub(crate) bookings: Vec<Reseated>,
    /// The slots of the blocks that are lifted.
    pub(crate) lifted: Vec<u32>,
    pub(crate) block: Option<PlannedBlock>,
    /// The channels that change, each as it is and as it will be.
    pub(crate) channels: Vec<(Channel, Channel)>,
    /// All fare classes as they will be, unless `keeps_all`.
    pub(crate) classes: Vec<FareClass>,
    pub(crate) class_changes: Vec<ClassChange>,
    /// Empty before cluster version 5.
    pub(crate) unit_changes: Vec<UnitChange>,
    /// The waiting parties that only a forced update drops.
    pub(crate) displaced: BTreeSet<HoldId>,
    /// At cluster version 7, the records of the shortened rides, by slot, with the old index of
    /// their destination.
    pub(crate) shortened: BTreeMap<u32, u16>,
    /// Empty before cluster version 7.
    pub(crate) departures: Departures,
}

impl UpdatePlan {
    pub(super) fn new(map: &SeatMap, at: Timestamp, update: &Update) -> Result<Self, Refusal> {
        // Admission refuses this earlier. The older planner would leave the block's places sold.
        if update.block.is_some() && !map.has(gate::DISPLACEMENT) {
            return Err(Cause::InvalidBlock(()).into());
        }
        let mut new = Redefinition::new(map, update)?;
        let departures = departures::settle(map, at, update, &mut new)?;
        let Redefinition { open, replaced, .. } = &new;
        let layouts = new.layouts();
        let scope = Scope::of(map, update, &new, &departures);
        let departed_stops = departures.progress.departed_stops;
        let block = update.block.as_ref().map(|it| requests::block(map, open, departed_stops, it));
        let block = block.transpose()?;
        let lifted = requests::lifted(map, &update.unblock)?;
        requests::check_other_zones(map, &open.layout, &update.other_zones)?;
        let changes_places = !layouts.is_unchanged();
        // Rides can get longer when stops change their order, which leaves less room for quotas.
        let reorders_stops = !replaced.stops.iter().flatten().is_sorted();
        let reallocates =
            map.has(gate::UPDATE_PLANS) && (changes_places || reorders_stops || block.is_some());

        let (classes, class_changes) = match scope {
            Scope::Keeps => Default::default(),
            Scope::Ends | Scope::Places => carry_classes::carry_over(map, replaced, open)?,
        };
        // No further ride ends on a cancelled trip, whatever its times say.
        let mut progress = departures.progress.clone();
        progress.departed_stops = map.unless_stranded(departed_stops);
        let mut journey = Journey::new(map, &replaced.stops, &progress);
        let whole = |placements| Arrangement { placements, bookings: Vec::new() };
        let exchanges = match scope {
            Scope::Places => open_exchanges::plan(map, &new, block.is_some()),
            Scope::Ends | Scope::Keeps => Default::default(),
        };
        let Arrangement { mut placements, bookings } = match scope {
            Scope::Ends => {
                let slots = map.live_slots().into_iter().filter(|slot| !lifted.contains(slot));
                whole(slots.map(|slot| (slot, Err(ARCHIVED))).collect())
            }
            Scope::Keeps => whole(Vec::new()),
            Scope::Places if map.has(gate::DISPLACEMENT) => {
                let route =
                    &route_change(map, at, &new, &departures, update.departed_stops.is_some());
                let block = block.as_ref().map(|block| &block.seating);
                let policy = new.policy;
                let target = Target {
                    open,
                    policy,
                    journey,
                    route,
                    layouts,
                    at,
                    update,
                    block,
                    fixed: &exchanges.held,
                    reallocates,
                };
                with_rides::place_all(map, target)?
            }
            Scope::Places => {
                if update.shorten_rides {
                    journey = journey.shortening(open);
                }
                whole(reseat::place_all(map, open, new.policy, journey, layouts)?)
            }
        };
        split::end_together(map, &mut placements);
        split::join_segments(map, &mut placements);
        let shortened = shortened_records(map, journey, &placements);
        placements.extend(exchanges.ended);

        let mut unit_changes = Vec::new();
        let mut displaced = BTreeSet::new();
        if map.has(gate::RESEAT_UNITS) {
            let mut occupants = Occupants::none(&open.layout, open.leg_count());
            block.iter().for_each(|block| occupants.add_block(&block.seating));
            unit_changes =
                unit_changes::find(map, occupants, new.policy, journey, &placements, &bookings);
            displaced = waitlist::displaced(map, open, replaced);
        }

        let channels = if reallocates {
            let taken = taken_places(map, &placements, &bookings, block.as_ref());
            reallocate::channels(map, layouts, open.leg_count(), taken)
        } else {
            Vec::new()
        };

        Ok(Self {
            open: new.open,
            policy: new.policy,
            details: new.details,
            replaced: new.replaced,
            is_revision: new.is_revision,
            keeps_all: scope == Scope::Keeps,
            placements,
            bookings,
            lifted,
            block,
            channels,
            classes,
            class_changes,
            unit_changes,
            displaced,
            shortened,
            departures,
        })
    }

    /// The records that move or do not fit.
    pub(super) fn moves(&self) -> impl Iterator<Item = &Placed> {
        self.placements.iter().filter(|(_, to)| to.as_ref().map_or(true, Placement::is_move))
    }

    /// How many holds and bookings are shortened. A split booking counts once.
    pub(super) fn shortened_rides(&self, map: &SeatMap) -> usize {
        let is_first = |&&slot: &&u32| !map.registry.record(slot).is_continuation();
        self.shortened.keys().filter(is_first).count()
            + self.bookings.iter().filter(|booking| booking.is_shortened).count()
    }

    /// The channels that change, and then the blocks that lose seats.
    pub(super) fn allocations(&self, map: &SeatMap) -> Vec<AllocationChange> {
        let channels = self.channels.iter().map(|(old, new)| AllocationChange {
            channel: old.name.clone(),
            block: None,
            places: old.places(),
            new_places: new.places(),
            new_seats: new.seats.clone(),
            new_zone: if new.quota > 0 { new.zone.clone() } else { String::new() },
        });
        let mut changes = Vec::from_iter(channels);
        // Before cluster version 4, a block shrinks without consent.
        if !map.has(gate::UPDATE_PLANS) {
            return changes;
        }
        for (slot, to) in self.moves() {
            let record = map.registry.record(*slot);
            let Ok(to @ Placement { places, .. }) = to else { continue };
            let shrinks = places.count() < record.places.count() && !to.is_unseated();
            if record.state.is_block() && shrinks {
                let seats =
                    places.seats().iter().map(|seat| &self.open.layout.seats()[seat.index()]);
                changes.push(AllocationChange {
                    block: Some(record.id),
                    places: record.places.count(),
                    new_places: places.count(),
                    new_seats: seats.map(|seat| seat.name.to_string()).collect(),
                    ..AllocationChange::default()
                });
            }
        }
        changes
    }

    /// The holds and bookings that remain, and depart or arrive at another time.
    pub(super) fn retimings(&self, map: &SeatMap) -> impl Iterator<Item = Retiming> {
        let kept = match self.keeps_all {
            true => map.live_slots(),
            false => open_exchanges::remaining(map, &self.placements),
        };
        let kept = kept.into_iter().map(|slot| (slot, map.legs_of(map.registry.record(slot))));
        let placed =
            self.placements.iter().filter_map(|(slot, to)| Some((*slot, to.as_ref().ok()?.legs)));
        let redivided = self.redivided(map);
        let with_rides =
            self.bookings.iter().filter(|booking| !booking.is_shortened).filter_map(|it| {
                let record = map.registry.record(it.slot);
                let old = map.ride_of(record).legs()?;
                self.retiming(map, record, old, map_legs(&self.replaced.stops, old)?)
            });
        let others = kept.chain(placed).filter_map(move |(slot, new_legs)| {
            let record = map.registry.record(slot);
            // Its segments do not cover its ride, so the first one stands for that.
            if let Some(ride) = record.sold_ride() {
                if record.is_continuation() {
                    return None;
                }
                let legs = ride.legs()?;
                return self.retiming(map, record, legs, legs);
            }
            // Only a part that shares places has a ride, which its first record lists whole.
            if record.is_detached() {
                let has_ride = record.is_placeholder() && record.form() == PartForm::Sharing;
                return has_ride.then(|| self.retiming(map, record, new_legs, new_legs))?;
            }
            // A block has no passenger to tell.
            if record.state.is_block() {
                return None;
            }
            // The plan lists it as a move, and its new arrival is at another stop.
            if self.shortened.contains_key(&slot) {
                return None;
            }
            let is_redivided = record.split().is_some_and(|it| redivided.contains(&it.booking()));
            if !is_redivided {
                return self.retiming(map, record, map.legs_of(record), new_legs);
            }
            // Only the whole rides are comparable, and the first segment stands for them.
            if record.is_continuation() {
                return None;
            }
            let ride = whole_ride(map, record)?;
            self.retiming(map, record, ride, map_legs(&self.replaced.stops, ride)?)
        });
        others.chain(with_rides)
    }

    fn retiming(&self, map: &SeatMap, record: &Record, old: Legs, new: Legs) -> Option<Retiming> {
        let new_route = Route { stops: &self.open.stops, details: &self.details };
        let rides = [(map.route(), old), (new_route, new)];
        let departure = rides.map(|(route, legs)| route.departure(legs.from().into()));
        let arrival = rides.map(|(route, legs)| route.arrival(legs.to().into()));
        let keeps_times = departure[0] == departure[1] && arrival[0] == arrival[1];
        if keeps_times { None } else { Some(Retiming { hold: record.id, departure, arrival }) }
    }

    /// The split bookings that change seats at other stops than before.
    fn redivided(&self, map: &SeatMap) -> BTreeSet<HoldId> {
        let mut bookings = BTreeSet::new();
        for (slot, to) in self.moves() {
            let record = map.registry.record(*slot);
            if let (Some(split), Ok(to)) = (record.split(), to)
                && map_legs(&self.replaced.stops, map.legs_of(record)) != Some(to.legs)
            {
                bookings.insert(split.booking());
            }
        }
        bookings
    }
}

/// How the stops change, and which of the old ones the trip has left once it `is_corrected`.
pub(crate) fn route_change<'a>(
    map: &'a SeatMap,
    at: Timestamp,
    new: &'a Redefinition,
    departures: &Departures,
    is_corrected: bool,
) -> RouteChange<'a> {
    let progress = &departures.progress;
    let mapping = &new.replaced.stops;
    let last_left = mapping.iter().rposition(|stop| stop.is_some_and(|it| progress.has_left(it)));
    let mut old_departed = last_left.map_or(0, |stop| stop as u16 + 1);
    // A stop that is removed stays left, unless the update says that the trip is not that far.
    // Removing the last stop that was left can reopen the others, but does not say that.
    let before = map.departed_stops(at);
    let removes_last_left = before > 0 && mapping[usize::from(before) - 1].is_none();
    if !is_corrected && (departures.reopened.is_empty() || removes_last_left) {
        old_departed = old_departed.max(before);
    }
    let departed = [old_departed, progress.departed_stops].map(|it| map.unless_stranded(it));
    let stops = [&*map.open.stops, &*new.open.stops];
    RouteChange::new(stops, mapping, new.layouts(), departed)
}

/// The places that are taken after the update, each with its channel and legs.
fn taken_places<'a>(
    map: &'a SeatMap,
    placements: &'a [Placed],
    bookings: &'a [Reseated],
    block: Option<&'a PlannedBlock>,
) -> Vec<reallocate::Sold<'a>> {
    let sold = |slot: u32, places, legs| reallocate::Sold {
        channel: map.registry.record(slot).channel(),
        places,
        legs,
    };
    let mut all = Vec::new();
    for (slot, to) in placements {
        all.extend(to.iter().map(|to| sold(*slot, &to.places, to.legs)));
    }
    for Reseated { slot, new, .. } in bookings {
        all.extend(new.segments.iter().map(|to| sold(*slot, &to.places, to.legs)));
    }
    all.extend(block.map(|it| reallocate::Sold {
        channel: "",
        places: &it.seating.places,
        legs: it.seating.legs,
    }));
    all
}

/// See [`UpdatePlan::shortened`].
fn shortened_records(map: &SeatMap, journey: Journey<'_>, placed: &[Placed]) -> BTreeMap<u32, u16> {
    let mut shortened = BTreeMap::new();
    for (slot, to) in placed {
        let record = map.registry.record(*slot);
        if to.is_ok() && journey.is_shortened(record) {
            shortened.insert(*slot, journey.ride(record).to());
        }
    }
    shortened
}
