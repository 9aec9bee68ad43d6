//! An index of the waitlist: entries grouped by what they need, with the reason why each group
//! cannot be served.
//!
//! The index is not stored. It only rules out searches that would fail, so a replica that has just
//! rebuilt it makes the same offers as any other.

use std::collections::{BTreeMap, BTreeSet};

use proto::ids::{BuyerId, Legs, LogPosition, SeatNo, ZoneNo};
use slab::Slab;

use crate::seat_map::model::{
    Adjacent, Attributes, Join, Layout, Places, Record, WaitlistEntry, ZoneRef,
};

/// With more freed seats than this, it is cheaper to check every group from scratch.
const MAX_FREED: usize = 64;

/// Everything but the buyer that decides which places a party gets.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Need {
    pub(crate) legs: Legs,
    pub(crate) quantity: u32,
    pub(crate) zone: Option<ZoneNo>,
    pub(crate) side_by_side: bool,
    pub(crate) required: Attributes,
    pub(crate) wanted: Attributes,
    pub(crate) avoided: Attributes,
    pub(crate) entitlements: u32,
    pub(crate) channel: String,
    pub(crate) fare_class: String,
    pub(crate) cheapest_class: bool,
}

impl Need {
    fn of(Join { request, options, .. }: &Join) -> Self {
        Self {
            legs: request.legs.legs(),
            quantity: request.quantity,
            zone: request.zone.as_ref().map(ZoneRef::number),
            side_by_side: request.adjacent == Adjacent::Required,
            required: request.required,
            wanted: request.wanted,
            avoided: request.avoided,
            entitlements: options.entitlements,
            channel: options.channel.clone(),
            fare_class: options.fare_class.clone(),
            cheapest_class: options.cheapest_class,
        }
    }
}

/// Why a need cannot be met. It stays true until places are freed or a rule changes.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Shortage {
    /// The counters of every zone leave the seller too few places.
    Stock,
    /// Every zone lacks at least this many eligible seats.
    Seats(u32),
    /// No run of eligible seats is long enough.
    Run,
    /// The fare class is closed in every zone.
    Class,
}

/// Entries with the same need.
#[derive(Clone, Debug)]
pub(crate) struct Group {
    pub(crate) need: Need,
    /// As of the last scan. `None` if the need can be met, or has not been checked.
    pub(crate) shortage: Option<Shortage>,
    /// The entries to try.
    pub(crate) ready: BTreeSet<LogPosition>,
    /// The number of entries, including suspended ones.
    len: usize,
}

/// A seat, or general-admission places, freed since the last scan.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Freed {
    pub(crate) zone: ZoneNo,
    pub(crate) seat: Option<SeatNo>,
    pub(crate) legs: Legs,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Demand {
    pub(crate) groups: Slab<Group>,
    by_need: BTreeMap<Need, usize>,
    /// Entries that would exceed their buyer's limit, with their groups.
    suspended: BTreeMap<BuyerId, BTreeMap<LogPosition, usize>>,
    pub(crate) freed: Vec<Freed>,
}

impl Demand {
    pub(crate) fn insert(&mut self, entry: &WaitlistEntry) -> &mut Group {
        let key = *self.by_need.entry(Need::of(&entry.join)).or_insert_with_key(|need| {
            let need = need.clone();
            let ready = BTreeSet::new();
            self.groups.insert(Group { need, shortage: None, ready, len: 0 })
        });
        let group = &mut self.groups[key];
        group.ready.insert(entry.position);
        group.len += 1;
        group
    }

    pub(super) fn remove(&mut self, entry: &WaitlistEntry) {
        self.resume(&entry.join.request.buyer);
        let need = Need::of(&entry.join);
        let key = self.by_need[&need];
        let group = &mut self.groups[key];
        group.ready.remove(&entry.position);
        group.len -= 1;
        if group.len == 0 {
            self.groups.remove(key);
            self.by_need.remove(&need);
        }
    }

    /// Excludes an entry from scans until its buyer frees places.
    pub(crate) fn suspend(&mut self, group: usize, entry: &WaitlistEntry) {
        self.groups[group].ready.remove(&entry.position);
        let own = self.suspended.entry(entry.join.request.buyer.clone()).or_default();
        own.insert(entry.position, group);
    }

    fn resume(&mut self, buyer: &BuyerId) {
        for (position, group) in self.suspended.remove(buyer).into_iter().flatten() {
            self.groups[group].ready.insert(position);
        }
    }

    pub(super) fn note_freed(&mut self, layout: &Layout, record: &Record, places: &Places) {
        self.resume(&record.buyer);
        if self.freed.len() > MAX_FREED {
            return;
        }
        let legs = record.legs;
        if let Places::Quantity { zone, .. } = *places {
            self.freed.push(Freed { zone, seat: None, legs });
        }
        for &seat in places.seats().iter().take(MAX_FREED + 1) {
            self.freed.push(Freed { zone: layout.zone_of(seat), seat: Some(seat), legs });
        }
        if self.freed.len() > MAX_FREED {
            self.groups.iter_mut().for_each(|(_, group)| group.shortage = None);
        }
    }

    /// Bytes on the heap, without texts and the nodes of the trees.
    pub(super) fn heap_bytes(&self) -> usize {
        self.groups.capacity() * size_of::<Group>() + self.by_need.len() * size_of::<Need>()
    }
}
