//! Preallocates and recycles segment files.

use super::error::WalError;
use super::limits::SegmentLayout;
use super::segment::{Segment, encode_header, numbered, segment_path, spare_path};
use crate::disk::{Disk, DiskFile};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::JoinHandle;
use std::time::Duration;

/// Pause between zero-filled chunks, unless the writer is waiting.
const FILL_PAUSE: Duration = Duration::from_millis(10);

/// A segment-sized file whose contents are ignored.
#[derive(Debug)]
struct Spare {
    path: PathBuf,
    file: Arc<dyn DiskFile>,
}

/// Makes segments out of spare files, and spare files out of segments.
#[derive(Debug)]
pub(super) struct Pool {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    owner: u64,
    layout: SegmentLayout,
    max_spares: usize,
    spares: Vec<Spare>,
    next_spare: u64,
    /// Whether the writer is waiting for the next segment.
    urgent: Arc<AtomicBool>,
    /// Set when recycling fails. Recycling a later segment would leave a gap in the sequence.
    stuck: bool,
}

impl Pool {
    /// Takes over the spare files of a directory; `names` are all of its files.
    pub(super) fn open(
        disk: Arc<dyn Disk>,
        dir: &Path,
        names: &[String],
        owner: u64,
        layout: SegmentLayout,
        max_spares: usize,
    ) -> Result<Self, WalError> {
        let dir = dir.to_path_buf();
        let spares = Vec::new();
        // Without a background thread, the caller is always waiting.
        let urgent = Arc::new(AtomicBool::new(true));
        let next_spare = 0;
        let stuck = false;
        let mut pool =
            Self { disk, dir, owner, layout, max_spares, spares, next_spare, urgent, stuck };
        for number in names.iter().filter_map(|name| numbered(name, "spare-")) {
            pool.next_spare = pool.next_spare.max(number.wrapping_add(1));
            let path = spare_path(&pool.dir, number);
            let file = pool.disk.open(&path).map_err(WalError::io("open", &path))?;
            let size = file.size().map_err(WalError::io("stat", &path))?;
            // A shorter file is left over from an interrupted preparation.
            if size == u64::from(layout.segment_bytes) && pool.spares.len() < max_spares {
                pool.spares.push(Spare { path, file });
            } else {
                pool.disk.remove(&path).map_err(WalError::io("remove", &path))?;
            }
        }
        Ok(pool)
    }

    /// Durably creates an empty segment.
    ///
    /// The header is synced before the rename, so every file named as a segment has a valid header.
    pub(super) fn prepare(&mut self, sequence: u64) -> Result<Arc<Segment>, WalError> {
        let spare = match self.spares.pop() {
            Some(spare) => spare,
            None => self.create_spare()?,
        };
        let header = encode_header(self.owner, sequence, self.layout.segment_bytes);
        let Spare { path: spare_path, file } = spare;
        file.write_at(&header, 0).map_err(WalError::io("write", &spare_path))?;
        file.sync_all().map_err(WalError::io("flush", &spare_path))?;
        let path = segment_path(&self.dir, sequence);
        self.rename(&spare_path, &path)?;
        Ok(Arc::new(Segment::new(self.owner, sequence, path, file)))
    }

    /// Creates a zero-filled file. Unless urgent, filling is throttled so as not to delay WAL
    /// fsyncs.
    fn create_spare(&mut self) -> Result<Spare, WalError> {
        let path = spare_path(&self.dir, self.next_spare);
        self.next_spare = self.next_spare.wrapping_add(1);
        let file = self.disk.create(&path).map_err(WalError::io("create", &path))?;
        let filled = file.fill_zero(u64::from(self.layout.segment_bytes), &mut || {
            if !self.urgent.load(Ordering::Relaxed) {
                std::thread::sleep(FILL_PAUSE);
            }
        });
        match filled.and_then(|()| file.sync_all()) {
            Ok(()) => Ok(Spare { path, file }),
            Err(error) => {
                // Free the space in case the disk is full. If this fails, the next start removes
                // the file.
                let _ = self.disk.remove(&path);
                Err(WalError::io("fill", path)(error))
            }
        }
    }

    /// Turns an unused segment into a spare.
    ///
    /// Must be called oldest first. Each change is synced, so a power cut leaves no gap in the
    /// sequence.
    pub(super) fn recycle(&mut self, segment: &Segment) -> Result<(), WalError> {
        if self.stuck {
            return Ok(());
        }
        let done = self.give_back(segment);
        self.stuck = done.is_err();
        done
    }

    fn give_back(&mut self, segment: &Segment) -> Result<(), WalError> {
        let size = segment.file.size().map_err(WalError::io("stat", &segment.path))?;
        // A start refuses a segment of another size, such as one that was truncated.
        let is_reusable = size == u64::from(self.layout.segment_bytes);
        // A bad block would stay in the file until the log happens to overwrite it.
        if !is_reusable || segment.has_bad_block() || self.spares.len() >= self.max_spares {
            let gone = self.disk.remove(&segment.path);
            gone.map_err(WalError::io("remove", &segment.path))?;
            return self.sync_dir();
        }
        let path = spare_path(&self.dir, self.next_spare);
        self.next_spare = self.next_spare.wrapping_add(1);
        self.rename(&segment.path, &path)?;
        self.spares.push(Spare { path, file: segment.file.clone() });
        Ok(())
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), WalError> {
        self.disk.rename(from, to).map_err(WalError::io("rename", from))?;
        self.sync_dir()
    }

    fn sync_dir(&self) -> Result<(), WalError> {
        self.disk.sync_dir(&self.dir).map_err(WalError::io("flush", &self.dir))
    }
}

/// Prepares segments ahead of time, inline or in the background.
#[derive(Debug)]
pub(super) enum Preparer {
    /// Works on the caller's thread.
    Inline { pool: Pool, ready: Option<Result<Arc<Segment>, WalError>> },
    /// Works on the thread `wal-segments`.
    Background {
        jobs: Option<Sender<Job>>,
        urgent: Arc<AtomicBool>,
        ready: Receiver<Result<Arc<Segment>, WalError>>,
        asked: bool,
        thread: Option<JoinHandle<()>>,
    },
}

/// A job for the background thread.
#[derive(Debug)]
pub(super) enum Job {
    Prepare(u64),
    Recycle(Arc<Segment>),
}

impl Preparer {
    /// Works at once, on the caller's thread. `ready` is a segment that was prepared by an earlier
    /// process.
    pub(super) fn inline(pool: Pool, ready: Option<Arc<Segment>>) -> Self {
        Self::Inline { pool, ready: ready.map(Ok) }
    }

    /// Works on a thread of its own.
    pub(super) fn background(pool: Pool, ready: Option<Arc<Segment>>) -> io::Result<Self> {
        let (jobs, inbox) = channel();
        let (outbox, prepared) = channel();
        let asked = ready.is_some();
        if let Some(segment) = ready {
            // Cannot fail: the receiver is still in scope.
            let _ = outbox.send(Ok(segment));
        }
        let urgent = Arc::clone(&pool.urgent);
        urgent.store(false, Ordering::Relaxed);
        let work = move || run(pool, &inbox, &outbox);
        let thread = std::thread::Builder::new().name("wal-segments".to_owned()).spawn(work)?;
        Ok(Self::Background {
            jobs: Some(jobs),
            urgent,
            ready: prepared,
            asked,
            thread: Some(thread),
        })
    }

    /// Asks for the next segment ahead of time, once.
    pub(super) fn request(&mut self, sequence: u64) {
        match self {
            Self::Inline { pool, ready } => {
                if ready.is_none() {
                    *ready = Some(pool.prepare(sequence));
                }
            }
            Self::Background { jobs, asked, .. } => {
                if !*asked {
                    *asked = true;
                    send(jobs, Job::Prepare(sequence));
                }
            }
        }
    }

    /// Waits for the next segment. Retries once if the disk was full, as space may have been freed.
    pub(super) fn take(&mut self, sequence: u64) -> Result<Arc<Segment>, WalError> {
        self.request(sequence);
        match self.wait() {
            Err(WalError::Io { source, file, .. })
                if source.kind() == io::ErrorKind::StorageFull =>
            {
                let file = file.display();
                tracing::warn!(%file, "no space for a log segment, trying once more");
                self.request(sequence);
                self.wait()
            }
            result => result,
        }
    }

    fn wait(&mut self) -> Result<Arc<Segment>, WalError> {
        match self {
            Self::Inline { ready, .. } => ready.take().unwrap_or(Err(WalError::Closed)),
            Self::Background { ready, asked, urgent, .. } => {
                *asked = false;
                urgent.store(true, Ordering::Relaxed);
                let prepared = ready.recv().unwrap_or(Err(WalError::Panicked));
                urgent.store(false, Ordering::Relaxed);
                prepared
            }
        }
    }

    /// Recycles a segment. On failure the file remains until the next start.
    pub(super) fn recycle(&mut self, segment: Arc<Segment>) {
        match self {
            Self::Inline { pool, .. } => recycle_or_warn(pool, &segment),
            Self::Background { jobs, .. } => send(jobs, Job::Recycle(segment)),
        }
    }
}

impl Drop for Preparer {
    fn drop(&mut self) {
        if let Self::Background { jobs, urgent, thread, .. } = self {
            urgent.store(true, Ordering::Relaxed);
            drop(jobs.take());
            if let Some(thread) = thread.take() {
                // A panic in the thread has already been reported.
                let _ = thread.join();
            }
        }
    }
}

fn send(jobs: &Option<Sender<Job>>, job: Job) {
    // If the thread has exited, the next `wait` reports it.
    let _ = jobs.as_ref().map(|jobs| jobs.send(job));
}

fn run(mut pool: Pool, inbox: &Receiver<Job>, outbox: &Sender<Result<Arc<Segment>, WalError>>) {
    for job in inbox {
        match job {
            Job::Prepare(sequence) => {
                let _ = outbox.send(pool.prepare(sequence));
            }
            Job::Recycle(segment) => recycle_or_warn(&mut pool, &segment),
        }
    }
}

fn recycle_or_warn(pool: &mut Pool, segment: &Segment) {
    if let Err(error) = pool.recycle(segment) {
        let sequence = segment.sequence;
        tracing::warn!(%error, sequence, "log segment recycling is disabled until restart");
    }
}
