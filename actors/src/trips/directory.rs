//! The index of a shard's trips, with activation and passivation.

use std::borrow::Borrow;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use mutants::{Mutant, planted};
use parking_lot::Mutex;
use raft::snapshot::ShardSnapshots;
use xxhash_rust::xxh3::xxh3_64;

use crate::collections::id_table::IdTable;
use crate::collections::prefetch::{LINE_BYTES, fetch_whole};
use crate::ids::TripId;
use crate::limits::LARGE_TRIP_PLACES;
use crate::seat_map::SeatMap;
use crate::storage::spill::{SharedSpill, SpillLog};
use crate::trips::damaged::DamagedTrips;
use crate::trips::departures::DepartureIndex;
use crate::trips::layouts::{LayoutUsers, Layouts};
use crate::trips::passive::PassiveTrip;
use crate::trips::record::{self, BadRecord};
use crate::trips::search_index::SearchIndex;
use crate::trips::trip::{Recorded, Trip, is_large, long_running_if};

/// A trip of the shard, active or not.
#[repr(align(64))]
pub(crate) struct Cell {
    pub(crate) id: TripId,
    pub(crate) slot: Slot,
}

const _: () = assert!(size_of::<Cell>() == LINE_BYTES, "a cell must fill exactly one cache line");

/// Where a trip's state is.
pub(crate) enum Slot {
    /// In memory.
    Active(Box<Trip>),
    /// In its snapshot record.
    Passive(Box<PassiveTrip>),
    /// Disabled after a panic. Holds the reason and the snapshot status.
    Fenced(Box<str>, Recorded),
    /// The trip was removed.
    Vacant,
}

/// The trips of a shard. A trip's number is its index, which is reused after its removal.
pub(crate) struct Directory {
    cells: Vec<Cell>,
    by_id: IdTable,
    ordered: BTreeMap<Key, u32>,
    vacant: Vec<u32>,
    /// Removed trips whose records the snapshot store may still have.
    pub(crate) removed: Vec<TripId>,
    /// While set, new trips go last, where a running snapshot still finds them.
    pub(crate) is_snapshotting: bool,
    pub(crate) spill: Arc<SharedSpill>,
    pub(crate) layouts: Layouts,
    pub(crate) layout_users: LayoutUsers,
    pub(crate) damaged: DamagedTrips,
    pub(crate) index: SearchIndex,
    /// `None` until departures are first listed. A read builds it, and so needs the lock.
    pub(crate) departures: Mutex<Option<DepartureIndex>>,
    snapshots: ShardSnapshots,
    active: usize,
    fenced: usize,
    /// The trips whose restore has not finished. They stay active.
    restoring: BTreeSet<u32>,
    /// Total over all active trips.
    load: Load,
    /// The sum of [`Trip::unestimated_bytes`].
    unestimated_bytes: usize,
}

/// Memory usage of one or more trips.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Load {
    /// Holds that have not ended. Passive trips have none.
    pub(crate) live_holds: usize,
    /// Bytes of idempotency records.
    pub(crate) remembered_bytes: usize,
    /// See [`SeatMap::estimated_bytes`].
    estimated_bytes: usize,
}

impl Load {
    /// The usage of one trip.
    #[inline]
    pub(crate) fn of(map: &SeatMap) -> Self {
        let remembered_bytes = map.remembered_bytes();
        let estimated_bytes = map.estimated_bytes();
        Self { live_holds: map.view().live_holds(), remembered_bytes, estimated_bytes }
    }

    /// Replaces a trip's previous contribution with its current one.
    #[inline]
    pub(crate) fn change(&mut self, had: Self, has: Self) {
        self.live_holds = self.live_holds + has.live_holds - had.live_holds;
        self.remembered_bytes = self.remembered_bytes + has.remembered_bytes - had.remembered_bytes;
        self.estimated_bytes = self.estimated_bytes + has.estimated_bytes - had.estimated_bytes;
    }
}

impl Directory {
    pub(crate) fn new(snapshots: ShardSnapshots, spill: SpillLog) -> Self {
        Self {
            cells: Vec::new(),
            by_id: IdTable::default(),
            ordered: BTreeMap::new(),
            vacant: Vec::new(),
            removed: Vec::new(),
            is_snapshotting: false,
            spill: Arc::new(SharedSpill::new(spill, snapshots.clone())),
            layouts: Layouts::new(snapshots.clone()),
            layout_users: LayoutUsers::default(),
            damaged: DamagedTrips::default(),
            index: SearchIndex::default(),
            departures: Mutex::new(None),
            snapshots,
            active: 0,
            fenced: 0,
            restoring: BTreeSet::new(),
            load: Load::default(),
            unestimated_bytes: 0,
        }
    }

    pub(crate) fn snapshots(&self) -> &ShardSnapshots {
        &self.snapshots
    }

    pub(crate) fn find(&self, id: &str) -> Option<u32> {
        self.by_id.find(hash(id), |number| self.cells[number as usize].id.as_str() == id)
    }

    /// Prefetches the table cell for an id and returns its hash.
    pub(crate) fn prefetch(&self, id: &str) -> u32 {
        let hash = hash(id);
        self.by_id.prefetch(hash);
        hash
    }

    /// Returns the first trip with this hash, without comparing ids, and prefetches it for
    /// [`Directory::find_at`].
    pub(crate) fn candidate(&self, hash: u32) -> Option<u32> {
        let number = self.by_id.find(hash, |_| true)?;
        fetch_whole(&self.cells[number as usize]);
        Some(number)
    }

    /// Like [`Directory::find`], but tries `candidate` first.
    pub(crate) fn find_at(&self, candidate: u32, id: &str) -> Option<u32> {
        match self.cells[candidate as usize].id.as_str() == id {
            true => Some(candidate),
            false => self.find(id),
        }
    }

    /// The trip's actor, if it is in memory.
    pub(crate) fn active_trip(&self, number: u32) -> Option<&Trip> {
        match &self.cells[number as usize].slot {
            Slot::Active(trip) => Some(trip),
            Slot::Passive(_) | Slot::Fenced(..) | Slot::Vacant => None,
        }
    }

    pub(crate) fn cells(&self) -> &[Cell] {
        &self.cells
    }

    pub(crate) fn cell_mut(&mut self, number: u32) -> &mut Cell {
        &mut self.cells[number as usize]
    }

    /// Active trips.
    pub(crate) fn active(&self) -> usize {
        self.active
    }

    /// Trips that are fenced.
    pub(crate) fn fenced(&self) -> usize {
        self.fenced
    }

    /// The trips whose restore has not finished.
    pub(crate) fn restoring(&self) -> impl Iterator<Item = &TripId> {
        self.restoring.iter().map(|&number| &self.cells[number as usize].id)
    }

    /// Updates [`Directory::restoring`] after a trip may have begun or finished a restore.
    pub(crate) fn track_restore(&mut self, number: u32) {
        match self.active_trip(number).is_some_and(|trip| trip.map().is_restoring()) {
            true => self.restoring.insert(number),
            false => self.restoring.remove(&number),
        };
    }

    /// Updates the index of departures after a trip was added, managed or removed.
    pub(crate) fn index_departures(&mut self, number: u32) {
        let Some(index) = self.departures.get_mut() else { return };
        let Cell { id, slot } = &self.cells[number as usize];
        match slot {
            Slot::Active(trip) => index.set(id.as_str(), number, &trip.map().boardings()),
            Slot::Passive(_) => index.add_pending(id.as_str()),
            Slot::Fenced(..) | Slot::Vacant => index.set(id.as_str(), number, &[]),
        }
    }

    /// Memory usage of all active trips.
    pub(crate) fn load(&self) -> Load {
        self.load
    }

    /// Updates the total after an active trip has changed.
    #[inline]
    pub(crate) fn load_changed(&mut self, had: Load, has: Load) {
        self.load.change(had, has);
    }

    /// The sum of [`Trip::bytes`] over all active trips.
    pub(crate) fn active_bytes(&self) -> usize {
        self.load.estimated_bytes + self.unestimated_bytes
    }

    /// Measures an active trip. Commands only update an estimate, so this is called wherever all
    /// records of a trip are visited anyway.
    pub(crate) fn measure(&mut self, number: u32) {
        let Slot::Active(trip) = &mut self.cells[number as usize].slot else { return };
        self.unestimated_bytes -= trip.unestimated_bytes;
        trip.measure();
        self.unestimated_bytes += trip.unestimated_bytes;
    }

    /// Adds the buyers and references of an active trip's last command to the search index.
    #[inline]
    pub(crate) fn index_new_keys(&mut self, number: u32) {
        let Slot::Active(trip) = &mut self.cells[number as usize].slot else { return };
        match trip.map_mut().take_new_keys() {
            Some(keys) => self.index.add_keys(number, &keys),
            None => self.index_all_keys(number),
        }
    }

    /// Replaces what the search index has of an active trip. This visits every record.
    #[cold]
    fn index_all_keys(&mut self, number: u32) {
        let Slot::Active(trip) = &mut self.cells[number as usize].slot else { return };
        let map = trip.map_mut();
        long_running_if(is_large(map), || self.index.set_keys(number, &map.search_keys()));
        map.collect_new_keys();
    }

    /// Moves the state of an active trip to newly allocated memory.
    pub(crate) fn reallocate(&mut self, number: u32) {
        let slot = self.cells.get_mut(number as usize).map(|cell| &mut cell.slot);
        let Some(Slot::Active(trip)) = slot else { return };
        let had = Load::of(trip.map());
        long_running_if(is_large(trip.map()), || *trip.map_mut() = trip.map().clone());
        self.load.change(had, Load::of(trip.map()));
        self.measure(number);
    }

    /// Number of trips.
    pub(crate) fn len(&self) -> usize {
        self.ordered.len()
    }

    /// The trips from `first` on, in id order.
    pub(crate) fn in_order(&self, first: Bound<&str>) -> impl Iterator<Item = &Cell> {
        self.ordered
            .range::<str, _>((first, Bound::Unbounded))
            .map(|(_, &number)| &self.cells[number as usize])
    }

    /// The number that the next trip gets.
    pub(crate) fn next_number(&self) -> u32 {
        let reused = self.vacant.last().filter(|_| !self.is_snapshotting);
        reused.copied().unwrap_or_else(|| {
            u32::try_from(self.cells.len()).expect("a shard has fewer than 2^32 trips")
        })
    }

    /// Removes a trip, which disconnects its watchers.
    pub(crate) fn remove(&mut self, number: u32) {
        let cell = &mut self.cells[number as usize];
        match std::mem::replace(&mut cell.slot, Slot::Vacant) {
            Slot::Active(trip) => {
                self.active -= 1;
                self.load.change(Load::of(trip.map()), Load::default());
                self.unestimated_bytes -= trip.unestimated_bytes;
            }
            Slot::Passive(_) => self.damaged.remove(number),
            Slot::Fenced(..) => self.fenced -= 1,
            Slot::Vacant => unreachable!("a trip exists when it is deleted"),
        }
        self.by_id.remove(hash(cell.id.as_str()), number);
        self.ordered.remove(cell.id.as_str());
        self.vacant.push(number);
        self.layout_users.set(number, Box::default());
        self.restoring.remove(&number);
        self.index.remove_trip(number);
        self.removed.push(cell.id.clone());
        self.index_departures(number);
    }

    /// Whether a trip of this id was removed since the last snapshot.
    pub(crate) fn has_removed(&self, id: &str) -> bool {
        self.removed.iter().any(|removed| removed.as_str() == id)
    }

    /// Registers the layout of an updated trip, since its snapshot record refers to it by digest.
    pub(crate) fn intern_layout(&mut self, number: u32) {
        if let Slot::Active(trip) = &mut self.cells[number as usize].slot {
            let layout = self.layouts.intern(&trip.map().trip().layout);
            trip.map_mut().share_layout(layout);
            self.layout_users.set(number, trip.map().layout_digests());
        }
    }

    /// Adds a trip that is not here yet. The caller registers the layouts of a passive one.
    pub(crate) fn add(&mut self, id: TripId, mut slot: Slot) -> u32 {
        let number = self.next_number();
        match &mut slot {
            Slot::Active(trip) => {
                trip.map_mut().spill_to(self.spill.clone());
                self.active += 1;
                self.load.change(Load::default(), Load::of(trip.map()));
                self.layout_users.set(number, trip.map().layout_digests());
            }
            Slot::Fenced(..) => self.fenced += 1,
            Slot::Passive(_) | Slot::Vacant => {}
        }
        let key = hash(id.as_str());
        self.ordered.insert(Key(id.clone()), number);
        match self.vacant.pop_if(|vacant| *vacant == number) {
            Some(_) => self.cells[number as usize] = Cell { id, slot },
            None => self.cells.push(Cell { id, slot }),
        }
        self.by_id.insert(key, number);
        self.index.add_trip(number);
        self.index_all_keys(number);
        self.index_departures(number);
        self.measure(number);
        self.track_restore(number);
        number
    }

    /// Returns the trip, loading it first if it is passive; `Ok(None)` if it is fenced.
    #[inline]
    pub(crate) fn activate(&mut self, number: u32) -> Result<Option<&mut Trip>, BadRecord> {
        if let Slot::Passive(passive) = &self.cells[number as usize].slot {
            let is_large = passive.tally.sold + passive.tally.blocked >= LARGE_TRIP_PLACES as u64;
            long_running_if(is_large, || self.read_back(number))?;
        }
        match &mut self.cells[number as usize].slot {
            Slot::Active(trip) => Ok(Some(trip)),
            Slot::Fenced(..) => Ok(None),
            Slot::Passive(_) | Slot::Vacant => unreachable!("the trip exists and was activated"),
        }
    }

    /// Makes a passive trip active.
    #[cold]
    fn read_back(&mut self, number: u32) -> Result<(), BadRecord> {
        let mut trip = self.decode(number)?;
        trip.map_mut().spill_to(self.spill.clone());
        self.load.change(Load::default(), Load::of(trip.map()));
        trip.map_mut().collect_new_keys();
        // A repair can bring a record with commands that this replica has yet to apply, and then
        // passes over.
        let position = trip.map().position();
        let slot = &mut self.cells[number as usize].slot;
        let is_newer = matches!(slot, Slot::Passive(header) if header.position != position);
        *slot = Slot::Active(Box::new(trip));
        if is_newer || self.index.unknown().contains(&number) {
            self.index_all_keys(number);
        }
        self.active += 1;
        self.measure(number);
        self.track_restore(number);
        Ok(())
    }

    /// Reads a passive trip from its snapshot record.
    pub(crate) fn decode(&self, number: u32) -> Result<Trip, BadRecord> {
        let cell = &self.cells[number as usize];
        let failed =
            |why: String| BadRecord(format!("trip {} cannot be activated: {why}", cell.id));
        // A repair may have made the record readable, but it can lack commands.
        if self.damaged.get(number).is_some() {
            return Err(failed("it is damaged".into()));
        }
        let stored = self.snapshots.get(&record::trip_key(&cell.id));
        let stored = stored.map_err(|e| failed(e.to_string()))?;
        let (bytes, pages) = stored.ok_or_else(|| failed("snapshot record is missing".into()))?;
        let record = record::decode_trip(&bytes).map_err(|e| failed(e.0))?;
        let record::TripRecord::Map { map, .. } = record else {
            return Err(failed("snapshot record is marked as fenced".into()));
        };
        let mut broken = None;
        let earlier = |number| {
            let page = self.snapshots.get(&record::page_key(&cell.id, number));
            let page = page.inspect_err(|error| broken = Some(error.to_string()));
            page.ok().flatten().map(|(page, _)| page)
        };
        let trip = Trip::restored(map, &|digest| self.layouts.get(digest), pages, earlier);
        trip.map_err(|e| failed(broken.unwrap_or(e.0)))
    }

    /// Makes the trip's next command panic, if the trip is active.
    pub(crate) fn make_faulty(&mut self, id: &str) -> bool {
        let slot = self.find(id).map(|number| &mut self.cells[number as usize].slot);
        let Some(Slot::Active(trip)) = slot else { return false };
        trip.faulty = true;
        true
    }

    /// Whether a trip is active and idle, has no watchers, and its snapshot record is current.
    pub(crate) fn may_passivate(&self, number: u32) -> bool {
        let Some(trip) = self.active_trip(number) else { return false };
        let recorded = trip.recorded == Recorded::Yes || planted(Mutant::PassivatesUnrecorded);
        // The record may be among the damage, and the trip in memory its last intact copy.
        let is_stored = recorded && !self.snapshots.is_damaged();
        is_stored && trip.map().is_idle() && trip.watchers.is_empty()
    }

    /// Passivates a trip for which [`Directory::may_passivate`] holds.
    pub(crate) fn passivate(&mut self, number: u32) {
        let cell = &mut self.cells[number as usize];
        let Slot::Active(trip) = &cell.slot else { return };
        self.index.set_keys(number, &trip.map().search_keys());
        self.unestimated_bytes -= trip.unestimated_bytes;
        self.load.change(Load::of(trip.map()), Load::default());
        cell.slot = Slot::Passive(Box::new(PassiveTrip::of(trip.map())));
        self.active -= 1;
    }

    /// Fences a trip. The caller must already have subtracted its load.
    pub(crate) fn fence(&mut self, number: u32, why: &str) {
        let cell = &mut self.cells[number as usize];
        if let Slot::Active(trip) = &cell.slot {
            self.active -= 1;
            self.unestimated_bytes -= trip.unestimated_bytes;
        }
        self.fenced += usize::from(!matches!(cell.slot, Slot::Fenced(..)));
        cell.slot = Slot::Fenced(why.into(), Recorded::No);
        self.layout_users.set(number, Box::default());
    }
}

/// A trip id that can be compared with any text, such as a prefix.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Key(TripId);

impl Borrow<str> for Key {
    fn borrow(&self) -> &str {
        self.0.as_str()
    }
}

fn hash(id: &str) -> u32 {
    xxh3_64(id.as_bytes()) as u32
}
