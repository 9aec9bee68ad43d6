//! Decodes the records of a snapshot. This runs on a blocking thread, off the shard actor.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use raft::MachineFailed;
use raft::snapshot::{Item, Parts, SnapshotView};

use crate::feed::Feed;
use crate::ids::{LogPosition, TripId};
use crate::seat_map::{Layout, LayoutDigest, codec};
use crate::storage::key_prefix;
use crate::storage::spill::SpillLog;
use crate::trips::record::{self, Passive, ShardRecord, TripRecord};
use crate::trips::salvage::RECORDS;
use crate::trips::search_index::SearchIndex;
use crate::trips::trip::Trip;

/// Shard state decoded from a snapshot.
#[derive(Default)]
pub(crate) struct Restored {
    pub(crate) shard: ShardRecord,
    pub(crate) feed: Feed,
    pub(crate) spill: SpillLog,
    /// The highest log index in any trip. Records may be newer than the snapshot's manifest.
    pub(crate) upto: u64,
    /// The last entry that every record includes. The log is replayed from the next one.
    pub(crate) manifest_index: u64,
    /// A layout that no trip uses is not decoded.
    pub(crate) layouts: BTreeMap<LayoutDigest, Option<Arc<Layout>>>,
    /// In the order of their numbers in the new directory.
    pub(crate) trips: Vec<(TripId, RestoredTrip)>,
    /// Has the keys of the passive trips.
    pub(crate) index: SearchIndex,
}

impl Restored {
    fn saw(&mut self, position: LogPosition) {
        self.upto = self.upto.max(position.index().get());
    }

    /// Indexes the trip that is added next. If its pages are separate records (legacy format), its
    /// keys stay unknown until it is loaded.
    fn index_next_trip(&mut self, map: &[u8], mut pages: Parts) {
        let number = u32::try_from(self.trips.len()).expect("a shard has fewer than 2^32 trips");
        if let Ok(keys) = codec::search_keys_of_state(map, &mut |page| pages.remove(&page)) {
            self.index.set_keys(number, &keys);
        }
    }
}

/// A trip decoded from a snapshot.
pub(crate) enum RestoredTrip {
    /// An idle trip, which is not loaded, and its layouts if its record could tell them.
    Passive(Passive, Option<Box<[LayoutDigest]>>),
    /// A trip with live holds, loaded so that they can expire.
    Active(Box<Trip>),
    /// A fenced trip, with the reason.
    Fenced(Box<str>),
    /// A trip whose record is damaged, or was when its backup was made.
    LeftOut(Passive),
}

/// The encoded state of a trip with live holds.
struct ActiveRecord {
    map: Vec<u8>,
    pages: Parts,
    /// Pages stored as separate records (legacy format).
    earlier: Parts,
}

/// Reads every record of a snapshot.
pub(super) fn read(view: SnapshotView) -> Result<Restored, MachineFailed> {
    let failed = |why: String| MachineFailed(format!("cannot restore snapshot: {why}"));
    let manifest_index = view.manifest().last.as_ref().map_or(0, |last| last.index);
    let mut restored = Restored { manifest_index, ..Restored::default() };
    let mut busy: BTreeMap<TripId, ActiveRecord> = BTreeMap::new();
    let mut pages = Parts::new();
    let mut stored_layouts = BTreeMap::new();
    let mut used_layouts = BTreeSet::new();
    for item in view.records_or(RECORDS.stand_in) {
        let (key, value) = match item.map_err(|e| failed(e.to_string()))? {
            Item::Record(key, value) => (key, value),
            Item::Part(number, page) => {
                pages.insert(number, page);
                continue;
            }
        };
        let pages = std::mem::take(&mut pages);
        let failed = |why: String| failed(format!("record \"{}\": {why}", key.escape_ascii()));
        match key.split_first() {
            Some((&key_prefix::TRIP, id)) => {
                let id = std::str::from_utf8(id).ok().and_then(|id| TripId::new(id).ok());
                let id = id.ok_or_else(|| failed("a trip id is not valid".into()))?;
                match record::decode_trip(&value).map_err(|e| failed(e.0))? {
                    TripRecord::Fenced(why) => {
                        restored.trips.push((id, RestoredTrip::Fenced(why.into())));
                    }
                    TripRecord::LeftOut(passive) => {
                        restored.saw(passive.position);
                        restored.trips.push((id, RestoredTrip::LeftOut(passive)));
                    }
                    TripRecord::Map { passive, idle: true, map } => {
                        restored.saw(passive.position);
                        let layouts = codec::all_layouts_of_state(map).ok();
                        used_layouts.extend(layouts.iter().flatten().copied());
                        restored.index_next_trip(map, pages);
                        restored.trips.push((id, RestoredTrip::Passive(passive, layouts)));
                    }
                    TripRecord::Map { map, .. } => {
                        let layouts = codec::all_layouts_of_state(map);
                        used_layouts.extend(layouts.map_err(|e| failed(e.to_string()))?);
                        let map = map.to_vec();
                        let earlier = Parts::new();
                        busy.insert(id, ActiveRecord { map, pages, earlier });
                    }
                }
            }
            Some((&key_prefix::LEGACY_PAGE, name)) => {
                let name = record::split_page_key(name);
                let (id, page) = name.ok_or_else(|| failed("invalid page key".into()))?;
                // A page follows its trip. Pages of passive trips are loaded on demand.
                if let Some(trip) = TripId::new(id).ok().and_then(|id| busy.get_mut(&id)) {
                    trip.earlier.insert(page, value);
                }
            }
            Some((&key_prefix::LAYOUT, digest)) => {
                let digest = digest.try_into().map_err(|_| failed("invalid layout key".into()))?;
                stored_layouts.insert(LayoutDigest(digest), value);
            }
            Some((&key_prefix::FEED_PAGE, _)) => {
                restored.feed.restore_page(&key, &value).map_err(failed)?
            }
            Some((&key_prefix::SPILL_PAGE, _)) => {
                restored.spill.restore_page(&key, &value).map_err(failed)?
            }
            _ => restored.shard = record::decode_shard(&value).map_err(|e| failed(e.0))?,
        }
    }
    let ShardRecord { feed_gaps, feed_end_offset, log_time_ms, .. } = &restored.shard;
    restored.feed.place_stand_ins(feed_gaps, *feed_end_offset, *log_time_ms);
    for (digest, value) in stored_layouts {
        let layout = used_layouts.contains(&digest).then(|| record::decode_layout(&value));
        let layout = layout.transpose().map_err(|e| failed(format!("layout {digest}: {}", e.0)))?;
        restored.layouts.insert(digest, layout.map(Arc::new));
    }
    for (id, ActiveRecord { map, pages, mut earlier }) in busy {
        let layout = |digest| restored.layouts.get(&digest).cloned().flatten();
        let trip = Trip::restored(&map, &layout, pages, |page| earlier.remove(&page));
        let trip = trip.map_err(|e| failed(format!("trip {id}: {}", e.0)))?;
        restored.saw(trip.map().position());
        restored.trips.push((id, RestoredTrip::Active(Box::new(trip))));
    }
    Ok(restored)
}
