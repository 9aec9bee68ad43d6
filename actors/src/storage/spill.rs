//! Idempotency entries that have left their trips' memory.
//!
//! Every new command on a busy trip is looked up here, so a miss must not touch the disk. An index
//! of about six bytes per entry maps a hash of the key to a page. It consists of fixed-size tables
//! that are dropped whole when their pages expire.

use std::collections::VecDeque;

use bytes::Bytes;
use hashbrown::HashTable;
use parking_lot::{Mutex, MutexGuard};
use prost::Message as _;
use raft::snapshot::ShardSnapshots;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::changed::Changed;
use super::key_prefix;
use super::page_log::PageLog;
use crate::ids::{CommandId, Timestamp};
use crate::seat_map::SpillStore;

/// The queues, by the retention of their entries. The number is the second byte of a page's key.
const SHORT_QUEUE: u8 = 0;
const LONG_QUEUE: u8 = 1;

/// Size at which a page is sealed. A hit reads and scans one page.
const PAGE_BYTES: usize = 16 << 10;

/// Entries kept for longer go into a queue of their own, so that they do not hold the others back.
const LONG_RETENTION_MS: u64 = 3_600_000;

/// Entries in the smallest index table. Later ones get a quarter of the total: small tables waste
/// little memory, but a lookup probes each of them.
const MIN_TABLE_ENTRIES: usize = 896;

/// What an entry is looked up by.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct SpillKey {
    /// Identifies the trip.
    scope: u64,
    /// The command id.
    id: u128,
}

impl SpillKey {
    pub(crate) fn new(scope: u64, id: CommandId) -> Self {
        Self { scope, id: id.as_u128() }
    }
}

/// A page is a sequence of these, each with its length.
#[derive(prost::Message)]
struct Entry {
    #[prost(uint64, tag = "1")]
    scope: u64,
    #[prost(fixed64, tag = "2")]
    id_high: u64,
    #[prost(fixed64, tag = "3")]
    id_low: u64,
    #[prost(uint64, tag = "4")]
    sequence: u64,
    #[prost(uint64, tag = "5")]
    until_ms: u64,
    #[prost(bytes = "vec", tag = "6")]
    value: Vec<u8>,
}

impl Entry {
    fn key(&self) -> SpillKey {
        let id = u128::from(self.id_high) << 64 | u128::from(self.id_low);
        SpillKey { scope: self.scope, id }
    }
}

/// The store that a shard shares with its trips.
#[derive(Debug)]
pub(crate) struct SharedSpill {
    log: Mutex<SpillLog>,
    snapshots: ShardSnapshots,
    failure: Mutex<Option<String>>,
}

impl SharedSpill {
    pub(crate) fn new(log: SpillLog, snapshots: ShardSnapshots) -> Self {
        Self { log: Mutex::new(log), snapshots, failure: Mutex::default() }
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, SpillLog> {
        self.log.lock()
    }

    /// Fails once a page was unreadable. The replica must then stop, or it could repeat a command.
    pub(crate) fn check(&self) -> Result<(), String> {
        self.failure.lock().clone().map_or(Ok(()), Err)
    }

    /// Clears a failure that only affected a read. While a snapshot is being installed, the store
    /// already has the peer's pages.
    pub(crate) fn clear_failure(&self) {
        *self.failure.lock() = None;
    }

    /// See [`SpillStore::put`].
    pub(crate) fn insert(
        &self,
        SpillKey { scope, id }: SpillKey,
        sequence: u64,
        until: Timestamp,
        value: &[u8],
    ) {
        let mut log = self.lock();
        if log.is_replaying {
            return;
        }
        let id_high = (id >> 64) as u64;
        let id_low = id as u64;
        let entry = Entry {
            scope,
            id_high,
            id_low,
            sequence,
            until_ms: until.as_unix_ms(),
            value: value.to_vec(),
        };
        let is_long = until.ms_since(log.now) > LONG_RETENTION_MS;
        log.queue(if is_long { LONG_QUEUE } else { SHORT_QUEUE }).push(&entry);
    }

    /// [`SpillStore::get`] with the error returned.
    pub(crate) fn try_get(
        &self,
        key: SpillKey,
        below: u64,
        now: Timestamp,
    ) -> Result<Option<Vec<u8>>, String> {
        let mut newest = None::<Entry>;
        for queue in &self.lock().queues {
            queue.find(key, &self.snapshots, |entry| {
                if entry.sequence < below
                    && now.as_unix_ms() < entry.until_ms
                    && newest.as_ref().is_none_or(|newest| newest.sequence < entry.sequence)
                {
                    newest = Some(entry);
                }
            })?;
        }
        Ok(newest.map(|entry| entry.value))
    }
}

impl SpillStore for SharedSpill {
    fn put(&self, (scope, id): (u64, CommandId), sequence: u64, until: Timestamp, value: &[u8]) {
        self.insert(SpillKey::new(scope, id), sequence, until, value);
    }

    fn get(&self, (scope, id): (u64, CommandId), below: u64, now: Timestamp) -> Option<Vec<u8>> {
        self.try_get(SpillKey::new(scope, id), below, now).unwrap_or_else(|why| {
            let why = format!("cannot read idempotency records: {why}");
            *self.failure.lock() = Some(why.clone());
            std::panic::resume_unwind(Box::new(why))
        })
    }
}

#[derive(Debug)]
pub(crate) struct SpillLog {
    /// Indexed by queue number.
    queues: [Queue; 2],
    /// The retention time of the entry being applied.
    pub(crate) now: Timestamp,
    /// Whether the restored pages already cover that entry.
    pub(crate) is_replaying: bool,
}

impl Default for SpillLog {
    fn default() -> Self {
        let queue = |number| Queue {
            pages: PageLog::new(key_prefix::SPILL_PAGE, number),
            open: Vec::new(),
            open_until_ms: 0,
            tables: VecDeque::new(),
        };
        let queues = [SHORT_QUEUE, LONG_QUEUE].map(queue);
        Self { queues, now: Timestamp::default(), is_replaying: false }
    }
}

/// The size of a [`SpillLog`].
#[derive(Default)]
pub(crate) struct SpillUsage {
    pub(crate) index_bytes: usize,
    pub(crate) unstored_bytes: usize,
    pub(crate) page_bytes: usize,
    pub(crate) obsolete_pages: u64,
}

impl SpillLog {
    fn queue(&mut self, number: u8) -> &mut Queue {
        &mut self.queues[usize::from(number)]
    }

    pub(crate) fn usage(&self) -> SpillUsage {
        let mut usage = SpillUsage::default();
        for Queue { pages, tables, open, .. } in &self.queues {
            usage.index_bytes +=
                tables.iter().map(|table| table.cells.allocation_size()).sum::<usize>();
            usage.unstored_bytes += pages.memory_bytes() + open.len();
            usage.page_bytes += pages.bytes() + open.len();
            usage.obsolete_pages += pages.obsolete();
        }
        usage
    }

    /// Drops expired pages. Must not run during a snapshot, whose replay starts at an earlier time.
    pub(crate) fn trim(&mut self) {
        let now_ms = self.now.as_unix_ms();
        for queue in &mut self.queues {
            if queue.open_until_ms <= now_ms {
                queue.seal();
            }
            while queue.pages.pop_if(|&until_ms| until_ms <= now_ms).is_some() {}
            queue.tables.retain(|table| table.last_page >= queue.pages.numbers().start);
        }
    }

    /// Drops every entry, and continues at an earlier time.
    pub(crate) fn clear(&mut self, now: Timestamp) {
        self.now = Timestamp::MAX;
        self.trim();
        self.now = now;
    }

    pub(crate) fn take_records(&mut self, records: &mut Vec<Changed>) {
        for queue in &mut self.queues {
            queue.seal();
            queue.pages.take_records(records);
        }
    }

    pub(crate) fn snapshot_done(&mut self, committed: bool) {
        self.queues.iter_mut().for_each(|queue| queue.pages.snapshot_done(committed));
    }

    pub(crate) fn restore_page(&mut self, key: &[u8], page: &[u8]) -> Result<(), String> {
        let is_long = matches!(key, [_, LONG_QUEUE, ..]);
        let queue = self.queue(if is_long { LONG_QUEUE } else { SHORT_QUEUE });
        let entries = decode(page)?;
        let until_ms = entries.iter().map(|entry| entry.until_ms).max().unwrap_or(0);
        let number = queue.pages.restore(key, until_ms, page.len())?;
        entries.iter().for_each(|entry| queue.index(entry, number));
        Ok(())
    }
}

#[derive(Debug)]
struct Queue {
    /// A page's summary is the time at which all its entries have expired.
    pages: PageLog<u64>,
    open: Vec<u8>,
    open_until_ms: u64,
    tables: VecDeque<Table>,
}

/// The index of a range of pages.
#[derive(Debug)]
struct Table {
    first_page: u64,
    last_page: u64,
    /// Further bits of the hash, and the page relative to `first_page`.
    cells: HashTable<(u16, u16)>,
}

impl Queue {
    fn push(&mut self, entry: &Entry) {
        self.index(entry, self.pages.numbers().end);
        entry.encode_length_delimited(&mut self.open).expect("a Vec grows as needed");
        self.open_until_ms = self.open_until_ms.max(entry.until_ms);
        if self.open.len() >= PAGE_BYTES {
            self.seal();
        }
    }

    fn seal(&mut self) {
        if !self.open.is_empty() {
            self.pages
                .push(std::mem::take(&mut self.open_until_ms), Bytes::copy_from_slice(&self.open));
            self.open.clear();
        }
    }

    fn index(&mut self, entry: &Entry, page: u64) {
        let is_full = |table: &Table| {
            table.cells.len() == table.cells.capacity() || page - table.first_page > u16::MAX.into()
        };
        if self.tables.back().is_none_or(is_full) {
            let total: usize = self.tables.iter().map(|table| table.cells.len()).sum();
            self.tables.push_back(Table {
                first_page: page,
                last_page: page,
                cells: HashTable::with_capacity((total / 4).max(MIN_TABLE_ENTRIES)),
            });
        }
        let table = self.tables.back_mut().expect("a table was added");
        let (hash, tag) = hash(entry.key());
        table.last_page = page;
        table.cells.insert_unique(hash, (tag, (page - table.first_page) as u16), |_| {
            unreachable!("the table never grows")
        });
    }

    /// Passes every entry with this key to `found`.
    fn find(
        &self,
        key: SpillKey,
        snapshots: &ShardSnapshots,
        mut found: impl FnMut(Entry),
    ) -> Result<(), String> {
        let (hash, tag) = hash(key);
        let sealed = self.pages.numbers();
        for table in &self.tables {
            for (_, page) in table.cells.iter_hash(hash).filter(|cell| cell.0 == tag) {
                let entries = match table.first_page + u64::from(*page) {
                    number if number < sealed.start => continue,
                    number if number == sealed.end => decode(&self.open)?,
                    number => decode(
                        &self
                            .pages
                            .locate((number - sealed.start) as usize)
                            .read(snapshots)?
                            .ok_or("a page is missing")?,
                    )?,
                };
                entries.into_iter().filter(|entry| entry.key() == key).for_each(&mut found);
            }
        }
        Ok(())
    }
}

/// The hash, and bits of it that the table itself does not use.
fn hash(SpillKey { scope, id }: SpillKey) -> (u64, u16) {
    let hash = xxh3_64_with_seed(&id.to_le_bytes(), scope);
    (hash, (hash >> 32) as u16)
}

fn decode(mut page: &[u8]) -> Result<Vec<Entry>, String> {
    let entries = std::iter::from_fn(|| {
        (!page.is_empty()).then(|| Entry::decode_length_delimited(&mut page))
    });
    entries.collect::<Result<_, _>>().map_err(|error| error.to_string())
}
