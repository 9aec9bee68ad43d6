//! Reconstructs an earlier occupancy by undoing changes, newest first.

use std::collections::BTreeMap;
use std::sync::Arc;

use proto::ids::{BuyerRef, HoldId, Legs};

use super::map::{ApplyContext, SeatMap};
use super::mutations::NewRecord;
use crate::seat_map::model::{
    Change, ChangeDetail, ChangeKind, Class, HoldState, Places, Replaced,
};

pub(crate) struct Rewind {
    /// Holds the definition, flags and version. It has no records until [`Rewind::finish`].
    map: SeatMap,
    owners: BTreeMap<HoldId, (Class, Legs, Places)>,
}

impl Rewind {
    pub(crate) fn new(now: &SeatMap) -> Self {
        let mut map = SeatMap::empty(Arc::clone(&now.open), now.opened_by);
        map.frozen = now.frozen;
        map.closed = now.closed;
        map.cancelled = now.cancelled;
        map.policy = now.policy;
        map.version = now.version;
        map.position = now.position;
        map.opened_at = now.opened_at;
        map.trip_details = Arc::clone(&now.trip_details);
        map.refresh_route();
        map.settings.version = now.settings.version;
        let owners = now.registry.seated_records().filter_map(|(_, record)| {
            Some((record.id, (record.state.class()?, record.legs, record.places.clone())))
        });
        Self { map, owners: owners.collect() }
    }

    /// Undoes the newest remaining change. Returns `None` if it is not the one given.
    pub(crate) fn undo(&mut self, change: &Change, detail: &ChangeDetail) -> Option<()> {
        use ChangeKind::*;
        self.map.version =
            change.version.checked_sub(1).filter(|_| change.version == self.map.version)?;
        match change.kind {
            // The change of an unseated record has no effect on the occupancy.
            _ if change.hold.is_some() && change.places.count() == 0 => {}
            Held | Blocked | Reacquired => drop(self.owners.remove(&change.hold?)),
            Paying | Confirmed => self.owners.get_mut(&change.hold?)?.0 = detail.before?,
            Released | Expired | Cancelled | Unblocked | SwappedOut => {
                let rest = self
                    .owners
                    .remove(&change.hold?)
                    .map_or_else(Places::none, |(.., places)| places);
                self.owners.insert(
                    change.hold?,
                    (detail.before?, change.legs?, change.places.with(&rest)),
                );
            }
            SwappedIn => {
                let (class, legs, places) = self.owners.remove(&change.hold?)?;
                let rest = places.without(&change.places);
                if rest.count() > 0 {
                    self.owners.insert(change.hold?, (class, legs, rest));
                }
            }
            Frozen | Thawed => self.map.frozen = change.kind == Thawed,
            SalesClosed => self.map.closed = false,
            TripCancelled => self.map.cancelled = false,
            Updated => detail.replaced.as_ref().map_or(Some(()), |old| self.undo_update(old))?,
            Opened | Extended | Transferred | Archived | Deleted => {}
            WaitlistJoined | WaitlistOffered | WaitlistLeft | WaitlistDropped => {}
        }
        Some(())
    }

    fn undo_update(&mut self, old: &Replaced) -> Option<()> {
        let old_stop =
            |new| u16::try_from(old.stops.iter().position(|&stop| stop == Some(new))?).ok();
        for (_, legs, places) in self.owners.values_mut() {
            *legs = Legs::new(old_stop(legs.from())?, old_stop(legs.to())?).ok()?;
            *places = old.layouts(&self.map.open).old_places(places)?;
        }
        self.map.policy = old.policy;
        self.map.trip_details = Arc::clone(&old.details);
        self.map.redefine(Arc::clone(&old.open));
        self.map.rebuild_indexes(Vec::new());
        Some(())
    }

    /// A state for display. Its records have no buyers, fences or deadlines.
    pub(crate) fn finish(self) -> SeatMap {
        let Self { mut map, owners } = self;
        let version = map.version;
        let ctx = ApplyContext { at: map.clock, pos: map.position, fingerprint: 0 };
        for (&id, (class, legs, places)) in &owners {
            let state = match class {
                Class::Held => HoldState::Held,
                Class::Paying => HoldState::Paying,
                Class::Sold => HoldState::Sold,
                Class::Blocked => HoldState::Blocked,
            };
            let new = NewRecord {
                id,
                buyer: BuyerRef::default(),
                places,
                legs: *legs,
                state,
                ttl_ms: 0,
                extra: None,
            };
            map.admit(ctx, new, ChangeKind::Held);
        }
        map.version = version;
        map
    }
}
