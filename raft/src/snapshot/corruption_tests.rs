//! Corrupts a two-generation store by flipping bits, truncating values and files, and removing
//! items.
//!
//! The store must return one of the two generations intact or report the loss.

use std::path::Path;

use futures::executor::block_on;
use proto::pb;
use testkit::sample;

use super::tree::{Db, Map};
use super::*;
use crate::disk::{Disk as _, MemDisk};

const GROUP: u32 = 1;

/// The heap file with the long value.
const FILE: &str = "/snapshots/long/1/1";

/// Tree name, key and value; or file path, empty key and contents.
type Stored = (String, Vec<u8>, Vec<u8>);

/// The contents of a generation.
type Records = Vec<Item>;

/// The outcome of opening a damaged store.
#[derive(Debug, PartialEq, Eq)]
enum ScanResult {
    Newest,
    Before,
    /// The replica is rebuilt from its peers.
    Lost,
}

struct Sample {
    items: Vec<Stored>,
    newest: Records,
    before: Records,
}

impl Sample {
    fn new() -> Self {
        let trees = MemSnapshots::new();
        let disk = MemDisk::new();
        let shard = shard_of(&trees, &disk);
        write(&shard, 10, &["a", "b", "ab", "long", "parts"], &[]);
        let before = records(&shard.current().unwrap());
        write(&shard, 20, &["a", "new", "parts"], &["b"]);
        let newest = records(&shard.current().unwrap());
        let records = format!("blocks-{GROUP}");
        let names = [records, "manifests".to_owned()];
        let pairs = names.iter().flat_map(|name| {
            let pairs = map(&trees, name).scan_prefix([]).map(Result::unwrap);
            pairs.map(|(key, value)| (name.clone(), key.to_vec(), value.to_vec()))
        });
        let file = (FILE.to_owned(), Vec::new(), disk.contents(Path::new(FILE)).unwrap());
        Self { items: pairs.chain([file]).collect(), newest, before }
    }

    /// Opens a store with item `at` replaced or removed.
    fn check(&self, at: usize, item: Option<Stored>, what: &str) -> ScanResult {
        let trees = MemSnapshots::new();
        let disk = MemDisk::new();
        let others = self.items.iter().enumerate().filter(|(n, _)| *n != at).map(|(_, item)| item);
        for (name, key, value) in others.chain(&item) {
            if name == FILE {
                disk.create_dir_all(Path::new(FILE).parent().unwrap()).unwrap();
                disk.create(Path::new(FILE)).unwrap().write_at(value, 0).unwrap();
            } else {
                map(&trees, name).insert(key, value.clone()).unwrap();
            }
        }
        let shard = shard_of(&trees, &disk);
        let Some(view) = shard.current() else {
            assert!(shard.lost(), "{what}: nothing is there, and nothing is told");
            return ScanResult::Lost;
        };
        let found = records(&view);
        let (index, expected, outcome) = match view.generation() {
            2 => (20, &self.newest, ScanResult::Newest),
            1 => (10, &self.before, ScanResult::Before),
            other => panic!("{what}: generation {other}"),
        };
        assert_eq!(found, *expected, "{what}");
        assert_eq!(view.manifest(), &manifest(index), "{what}");
        goes_on(&shard, &found);
        outcome
    }
}

/// Checks that another generation can be written and read.
fn goes_on(shard: &ShardSnapshots, found: &Records) {
    write(shard, 30, &["zz"], &[]);
    let again = shard.store.shard(GROUP, |_| true).unwrap();
    let view = again.current().unwrap();
    assert_eq!(view.manifest().last.unwrap().index, 30);
    let mut records = records(&view);
    records.retain(|item| !matches!(item, Item::Record(key, _) if key == b"zz"));
    assert_eq!(records, *found);
}

fn map(trees: &MemSnapshots, name: &str) -> Map {
    Db::Memory(trees.clone()).open_map(name).unwrap()
}

fn shard_of(trees: &MemSnapshots, disk: &MemDisk) -> ShardSnapshots {
    tests::store(trees, disk).shard(GROUP, |_| true).unwrap()
}

fn manifest(index: u64) -> Manifest {
    let at = |index| Some(pb::LogId { term: 1, node_id: 1, index });
    Manifest { last: at(index), membership_at: at(1), membership: b"voters".to_vec().into() }
}

fn write(shard: &ShardSnapshots, index: u64, puts: &[&str], removes: &[&str]) {
    let mut writer = block_on(shard.begin()).unwrap();
    for key in puts {
        let mut value = format!("{key} as of {index}").into_bytes();
        if *key == "long" {
            value.resize(record::SHORT_BYTES + 20, b'+');
        }
        let mut kept = 0..0;
        if *key == "parts" {
            // The second generation keeps the first one's part.
            let number = index / 10;
            writer.put_parts(&[(number, [b'p'; 10])]).unwrap();
            kept = 1..number;
        }
        writer.put_and_keep(key.as_bytes(), &value, kept).unwrap();
    }
    for key in removes {
        writer.remove(key.as_bytes()).unwrap();
    }
    writer.commit_blocking(manifest(index)).unwrap();
}

fn records(view: &SnapshotView) -> Records {
    view.records().map(Result::unwrap).collect()
}

/// Whether the newest generation depends on this byte, in its own or an inherited record.
fn is_needed((name, key, value): &Stored, byte: usize) -> bool {
    let generation_of = |key| record::split_version_key(key).unwrap();
    if name == "manifests" {
        return generation_of(key).1 == 2;
    }
    let Some(at) = byte.checked_sub(key.len()).filter(|_| name != FILE) else { return true };
    let mut end = 0;
    let has_the_byte = |(key, value): &(&[u8], &[u8])| {
        end += size_of::<[u16; 2]>() + key.len() + value.len();
        at < end
    };
    let (key, generation) = generation_of(blocks::pairs(value).find(has_the_byte).unwrap().0);
    generation == 2 || [b"ab".as_slice(), b"long"].contains(&key)
}

#[test]
fn every_bit_flipped_leaves_a_generation_as_it_was_written_or_none() {
    let sample = Sample::new();
    let mut counted = [0; 3];
    for (at, (name, key, value)) in sample.items.iter().enumerate() {
        for bit in sample::cases((key.len() + value.len()) * 8) {
            let mut key = key.clone();
            let mut value = value.clone();
            match bit.checked_sub(key.len() * 8) {
                None => key[bit / 8] ^= 1 << (bit % 8),
                Some(bit) => value[bit / 8] ^= 1 << (bit % 8),
            }
            let what = format!("{name}, item {at}, bit {bit}");
            let found = sample.check(at, Some((name.clone(), key, value)), &what);
            let unnoticed = found == ScanResult::Newest;
            assert!(!unnoticed || !is_needed(&sample.items[at], bit / 8), "{what}: used unnoticed");
            counted[found as usize] += sample::stride();
        }
    }
    let [_, before, lost] = counted;
    assert!(before > 500 && lost > 500, "{counted:?}");
}

#[test]
fn every_cut_and_every_missing_item_leaves_a_generation_as_it_was_written_or_none() {
    let sample = Sample::new();
    for (at, (name, key, value)) in sample.items.iter().enumerate() {
        sample.check(at, None, &format!("{name}, item {at} is missing"));
        for length in sample::cases(value.len()) {
            let item = (name.clone(), key.clone(), value[..length].to_vec());
            sample.check(at, Some(item), &format!("{name}, item {at}, cut at {length}"));
        }
    }
}
