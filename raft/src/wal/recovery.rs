//! WAL recovery: finds the end of the log and distinguishes a torn tail from corruption.

use super::batch;
use super::disk_state::DiskState;
use super::error::{Damage, WalError};
use super::format;
use super::index::Index;
use super::limits::{Options, SEGMENT_HEADER_BYTES, SegmentLayout};
use super::pool::Pool;
use super::replay::{Extent, Replay, Stop};
use super::segment::{Segment, check_header, numbered, segment_path};
use crate::disk::{Disk, SECTOR_BYTES};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A recovered log, ready for appends.
#[derive(Debug)]
pub(super) struct Opened {
    pub(super) disk_state: DiskState,
    pub(super) index: Index,
    /// Records replayed.
    pub(super) records: u64,
    /// The number of the next batch.
    pub(super) next_batch: u64,
    /// Segments with records, oldest first; the last is active. Empty for a new log.
    pub(super) segments: Vec<Arc<Segment>>,
    /// A prepared segment that is still unused.
    pub(super) prepared: Option<Arc<Segment>>,
    /// Where in the last segment the next batch begins.
    pub(super) end: usize,
    pub(super) layout: SegmentLayout,
    pub(super) torn_bytes: u64,
}

impl Opened {
    /// A log without segments so far.
    fn new(replay: Replay, layout: SegmentLayout, end: usize) -> Self {
        Self {
            disk_state: replay.disk_state,
            index: replay.index,
            records: replay.records,
            next_batch: replay.next_batch.unwrap_or(1),
            segments: Vec::new(),
            prepared: None,
            end,
            layout,
            torn_bytes: 0,
        }
    }

    fn with(
        self,
        segments: Vec<Arc<Segment>>,
        prepared: Option<Arc<Segment>>,
        torn_bytes: u64,
    ) -> Self {
        Self { segments, prepared, torn_bytes, ..self }
    }
}

/// The last segment found so far with a valid batch.
#[derive(Debug)]
struct Tail {
    segment: Arc<Segment>,
    extent: Extent,
    /// The bytes of the last good batch.
    last_batch: Vec<u8>,
}

/// Reads a log. Its directory exists and is locked.
pub(super) fn open(disk: &dyn Disk, dir: &Path, options: &Options) -> Result<Opened, WalError> {
    // A killed process may have left unsynced directory entries.
    disk.sync_dir(dir).map_err(WalError::io("flush", dir))?;
    let names = disk.list(dir).map_err(WalError::io("list", dir))?;
    let mut sequences: Vec<u64> = names.iter().filter_map(|name| numbered(name, "seg-")).collect();
    sequences.sort_unstable();
    if !names.iter().any(|name| name == "FORMAT") {
        return open_new(disk, dir, options, &sequences);
    }
    let layout = format::read(disk, dir, options.owner)?;
    check_sequence(dir, &sequences)?;
    let mut replay = Replay::new(options.cache_bytes);
    let mut segments = Vec::new();
    let mut prepared = None;
    let mut tail: Option<Tail> = None;
    let mut torn = None;
    let mut bytes = Vec::new();
    for sequence in &sequences {
        let segment = read_segment(disk, dir, options.owner, *sequence, layout, &mut bytes)?;
        if prepared.is_some() {
            // A segment is prepared after the first batch of the one before has been flushed.
            return Err(missing_first(&segment_path(dir, sequence - 1), sequence - 1));
        }
        let before = tail.as_ref();
        let extent = replay
            .segment(&segment, &bytes)
            .map_err(|e| locate_missing_batch(before, &segment, e))?;
        match &extent.last_batch {
            Some(last) => {
                if let Some(Tail { segment, extent, .. }) = before
                    && let Stop::BadBody { number, bad, .. } = extent.stop
                {
                    return Err(segment.damaged(bad, Damage::BadRecord { batch: number }));
                }
                let last_batch = bytes[last.clone()].to_vec();
                segments.push(segment.clone());
                tail = Some(Tail { segment, extent, last_batch });
            }
            None => {
                if let Stop::BadBody { end, .. } = extent.stop {
                    torn = Some(end - SEGMENT_HEADER_BYTES);
                }
                prepared = Some(segment);
            }
        }
    }
    let Some(tail) = tail else {
        // The first segment was begun before `FORMAT` was written.
        let first = sequences.first().copied().unwrap_or(1);
        return Err(missing_first(&segment_path(dir, first), first));
    };
    if let Some(damage) = replay.disk_state.missing() {
        return Err(segments[0].damaged(0, damage));
    }
    let cut_tail = finalize_tail(&tail, prepared.as_deref().filter(|_| torn.is_some()), &replay)?;
    let torn_bytes = (torn.unwrap_or(0) + cut_tail) as u64;
    Ok(Opened::new(replay, layout, tail.extent.end).with(segments, prepared, torn_bytes))
}

/// A directory without `FORMAT`: nothing was ever acknowledged in it, or the file is lost.
fn open_new(
    disk: &dyn Disk,
    dir: &Path,
    options: &Options,
    sequences: &[u64],
) -> Result<Opened, WalError> {
    let layout = SegmentLayout { segment_bytes: options.segment_bytes };
    if !layout.is_valid() {
        return Err(WalError::BadSegmentBytes { segment_bytes: options.segment_bytes });
    }
    // An interrupted creation may have left unused initial segments.
    for sequence in sequences {
        let mut bytes = Vec::new();
        let segment = read_segment(disk, dir, options.owner, *sequence, layout, &mut bytes);
        let extent = segment.and_then(|segment| Replay::new(0).segment(&segment, &bytes));
        let unused = extent.is_ok_and(|extent| extent.end <= SEGMENT_HEADER_BYTES + SECTOR_BYTES);
        if !unused || *sequence > 2 {
            let file = format::path(dir);
            return Err(WalError::Damaged { file, offset: 0, damage: Damage::Format });
        }
    }
    for sequence in sequences.iter().rev() {
        let path = segment_path(dir, *sequence);
        disk.remove(&path).map_err(WalError::io("remove", &path))?;
    }
    Ok(Opened::new(Replay::new(options.cache_bytes), layout, SEGMENT_HEADER_BYTES))
}

/// Segments are numbered without a gap.
fn check_sequence(dir: &Path, sequences: &[u64]) -> Result<(), WalError> {
    let first = sequences.first().copied().unwrap_or(1);
    let count = sequences.len().max(1) as u64;
    for (expected, at) in (first..first.saturating_add(count)).zip(0..) {
        if sequences.get(at) != Some(&expected) {
            let damage = Damage::MissingSegment { sequence: expected };
            return Err(WalError::Damaged { file: segment_path(dir, expected), offset: 0, damage });
        }
    }
    Ok(())
}

/// Reads a segment into `bytes` and checks its header.
fn read_segment(
    disk: &dyn Disk,
    dir: &Path,
    owner: u64,
    sequence: u64,
    layout: SegmentLayout,
    bytes: &mut Vec<u8>,
) -> Result<Arc<Segment>, WalError> {
    let path = segment_path(dir, sequence);
    let file = disk.open(&path).map_err(WalError::io("open", &path))?;
    let found = file.size().map_err(WalError::io("stat", &path))?;
    let expected = u64::from(layout.segment_bytes);
    if found != expected {
        let damage = Damage::Length { expected, found };
        let offset = found.min(expected);
        return Err(WalError::Damaged { file: path, offset, damage });
    }
    bytes.resize(layout.segment_bytes as usize, 0);
    let segment = Segment::new(owner, sequence, path, file);
    segment.read(disk, bytes, 0)?;
    check_header(bytes, &segment.path, owner, sequence, layout.segment_bytes)?;
    Ok(Arc::new(segment))
}

fn missing_first(path: &Path, sequence: u64) -> WalError {
    let file = PathBuf::from(path);
    let offset = SEGMENT_HEADER_BYTES as u64;
    WalError::Damaged { file, offset, damage: Damage::MissingFirstBatch { sequence } }
}

/// If a segment begins with a later batch than expected, the missing one was at the end of the
/// segment before.
fn locate_missing_batch(before: Option<&Tail>, at: &Segment, error: WalError) -> WalError {
    let WalError::Damaged { ref file, offset, damage: Damage::MissingBatch { expected, later } } =
        error
    else {
        return error;
    };
    match before {
        Some(Tail { segment, extent, .. })
            if *file == at.path && offset == SEGMENT_HEADER_BYTES as u64 =>
        {
            match extent.stop {
                Stop::BadBody { number, bad, .. } => {
                    segment.damaged(bad, Damage::BadRecord { batch: number })
                }
                Stop::Mark | Stop::NoBatch => {
                    segment.damaged(extent.end, Damage::MissingBatch { expected, later })
                }
            }
        }
        _ => error,
    }
}

/// Makes the recovered tail durable and returns the number of bytes truncated.
///
/// After a failed fsync, the last batch may exist only in the page cache, so it is rewritten unless
/// a mark follows it. A torn batch's header is overwritten so that it can never become valid.
fn finalize_tail(
    tail: &Tail,
    torn_first: Option<&Segment>,
    replay: &Replay,
) -> Result<usize, WalError> {
    let Tail { segment, extent, last_batch } = tail;
    if let Some(torn) = torn_first {
        let zeros = [0; SECTOR_BYTES];
        let cut = torn.file.write_at(&zeros, SEGMENT_HEADER_BYTES as u64);
        cut.map_err(WalError::io("write", &torn.path))?;
        torn.file.sync_data().map_err(WalError::io("flush", &torn.path))?;
    }
    if extent.stop == Stop::Mark {
        return Ok(0);
    }
    let from = (extent.end - last_batch.len()) as u64;
    let written = segment.file.write_at(last_batch, from);
    written.map_err(WalError::io("write", &segment.path))?;
    segment.file.sync_data().map_err(WalError::io("flush", &segment.path))?;
    let number = replay.next_batch.unwrap_or(1);
    let mark = batch::mark(segment.seed, segment.sequence, number, extent.end as u32);
    let written = segment.file.write_at(&mark.0, extent.end as u64);
    written.map_err(WalError::io("write", &segment.path))?;
    segment.file.sync_data().map_err(WalError::io("flush", &segment.path))?;
    match extent.stop {
        Stop::BadBody { end, .. } => Ok(end - extent.end),
        Stop::Mark | Stop::NoBatch => Ok(0),
    }
}

/// The spare segments of a directory.
pub(super) fn pool(
    disk: Arc<dyn Disk>,
    dir: &Path,
    options: &Options,
    layout: SegmentLayout,
) -> Result<Pool, WalError> {
    let names = disk.list(dir).map_err(WalError::io("list", dir))?;
    Pool::open(disk, dir, &names, options.owner, layout, options.spare_segments)
}
