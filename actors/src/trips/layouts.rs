//! A shard's layouts, and the trips that use them. `shard/unused_layouts.rs` decides when one goes.

use std::sync::{Arc, Weak};

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use parking_lot::Mutex;
use raft::snapshot::ShardSnapshots;

use super::record::{self, UnusedLayout};
use super::trip::Recorded;
use crate::seat_map::{Layout, LayoutDigest};
use crate::storage::changed::Changed;

/// The layouts by digest. Copied on write, because every read of the feed takes a clone to another
/// thread.
#[derive(Clone)]
pub(crate) struct Layouts {
    entries: Arc<HashMap<LayoutDigest, Entry, FixedState>>,
    snapshots: ShardSnapshots,
}

#[derive(Clone)]
struct Entry {
    content: Content,
    /// Set once the shard has found the layout without a trip.
    unused: Option<UnusedLayout>,
}

#[derive(Clone)]
enum Content {
    InMemory(Arc<Layout>, Recorded),
    /// It is read from the snapshot store on demand. Simultaneous readers share one copy.
    Stored(Arc<Mutex<Weak<Layout>>>),
}

impl Layouts {
    pub(crate) fn new(snapshots: ShardSnapshots) -> Self {
        Self { entries: Arc::default(), snapshots }
    }

    /// `None` also if its record cannot be read. The store then knows of its damage.
    pub(crate) fn get(&self, digest: LayoutDigest) -> Option<Arc<Layout>> {
        let mut shared = match &self.entries.get(&digest)?.content {
            Content::InMemory(layout, _) => return Some(Arc::clone(layout)),
            Content::Stored(shared) => shared.lock(),
        };
        if let Some(layout) = shared.upgrade() {
            return Some(layout);
        }
        let (bytes, _) = self.snapshots.get(&record::layout_key(digest)).ok()??;
        let layout = Arc::new(record::decode_layout(&bytes).ok()?);
        *shared = Arc::downgrade(&layout);
        Some(layout)
    }

    /// The shared copy of a layout that a log entry has brought.
    pub(crate) fn intern(&mut self, layout: &Arc<Layout>) -> Arc<Layout> {
        let (shared, recorded) = match self.entries.get(&layout.digest()) {
            Some(Entry { content: Content::InMemory(known, _), unused: None }) => {
                return Arc::clone(known);
            }
            Some(Entry { content: Content::InMemory(known, recorded), .. }) => (known, *recorded),
            Some(Entry { content: Content::Stored(_), .. }) => (layout, Recorded::Yes),
            None => (layout, Recorded::No),
        };
        let shared = Arc::clone(shared);
        self.insert(layout.digest(), Content::InMemory(Arc::clone(&shared), recorded));
        shared
    }

    /// Adds a layout of the snapshot. `layout` is `None` if no trip uses it.
    pub(crate) fn restored(&mut self, digest: LayoutDigest, layout: Option<Arc<Layout>>) {
        let in_memory = layout.map(|layout| Content::InMemory(layout, Recorded::Yes));
        self.insert(digest, in_memory.unwrap_or_else(|| Content::Stored(Arc::default())));
    }

    fn insert(&mut self, digest: LayoutDigest, content: Content) {
        Arc::make_mut(&mut self.entries).insert(digest, Entry { content, unused: None });
    }

    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(crate) fn digests(&self) -> impl Iterator<Item = LayoutDigest> {
        self.entries.keys().copied()
    }

    /// Drops a layout from memory. If no snapshot has it yet, it stays and is returned.
    pub(crate) fn unload(&mut self, digest: LayoutDigest) -> Option<Arc<Layout>> {
        let Content::InMemory(layout, recorded) = &self.entries.get(&digest)?.content else {
            return None;
        };
        if *recorded != Recorded::Yes {
            return Some(Arc::clone(layout));
        }
        let shared = Arc::new(Mutex::new(Arc::downgrade(layout)));
        Arc::make_mut(&mut self.entries).get_mut(&digest)?.content = Content::Stored(shared);
        None
    }

    /// Notes that a layout has no trip, unless that is known.
    pub(crate) fn mark_unused(&mut self, unused: UnusedLayout) {
        let digest = unused.digest();
        if self.entries.get(&digest).is_some_and(|entry| entry.unused.is_none()) {
            let entries = Arc::make_mut(&mut self.entries);
            entries.entry(digest).and_modify(|entry| entry.unused = Some(unused));
        }
    }

    pub(crate) fn unused(&self) -> impl Iterator<Item = &UnusedLayout> {
        self.entries.values().filter_map(|entry| entry.unused.as_ref())
    }

    /// The caller removes its record.
    pub(crate) fn forget(&mut self, digest: LayoutDigest) {
        Arc::make_mut(&mut self.entries).remove(&digest);
    }

    pub(crate) fn contains(&self, digest: LayoutDigest) -> bool {
        self.entries.contains_key(&digest)
    }

    /// Adds the new layouts to a snapshot. While the store is damaged, it adds all that are in
    /// memory, which replaces their records if those are among the damage.
    pub(crate) fn take_records(&mut self, records: &mut Vec<Changed>) {
        let is_damaged = self.snapshots.is_damaged();
        for (layout, recorded) in self.in_memory() {
            if is_damaged || *recorded != Recorded::Yes {
                *recorded = Recorded::Writing;
                let value = record::encode_layout(layout);
                records.push(Changed::new(record::layout_key(layout.digest()), value));
            }
        }
    }

    pub(crate) fn in_memory(&mut self) -> impl Iterator<Item = (&Arc<Layout>, &mut Recorded)> {
        let entries = Arc::make_mut(&mut self.entries).values_mut();
        entries.filter_map(|entry| match &mut entry.content {
            Content::InMemory(layout, recorded) => Some((&*layout, recorded)),
            Content::Stored(_) => None,
        })
    }
}

/// Which layouts the trips use, for their present definitions and for their earlier ones.
#[derive(Default)]
pub(crate) struct LayoutUsers {
    /// By trip number.
    by_trip: Vec<Box<[LayoutDigest]>>,
    counts: HashMap<LayoutDigest, usize, FixedState>,
    /// Set if a trip's record did not say which layouts it uses. No record is removed then.
    pub(crate) is_incomplete: bool,
}

impl LayoutUsers {
    pub(crate) fn set(&mut self, number: u32, digests: Box<[LayoutDigest]>) {
        let number = number as usize;
        if self.by_trip.len() <= number {
            self.by_trip.resize_with(number + 1, Box::default);
        }
        digests.iter().for_each(|&digest| *self.counts.entry(digest).or_default() += 1);
        for digest in std::mem::replace(&mut self.by_trip[number], digests) {
            let count = self.counts.get_mut(&digest).expect("it was counted for this trip");
            *count -= 1;
            if *count == 0 {
                self.counts.remove(&digest);
            }
        }
    }

    pub(crate) fn has(&self, digest: LayoutDigest) -> bool {
        self.counts.contains_key(&digest)
    }

    /// The number of layouts that are in use.
    pub(crate) fn len(&self) -> usize {
        self.counts.len()
    }
}
