//! The replay's store of spilled idempotency entries. It has no pages and drops nothing.

use std::collections::BTreeMap;

use actors::ids::{CommandId, Timestamp};
use actors::seat_map::SpillStore;
use parking_lot::Mutex;

type Key = (u64, CommandId);

/// Keeps only the newest entry of a key, because the replay never goes back.
#[derive(Debug, Default)]
pub(super) struct MemorySpill(Mutex<BTreeMap<Key, (Timestamp, Vec<u8>)>>);

impl SpillStore for MemorySpill {
    fn put(&self, key: Key, _sequence: u64, until: Timestamp, entry: &[u8]) {
        self.0.lock().insert(key, (until, entry.to_vec()));
    }

    fn get(&self, key: Key, _below: u64, now: Timestamp) -> Option<Vec<u8>> {
        self.0.lock().get(&key).filter(|(until, _)| now < *until).map(|(_, entry)| entry.clone())
    }
}
