//! The parties that wait for places, in order of joining.

use std::collections::{BTreeMap, VecDeque};

use proto::ids::{BuyerId, HoldId, LogPosition, Timestamp, ZoneNo};

use super::demand::{Demand, Group};
use super::map::SeatMap;
use super::steps::step;
use crate::seat_map::model::limits::MAX_WAITLIST_ENTRIES;
use crate::seat_map::model::{Layout, Places, Record, WaitlistEntry, ZoneRef};

/// A trip has one only while there are entries.
#[derive(Clone, Debug, Default)]
pub(crate) struct Waitlist {
    /// Ascending by log position, and contiguous in memory.
    entries: VecDeque<WaitlistEntry>,
    /// The log position of each entry. Every command looks its id up here.
    positions: BTreeMap<HoldId, LogPosition>,
    /// The places that each buyer waits for.
    by_buyer: BTreeMap<BuyerId, u64>,
    /// The totals for each requested zone.
    pub(crate) by_zone: BTreeMap<Option<ZoneNo>, ZoneTotals>,
    /// `None` after a restore or a change of rules. The next scan then checks every entry.
    pub(crate) demand: Option<Box<Demand>>,
    /// The next time at which a sale rule or a channel changes without a command.
    pub(crate) wake_at: Option<Timestamp>,
    /// Whether places were freed or rules changed since the last scan. False between commands.
    needs_scan: bool,
    /// Whether a scan was left out because the cluster was closed. It is due until it has run.
    pub(crate) is_paused: bool,
}

/// The waitlist entries that ask for one zone.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ZoneTotals {
    pub(crate) entries: usize,
    /// The sum of their legs.
    pub(crate) legs: usize,
}

impl Waitlist {
    /// An empty list that indexes its entries as they join.
    pub(crate) fn indexed() -> Box<Self> {
        Box::new(Self { demand: Some(Box::default()), ..Self::default() })
    }

    pub(crate) fn entries(&self) -> &[WaitlistEntry] {
        self.entries.as_slices().0
    }

    /// The index of the entry that joined at this position.
    pub(crate) fn index_of(&self, position: LogPosition) -> usize {
        self.entries().partition_point(|entry| entry.position < position)
    }

    pub(crate) fn places_of(&self, buyer: &BuyerId) -> u32 {
        self.by_buyer.get(buyer).map_or(0, |&places| places.try_into().unwrap_or(u32::MAX))
    }

    /// Appends an entry with a canonical request. Returns its group if the list is indexed.
    pub(crate) fn push(&mut self, entry: WaitlistEntry) -> Option<&mut Group> {
        step();
        let request = &entry.join.request;
        self.positions.insert(entry.join.hold, entry.position);
        *self.by_buyer.entry(request.buyer.clone()).or_default() += u64::from(request.quantity);
        let zone = self.by_zone.entry(request.zone.as_ref().map(ZoneRef::number)).or_default();
        zone.entries += 1;
        zone.legs += usize::from(request.legs.legs().count());
        let group = self.demand.as_mut().map(|demand| demand.insert(&entry));
        self.entries.push_back(entry);
        if self.entries.as_slices().0.len() < self.entries.len() {
            // The spare capacity amortises this copy.
            let mut entries = Vec::from(std::mem::take(&mut self.entries));
            entries.reserve(entries.len() / 4);
            self.entries = entries.into();
        }
        group
    }

    /// Removes the entries at these ascending indexes. Returns `None` if no entry is left.
    pub(crate) fn without(mut self: Box<Self>, indexes: &[usize]) -> Option<Box<Self>> {
        if indexes.len() == self.entries.len() {
            return None;
        }
        indexes.iter().for_each(|&index| self.unindex(index));
        match *indexes {
            [] => {}
            [index] => drop(self.entries.remove(index)),
            [.., last] => {
                // Offers go to the first entries, so the gaps are closed from the front.
                let mut free = last;
                for kept in (0..last).rev().filter(|index| indexes.binary_search(index).is_err()) {
                    self.entries.swap(kept, free);
                    free -= 1;
                }
                self.entries.drain(..indexes.len());
            }
        }
        self.entries.make_contiguous();
        Some(self)
    }

    fn unindex(&mut self, index: usize) {
        step();
        let entry = &self.entries[index];
        let request = &entry.join.request;
        self.positions.remove(&entry.join.hold);
        let places = self.by_buyer.entry(request.buyer.clone()).or_default();
        *places -= u64::from(request.quantity);
        if *places == 0 {
            self.by_buyer.remove(&request.buyer);
        }
        let zone = self.by_zone.entry(request.zone.as_ref().map(ZoneRef::number)).or_default();
        zone.entries -= 1;
        zone.legs -= usize::from(request.legs.legs().count());
        if let Some(demand) = &mut self.demand {
            demand.remove(entry);
        }
    }

    /// Makes the current command offer these places before it ends.
    pub(super) fn note_freed(&mut self, layout: &Layout, record: &Record, places: &Places) {
        self.needs_scan = true;
        if let Some(demand) = &mut self.demand {
            demand.note_freed(layout, record, places);
        }
    }

    /// Whether an entry may have become servable or invalid since the last scan.
    #[inline]
    pub(crate) fn is_due(&self, at: Timestamp) -> bool {
        self.needs_scan || self.is_paused || self.wakes_by(at)
    }

    #[inline]
    pub(crate) fn wakes_by(&self, at: Timestamp) -> bool {
        self.wake_at.is_some_and(|wake_at| wake_at <= at)
    }

    /// Moves later times back to `to`, and schedules a scan of every entry.
    pub(crate) fn set_time_back(&mut self, to: Timestamp) {
        self.entries.iter_mut().for_each(|entry| entry.joined_at = entry.joined_at.min(to));
        self.demand = None;
        self.wake_at = Some(to.plus_ms(1));
    }

    /// Leaves out a scan. The first command after the pause checks every entry, at `wake_at` if no
    /// other comes earlier.
    pub(crate) fn pause(&mut self, wake_at: Timestamp) {
        self.needs_scan = false;
        self.is_paused = true;
        self.demand = None;
        self.wake_at = Some(wake_at);
    }

    pub(crate) fn mark_scanned(&mut self) {
        self.is_paused = false;
        self.needs_scan = false;
        if let Some(demand) = &mut self.demand {
            demand.freed.clear();
        }
    }

    /// Bytes on the heap, without texts and the nodes of the trees.
    pub(crate) fn heap_bytes(&self) -> usize {
        self.entries.capacity() * size_of::<WaitlistEntry>()
            + self.positions.len() * size_of::<(HoldId, LogPosition)>()
            + self.by_buyer.len() * size_of::<(BuyerId, u64)>()
            + self.demand.as_ref().map_or(0, |demand| demand.heap_bytes())
    }
}

impl SeatMap {
    /// The legs of all waiting parties together.
    pub(in crate::seat_map) fn waiting_legs(&self) -> usize {
        let zones = self.waitlist.iter().flat_map(|waitlist| waitlist.by_zone.values());
        zones.map(|totals| totals.legs).sum()
    }

    /// The waiting parties, first in line first.
    pub fn waitlist(&self) -> &[WaitlistEntry] {
        self.waitlist.as_deref().map_or(&[], Waitlist::entries)
    }

    /// A waiting party and its index in [`SeatMap::waitlist`].
    #[inline]
    pub fn waitlist_entry(&self, id: HoldId) -> Option<(usize, &WaitlistEntry)> {
        let waitlist = self.waitlist.as_deref()?;
        let index = waitlist.index_of(*waitlist.positions.get(&id)?);
        Some((index, &waitlist.entries[index]))
    }

    /// Makes the current command check every entry before it ends, because rules have changed.
    #[inline]
    pub(in crate::seat_map) fn schedule_waitlist_scan(&mut self) {
        if let Some(waitlist) = &mut self.waitlist {
            waitlist.needs_scan = true;
            waitlist.demand = None;
        }
    }

    /// Moves the entries of a removed channel to general sale, where its places go too.
    pub(in crate::seat_map) fn remove_waitlist_channel(&mut self, name: &str) {
        let entries = self.waitlist.iter_mut().flat_map(|waitlist| &mut waitlist.entries);
        let channels = entries.map(|entry| &mut entry.join.options.channel);
        channels.filter(|channel| *channel == name).for_each(String::clear);
        self.schedule_waitlist_scan();
    }

    /// Visits the entries in order, removes those for which `keep` returns false, and schedules a
    /// scan. The map that `keep` receives has no waitlist.
    pub(in crate::seat_map) fn retain_waitlist(
        &mut self,
        mut keep: impl FnMut(&mut Self, &mut WaitlistEntry) -> bool,
    ) {
        let Some(mut old) = self.waitlist.take() else { return };
        old.entries.retain_mut(|entry| keep(self, entry));
        for entry in old.entries {
            self.waitlist.get_or_insert_default().push(entry);
        }
        self.schedule_waitlist_scan();
    }

    /// Whether the entries are ordered, fit the definition and have ids of their own.
    pub(in crate::seat_map) fn is_waitlist_consistent(&self) -> bool {
        let Some(waitlist) = self.waitlist.as_deref() else { return true };
        let is_valid = |entry: &WaitlistEntry| {
            let request = &entry.join.request;
            request.zone.as_ref().is_none_or(|zone| self.layout().zone(zone.number()).is_some())
                && request.legs.legs().to() <= self.terms.leg_count
                && entry.position <= self.position
                && self.registry.find(entry.join.hold.into(), Timestamp::default()).is_none()
        };
        let Waitlist { positions, needs_scan, .. } = waitlist;
        let entries = waitlist.entries();
        (1..=MAX_WAITLIST_ENTRIES).contains(&entries.len())
            && positions.len() == entries.len()
            && !needs_scan
            && entries.is_sorted_by(|a, b| a.position < b.position)
            && entries.iter().all(is_valid)
    }
}
