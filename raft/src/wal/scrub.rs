//! Verifies the segments of a log that is in use, and retires those that are damaged.
//!
//! A segment is never rewritten. The writer moves on to the next one, and the groups write
//! snapshots and purge their entries, so that the damaged segment is recycled. Every segment begins
//! with a checkpoint, so nothing else in it is needed.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use super::batch::{BatchHeader, BatchKind};
use super::error::{Damage, WalError};
use super::limits::{BATCH_HEADER_BYTES, SEGMENT_HEADER_BYTES};
use super::segment::{self, Segment};
use super::shared::Shared;
use super::{Wal, format};
use crate::damage::DamageFlag;
use crate::disk::{Disk, evict_all};

/// Bytes that are read at once.
const STEP_BYTES: usize = 1 << 20;

/// Where the files of a log are.
#[derive(Clone)]
pub(super) struct Directory {
    pub(super) disk: Arc<dyn Disk>,
    pub(super) path: PathBuf,
    pub(super) owner: u64,
}

impl Shared {
    /// Marks a segment as damaged if `error` proves that, and the segment is still in use.
    pub(super) fn report(&self, sequence: u64, error: &WalError) {
        let mut state = self.state.lock();
        let is_in_use = state.segments.first_key_value().is_some_and(|it| *it.0 <= sequence);
        if is_in_use && matches!(error, WalError::Damaged { .. }) {
            state.damaged_segment = state.damaged_segment.max(sequence);
            self.damage.report(error);
        }
    }

    /// Clears the damage if no damaged segment is in use any more.
    pub(super) fn clear_damage(&self) {
        let state = self.state.lock();
        if state.segments.first_key_value().is_some_and(|it| *it.0 > state.damaged_segment) {
            self.damage.clear(self.damage.reports());
        }
    }
}

impl Wal {
    /// The damage to the log. It is cleared when the last damaged segment is recycled.
    pub(crate) fn damage(&self) -> &DamageFlag {
        &self.shared().damage
    }

    /// Makes the writer leave the damaged segments behind.
    pub(crate) fn roll_past_damage(&self) {
        self.shared().roll();
    }

    /// Begins a scan of all that has been synced so far.
    pub(crate) fn scan(&self) -> LogScan {
        let state = self.shared().state.lock();
        let segment_bytes = u64::from(self.shared().layout.segment_bytes);
        let last = state.stats.position / segment_bytes + 1;
        LogScan {
            wal: self.clone(),
            segments: state.segments.range(..=last).rev().map(|it| Arc::clone(it.1)).collect(),
            last,
            end: (state.stats.position % segment_bytes) as usize,
            at: 0,
            next_batch: None,
        }
    }
}

/// A scan in progress. It marks the log as damaged as soon as it finds something.
pub(crate) struct LogScan {
    wal: Wal,
    /// The segments that remain, newest first.
    segments: Vec<Arc<Segment>>,
    /// The sequence number of the segment in which the synced batches end, and the offset.
    last: u64,
    end: usize,
    /// The offset of the next batch in the current segment; 0 before its header is verified.
    at: usize,
    /// The number of that batch, unless it is the first one or follows damage.
    next_batch: Option<u64>,
}

impl LogScan {
    /// Verifies the next batches and returns their size, or `None` once the scan is complete.
    pub(crate) fn step(&mut self) -> Result<Option<u64>, WalError> {
        let Some(segment) = self.segments.last().cloned() else {
            self.verify_next_header()?;
            self.repair_format()?;
            return Ok(None);
        };
        let from = self.at;
        let has_more = match self.verify(&segment) {
            Err(error @ WalError::Damaged { .. }) => {
                self.wal.shared().report(segment.sequence, &error);
                self.next_batch = None;
                false
            }
            verified => verified?,
        };
        let bytes = self.at - from;
        if !has_more {
            self.segments.pop();
            self.at = 0;
        }
        Ok(Some(bytes as u64))
    }

    /// Verifies the header or the next batches. Returns whether the segment has more.
    fn verify(&mut self, segment: &Segment) -> Result<bool, WalError> {
        if self.at == 0 {
            self.verify_header(segment)?;
            self.at = SEGMENT_HEADER_BYTES;
            return Ok(true);
        }
        let is_last = segment.sequence == self.last;
        let end = if is_last { self.end } else { self.wal.shared().layout.end() };
        let start = self.at;
        let mut bytes = self.read(segment, start, STEP_BYTES.min(end - start))?;
        while self.at < end {
            if self.at - start >= STEP_BYTES {
                return Ok(true);
            }
            let header =
                BatchHeader::decode(segment.seed, segment.sequence, &bytes[self.at - start..]);
            let is_batch = |it: &BatchHeader| {
                it.kind == BatchKind::Records && it.offset as usize == self.at && it.end() <= end
            };
            let Some(mut header) = header.filter(is_batch) else { break };
            let number = header.number;
            let batch_end = header.end();
            if batch_end > start + bytes.len() {
                let end_of_read = start + bytes.len();
                bytes.extend(self.read(segment, end_of_read, batch_end - end_of_read)?);
            }
            header.offset = (self.at - start) as u32;
            if let Err(bad) = header.body(segment.seed, &bytes) {
                return Err(segment.damaged(start + bad, Damage::BadRecord { batch: number }));
            }
            self.next_batch = Some(number + 1);
            self.at = batch_end;
        }
        self.verify_end(segment, end).map(|()| false)
    }

    /// A batch with a damaged header looks like the end of its segment. Only the number of the next
    /// segment's first batch, or the writer's position, tells them apart.
    fn verify_end(&self, segment: &Segment, end: usize) -> Result<(), WalError> {
        if self.at == SEGMENT_HEADER_BYTES {
            let damage = Damage::MissingFirstBatch { sequence: segment.sequence };
            return Err(segment.damaged(self.at, damage));
        }
        let is_complete = match self.segments.iter().nth_back(1) {
            None => self.at == end,
            Some(next) => {
                let bytes = self.read(next, SEGMENT_HEADER_BYTES, BATCH_HEADER_BYTES)?;
                // If that header is damaged too, this segment is recycled before the next one.
                let first = BatchHeader::decode(next.seed, next.sequence, &bytes);
                first.is_none_or(|first| Some(first.number) == self.next_batch)
            }
        };
        if is_complete {
            return Ok(());
        }
        Err(segment.damaged(self.at, Damage::BadRecord { batch: self.next_batch.unwrap_or(0) }))
    }

    fn verify_header(&self, segment: &Segment) -> Result<(), WalError> {
        let Segment { file, path, sequence, .. } = segment;
        evict_all(&**file).map_err(WalError::io("stat", path))?;
        let segment_bytes = self.wal.shared().layout.segment_bytes;
        let found = file.size().map_err(WalError::io("stat", path))?;
        if found != u64::from(segment_bytes) {
            let expected = segment_bytes.into();
            return Err(segment.damaged(0, Damage::Length { expected, found }));
        }
        let header = self.read(segment, 0, SEGMENT_HEADER_BYTES)?;
        // A recycled file has a new header, which `report` does not take for damage.
        segment::check_header(&header, path, self.wal.directory().owner, *sequence, segment_bytes)
    }

    /// A start also reads the header of the segment that has been prepared for the writer.
    fn verify_next_header(&self) -> Result<(), WalError> {
        let Directory { disk, path, owner } = self.wal.directory();
        let sequence = self.last + 1;
        let path = segment::segment_path(path, sequence);
        let file = match disk.open(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            opened => opened.map_err(WalError::io("open", &path))?,
        };
        match self.verify_header(&Segment::new(*owner, sequence, path, file)) {
            Err(error @ WalError::Damaged { .. }) => {
                self.wal.shared().report(sequence, &error);
                Ok(())
            }
            verified => verified,
        }
    }

    /// The log has the content of `FORMAT` in memory.
    fn repair_format(&self) -> Result<(), WalError> {
        let Directory { disk, path, owner } = self.wal.directory();
        let file = format::path(path);
        disk.open(&file).and_then(|it| evict_all(&*it)).map_err(WalError::io("open", &file))?;
        match format::read(&**disk, path, *owner) {
            Err(error @ WalError::Damaged { .. }) => {
                let shared = self.wal.shared();
                shared.damage.report(&error);
                format::write(&**disk, path, *owner, shared.layout)?;
                shared.clear_damage();
                Ok(())
            }
            read => read.map(drop),
        }
    }

    fn read(&self, segment: &Segment, at: usize, length: usize) -> Result<Vec<u8>, WalError> {
        let mut bytes = vec![0; length];
        segment.read(&*self.wal.directory().disk, &mut bytes, at)?;
        Ok(bytes)
    }
}
