//! Reads every batch that passes its checksums from a log that may be damaged. Changes nothing.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use super::batch::{BatchHeader, BatchKind};
use super::error::WalError;
use super::limits::{BATCH_HEADER_BYTES, Options, SEGMENT_HEADER_BYTES};
use super::op::{GroupId, Op};
use super::record::{Kind, Record};
use super::segment::{self, check_header, numbered};
use super::{format, quarantine};
use crate::disk::{Disk, RealDisk, SECTOR_BYTES};

/// The segments of one log.
#[derive(Debug)]
pub(crate) struct LogFiles {
    /// The directory, with the name prefix of quarantined files.
    pub(crate) path: PathBuf,
    pub(crate) is_quarantined: bool,
    segments: BTreeMap<u64, PathBuf>,
}

/// What a scan finds, in the order of the log.
pub(crate) enum Found {
    Op(GroupId, Op),
    Removal(GroupId),
    /// Some batches are missing here.
    Gap,
}

/// The quarantined logs in `dir`, and then the current one.
pub(crate) fn logs(dir: &Path) -> io::Result<Vec<LogFiles>> {
    let mut by_prefix = BTreeMap::<String, BTreeMap<u64, PathBuf>>::new();
    for name in RealDisk::new().list(dir)? {
        if let Some((prefix, rest)) = name.find("seg-").map(|at| name.split_at(at))
            && (prefix.is_empty() || prefix.starts_with(quarantine::PREFIX))
            && let Some(sequence) = numbered(rest, "seg-")
        {
            by_prefix.entry(prefix.to_owned()).or_default().insert(sequence, dir.join(&name));
        }
    }
    let files = |(prefix, segments): (String, _)| LogFiles {
        path: if prefix.is_empty() { dir.to_owned() } else { dir.join(format!("{prefix}*")) },
        is_quarantined: !prefix.is_empty(),
        segments,
    };
    let mut logs = Vec::from_iter(by_prefix.into_iter().map(files));
    logs.sort_by_key(|log| !log.is_quarantined);
    Ok(logs)
}

/// Fails if a node has the log in `dir` open. Otherwise the result keeps nodes from opening it.
pub(crate) fn lock(dir: &Path) -> Result<Option<fs::File>, WalError> {
    let path = dir.join("LOCK");
    let file = match fs::File::open(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        opened => opened.map_err(WalError::io("open", &path))?,
    };
    match file.try_lock() {
        Ok(()) => Ok(Some(file)),
        Err(fs::TryLockError::WouldBlock) => Err(WalError::Locked { dir: dir.to_owned() }),
        Err(fs::TryLockError::Error(error)) => Err(WalError::io("lock", &path)(error)),
    }
}

impl LogFiles {
    pub(crate) fn paths(&self) -> impl Iterator<Item = &PathBuf> {
        self.segments.values()
    }

    /// Passes the content to `take`, and returns a description of each damaged place.
    pub(crate) fn scan(&self, mut take: impl FnMut(Found)) -> Vec<String> {
        // Nodes record their id in the data directory, not in the log.
        let owner = Options::default().owner;
        let mut damage = Vec::new();
        let mut next_batch = None;
        let described = fs::read(format::path(&self.path));
        if !self.is_quarantined && described.is_ok_and(|bytes| format::parse(&bytes).is_none()) {
            damage.push("FORMAT is damaged".to_owned());
        }
        for (&sequence, path) in &self.segments {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            let bytes = fs::read(path).unwrap_or_else(|error| {
                damage.push(format!("{name} cannot be read: {error}"));
                Vec::new()
            });
            let length = u32::try_from(bytes.len()).unwrap_or(u32::MAX);
            if bytes.len() < SEGMENT_HEADER_BYTES
                || check_header(&bytes, path, owner, sequence, length).is_err()
            {
                damage.push(format!("{name} has a damaged header or a wrong length"));
            }
            for (header, records) in batches(&bytes, segment::seed(owner, sequence), sequence) {
                if let Some(first) = next_batch.filter(|&next| next != header.number) {
                    let count = header.number.abs_diff(first);
                    let offset = header.offset;
                    let what = if count == 1 { "batch is" } else { "batches are" };
                    damage.push(format!("{count} {what} lost before offset {offset} of {name}"));
                    take(Found::Gap);
                }
                next_batch = Some(header.number + u64::from(header.kind != BatchKind::Mark));
                records.into_iter().for_each(&mut take);
            }
        }
        damage
    }
}

/// The valid batches and marks of a segment.
pub(super) fn batches(
    bytes: &[u8],
    seed: u32,
    sequence: u64,
) -> impl Iterator<Item = (BatchHeader, Vec<Found>)> {
    let mut at = SEGMENT_HEADER_BYTES;
    std::iter::from_fn(move || {
        while let Some(rest) = bytes.get(at..).filter(|rest| rest.len() >= BATCH_HEADER_BYTES) {
            let header = BatchHeader::decode(seed, sequence, rest);
            let header = header.filter(|header| header.offset as usize == at);
            at += SECTOR_BYTES;
            if let Some(header) = header
                && let Some(found) = records(&header, bytes, seed)
            {
                at = at.max(header.end());
                return Some((header, found));
            }
        }
        None
    })
}

fn records(header: &BatchHeader, segment: &[u8], seed: u32) -> Option<Vec<Found>> {
    let mut found = Vec::new();
    if header.kind == BatchKind::Mark {
        return Some(found);
    }
    let mut body = header.body(seed, segment).ok()?;
    for _ in 0..header.records {
        let record = Record::decode(seed, body)?;
        body = body.get(record.disk_bytes()..)?;
        found.extend(match record.kind {
            Kind::Remove => Some(Found::Removal(record.group)),
            _ => record.op().map(|op| Found::Op(record.group, op)),
        });
    }
    Some(found)
}
