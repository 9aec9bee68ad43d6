//! Reads all logs and snapshot stores of some data directories.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use prost::Message as _;
use proto::pb::GroupRange;

use super::entries::Entries;
use super::inventory::Snapshot;
use super::{ById, Records};
use crate::disk::copy::{copy_path, named};
use crate::error::OpenError;
use crate::log::store::slot;
use crate::log::{codec, range, slots};
use crate::node::retained;
use crate::snapshot::{SnapshotError, salvage};
use crate::wal::Op;
use crate::wal::scan::{self, Found, LogFiles};

/// What a [`Part`] holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PartKind {
    /// A write-ahead log.
    Log,
    /// A snapshot store.
    Snapshots,
}

/// A log or a snapshot store.
#[derive(Clone, Debug)]
pub struct Part {
    /// Where it is.
    pub path: PathBuf,
    /// What it holds.
    pub kind: PartKind,
    /// Whether a node uses it, as opposed to a quarantined or retained part.
    pub is_current: bool,
    /// The number of verified entries, or of usable generations.
    pub verified: u64,
    /// A description of each damaged place.
    pub damage: Vec<String>,
}

#[derive(Default)]
pub(super) struct Sources {
    pub(super) entries: ById<Entries>,
    pub(super) snapshots: ById<Vec<Snapshot>>,
    /// The highest term that any replica of a group has voted in.
    pub(super) terms: ById<u64>,
    /// The largest segment size, in which every entry fits.
    pub(super) segment_bytes: Option<u32>,
    ranges: ById<GroupRange>,
    locks: Vec<File>,
}

impl Sources {
    pub(super) fn read(
        dirs: &[PathBuf],
        shards: u32,
        scratch: &Path,
        records: Records,
    ) -> Result<(Self, Vec<Part>), OpenError> {
        let mut sources = Self::default();
        let mut parts = Vec::new();
        for dir in dirs {
            sources.locks.extend(scan::lock(&dir.join("wal"))?);
            let retained = retained::directories(dir).map_err(unusable(dir))?;
            for place in retained.iter().chain([dir]) {
                let wal = place.join("wal");
                let is_current = place == dir;
                let logs = if wal.exists() { scan::logs(&wal) } else { Ok(Vec::new()) };
                for log in logs.map_err(unusable(&wal))? {
                    let part = sources.read_log(&log);
                    parts.push(Part { is_current: is_current && part.is_current, ..part });
                }
                for store in stores(place).map_err(unusable(place))? {
                    let copy = scratch.join(parts.len().to_string());
                    copy_path(&store, &copy).map_err(unusable(&copy))?;
                    let is_current = is_current && store.ends_with("snapshots");
                    let kind = PartKind::Snapshots;
                    let damage = Vec::new();
                    let mut part = Part { path: store, kind, is_current, verified: 0, damage };
                    sources.read_store(&copy, shards, records, &mut part)?;
                    parts.push(part);
                }
            }
        }
        Ok((sources, parts))
    }

    fn read_log(&mut self, log: &LogFiles) -> Part {
        let sizes =
            log.paths().filter_map(|path| u32::try_from(fs::metadata(path).ok()?.len()).ok());
        self.segment_bytes = self.segment_bytes.max(sizes.filter(|it| it % (1 << 20) == 0).max());
        let mut verified = 0;
        let mut undecodable = Vec::new();
        let mut damage = log.scan(|found| match found {
            Found::Op(group, op) => {
                if let Err(why) = check(&op) {
                    undecodable.push(format!("shard {group}: {why}"));
                    return;
                }
                verified += u64::from(matches!(op, Op::Entry { .. }));
                self.note_metadata(group, &op);
                self.entries.entry(group).or_default().add(&op);
            }
            Found::Removal(group) => self.entries.entry(group).or_default().interrupt(),
            Found::Gap => self.entries.values_mut().for_each(Entries::interrupt),
        });
        self.entries.values_mut().for_each(Entries::interrupt);
        damage.append(&mut undecodable);
        let path = log.path.clone();
        let is_current = !log.is_quarantined;
        Part { path, kind: PartKind::Log, is_current, verified, damage }
    }

    fn note_metadata(&mut self, group: u32, op: &Op) {
        match op {
            Op::Meta { slot: slot::VOTE, data } => {
                let term = self.terms.entry(group).or_default();
                *term = codec::decode_vote(data).map_or(0, |vote| vote.leader_id.term).max(*term);
            }
            Op::Meta { slot: slot::RANGE, data } => {
                // A range only shrinks.
                let is_newer = |it: &GroupRange| {
                    self.ranges.get(&group).is_none_or(|known| it.end < known.end)
                };
                let range = GroupRange::decode(&data[..]).ok();
                if let Some(range) = range.filter(|it| !it.provisional && is_newer(it)) {
                    self.ranges.insert(group, range);
                }
            }
            _ => {}
        }
    }

    /// An error of the host says nothing about the store, and must not be reported as damage.
    fn read_store(
        &mut self,
        copy: &Path,
        shards: u32,
        records: Records,
        part: &mut Part,
    ) -> Result<(), SnapshotError> {
        let describe = |error: SnapshotError| match error {
            _ if error.is_os_error() || error.is_unsupported_format() => Err(error),
            SnapshotError::Store { source, .. } => Ok(source.to_string()),
            _ => Ok("sled cannot read it".to_owned()),
        };
        let store = match salvage::open(copy) {
            Ok(store) => store,
            Err(error) => return describe(error).map(|why| part.damage.push(why)),
        };
        for shard in 0..shards {
            let generations = salvage::generations(&store, shard).or_else(|error| {
                part.damage.push(format!("shard {shard}: {}", describe(error)?));
                Ok::<_, SnapshotError>(Vec::new())
            });
            for (number, content) in generations? {
                let damage = match &content {
                    Ok(content) => content
                        .damaged
                        .iter()
                        .map(|key| format!("record {:?} is damaged", String::from_utf8_lossy(key)))
                        .collect(),
                    Err(why) => vec![why.clone()],
                };
                let place = |why| format!("shard {shard}, generation {number}: {why}");
                part.damage.extend(damage.iter().map(place));
                let Ok(content) = content else { continue };
                if let Some(snapshot) = Snapshot::of(content, records)? {
                    part.verified += u64::from(snapshot.has_essential_records);
                    self.snapshots.entry(shard).or_default().push(snapshot);
                }
            }
        }
        Ok(())
    }

    pub(super) fn range(&self, first: u32) -> GroupRange {
        range::or_single(first, self.ranges.get(&first).cloned())
    }

    pub(super) fn highest_index(&self, range: &GroupRange) -> Option<u64> {
        let snapshots = self.snapshots.range(range.first..range.end).flat_map(|(_, all)| all);
        let logged = self.entries.get(&range.first).and_then(Entries::highest_index);
        snapshots.map(|snapshot| snapshot.last.index).max().max(logged)
    }
}

/// Names a record that has passed its checksum and cannot be decoded.
fn check(op: &Op) -> Result<(), String> {
    match op {
        Op::Meta { slot, data } => slots::check(*slot, data),
        Op::Entry { index, data } => match codec::decode_entry(*index, data) {
            Ok(_) => Ok(()),
            Err(error) => Err(format!("entry {index}: {error}")),
        },
        Op::TruncateFrom { .. } | Op::PurgeTo { .. } => Ok(()),
    }
}

/// The current and the quarantined snapshot stores in `dir`.
fn stores(dir: &Path) -> std::io::Result<Vec<PathBuf>> {
    let mut found = named(dir, "snapshots")?;
    found.retain(|path| path.is_dir());
    Ok(found)
}

fn unusable(path: &Path) -> impl FnOnce(std::io::Error) -> OpenError {
    move |source| OpenError::Directory { path: path.to_owned(), source }
}
