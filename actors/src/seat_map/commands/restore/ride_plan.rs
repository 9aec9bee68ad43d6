//! Plans the bookings that have an [`Itinerary`], and says what the restore does to each.
//!
//! 1. Each asks for the itinerary that its buyer chose. A live one asks for the one that it has if
//!    that is unknown, has another size, or was assigned by an earlier restore.
//! 2. Its ride goes back through the updates, so one that they have shortened is whole again.
//! 3. Its segments compete for places like those of any other booking. If they find none, it stays
//!    or returns without places. Only an unpaid hold ends instead.
//! 4. The last step seats the displaced. It is a loss if a booking that the restore changes then
//!    lacks a place or a part of its ride, unless it returns as it was in the backup.
//!
//! # Example
//! Ann had 1A, lost it in a swap, and then the trip was deleted. If Bob has bought 1A in the
//! reopened trip and the zone is full, she returns displaced, and gets the next seat that is free.

use std::collections::BTreeMap;

use proto::ids::{HoldId, Legs, ZoneNo};

use super::entry::Entry;
use super::group::{Conflict, Group, Presence, Seated, Segment};
use super::itinerary::Itinerary;
use super::ledger::Ledger;
use super::plan::{OTHER_ZONE, RETIMED, RestorePlan};
use super::report::{ItemAction, ItemKind, NamedPlaces, PlanItem};
use super::reversal::Reversal;
use super::ride_step::{follow, settle, unchanged};
use super::run;
use super::settings::ride_times;
use crate::seat_map::commands::displaced::stretches::Stretches;
use crate::seat_map::commands::update::redefinition::Redefinition;
use crate::seat_map::hashes::derived_id;
use crate::seat_map::model::stored_wording::NO_ROOM;
use crate::seat_map::model::{
    Claim, Class, Layout, Open, Places, Rebooking, Record, Ride, Seating, Split,
};
use crate::seat_map::state::SeatMap;

const DISPLACED: &str = "it lacks a place, and gets the next one that is free";
const NOT_SERVED: &str = "the restored trip serves no part of its ride";
const SHORTENED: &str = "the restored trip serves only a part of its ride";

/// A booking that is planned as a whole.
pub(super) struct Traveller<'a> {
    /// That of its first segment. Its seating has no meaning.
    pub(super) claim: Claim,
    pub(super) chosen: Itinerary,
    /// How the definition that `chosen` refers to relates to that of the backup.
    pub(super) basis: &'a Redefinition,
    /// The chosen ride in the numbering of the backup.
    ride: Ride,
    is_later: bool,
    /// Whether an earlier restore has placed it.
    pub(super) is_settled: bool,
    /// The trip and the slot of its first segment; `None` if it is to return.
    present: Option<(&'a SeatMap, u32)>,
}

impl Ledger<'_> {
    /// Whether a live record belongs to a [`Traveller`].
    pub(super) fn is_planned_whole(&self, record: &Record) -> bool {
        let entry = self.entries.get(&record.booking());
        record.sold_ride().is_some() || entry.is_some_and(|entry| entry.itinerary.is_some())
    }
}

impl<'a> Traveller<'a> {
    /// The live ones, oldest first.
    pub(super) fn all_live(
        ledger: &Ledger<'a>,
        reversal: &'a Reversal<'a>,
        departed_stops: u16,
    ) -> Vec<Self> {
        let Some(map) = ledger.present else { return Vec::new() };
        let mut firsts = Vec::from_iter(map.registry.records());
        firsts.retain(|(_, record)| !record.is_continuation() && ledger.is_planned_whole(record));
        firsts.sort_unstable_by_key(|(_, record)| (record.granted_at, record.id));
        let is_settled = ledger.is_settled();
        let traveller = |(slot, record): (u32, &Record)| {
            let now = Itinerary::of(map, slot);
            let entry = if is_settled { None } else { ledger.entries.get(&record.id) };
            let earlier = entry.and_then(|entry| ledger.chosen_itinerary(entry));
            let earlier = earlier.filter(|(it, _)| it.ride.quantity() == now.ride.quantity());
            let (chosen, basis, is_later) = match earlier {
                Some((it, basis)) => {
                    (it, &reversal.bases[&basis], entry.is_some_and(|it| it.is_later))
                }
                None => (now, &reversal.present, true),
            };
            let ride = follow(basis, &chosen.ride, departed_stops);
            let present = Some((map, slot));
            Self { claim: Claim::of(record), chosen, basis, ride, is_later, is_settled, present }
        };
        firsts.into_iter().map(traveller).collect()
    }

    pub(super) fn returning(
        entry: &Entry,
        chosen: Itinerary,
        basis: &'a Redefinition,
        departed_stops: u16,
    ) -> Self {
        let ride = follow(basis, &chosen.ride, departed_stops);
        let claim = entry.claim.clone();
        Self {
            claim,
            chosen,
            basis,
            ride,
            is_later: entry.is_later,
            is_settled: false,
            present: None,
        }
    }

    /// The places that it asks for, if any.
    pub(super) fn group(&'a self) -> Option<Group<'a>> {
        // Only then are its segments the present ones.
        let settled = if self.is_settled { self.present } else { None };
        let segment = |claim: Claim| {
            let slot = settled.and_then(|(map, _)| Some((map, map.registry.live_slot(claim.id)?)));
            Segment { present: slot.map(|(map, slot)| map.registry.record(slot)), claim }
        };
        let segments = Vec::from_iter(self.claims(&self.chosen.segments).map(segment));
        let presence = match self.record() {
            Some(record) => Presence::Live { state: record.state, is_settled: self.is_settled },
            None => Presence::Ended,
        };
        let Self { basis, is_later, ref ride, .. } = *self;
        (!segments.is_empty()).then_some(Group {
            segments,
            basis,
            is_later,
            presence,
            ride: Some(ride),
        })
    }

    fn record(&self) -> Option<&'a Record> {
        self.present.map(|(map, slot)| map.registry.record(slot))
    }

    /// A claim for each segment. The first one stands for the booking in its bundle and history.
    fn claims(&self, segments: &[Seating]) -> impl Iterator<Item = Claim> {
        let booking = self.claim.id;
        let count = segments.len();
        segments.iter().enumerate().map(move |(index, seating)| {
            let mut claim = Claim { seating: seating.clone(), ..self.claim.clone() };
            claim.options.split = (count > 1).then(|| Split::new(booking, index, count).into());
            claim.options.ride = None;
            if index > 0 {
                claim.id = derived_id::of_segment(booking, index as u32);
                claim.options.bundle = None;
                claim.history = Default::default();
            }
            claim
        })
    }

    /// The claims with which it returns to these segments, in a trip with this definition.
    fn returning_claims(&self, segments: &[Seating], open: &Open) -> Vec<Claim> {
        // A record needs places and legs even if it occupies none.
        let zone = self.ride.groups[0].zone_in(&open.layout).unwrap_or(ZoneNo::new(0));
        let places = Places::Quantity { zone, count: self.ride.quantity() };
        let nominal = [Seating { places, legs: self.ride.legs().unwrap_or(open.whole()) }];
        let is_unseated = segments.is_empty();
        let mut claims = Vec::from_iter(self.claims(if is_unseated { &nominal } else { segments }));
        for claim in &mut claims {
            let note = claim.options.ride.get_or_insert_default();
            note.sold = Some(self.ride.clone());
            note.is_unseated = is_unseated;
        }
        claims
    }

    /// Whether the restore gives it other planned times than its buyer has agreed to.
    fn gets_other_times(&self, new: &Open) -> bool {
        let times = |open: &Open, legs: Option<Legs>| legs.map(|legs| ride_times(open, legs));
        let restored = times(new, self.ride.legs());
        let sold = times(&self.basis.replaced.open, self.chosen.ride.legs());
        let has_them_already = self.present.is_some_and(|(map, slot)| {
            times(&map.open, map.ride_of(map.registry.record(slot)).legs()) == restored
        });
        sold.is_some() && restored.is_some() && sold != restored && !has_them_already
    }
}

impl RestorePlan {
    /// Adds the step and the item of a traveller, whose group has been seated if it has one.
    pub(super) fn add_traveller(
        &mut self,
        ledger: &Ledger<'_>,
        new: &Redefinition,
        traveller: &Traveller<'_>,
        to: Option<&Seated>,
        departed_stops: u16,
    ) {
        let Traveller { claim, ride, .. } = traveller;
        let seatings = to.and_then(|to| to.seatings.clone()).unwrap_or_default();
        let segments = Stretches(seatings).segments();
        let (action, from) = match traveller.present {
            Some((map, slot)) => {
                let wanted = Itinerary { ride: ride.clone(), segments };
                let from = texts(map.layout(), &Itinerary::of(map, slot).segments);
                (self.rebook(map, slot, new, wanted, departed_stops), from)
            }
            None => {
                self.returning.push(traveller.returning_claims(&segments, &new.open));
                let layout = &traveller.basis.replaced.open.layout;
                (ItemAction::Returns, texts(layout, &traveller.chosen.segments))
            }
        };

        // No preference helps a ride that is not served.
        let is_served = ride.legs().is_some();
        let conflict = if is_served { to.and_then(|to| to.conflict) } else { None };
        let is_new = ledger.entries.get(&claim.id).is_none_or(|entry| entry.is_new);
        if !is_new && action == ItemAction::Stays && conflict.is_none() {
            self.kept += 1;
            return;
        }
        let is_retimed = is_new && traveller.gets_other_times(&new.open);
        let is_unpaid = traveller.record().is_some_and(|record| record.state.can_expire());
        let reason = match conflict {
            _ if is_retimed => RETIMED,
            None if action == ItemAction::Ends => NO_ROOM,
            conflict => conflict.map_or("", Conflict::reason),
        };
        let item = PlanItem::new(claim, ItemKind::of(claim, is_unpaid), action);
        self.items.push(PlanItem {
            is_later: traveller.is_later,
            is_conflict: conflict.is_some(),
            is_loss: item.is_loss || is_retimed || conflict == Some(Conflict::LostUnit),
            from,
            reason,
            ..item
        });
    }

    /// Gives a live booking an itinerary, unless it has that one anyway.
    fn rebook(
        &mut self,
        map: &SeatMap,
        slot: u32,
        new: &Redefinition,
        wanted: Itinerary,
        departed_stops: u16,
    ) -> ItemAction {
        let record = map.registry.record(slot);
        let Some(result) = settle(map, slot, &wanted, &new.open, departed_stops) else {
            self.rearrangement.ends.push((record.id, record.state.class().unwrap_or(Class::Sold)));
            return ItemAction::Ends;
        };
        if unchanged(map, slot, new, departed_stops) == Some(result) {
            return ItemAction::Stays;
        }
        let Itinerary { ride, segments } = wanted;
        self.rearrangement.rides.push(Rebooking { id: record.id, ride, segments });
        ItemAction::Moves
    }

    /// Completes the items of the travellers with what the last step leaves them. `restored` is the
    /// result of the plan's trial.
    pub(super) fn report_rides(&mut self, travellers: &[Traveller<'_>], restored: &SeatMap) {
        if travellers.is_empty() {
            return;
        }
        let map = &run::finished(restored);
        let departed_stops = map.departed_stops(map.clock);
        let travellers: BTreeMap<HoldId, _> =
            travellers.iter().map(|it| (it.claim.id, it)).collect();
        // An ended hold can have had the id of a live booking.
        for item in self.items.iter_mut().filter(|item| item.action != ItemAction::Lost) {
            let Some((traveller, slot)) =
                travellers.get(&item.id).zip(map.registry.live_slot(item.id))
            else {
                continue;
            };
            let Itinerary { ride, segments } = Itinerary::of(map, slot);
            item.to = texts(map.layout(), &segments);
            let Some(reason) = shortfall(&ride, departed_stops) else { continue };
            let had_it = shortfall(&traveller.chosen.ride, departed_stops) == Some(reason);
            let returns_as_it_was =
                item.action == ItemAction::Returns && had_it && !item.is_conflict && !item.is_later;
            if !item.is_loss {
                item.reason = reason;
            }
            item.is_loss |= item.action != ItemAction::Stays && !returns_as_it_was;
        }
    }
}

/// The worst way in which a booking has less than was sold.
fn shortfall(ride: &Ride, departed_stops: u16) -> Option<&'static str> {
    if ride.is_displaced_after(departed_stops) {
        Some(if ride.legs().is_some() { DISPLACED } else { NOT_SERVED })
    } else if ride.is_shortened() {
        Some(SHORTENED)
    } else {
        (!ride.other_zones.is_empty()).then_some(OTHER_ZONE)
    }
}

/// The places of all segments in travel order, each once.
fn texts(layout: &Layout, segments: &[Seating]) -> Vec<String> {
    let mut texts = Vec::new();
    for text in segments.iter().flat_map(|one| NamedPlaces::of(layout, &one.places).texts()) {
        if !texts.contains(&text) {
            texts.push(text);
        }
    }
    texts
}
