//! Lists and histories of holds.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use proto::ids::{BuyerId, HoldId, Legs, SeatNo};

use super::map::SeatMap;
use super::view::{HoldView, hold_view};
use crate::seat_map::encoding::finished::Finished;
use crate::seat_map::encoding::history::{self, Item, Step};
use crate::seat_map::model::{
    Change, ChangeKind, HoldOptions, HoldState, Layout, Record, SeatSegment,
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

    /// Whether a swap has changed the seats of a live hold or booking. The moves of an update that
    /// changes the trip's seats or stops do not count.
    pub fn is_swapped(&self, id: HoldId) -> bool {
        let is_update = |pos| self.revisions.iter().any(|old| old.until_position == pos);
        self.history(id).iter().any(|it| it.kind == ChangeKind::SwappedIn && !is_update(it.pos))
    }

    /// The first `limit` matches in id order.
    pub fn list_holds(&self, filter: &HoldFilter, limit: usize) -> Vec<HoldDetails<'_>> {
        let live = self.registry.records().map(|(_, record)| Cow::Borrowed(record));
        let wants_finished = filter.states.iter().any(|state| state.class().is_none());
        let finished =
            self.registry.idempotency().iter().take_while(|_| wants_finished).filter_map(
                |(_, entry)| match entry.read() {
                    Finished::Record(record) => Some(Cow::Owned(record)),
                    Finished::Command { .. } => None,
                },
            );
        let mut page = BTreeMap::new();
        for record in live.chain(finished).filter(|record| self.matches(filter, record)) {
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
        let HoldFilter { buyer, reference, states, legs, after, season } = filter;
        let may_be_ticket = |season: &String| {
            let own = record.bundle().map(|mark| mark.links.as_ref()?.season.as_ref());
            own.is_some_and(|own| own.is_none_or(|own| own == season))
        };
        let overlaps = |legs| {
            self.current_legs(record.revision as usize, record.legs)
                .is_some_and(|own| own.overlaps(legs))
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
            hold: HoldView { legs: self.legs_of(record), ..hold_view(record) },
            options: record.options().map(|it| it.to_hold_options()).unwrap_or_default(),
            layout: &self.definition_of(record).layout,
            segments: self.segments_of(record),
        }
    }

    pub(in crate::seat_map) fn segments_of(&self, record: &Record) -> Vec<SeatSegment> {
        let revision = record.revision;
        let segment = |record: Cow<'_, Record>| SeatSegment {
            hold: record.id,
            seats: record.places.seats().into(),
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
