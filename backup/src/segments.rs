//! The segments of a log archive, and the gaps between them.
//!
//! Each `log/shard-N/FIRST-LAST-TIME` is a `BackupChunk` with the entries from index FIRST to LAST,
//! of which the newest has the log time TIME. Segments overlap if two archivers ran at once, which
//! is harmless because committed entries never change.

use proto::pb;
use serde::Serialize;

use crate::Error;
use crate::manifest::ShardManifest;
use crate::store::{File, Store};

/// Consecutive entries of one shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct Segment {
    pub first: u64,
    pub last: u64,
    /// 0 if no entry has a payload.
    pub time_ms: u64,
}

impl Segment {
    pub fn of(entries: &[pb::BackupEntry]) -> Option<Self> {
        let time_ms = entries.iter().map(|entry| entry.time_ms).max()?;
        Some(Self { first: entries.first()?.index, last: entries.last()?.index, time_ms })
    }

    pub fn name(self, shard: u32) -> String {
        format!("log/shard-{shard}/{:020}-{:020}-{}", self.first, self.last, self.time_ms)
    }

    /// The segments of a shard by their first index, with their objects.
    pub(crate) async fn files(store: &Store, shard: u32) -> Result<Vec<(Self, File)>, Error> {
        let prefix = format!("log/shard-{shard}/");
        let parse = |file: File| Some((Self::parse(file.name.strip_prefix(&prefix)?)?, file));
        let mut files = Vec::from_iter(store.list(&prefix).await?.into_iter().filter_map(parse));
        files.sort_unstable_by_key(|(segment, _)| *segment);
        Ok(files)
    }

    fn parse(file_name: &str) -> Option<Self> {
        let mut numbers = file_name.splitn(3, '-').map(|number| number.parse().ok());
        Some(Self { first: numbers.next()??, last: numbers.next()??, time_ms: numbers.next()?? })
    }
}

/// Entries that an archive lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Gap {
    pub shard: u32,
    pub first_index: u64,
    pub last_index: u64,
}

impl Gap {
    /// The gap between the entries at `before` and `after`, if there is one.
    pub fn between(shard: u32, before: u64, after: u64) -> Option<Self> {
        let first_index = before.saturating_add(1);
        (after > first_index).then(|| Self { shard, first_index, last_index: after - 1 })
    }

    /// The gap after the entry at `last`, if the archive should reach `end`.
    pub(crate) fn at_end(shard: u32, last: u64, end: u64) -> Option<Self> {
        Self::between(shard, last, end.saturating_add(1))
    }

    /// The last gap between the first of the sorted `segments` and the index `end`.
    pub fn last(shard: u32, segments: &[Segment], end: u64) -> Option<Self> {
        let mut last = segments.first()?.last;
        let mut gap = None;
        for segment in segments {
            gap = Self::between(shard, last, segment.first).or(gap);
            last = last.max(segment.last);
        }
        Self::at_end(shard, last, end).or(gap)
    }

    pub fn text(self) -> String {
        let Self { shard, first_index, last_index } = self;
        format!("the archive lacks entries {first_index} to {last_index} of shard {shard}")
    }
}

/// The segments that continue the copy of one shard.
#[derive(Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Continuation {
    pub segments: Vec<Segment>,
    /// The newest log time in them and in the copy.
    pub time_ms: u64,
    /// What separates them from later segments, or from the recorded end.
    pub gap: Option<Gap>,
}

impl Continuation {
    /// `all` must be sorted, and should reach the index `end`.
    pub(crate) fn of(copy: &ShardManifest, all: Vec<Segment>, end: u64) -> Self {
        let mut found = Self { segments: Vec::new(), time_ms: copy.last_time_ms, gap: None };
        let mut last = copy.last_index;
        // The segment that ends with the copy's last entry is kept, so that they can be compared.
        for segment in all.into_iter().filter(|segment| segment.last >= copy.last_index) {
            found.gap = Gap::between(copy.shard, last, segment.first);
            if found.gap.is_some() {
                break;
            }
            last = last.max(segment.last);
            found.time_ms = found.time_ms.max(segment.time_ms);
            found.segments.push(segment);
        }
        found.gap = found.gap.or(Gap::at_end(copy.shard, last, end));
        found
    }
}

/// The latest time up to which all shards are complete. Only a later entry proves that.
pub fn reach_ms(times_ms: impl Iterator<Item = u64>) -> u64 {
    times_ms.min().unwrap_or(0).saturating_sub(1)
}

/// The segments of a shard by their first index, and their size.
pub(crate) async fn list(store: &Store, shard: u32) -> Result<(Vec<Segment>, u64), Error> {
    let files = Segment::files(store, shard).await?;
    Ok((files.iter().map(|it| it.0).collect(), files.iter().map(|it| it.1.bytes).sum()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_continuation_skips_overlaps_and_ends_at_a_gap() {
        let segment = |first, last| Segment { first, last, time_ms: 100 * last };
        let copy = ShardManifest { last_index: 5, last_time_ms: 500, ..ShardManifest::default() };
        let all = [(1, 2), (4, 5), (6, 9), (7, 8), (10, 10), (13, 14)].map(|(a, b)| segment(a, b));
        let gap = Some(Gap { shard: 0, first_index: 11, last_index: 12 });
        let expected = Continuation { segments: all[1..5].to_vec(), time_ms: 1_000, gap };
        assert_eq!(Continuation::of(&copy, all.to_vec(), 14), expected);
        let late = Continuation::of(&copy, vec![segment(7, 8)], 8);
        assert_eq!((late.time_ms, late.gap.unwrap().first_index), (500, 6));
    }

    #[test]
    fn the_last_gap_is_between_segments_or_before_the_recorded_end() {
        let all = [(3, 4), (6, 9), (7, 7), (10, 10), (13, 14)];
        let all = all.map(|(first, last)| Segment { first, last, time_ms: 0 });
        let gap =
            |segments, end| Gap::last(0, segments, end).map(|it| it.first_index..=it.last_index);
        assert_eq!(gap(&all, 14), Some(11..=12));
        assert_eq!(gap(&all, 15), Some(15..=15));
        assert_eq!(gap(&all[1..4], 10), None);
    }

    #[test]
    fn only_segment_names_are_parsed() {
        let segment = Segment { first: 3, last: 4, time_ms: 5 };
        assert_eq!(Segment::parse(segment.name(1).rsplit('/').next().unwrap()), Some(segment));
        for name in ["", "1-2", "1-2-3-4", "1-2-3#1", ".DS_Store"] {
            assert_eq!(Segment::parse(name), None, "{name}");
        }
    }
}
