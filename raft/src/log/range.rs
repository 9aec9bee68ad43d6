//! The stored record of which shards share a group's log.
//!
//! A range only shrinks, and only after the split has been committed. A group of one shard that was
//! never part of a split has no record, as in earlier releases.

use std::ops::Range;

use prost::Message as _;
use proto::pb::{GroupRange, LogId};

use super::slots::CHECKED;
use super::store::slot;
use crate::log::marker::RecoveryMarker;
use crate::wal::{GroupId, Op, Wal};

/// A confirmed range without splits.
pub(crate) fn of(shards: Range<u32>) -> GroupRange {
    GroupRange { first: shards.start, end: shards.end, ..GroupRange::default() }
}

/// The range that a peer has sent.
pub(crate) fn or_single(group: GroupId, sent: Option<GroupRange>) -> GroupRange {
    sent.unwrap_or_else(|| of(group..group + 1))
}

pub(crate) fn read(wal: &Wal, group: GroupId) -> GroupRange {
    let stored =
        wal.meta(group, slot::RANGE).map(|bytes| GroupRange::decode(bytes).expect(CHECKED));
    let is_assumed =
        stored.as_ref().map_or_else(|| wal.first_last(group).is_none(), |it| it.provisional);
    let provisional = is_assumed && !RecoveryMarker::of(wal, group).is_intact();
    GroupRange { provisional, ..or_single(group, stored) }
}

/// The write that stores `range`, unless it needs no record.
pub(crate) fn write(wal: &Wal, range: &GroupRange) -> Option<Op> {
    let is_implied =
        range.end == range.first + 1 && range.split_index == 0 && range.splits.is_empty();
    (!is_implied || wal.meta(range.first, slot::RANGE).is_some())
        .then(|| Op::Meta { slot: slot::RANGE, data: range.encode_to_vec().into() })
}

/// Divides all shards into their local groups. A record inside a confirmed range was left by an
/// interrupted split, and does not count.
pub(crate) fn all(wal: &Wal, shards: u32) -> Vec<GroupRange> {
    let mut ranges = Vec::new();
    let mut first = 0;
    while first < shards {
        let mut range = read(wal, first);
        range.end = range.end.clamp(first + 1, shards);
        if range.provisional {
            let confirmed = (first..range.end).find(|&shard| !read(wal, shard).provisional);
            range.end = confirmed.unwrap_or(range.end).max(first + 1);
        }
        first = range.end;
        ranges.push(range);
    }
    ranges
}

/// The last index up to which the group's log is that of `shard`; `None` if it never was.
pub(crate) fn last_index_for(range: &GroupRange, shard: u32) -> Option<u64> {
    if (range.first..range.end).contains(&shard) {
        return Some(u64::MAX);
    }
    split_of(range, shard).map(|entry| entry.index)
}

/// The entry with which `shard` left the group.
pub(crate) fn split_of(range: &GroupRange, shard: u32) -> Option<LogId> {
    range.splits.iter().find(|split| (split.first..split.end).contains(&shard))?.entry
}
