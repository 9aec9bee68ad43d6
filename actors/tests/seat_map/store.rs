//! What a shard stores for a trip: spilled entries and layouts.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use proto::ids::{CommandId, Timestamp};
use seatgrid_actors::seat_map::*;

type Key = (u64, CommandId);
type Entry = (Timestamp, Vec<u8>);

#[derive(Debug, Default)]
pub(crate) struct Store {
    spilled: Mutex<BTreeMap<(Key, u64), Entry>>,
    layouts: Mutex<BTreeMap<LayoutDigest, Arc<Layout>>>,
}

impl Store {
    /// The state after a restart from a snapshot. Call it at least once under each layout.
    pub(crate) fn restored(self: &Arc<Self>, map: &SeatMap) -> SeatMap {
        self.layouts.lock().insert(map.layout().digest(), Arc::clone(&map.trip().layout));
        let state = codec::encode_state(map);
        assert_eq!(codec::search_keys_of_state(&state, &mut |_| None), Ok(map.search_keys()));
        let mut restored = self.decode(&state).unwrap();
        assert_eq!(restored.digest(), map.digest());
        assert_eq!(restored.position(), map.position());
        assert_eq!(restored.next_deadline(), map.next_deadline());
        restored.spill_to(self.clone());
        restored
    }

    pub(crate) fn decode(&self, state: &[u8]) -> Result<SeatMap, codec::DecodeError> {
        codec::decode_state(state, &|digest| self.layouts.lock().get(&digest).cloned())
    }
}

impl SpillStore for Store {
    fn put(&self, key: Key, sequence: u64, until: Timestamp, entry: &[u8]) {
        let entry = (until, entry.to_vec());
        let earlier = self.spilled.lock().insert((key, sequence), entry.clone());
        assert!(earlier.is_none_or(|earlier| earlier == entry), "replicas spill the same entries");
    }

    fn get(&self, key: Key, below: u64, now: Timestamp) -> Option<Vec<u8>> {
        let spilled = self.spilled.lock();
        let (_, (until, entry)) = spilled.range((key, 0)..(key, below)).next_back()?;
        (now < *until).then(|| entry.clone())
    }
}
