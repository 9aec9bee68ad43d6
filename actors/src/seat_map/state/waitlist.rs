//! The parties that wait for places, in order of joining.

use std::collections::BTreeMap;

use proto::ids::{HoldId, LogPosition, Timestamp};

use super::map::SeatMap;
use crate::seat_map::model::limits::MAX_WAITLIST_ENTRIES;
use crate::seat_map::model::{Span, WaitlistEntry, ZoneRef};

/// A trip has one only while there are entries.
#[derive(Clone, Debug, Default)]
pub(crate) struct Waitlist {
    /// Ascending by log position.
    entries: Vec<WaitlistEntry>,
    /// The log position of each entry. Every command looks its id up here.
    positions: BTreeMap<HoldId, LogPosition>,
    /// The next time at which a sale rule or a channel changes without a command.
    pub(crate) wake_at: Option<Timestamp>,
    /// Whether places were freed or rules changed since the last scan. False between commands.
    needs_scan: bool,
}

impl Waitlist {
    pub(crate) fn push(&mut self, entry: WaitlistEntry) {
        self.positions.insert(entry.join.hold, entry.position);
        self.entries.push(entry);
    }

    /// Whether an entry may have become servable or invalid since the last scan.
    #[inline]
    pub(crate) fn is_due(&self, at: Timestamp) -> bool {
        self.needs_scan || self.wake_at.is_some_and(|wake_at| wake_at <= at)
    }

    pub(crate) fn mark_scanned(&mut self, wake_at: Option<Timestamp>) {
        (self.needs_scan, self.wake_at) = (false, wake_at);
    }

    /// Bytes on the heap, without texts and the nodes of the tree.
    pub(crate) fn heap_bytes(&self) -> usize {
        self.entries.capacity() * size_of::<WaitlistEntry>()
            + self.positions.len() * size_of::<(HoldId, LogPosition)>()
    }
}

impl SeatMap {
    /// The waiting parties, first in line first.
    pub fn waitlist(&self) -> &[WaitlistEntry] {
        self.waitlist.as_ref().map_or(&[], |waitlist| &waitlist.entries)
    }

    /// A waiting party and its index in [`SeatMap::waitlist`].
    #[inline]
    pub fn waitlist_entry(&self, id: HoldId) -> Option<(usize, &WaitlistEntry)> {
        let Waitlist { entries, positions, .. } = self.waitlist.as_deref()?;
        let index = entries.binary_search_by_key(positions.get(&id)?, |one| one.position).ok()?;
        Some((index, &entries[index]))
    }

    /// Makes the current command scan the waitlist before it ends.
    #[inline]
    pub(super) fn schedule_waitlist_scan(&mut self) {
        if let Some(waitlist) = &mut self.waitlist {
            waitlist.needs_scan = true;
        }
    }

    /// Visits the entries in order, and removes those for which `keep` returns false. The map that
    /// `keep` receives has no waitlist.
    pub(in crate::seat_map) fn retain_waitlist(
        &mut self,
        mut keep: impl FnMut(&mut Self, &mut WaitlistEntry) -> bool,
    ) {
        let Some(mut waitlist) = self.waitlist.take() else { return };
        let Waitlist { entries, positions, .. } = &mut *waitlist;
        entries.retain_mut(|entry| {
            let is_kept = keep(self, entry);
            if !is_kept {
                positions.remove(&entry.join.hold);
            }
            is_kept
        });
        self.waitlist = (!waitlist.entries.is_empty()).then_some(waitlist);
    }

    /// Whether the entries are ordered, fit the definition and have ids of their own.
    pub(in crate::seat_map) fn is_waitlist_consistent(&self) -> bool {
        let Some(waitlist) = self.waitlist.as_deref() else { return true };
        let is_valid = |entry: &WaitlistEntry| {
            let request = &entry.join.request;
            let has_zone = match request.zone {
                None => true,
                Some(ZoneRef::Number(zone)) => self.layout().zone(zone).is_some(),
                Some(ZoneRef::Name(_)) => false,
            };
            has_zone
                && matches!(request.legs, Span::Legs(legs) if legs.to() <= self.terms.leg_count)
                && entry.position <= self.position
                && self.registry.find(entry.join.hold.into(), Timestamp::default()).is_none()
        };
        let Waitlist { entries, positions, needs_scan, .. } = waitlist;
        (1..=MAX_WAITLIST_ENTRIES).contains(&entries.len())
            && positions.len() == entries.len()
            && !needs_scan
            && entries.is_sorted_by(|a, b| a.position < b.position)
            && entries.iter().all(is_valid)
    }
}
