//! Immutable parts of a record, shared between its versions.
//!
//! A trip's idempotency history grows at one end and expires at the other. As separate records, its
//! pages would dominate sled's work: an insert, a tombstone and two deletions each. Instead a
//! record lists the heap locations of its parts. A new version inherits the parts it still needs,
//! and dropping one affects only the heap.

use super::heap::Location;

/// The location and checksum of a part.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(super) struct Part {
    /// The number assigned by the writer.
    #[prost(uint64, tag = "1")]
    pub(super) number: u64,
    #[prost(uint64, tag = "2")]
    file: u64,
    #[prost(uint64, tag = "3")]
    at: u64,
    #[prost(uint32, tag = "4")]
    bytes: u32,
    /// CRC-32 of the content, itself covered by the record's checksum.
    #[prost(fixed32, tag = "5")]
    checksum: u32,
}

/// The parts of a record, in the order of their numbers.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct PartList {
    #[prost(message, repeated, tag = "1")]
    pub(super) parts: Vec<Part>,
}

impl Part {
    /// Describes `content` stored at `place`.
    pub(super) fn new(number: u64, place: Location, content: &[u8]) -> Self {
        let Location { file, at, bytes } = place;
        Self { number, file, at, bytes, checksum: crc32fast::hash(content) }
    }

    pub(super) fn place(&self) -> Location {
        Location { file: self.file, at: self.at, bytes: self.bytes }
    }

    /// Whether `parts`, which is sorted by number, contains this part.
    pub(super) fn is_among(&self, parts: &[Self]) -> bool {
        let at = parts.binary_search_by_key(&self.number, |part| part.number);
        at.is_ok_and(|at| parts[at] == *self)
    }

    /// Whether `content` matches the checksum.
    pub(super) fn is(&self, content: &[u8]) -> bool {
        crc32fast::hash(content) == self.checksum
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::ops::Range;

    use futures::executor::block_on;

    use super::super::{
        Item, MAX_PARTS, Manifest, MemSnapshots, ShardSnapshots, SnapshotError, tests,
    };
    use crate::disk::MemDisk;

    /// Bytes of a part.
    const PART_BYTES: usize = 50_000;

    fn content(trip: &str, number: u64) -> Vec<u8> {
        format!("{trip} {number} ").into_bytes().repeat(PART_BYTES / 8)
    }

    /// Writes records that keep parts and have a new one each.
    fn write(shard: &ShardSnapshots, trips: &[(&str, Range<u64>)]) {
        let mut writer = block_on(shard.begin()).unwrap();
        for (trip, parts) in trips {
            let last = parts.end - 1;
            writer.put_parts(&[(last, content(trip, last))]).unwrap();
            let value = format!("{parts:?}");
            writer.put_and_keep(trip.as_bytes(), value.as_bytes(), parts.start..last).unwrap();
        }
        writer.commit_blocking(Manifest::default()).unwrap();
    }

    /// Verifies and returns the records of the newest snapshot.
    fn check(shard: &ShardSnapshots) -> BTreeMap<String, String> {
        let mut found = BTreeMap::new();
        let mut parts = BTreeMap::new();
        for item in shard.current().unwrap().records() {
            match item.unwrap() {
                Item::Part(number, content) => drop(parts.insert(number, content)),
                Item::Record(key, value) => {
                    let [trip, value] = [&key, &value].map(|text| String::from_utf8_lossy(text));
                    let (first, end) = value.split_once("..").unwrap();
                    let numbers = first.parse().unwrap()..end.parse().unwrap();
                    let expected = numbers.map(|number| (number, content(&trip, number))).collect();
                    assert!(parts == expected, "{trip}: {:?} for {value}", parts.keys());
                    let alone = shard.get(&key).unwrap().unwrap();
                    assert!(alone == (value.as_bytes().to_vec(), std::mem::take(&mut parts)));
                    found.insert(trip.into_owned(), value.into_owned());
                }
            }
        }
        found
    }

    /// Mixes long and short histories, rarely written trips, aborted snapshots and restarts.
    #[test]
    fn parts_are_written_once_and_leave_with_the_last_version_that_has_them() {
        let trees = MemSnapshots::new();
        let disk = MemDisk::new();
        let open = || tests::store(&trees, &disk).shard(1, |_| true).unwrap();
        let mut shard = open();
        let mut most = 0;
        for n in 1..1_200_u64 {
            let seldom = n / 50;
            let mut trips =
                vec![("long", n.saturating_sub(300)..n), ("short", n.saturating_sub(3)..n)];
            if n % 50 == 0 {
                trips.push(("seldom", 0..seldom));
            }
            write(&shard, &trips);
            if n % 97 == 0 {
                assert_eq!(check(&shard)["long"], format!("{:?}", trips[0].1));
                let mut given_up = block_on(shard.begin()).unwrap();
                given_up.put_parts(&[(n, b"half"), (n + 1, b"more")]).unwrap();
                given_up.put_and_keep(b"long", b"half", n - 1..n).unwrap();
                given_up.put_parts(&[(1, b"alone")]).unwrap();
            }
            if n % 211 == 0 {
                let needed = shard.records.long().needed();
                shard = open();
                assert_eq!(shard.records.long().needed(), needed, "after {n} snapshots");
            }
            most = most.max(disk.used());
        }
        assert_eq!(check(&shard).len(), 3);
        let needed = 330 * PART_BYTES as u64;
        let written = 2_400 * PART_BYTES as u64;
        let room = 3 * needed + (24 << 20);
        assert!(most < room && room < written, "{most} bytes for {needed}, {written} were written");
    }

    #[test]
    fn a_part_that_is_not_there_cannot_be_kept() {
        let shard = tests::store(&MemSnapshots::new(), &MemDisk::new()).shard(1, |_| true).unwrap();
        write(&shard, &[("trip", 4..5)]);
        write(&shard, &[("trip", 4..6)]);
        for (trip, numbers) in [("trip", 3..5), ("trip", 5..7), ("other", 4..5)] {
            let mut writer = block_on(shard.begin()).unwrap();
            let kept = writer.put_and_keep(trip.as_bytes(), b"", numbers.clone());
            let Err(SnapshotError::Damaged { key, .. }) = kept else {
                panic!("{numbers:?}: {kept:?}")
            };
            assert_eq!(key, trip, "{numbers:?}");
        }
        assert_eq!(check(&shard).len(), 1);
    }

    #[test]
    fn parts_that_no_record_can_have_are_refused() {
        let shard = tests::store(&MemSnapshots::new(), &MemDisk::new()).shard(1, |_| true).unwrap();
        write(&shard, &[("trip", 0..1)]);
        let needed = shard.records.long().needed();
        let begin = || block_on(shard.begin()).unwrap();

        let mut writer = begin();
        let most = MAX_PARTS as u64;
        (0..most).for_each(|number| writer.put_parts(&[(number, "part")]).unwrap());
        let refused = writer.put_parts(&[(most, "part")]).unwrap_err();
        assert!(matches!(refused, SnapshotError::TooManyParts), "{refused}");
        writer.put(b"other", b"").unwrap();
        writer.put_parts(&[(1, "part"), (5, "part")]).unwrap();
        for numbers in [[5, 6], [4, 6], [7, 7], [8, 7]] {
            let refused = writer.put_parts(&numbers.map(|number| (number, "part"))).unwrap_err();
            assert!(matches!(refused, SnapshotError::PartsOutOfOrder), "{numbers:?}: {refused}");
        }
        let refused = writer.commit_blocking(Manifest::default()).unwrap_err();
        assert!(matches!(refused, SnapshotError::PartsWithoutRecord), "{refused}");

        drop(begin());
        assert_eq!(shard.records.long().needed(), needed, "nothing is left of it");
        assert_eq!(check(&shard).len(), 1);
    }
}
