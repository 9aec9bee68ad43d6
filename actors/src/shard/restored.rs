//! Decodes the records of a snapshot. This runs on a blocking thread, off the shard actor.

use std::collections::BTreeMap;
use std::sync::Arc;

use raft::MachineFailed;
use raft::snapshot::{Item, Parts, SnapshotView};

use crate::feed::Feed;
use crate::ids::{LogPosition, TripId};
use crate::seat_map::Layout;
use crate::storage::key_prefix;
use crate::storage::spill::SpillLog;
use crate::trips::record::{self, Passive, ShardRecord, TripRecord};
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
    pub(crate) layouts: Vec<Arc<Layout>>,
    pub(crate) trips: Vec<(TripId, RestoredTrip)>,
}

impl Restored {
    fn saw(&mut self, position: LogPosition) {
        self.upto = self.upto.max(position.index().get());
    }
}

/// A trip decoded from a snapshot.
pub(crate) enum RestoredTrip {
    /// An idle trip, which is not loaded.
    Passive(Passive),
    /// A trip with live holds, loaded so that they can expire.
    Active(Box<Trip>),
    /// A fenced trip, with the reason.
    Fenced(Box<str>),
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
    for item in view.records() {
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
                    TripRecord::Map { passive, idle: true, .. } => {
                        restored.saw(passive.position);
                        restored.trips.push((id, RestoredTrip::Passive(passive)));
                    }
                    TripRecord::Map { map, .. } => {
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
            Some((&key_prefix::LAYOUT, _)) => {
                let layout = record::decode_layout(&value).map_err(|e| failed(e.0))?;
                restored.layouts.push(Arc::new(layout));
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
    for (id, ActiveRecord { map, pages, mut earlier }) in busy {
        let layout = |digest| restored.layouts.iter().find(|l| l.digest() == digest).cloned();
        let trip = Trip::restored(&map, &layout, pages, |page| earlier.remove(&page));
        let trip = trip.map_err(|e| failed(format!("trip {id}: {}", e.0)))?;
        restored.saw(trip.map().position());
        restored.trips.push((id, RestoredTrip::Active(Box::new(trip))));
    }
    Ok(restored)
}
