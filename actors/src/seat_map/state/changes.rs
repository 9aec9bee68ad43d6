//! Writes a trip's changes to its journal, and reads them back.

use mutants::hook;
use proto::ids::{LogPosition, Timestamp};

use super::journal::{Journal, Kept, NOWHERE};
use super::map::{ApplyContext, SeatMap};
use crate::seat_map::encoding::change::{
    NewChange, StoredDefinition, encode_definitions, encode_history,
};
use crate::seat_map::encoding::history::{self, Item, Step};
use crate::seat_map::encoding::open::{self, Layouts};
use crate::seat_map::encoding::wire::to_bytes;
use crate::seat_map::model::{
    Change, ChangeKind, Channel, HoldState, Join, Note, OwnerState, Places, Record, Replaced, gate,
};

impl SeatMap {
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
        // Readers would take the places of an unseated record for those of the present layout.
        let lists_places = !record.is_unseated();
        if !lists_places && record.is_placeholder() {
            return;
        }
        self.version += 1;
        self.publish_change(at, pos, kind, slot, &places, lists_places);
        if lists_places {
            self.add_to_history(at, pos, kind, slot, places);
        } else if kind != ChangeKind::Extended && self.has(gate::BOOKING_REVISIONS) {
            self.registry.record_mut(slot).edit_ride_note(|note| note.changed_at = pos.packed());
        }
    }

    /// Unseats a record, before the update that takes its places away.
    pub(in crate::seat_map) fn record_unseating(&mut self, ctx: ApplyContext, slot: u32) {
        let record = self.registry.record_mut(slot);
        record.edit_ride_note(|note| note.is_unseated = true);
        let places = record.places.clone();
        self.version += 1;
        self.publish_change(ctx.at, ctx.pos, ChangeKind::SwappedOut, slot, &places, true);
        self.add_to_history(ctx.at, ctx.pos, ChangeKind::SwappedOut, slot, places);
    }

    /// Adds the change that has the trip's present version to the history of its record.
    #[inline]
    fn add_to_history(
        &mut self,
        at: Timestamp,
        pos: LogPosition,
        kind: ChangeKind,
        slot: u32,
        places: Places,
    ) {
        let record = self.registry.record(slot);
        let version = self.version;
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
        // A change without places comes with others that have the same position.
        if is_history && places.count() > 0 && self.has(gate::HOLD_HISTORY) {
            let step = Step { version, pos, at, kind, legs: record.legs, places };
            history::put_step(&mut self.registry.record_mut(slot).extra_mut().history, &step);
        }
    }

    /// Appends the change that has the trip's present version to the journal.
    #[inline]
    fn publish_change(
        &mut self,
        at: Timestamp,
        pos: LogPosition,
        kind: ChangeKind,
        slot: u32,
        places: &Places,
        lists_places: bool,
    ) {
        hook!(return super::planted::drop_change(self.version));
        let record = self.registry.record(slot);
        let version = self.version;
        let may_return =
            matches!(kind, ChangeKind::Cancelled | ChangeKind::Unblocked | ChangeKind::Archived)
                && places.count() == record.places.count()
                && self.has(gate::TRIP_RESTORE);
        let summary = may_return.then(|| encode_history(&history::summarize(record)));
        let no_places = Places::none();
        let change = NewChange {
            version,
            pos,
            at,
            kind,
            hold: Some(record.id),
            buyer: record.buyer.borrowed(),
            legs: Some(if lists_places { record.legs } else { self.legs_of(record) }),
            places: if lists_places { places } else { &no_places },
            before: record.state.class(),
            owner: self.has(gate::SELF_CONTAINED_CHANGES).then(|| owner_state(record, kind)),
            options: record.reported_options(),
            rare_fields: summary.as_deref().unwrap_or_default(),
        };
        self.last_change = self.journal.push(self.last_change, &change, &self.terms.layout);
    }

    /// Writes a change record about a party on the waitlist. Its request must be canonical.
    pub(in crate::seat_map) fn record_waitlist_change(
        &mut self,
        ctx: ApplyContext,
        kind: ChangeKind,
        join: &Join,
    ) {
        let change = &self.next_change(ctx.at, ctx.pos, kind);
        let change = NewChange {
            hold: Some(join.hold),
            buyer: join.request.buyer.borrowed(),
            legs: Some(join.request.legs.legs()),
            options: Some(join.options.borrowed()).filter(|options| !options.is_empty()),
            ..change.into()
        };
        self.last_change = self.journal.push(self.last_change, &change, &self.terms.layout);
    }

    /// Writes a change record about the whole trip.
    pub(in crate::seat_map) fn record_trip_change(
        &mut self,
        at: Timestamp,
        pos: LogPosition,
        kind: ChangeKind,
    ) {
        self.schedule_seating();
        self.schedule_waitlist_scan();
        let change = self.next_change(at, pos, kind);
        self.push_change(&change, None, Vec::new());
    }

    /// Records an update once the trip has its new definition. Watchers cannot apply one, so the
    /// chain ends and they get a snapshot. A channel without places was removed.
    pub(in crate::seat_map) fn record_update(
        &mut self,
        ctx: ApplyContext,
        replaced: Option<Replaced>,
        channels: Vec<Channel>,
    ) {
        self.schedule_seating();
        self.schedule_waitlist_scan();
        let change = self.next_change(ctx.at, ctx.pos, ChangeKind::Updated);
        self.push_change(&change, replaced.as_ref(), channels);
        self.last_change = NOWHERE;
    }

    /// Advances the version for a change without places.
    fn next_change(&mut self, at: Timestamp, pos: LogPosition, kind: ChangeKind) -> Change {
        self.version += 1;
        Change {
            version: self.version,
            pos,
            at,
            kind,
            hold: Default::default(),
            buyer: Default::default(),
            legs: Default::default(),
            places: Places::none(),
        }
    }

    /// Writes a change. For the feed, an opening or update includes the definitions.
    fn push_change(&mut self, change: &Change, old: Option<&Replaced>, channels: Vec<Channel>) {
        let mut definitions = Vec::new();
        if matches!(change.kind, ChangeKind::Opened | ChangeKind::Updated)
            && self.journal.has_feed()
        {
            let restore = self.restore.as_ref().filter(|_| old.is_some() && self.is_restoring());
            let new = self.has(gate::SELF_CONTAINED_CHANGES).then(|| StoredDefinition {
                open: to_bytes(|out| open::put(out, &self.open, Layouts::ByDigest)),
                policy: self.policy,
                details: self.trip_details().clone(),
                opened_at: self.opened_at.packed(),
                channels,
                classes: self.class_specs(),
                restored_from: restore.map_or(0, |status| status.source_position),
            });
            definitions = encode_definitions(old, new);
        }
        let change = NewChange { rare_fields: &definitions, ..change.into() };
        self.last_change = self.journal.push(self.last_change, &change, &self.terms.layout);
    }

    /// Runs `work` with `journal` in place of the trip's own. Every call for a trip must pass the
    /// same journal.
    #[inline]
    pub fn with_journal<T>(
        &mut self,
        journal: &mut Journal,
        work: impl FnOnce(&mut Self) -> T,
    ) -> T {
        std::mem::swap(&mut self.journal, journal);
        let done = work(self);
        std::mem::swap(&mut self.journal, journal);
        done
    }

    /// Moves the changes of the trip's own journal to one that will be lent to it from now on.
    pub fn hand_over_changes(&mut self, journal: &mut Journal) {
        let own = std::mem::take(&mut self.journal);
        self.last_change = NOWHERE;
        self.with_journal(journal, |map| {
            own.changes().for_each(|change| map.push_change(change, None, Vec::new()));
        });
    }

    /// The changes after `version`, oldest first. Returns `None` if some were evicted or `version`
    /// is in the future; the caller must then reload the view.
    pub fn changes_since(&self, version: u64) -> Option<impl Iterator<Item = &Change>> {
        Some(self.entries_since(version)?.map(|(change, _)| change))
    }

    /// Like [`SeatMap::changes_since`], with the state of each change's owner.
    pub(crate) fn entries_since(
        &self,
        version: u64,
    ) -> Option<impl Iterator<Item = (&Change, Option<&OwnerState>)>> {
        let behind = usize::try_from(self.version.checked_sub(version)?).ok()?;
        let entries: Vec<_> = self.journal.chain(self.last_change).take(behind).collect();
        (entries.len() == behind).then(|| entries.into_iter().rev().map(Kept::read))
    }

    /// The trip's changes that the journal has, newest first.
    pub(in crate::seat_map) fn changes(&self) -> impl Iterator<Item = &Change> {
        self.journal.chain(self.last_change).map(|kept| kept.read().0)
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
        // The change is written with the record's options, which include it.
        ride: None,
    }
}
