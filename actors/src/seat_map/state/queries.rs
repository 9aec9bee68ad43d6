//! Lists and histories of holds.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use proto::ids::{BuyerId, HoldId, Legs, SeatNo, Timestamp};

use super::listing::Key;
use super::map::SeatMap;
use super::steps::step;
use super::view::{HoldView, hold_view};
use crate::seat_map::encoding::finished::Finished;
use crate::seat_map::encoding::history::{self, Item, Step};
use crate::seat_map::encoding::stored_outcome::StoredOutcome;
use crate::seat_map::model::{
    Change, ChangeKind, HoldOptions, HoldState, Layout, PartForm, Places, Record, Ride, SeatSegment,
};

/// Selects holds and bookings. `None` matches everything.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct HoldFilter {
    /// The buyer.
    pub buyer: Option<BuyerId>,
    /// The caller's order number.
    pub reference: Option<String>,
    /// Empty selects live holds and bookings. Finished ones are found only in memory.
    pub states: Vec<HoldState>,
    /// Legs that the hold must overlap.
    pub legs: Option<Legs>,
    /// Only greater ids, for paging.
    pub after: Option<HoldId>,
    /// Only parts of bundles that name this season, or have not recorded whether they have one.
    pub season: Option<String>,
    /// Only the first segments of the bookings that are displaced at this time.
    pub displaced_at: Option<Timestamp>,
}

impl HoldFilter {
    /// Each live match has one of these keys. They are of the field that is likely to select the
    /// fewest records.
    fn keys(&self) -> Vec<Key> {
        if let Some(reference) = &self.reference {
            return vec![Key::reference(reference)];
        }
        if let Some(buyer) = &self.buyer {
            return vec![Key::buyer(buyer)];
        }
        if self.states.is_empty() {
            return [HoldState::Held, HoldState::Paying, HoldState::Sold].map(Key::state).to_vec();
        }
        self.states.iter().copied().map(Key::state).collect()
    }
}

/// A hold with everything needed to display it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct HoldDetails<'a> {
    /// The hold.
    pub hold: HoldView,
    /// Its optional fields.
    pub options: HoldOptions,
    /// The layout that its places refer to. For a finished or unseated hold it may be an earlier one.
    pub layout: &'a Layout,
    /// All segments, if it is one of a split booking.
    pub segments: Vec<SeatSegment>,
    /// What was sold, if its places differ from that. If it then has no place, `hold` lists its
    /// last ones only if it has ridden on them.
    pub ride: Option<Ride>,
    /// See [`Conditions::if_revision`](crate::seat_map::Conditions::if_revision).
    pub revision: u64,
}

impl SeatMap {
    /// Looks up a hold, booking or block, including finished ones that are still retained.
    pub fn hold_details(&self, id: HoldId) -> Option<HoldDetails<'_>> {
        Some(self.details(&self.registry.find_hold(id, self.clock)?.record))
    }

    /// Whether a live booking belongs to another buyer than the one who held it.
    pub fn is_transferred(&self, id: HoldId) -> bool {
        self.registry.live_slot(id).map(|slot| self.registry.record(slot)).is_some_and(|record| {
            let first = history::items(record.history()).find_map(|item| match item {
                Item::BuyerReplaced(buyer) => Some(buyer),
                Item::Step(_) | Item::Outcome(_) => None,
            });
            first.is_some_and(|first| first != record.buyer)
        })
    }

    /// Whether a swap command has changed the seats of a live hold or booking. The moves of updates
    /// and the seating of a displaced booking do not count.
    pub fn is_swapped(&self, id: HoldId) -> bool {
        let Some(slot) = self.registry.live_slot(id) else { return false };
        // A record keeps the outcomes of the commands that were sent for it.
        let mut own_commands = BTreeSet::new();
        let mut swaps = Vec::new();
        for item in history::items(self.registry.record(slot).history()) {
            match item {
                Item::Step(step) if step.kind == ChangeKind::SwappedIn => swaps.push(step.pos),
                // Confirms and cancels have outcomes of their own kinds, and can lead to a seating.
                Item::Outcome(Finished::Command {
                    position,
                    answer: StoredOutcome::Other(_),
                    ..
                }) => {
                    own_commands.insert(position);
                }
                _ => {}
            }
        }
        swaps.iter().any(|position| own_commands.contains(position))
    }

    /// The first `limit` matches in id order.
    pub fn list_holds(&self, filter: &HoldFilter, limit: usize) -> Vec<HoldDetails<'_>> {
        let departed_stops = filter.displaced_at.map(|at| self.departed_stops(at));
        let is_wanted = |record: &Record| {
            step();
            let is_displaced = |departed_stops| {
                let ride = record.sold_ride().filter(|ride| ride.is_displaced);
                ride.is_some_and(|ride| ride.is_displaced_after(departed_stops))
                    && !record.is_continuation()
            };
            record.form() != PartForm::Ending
                && departed_stops.is_none_or(is_displaced)
                && self.matches(filter, record)
        };
        let mut live = Vec::from_iter(self.registry.unlisted());
        if filter.displaced_at.is_some() {
            let records =
                self.displaced_slots_after(filter.after).map(|slot| self.registry.record(slot));
            live.extend(records.filter(|record| is_wanted(record)).take(limit));
        } else {
            for key in filter.keys() {
                let records = self.registry.listed(key, filter.after);
                live.extend(records.filter(|record| is_wanted(record)).take(limit));
            }
        }
        let live = live.into_iter().map(Cow::Borrowed);
        let wants_finished = filter.states.iter().any(|state| state.class().is_none());
        let finished =
            self.registry.idempotency().iter().take_while(|_| wants_finished).filter_map(
                |(_, entry)| match entry.read() {
                    Finished::Record(record) => Some(Cow::Owned(record)),
                    Finished::Command { .. } => None,
                },
            );
        let mut page = BTreeMap::new();
        for record in live.chain(finished).filter(|record| is_wanted(record)) {
            if page.len() < limit
                || page.last_key_value().is_some_and(|(last, _)| record.id < *last)
            {
                page.insert(record.id, record);
            }
            if page.len() > limit {
                page.pop_last();
            }
        }
        page.values().map(|record| self.details(record)).collect()
    }

    fn matches(&self, filter: &HoldFilter, record: &Record) -> bool {
        let HoldFilter { buyer, reference, states, legs, after, season, displaced_at: _ } = filter;
        let may_be_ticket = |season: &String| {
            let own = record.bundle().map(|mark| mark.links.as_ref()?.season.as_ref());
            own.is_some_and(|own| own.is_none_or(|own| own == season))
        };
        let overlaps = |legs| {
            let own = match record.sold_ride() {
                Some(ride) if record.is_unseated() => ride.legs(),
                _ => self.current_legs(record.revision as usize, record.legs),
            };
            own.is_some_and(|own| own.overlaps(legs))
        };
        after.is_none_or(|after| record.id > after)
            && (states.contains(&record.state)
                || states.is_empty() && record.state.counts_for_buyer())
            && buyer.as_ref().is_none_or(|buyer| *buyer == record.buyer)
            && reference
                .as_ref()
                .is_none_or(|text| record.options().is_some_and(|own| own.reference == *text))
            && legs.is_none_or(overlaps)
            && season.as_ref().is_none_or(may_be_ticket)
    }

    pub(in crate::seat_map) fn details(&self, record: &Record) -> HoldDetails<'_> {
        HoldDetails {
            hold: HoldView {
                legs: self.legs_of(record),
                places: shown_places(record),
                ..hold_view(record)
            },
            ride: self.shown_ride(record),
            revision: self.booking_revision(record),
            options: record.options().map(|it| it.to_hold_options()).unwrap_or_default(),
            layout: &self.definition_of(record).layout,
            segments: self.segments_of(record),
        }
    }

    /// The ride of a record whose places differ from what was sold.
    pub(in crate::seat_map) fn shown_ride(&self, record: &Record) -> Option<Ride> {
        let is_live = record.state.class().is_some();
        if is_live && record.differs_from_sale() {
            Some(self.ride_of(record))
        } else {
            record.sold_ride().cloned()
        }
    }

    pub(in crate::seat_map) fn segments_of(&self, record: &Record) -> Vec<SeatSegment> {
        // Such a part lists all its places itself.
        if record.is_detached() {
            return Vec::new();
        }
        let revision = record.revision;
        let segment = |record: Cow<'_, Record>| SeatSegment {
            hold: record.id,
            seats: record.places.seats().into(),
            standing: record.places.standing(),
            legs: self.legs_of(&record),
            other_layout: self.other_layout(&record, revision),
        };
        self.segment_records(record).map(segment).collect()
    }

    /// The layout of a segment, unless it is that of `revision`.
    fn other_layout(&self, segment: &Record, revision: u32) -> Option<Arc<Layout>> {
        (segment.revision != revision).then(|| Arc::clone(&self.definition_of(segment).layout))
    }

    /// The retained records of all segments, if `record` is one of a split booking.
    pub(in crate::seat_map) fn segment_records(
        &self,
        record: &Record,
    ) -> impl Iterator<Item = Cow<'_, Record>> + use<'_> {
        let ids = record.split().map(|split| split.ids()).into_iter().flatten();
        // A segment that an update has joined to another no longer belongs to the booking.
        let count = |record: &Record| record.split().map(|split| split.count);
        let own = count(record);
        ids.filter_map(|id| Some(self.registry.find_hold(id, self.clock)?.record))
            .filter(move |other| count(other) == own)
    }

    /// The changes that led to a live hold, booking or block, without extensions. They are recorded
    /// from cluster version 3 on.
    pub fn history(&self, id: HoldId) -> Vec<Change> {
        let Some(record) = self.registry.live_slot(id).map(|slot| self.registry.record(slot))
        else {
            return Vec::new();
        };
        let first = record.first_grant();
        let kind = if record.state.is_block() { ChangeKind::Blocked } else { ChangeKind::Held };
        let grant = Step {
            version: record.version,
            pos: record.decided_at(),
            at: record.granted_at,
            kind,
            legs: first.legs,
            places: first.places,
        };
        let grant = (grant.version > 0).then_some(Item::Step(grant));
        let mut changes = Vec::new();
        let mut buyer_from = 0;
        for item in grant.into_iter().chain(history::items(record.history())) {
            match item {
                Item::Step(Step { version, pos, at, kind, legs, places }) => {
                    let hold = Some(id);
                    let buyer = record.buyer.clone();
                    let legs = Some(legs);
                    changes.push(Change { version, pos, at, kind, hold, buyer, legs, places });
                }
                Item::BuyerReplaced(buyer) => {
                    changes[buyer_from..]
                        .iter_mut()
                        .for_each(|change| change.buyer = buyer.clone());
                    buyer_from = changes.len();
                }
                Item::Outcome(_) => {}
            }
        }
        changes
    }

    /// The numbers that a seat has now and had in earlier layouts. Each change that
    /// [concerns](SeatMap::concerns) it lists one of them.
    pub fn seat_numbers(&self, name: &str) -> Vec<SeatNo> {
        let Some(seat) = self.layout().find_seat(name) else { return Vec::new() };
        let name = &self.layout().seats()[seat.index()].name;
        let layouts = self.revisions.iter().map(|old| &old.definition.open.layout);
        let earlier = layouts.filter_map(|layout| layout.find_seat(name));
        BTreeSet::from_iter(earlier.chain([seat])).into_iter().collect()
    }

    /// Whether a change, possibly from before an update, concerns a current seat on these legs.
    pub fn concerns(&self, change: &Change, seat: SeatNo, legs: Legs) -> bool {
        let then = self
            .definition_at_version(change.version)
            .layout
            .find_seat(&self.open.layout.seats()[seat.index()].name);
        let revision = self.revision_at_version(change.version);
        then.is_some_and(|seat| change.places.seats().contains(&seat))
            && change
                .legs
                .and_then(|own| self.current_legs(revision, own))
                .is_none_or(|own| own.overlaps(legs))
    }
}

/// The places to show for a record. One without places shows its last ones only if it rode on them.
pub(in crate::seat_map) fn shown_places(record: &Record) -> Places {
    let lacked_places = |ride: &Ride| ride.missing_after(0) > 0;
    if record.is_unseated() && record.sold_ride().is_some_and(lacked_places) {
        return Places::none();
    }
    record.places.clone()
}
