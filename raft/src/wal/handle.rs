//! The public WAL handle.

use super::error::{Damage, FlushFailed, WalError};
use super::index::{Found, Index, Location};
use super::limits::{Drive, Options, RECORD_HEADER_BYTES, padded};
use super::op::{Done, GroupId, Op};
use super::pool::Preparer;
use super::quarantine;
use super::record::{Kind, Record};
use super::recovery;
use super::scheduler::Scheduler;
use super::scrub::Directory;
use super::segment::Segment;
use super::shared::Shared;
use super::stats::{Pinned, Recovery, WalStats};
use super::writer::{LockedDirectory, Writer};
use crate::disk::Disk;
use bytes::Bytes;
use parking_lot::Mutex;
use std::fmt;
use std::future::Future;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Arc, mpsc};
use std::thread::JoinHandle;
use std::time::Duration;
use tokio::runtime::Runtime;

/// A write-ahead log shared by many groups. Dropping the last clone closes it.
#[derive(Clone)]
pub struct Wal {
    inner: Arc<Inner>,
}

struct Inner {
    shared: Arc<Shared>,
    scheduler: Arc<Scheduler>,
    drive: Drive,
    directory: Directory,
    /// The WAL thread, until the log is closed.
    thread: Mutex<Option<JoinHandle<()>>>,
}

impl fmt::Debug for Wal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Wal").field("queued_bytes", &self.queued_bytes()).finish_non_exhaustive()
    }
}

impl Wal {
    /// Opens or creates the log in `dir`, and returns a recovery report.
    ///
    /// Afterwards all acknowledged data is present and all present data is durable. If acknowledged
    /// data is damaged or missing, this fails with [`WalError::Damaged`] and changes nothing, or
    /// quarantines the log if [`Options::put_damage_aside`] is set.
    pub fn open(
        disk: Arc<dyn Disk>,
        dir: &Path,
        options: Options,
    ) -> Result<(Self, Recovery), WalError> {
        let began = disk.monotonic();
        disk.create_dir_all(dir).map_err(WalError::io("create", dir))?;
        let lock_path = dir.join("LOCK");
        let lock = disk.lock(&lock_path).map_err(WalError::io("lock", &lock_path))?;
        let lock = lock.ok_or_else(|| WalError::Locked { dir: dir.to_path_buf() })?;

        let (mut opened, damage) = match recovery::open(&*disk, dir, &options) {
            Err(error @ WalError::Damaged { .. }) if options.put_damage_aside => {
                quarantine::move_files(&*disk, dir)?;
                (recovery::open(&*disk, dir, &options)?, Some(error.to_string()))
            }
            opened => (opened?, None),
        };
        let has_past = quarantine::exists(&*disk, dir)?;
        let created = opened.segments.is_empty();
        let pool = recovery::pool(disk.clone(), dir, &options, opened.layout)?;
        let prepared = opened.prepared.take();
        let preparer = match options.drive {
            Drive::ByHand => Preparer::inline(pool, prepared),
            Drive::Threads => Preparer::background(pool, prepared)
                .map_err(WalError::io("start a thread for", dir))?,
        };
        let mut recovery = Recovery {
            created,
            segments: opened.segments.len(),
            records: opened.records,
            torn_bytes: opened.torn_bytes,
            damage,
            has_past,
            ..Recovery::default()
        };
        let index = std::mem::replace(&mut opened.index, Index::new(0));
        let limit = options.max_queued_bytes;
        let is_by_hand = options.drive == Drive::ByHand;
        let shared = Shared::new(index, &opened.segments, opened.layout, limit, is_by_hand);
        let shared = Arc::new(shared);
        let locked = LockedDirectory { disk: disk.clone(), path: dir, owner: options.owner, lock };
        let writer = Writer::new(opened, shared.clone(), preparer, locked)?;
        let scheduler = Arc::new(Scheduler::new(shared.clone(), writer));
        let mut thread = None;
        if options.drive == Drive::Threads {
            let builder = std::thread::Builder::new().name("wal".to_owned());
            let scheduler = scheduler.clone();
            let started = builder.spawn(move || scheduler.run());
            thread = Some(started.map_err(WalError::io("start a thread for", dir))?);
        }
        recovery.duration = disk.monotonic().saturating_sub(began);
        let directory = Directory { disk, path: dir.to_owned(), owner: options.owner };
        let inner = Inner {
            shared,
            scheduler,
            drive: options.drive,
            directory,
            thread: Mutex::new(thread),
        };
        Ok((Self { inner: Arc::new(inner) }, recovery))
    }

    pub(super) fn shared(&self) -> &Shared {
        &self.inner.shared
    }

    pub(super) fn directory(&self) -> &Directory {
        &self.inner.directory
    }

    /// The groups that have ever written and were not removed.
    pub fn groups(&self) -> Vec<GroupId> {
        self.inner.shared.state.lock().index.groups()
    }

    /// Queues ops of one group without blocking. They are readable on return.
    ///
    /// `done` runs once on the flushing thread, in submit order, with `Ok` when the ops are
    /// durable. If any op is rejected, none is applied and `done` receives the error. An empty
    /// `ops` is a barrier for all earlier submits. On a closed log, `done` runs immediately on the
    /// caller's thread.
    ///
    /// `done` must be short and must neither wait for the log nor panic.
    pub fn submit(&self, group: GroupId, ops: Vec<Op>, done: Done) {
        self.inner.shared.submit(group, ops, done);
    }

    /// Queues ops of one group and waits until they are durable. Not for async callers and not for
    /// callbacks.
    pub fn submit_wait(&self, group: GroupId, ops: Vec<Op>) -> Result<(), FlushFailed> {
        let (send, told) = mpsc::sync_channel(1);
        let done = move |result| {
            let _ = send.send(result);
        };
        self.submit(group, ops, Box::new(done));
        while self.step() {}
        told.recv().unwrap_or(Err(FlushFailed::Closed))
    }

    /// Removes a group's entries and metadata; `done` runs when that is durable. A later op
    /// recreates the group.
    pub fn remove_group(&self, group: GroupId, done: Done) {
        self.inner.shared.remove_group(group, done);
    }

    /// With [`Drive::ByHand`], flushes the queue, runs the callbacks and returns whether there was
    /// work. Does nothing with [`Drive::Threads`].
    pub fn step(&self) -> bool {
        if self.inner.drive == Drive::Threads {
            return false;
        }
        // Both calls do nothing inside a callback, where a flush is already running.
        let worked = self.inner.scheduler.flush_queued();
        if !worked {
            self.inner.scheduler.mark();
        }
        worked
    }

    /// With [`Drive::ByHand`], completes when work is queued, or spuriously. Never completes with
    /// [`Drive::Threads`].
    pub async fn queued(&self) {
        let shared = &self.inner.shared;
        match self.inner.drive {
            Drive::ByHand if !shared.state.lock().queue.is_empty() => {}
            Drive::ByHand => shared.asked.notified().await,
            Drive::Threads => std::future::pending().await,
        }
    }

    /// Runs a current-thread runtime on the calling thread and flushes the log between its tasks.
    /// Shuts the runtime down when `until` completes.
    ///
    /// For submits from that runtime, this saves two thread wake-ups per flush. If a flush stalls,
    /// the WAL thread keeps the runtime going.
    pub fn host(&self, runtime: Arc<Runtime>, until: impl Future<Output = ()>) {
        self.inner.scheduler.host(runtime, until);
    }

    /// Index of the first and of the last entry, flushed or not. `None`: the group has no entries.
    pub fn first_last(&self, group: GroupId) -> Option<(u64, u64)> {
        let bounds = self.inner.shared.state.lock().index.bounds(group)?;
        if bounds.is_empty() { None } else { Some((bounds.base, bounds.next - 1)) }
    }

    /// The index that the group's next entry must have. `None`: the group has never written.
    pub fn next_index(&self, group: GroupId) -> Option<u64> {
        Some(self.inner.shared.state.lock().index.bounds(group)?.next)
    }

    /// A group's metadata value, flushed or not.
    pub fn meta(&self, group: GroupId, slot: u8) -> Option<Bytes> {
        self.inner.shared.state.lock().index.meta(group, slot)
    }

    /// Reads the available entries in `range`, flushed or not, up to `max_bytes` but at least one.
    /// Each uncached entry costs a disk read.
    pub fn entries(
        &self,
        group: GroupId,
        range: Range<u64>,
        max_bytes: usize,
    ) -> Result<Vec<(u64, Bytes)>, WalError> {
        loop {
            let state = self.inner.shared.state.lock();
            let found = state.index.find(group, range.clone(), max_bytes);
            let on_disk = |found: &&Found| matches!(found, Found::OnDisk { .. });
            let read_back = found.iter().filter(on_disk).count() as u64;
            let segments = if read_back == 0 { None } else { Some(state.segments.clone()) };
            drop(state);
            let mut entries = Vec::with_capacity(found.len());
            let mut moved = false;
            let disk = &*self.directory().disk;
            for found in found {
                let (index, len, place) = match found {
                    Found::Cached(index, data) => {
                        entries.push((index, data));
                        continue;
                    }
                    Found::OnDisk { index, len, place } => (index, len, place),
                };
                let segment = segments.as_ref().and_then(|all| all.get(&place.segment));
                match segment.map(|it| read_back_entry(disk, it, group, index, len, place)) {
                    Some(Ok(data)) => entries.push((index, data)),
                    // A real error, unless the segment was recycled concurrently.
                    Some(Err(error)) if self.is_at(group, index, place) => {
                        self.shared().report(place.segment, &error);
                        return Err(error);
                    }
                    // A segment outlives its entries, unless the log is closed.
                    None => return Err(WalError::Closed),
                    Some(Err(_)) => {
                        moved = true;
                        break;
                    }
                }
            }
            if !moved {
                self.inner.shared.state.lock().stats.entries_read_back += read_back;
                return Ok(entries);
            }
        }
    }

    /// Says that no replica needs the group's entries before `index`, so that the cache keeps only
    /// the most recent of them. All of them can still be read.
    pub(crate) fn set_needed_from(&self, group: GroupId, index: u64) {
        self.inner.shared.state.lock().index.set_needed_from(group, index);
    }

    fn is_at(&self, group: GroupId, index: u64, place: Location) -> bool {
        self.inner.shared.state.lock().index.is_at(group, index, place)
    }

    /// The entry that prevents recycling the oldest segment. When many segments are in use,
    /// snapshot and purge its group, even if that is idle.
    pub fn pinned(&self) -> Option<Pinned> {
        let state = self.inner.shared.state.lock();
        let (segment, group, index) = state.index.oldest()?;
        let segments = state.segments.range(segment..).count();
        Some(Pinned { group, index, segments })
    }

    /// The files of the segments that hold records.
    pub(crate) fn segment_paths(&self) -> Vec<PathBuf> {
        self.inner.shared.state.lock().segments.values().map(|it| it.path.clone()).collect()
    }

    /// Bytes queued for writing, for admission control. Beyond [`Options::max_queued_bytes`],
    /// submits fail with [`Refusal::Busy`](super::Refusal::Busy).
    pub fn queued_bytes(&self) -> usize {
        self.inner.shared.queued_bytes()
    }

    /// The age of the oldest write that is not durable yet; zero if there is none.
    pub fn write_age(&self) -> Duration {
        let state = self.inner.shared.state.lock();
        state.flushing_since.or(state.queued_at).map_or(Duration::ZERO, |at| at.elapsed())
    }

    /// Makes an idle log write and sync, so that [`Wal::write_age`] shows a hung disk.
    #[doc(hidden)]
    pub fn probe(&self) {
        if self.write_age().is_zero() {
            self.inner.shared.probe();
        }
    }

    /// Largest payload of an entry or value in this log.
    pub fn record_limit(&self) -> usize {
        self.inner.shared.layout.record_limit()
    }

    /// Current statistics.
    pub fn stats(&self) -> WalStats {
        let state = self.inner.shared.state.lock();
        WalStats {
            segments: state.segments.len(),
            cached_bytes: state.index.cached_bytes(),
            queued_bytes: self.queued_bytes(),
            ..state.stats.clone()
        }
    }

    /// The error that permanently stopped the log, if any.
    pub fn failed(&self) -> Option<Arc<WalError>> {
        self.inner.shared.state.lock().failure.clone()
    }

    /// Runs `callback` when the log fails, or immediately if it already has.
    pub fn on_failure(&self, callback: impl FnOnce(Arc<WalError>) + Send + 'static) {
        let mut state = self.inner.shared.state.lock();
        match state.failure.clone() {
            Some(failure) => {
                drop(state);
                callback(failure);
            }
            None => state.on_failure.push(Box::new(callback)),
        }
    }

    /// Flushes the queue, runs the callbacks and stops the log's threads. Later submits through
    /// other handles fail. Must not be called from a callback.
    pub fn close(self) {
        self.inner.close();
    }
}

impl Inner {
    fn close(&self) {
        self.shared.state.lock().closing = true;
        self.shared.wake.notify_all();
        match self.thread.lock().take() {
            // The last handle was dropped in a callback, and the thread cannot join itself.
            Some(thread) if thread.thread().id() == std::thread::current().id() => {}
            // A panic in the thread has already been reported.
            Some(thread) => drop(thread.join()),
            None => self.scheduler.finish(),
        }
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        // Dropping a manually driven log simulates a process kill.
        if self.drive == Drive::Threads {
            self.close();
        }
    }
}

/// Reads an entry from disk and verifies its checksum and identity.
fn read_back_entry(
    disk: &dyn Disk,
    segment: &Segment,
    group: GroupId,
    index: u64,
    len: u32,
    place: Location,
) -> Result<Bytes, WalError> {
    let payload = RECORD_HEADER_BYTES..RECORD_HEADER_BYTES + len as usize;
    let mut bytes = vec![0; RECORD_HEADER_BYTES + padded(len as usize)];
    segment.read(disk, &mut bytes, place.offset as usize)?;
    let is_it = Record::decode(segment.seed, &bytes).is_some_and(|record| {
        record.kind == Kind::Entry
            && (record.group, record.index, record.payload.len()) == (group, index, len as usize)
    });
    if !is_it {
        return Err(segment.damaged(place.offset as usize, Damage::BadEntry { group, index }));
    }
    Ok(Bytes::from(bytes).slice(payload))
}
