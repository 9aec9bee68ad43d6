use std::path::Path;
use std::sync::Arc;

use proto::pb;

use super::*;
use crate::disk::MemDisk;

/// Writes more than one sled segment.
pub(crate) fn write_large(shard: &ShardSnapshots) {
    let mut writer = begin(shard);
    for number in 0..3_000_u32 {
        writer.put(&number.to_be_bytes(), &[1; record::SHORT_BYTES]).unwrap();
    }
    writer.commit_blocking(manifest(10)).unwrap();
}

/// Corrupts a [large](write_large) store so that sled opens it but fails on a read.
pub(crate) fn damage_below_sleds_start(path: &Path) {
    // sled checkpoints on open and skips that data the next time.
    drop(SnapshotStore::open(path).unwrap());
    let file = path.join("db");
    let sound = std::fs::read(&file).unwrap();
    let flipped = |from: usize| {
        let mut bytes = sound.clone();
        bytes[from..from + PIECE_BYTES].iter_mut().step_by(1_000).for_each(|byte| *byte ^= 4);
        bytes
    };
    // Some regions hold only dead data.
    let pieces = (0..sound.len() - PIECE_BYTES).step_by(PIECE_BYTES);
    let damaged = pieces.map(flipped).find(|bytes| is_found_late(path, bytes));
    std::fs::write(file, damaged.expect("sled needs something that it does not read at once"))
        .unwrap();
}

const PIECE_BYTES: usize = 64 << 10;

/// Whether a copy of a store whose file has these bytes opens, and cannot be read.
fn is_found_late(path: &Path, db: &[u8]) -> bool {
    let copy = tempfile::tempdir().unwrap();
    for entry in std::fs::read_dir(path).unwrap().map(Result::unwrap) {
        if entry.file_type().unwrap().is_file() {
            std::fs::copy(entry.path(), copy.path().join(entry.file_name())).unwrap();
        }
    }
    std::fs::write(copy.path().join("db"), db).unwrap();
    let read = |store: &SnapshotStore| (0..2).try_for_each(|n| store.shard(n, |_| true).map(drop));
    let opens = SnapshotStore::attempt(copy.path(), |_| Ok(())).is_ok();
    let error = SnapshotStore::attempt(copy.path(), read).err();
    let corrupt = |error| {
        matches!(error, SnapshotError::Store { source: sled::Error::Corruption { .. }, .. })
    };
    opens && error.is_some_and(corrupt)
}

/// A store in memory.
pub(crate) fn store(trees: &MemSnapshots, disk: &MemDisk) -> SnapshotStore {
    SnapshotStore::in_memory(trees.clone(), Arc::new(disk.clone()), Path::new("/snapshots"))
}

fn begin(shard: &ShardSnapshots) -> SnapshotWriter {
    futures::executor::block_on(shard.begin()).unwrap()
}

fn manifest(index: u64) -> Manifest {
    let last = Some(pb::LogId { term: 1, node_id: 1, index });
    Manifest { last, membership_at: None, membership: Vec::new().into() }
}

pub(super) fn records(view: &SnapshotView) -> Vec<(String, String)> {
    let text = |bytes| String::from_utf8(bytes).unwrap();
    let records = view.records().map(|item| match item.unwrap() {
        Item::Record(key, value) => (text(key), text(value)),
        Item::Part(number, _) => panic!("part {number}"),
    });
    records.collect()
}

pub(super) fn pairs(expected: &[(&str, &str)]) -> Vec<(String, String)> {
    expected.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect()
}

pub(super) fn write(shard: &ShardSnapshots, index: u64, puts: &[(&str, &str)], removes: &[&str]) {
    let mut writer = begin(shard);
    for (key, value) in puts {
        writer.put(key.as_bytes(), value.as_bytes()).unwrap();
    }
    for key in removes {
        writer.remove(key.as_bytes()).unwrap();
    }
    writer.commit_blocking(manifest(index)).unwrap();
}

/// The error for a snapshot in format 2.
pub(crate) fn newer_format_error() -> SnapshotError {
    let unsupported = format::UnsupportedFormat { group: 1, found: 2 };
    SnapshotError::Store {
        path: "snapshots".into(),
        source: std::io::Error::other(unsupported).into(),
    }
}

#[test]
fn a_view_sees_every_key_as_of_its_generation() {
    let dir = tempfile::tempdir().unwrap();
    let (store, opened) = SnapshotStore::open(dir.path()).unwrap();
    assert_eq!(opened, Opened::New);
    let shard = store.shard(7, |_| true).unwrap();
    // "a" is a prefix of "ab": their versions must not mix.
    write(&shard, 10, &[("a", "1"), ("ab", "1"), ("c", "1")], &[]);
    let first = shard.current().unwrap();
    write(&shard, 20, &[("a", "2")], &["c"]);
    assert_eq!(records(&first), pairs(&[("a", "1"), ("c", "1"), ("ab", "1")]));
    assert_eq!(records(&shard.current().unwrap()), pairs(&[("a", "2"), ("ab", "1")]));
    assert_eq!(shard.get(b"a").unwrap().unwrap().0, b"2");
    assert_eq!(shard.get(b"c").unwrap(), None);
}

#[test]
fn uncommitted_changes_are_discarded_at_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    {
        let (store, _) = SnapshotStore::open(dir.path()).unwrap();
        let shard = store.shard(1, |_| true).unwrap();
        write(&shard, 10, &[("a", "1")], &[]);
        let mut writer = begin(&shard);
        writer.put(b"a", b"half").unwrap();
        writer.put(b"b", b"half").unwrap();
        shard.sync().unwrap();
    }
    let (store, opened) = SnapshotStore::open(dir.path()).unwrap();
    assert_eq!(opened, Opened::Kept);
    let shard = store.shard(1, |_| true).unwrap();
    assert_eq!(records(&shard.current().unwrap()), pairs(&[("a", "1")]));
    assert_eq!(shard.get(b"b").unwrap(), None);
}

#[test]
fn old_versions_do_not_pile_up() {
    let dir = tempfile::tempdir().unwrap();
    let (store, _) = SnapshotStore::open(dir.path()).unwrap();
    let shard = store.shard(1, |_| true).unwrap();
    for n in 0..50 {
        write(&shard, n, &[("a", &n.to_string())], &[]);
    }
    assert!(shard.records.heads().count() <= 2, "{} versions kept", shard.records.heads().count());
    assert!(shard.manifests.scan_prefix([]).count() <= 2);
    assert_eq!(records(&shard.current().unwrap()), pairs(&[("a", "49")]));
}

/// Models pages of ended holds, each written once and removed once.
#[test]
fn nothing_is_left_of_keys_that_were_removed() {
    let dir = tempfile::tempdir().unwrap();
    let (store, _) = SnapshotStore::open(dir.path()).unwrap();
    let mut shard = store.shard(1, |_| true).unwrap();
    write(&shard, 0, &[("page-0", "0"), ("page-1", "1")], &[]);
    for n in 1..50_u64 {
        if n.is_multiple_of(7) {
            shard = store.shard(1, |_| true).unwrap();
        }
        let new = format!("page-{}", n + 1);
        let old = format!("page-{}", n - 1);
        let before = shard.current().unwrap();
        let pages = records(&before);
        write(&shard, n, &[(&new, "a page"), ("trip", &n.to_string())], &[&old]);
        assert_eq!(shard.get(old.as_bytes()).unwrap(), None);
        assert_eq!(records(&before), pages, "the generation before has what it had");
        assert_eq!(records(&shard.current().unwrap()).len(), 3);
        // Two live pages, the last removed page, its tombstone and two versions of the trip.
        let versions = shard.records.heads().count();
        assert!(versions <= 6, "{versions} versions after {n} snapshots");
    }
}

fn flip(tree: &tree::Tree, key: Vec<u8>) {
    let head = tree.head(&key).unwrap().unwrap();
    let mut value = tree.whole(head).unwrap().to_vec();
    *value.last_mut().unwrap() ^= 0x40;
    tree.insert(&key, &value, None).unwrap();
    tree.write().unwrap();
}

#[test]
fn a_damaged_record_falls_back_to_the_previous_generation() {
    let dir = tempfile::tempdir().unwrap();
    let (store, _) = SnapshotStore::open(dir.path()).unwrap();
    let shard = store.shard(1, |_| true).unwrap();
    write(&shard, 10, &[("a", "1"), ("b", "1")], &[]);
    write(&shard, 20, &[("a", "2")], &[]);
    flip(&shard.records, record::version_key(b"a", 2));
    let again = store.shard(1, |_| true).unwrap();
    assert!(!again.lost());
    let view = again.current().unwrap();
    assert_eq!(view.manifest().last.unwrap().index, 10);
    assert_eq!(records(&view), pairs(&[("a", "1"), ("b", "1")]));
}

#[test]
fn a_missing_record_falls_back_to_the_previous_generation() {
    // Otherwise "a" would be stale, "b" would reappear and "c" would be missing.
    for vanished in [b"a", b"b", b"c"] {
        let dir = tempfile::tempdir().unwrap();
        let (store, _) = SnapshotStore::open(dir.path()).unwrap();
        let shard = store.shard(1, |_| true).unwrap();
        write(&shard, 10, &[("a", "1"), ("b", "1")], &[]);
        write(&shard, 20, &[("a", "2"), ("c", "1")], &["b"]);
        assert!(shard.records.remove(&record::version_key(vanished, 2)).unwrap());
        shard.records.write().unwrap();
        let again = store.shard(1, |_| true).unwrap();
        assert!(!again.lost());
        let view = again.current().unwrap();
        assert_eq!(view.manifest().last.unwrap().index, 10);
        assert_eq!(records(&view), pairs(&[("a", "1"), ("b", "1")]));
    }
}

#[test]
fn generations_add_up_after_any_history() {
    let dir = tempfile::tempdir().unwrap();
    let (store, _) = SnapshotStore::open(dir.path()).unwrap();
    let mut shard = store.shard(1, |_| true).unwrap();
    for n in 0..20 {
        // An aborted attempt must not affect the next one.
        let mut given_up = begin(&shard);
        given_up.put(format!("half-{}", n % 7).as_bytes(), b"1").unwrap();
        drop(given_up);
        let same = format!("key-{}", n % 3);
        let value = n.to_string();
        write(&shard, n, &[(&same, "1"), (&same, &value)], &[&format!("half-{}", n % 5)]);
        shard = store.shard(1, |_| true).unwrap();
        assert_eq!(shard.current().unwrap().manifest().last.unwrap().index, n);
    }
    shard.clear().unwrap();
    write(&shard, 99, &[("a", "1")], &[]);
    let again = store.shard(1, |_| true).unwrap();
    assert_eq!(records(&again.current().unwrap()), pairs(&[("a", "1")]));
}

#[test]
fn nothing_reads_what_is_not_committed() {
    let dir = tempfile::tempdir().unwrap();
    let (store, _) = SnapshotStore::open(dir.path()).unwrap();
    let shard = store.shard(1, |_| true).unwrap();
    write(&shard, 10, &[("a", "1")], &[]);
    let mut given_up = begin(&shard);
    given_up.put(b"a", b"half").unwrap();
    given_up.put(b"b", b"half").unwrap();
    assert_eq!(shard.get(b"a").unwrap().unwrap().0, b"1");
    assert_eq!(shard.get(b"b").unwrap(), None);
    drop(given_up);
    // The next generation reuses the number and has no "b".
    write(&shard, 20, &[("a", "2")], &[]);
    assert_eq!(records(&shard.current().unwrap()), pairs(&[("a", "2")]));
    assert_eq!(shard.get(b"b").unwrap(), None);
}

#[test]
fn a_view_reports_missing_records() {
    let dir = tempfile::tempdir().unwrap();
    let (store, _) = SnapshotStore::open(dir.path()).unwrap();
    let shard = store.shard(1, |_| true).unwrap();
    write(&shard, 10, &[("a", "1"), ("b", "1")], &[]);
    let oldest = shard.current().unwrap();
    write(&shard, 20, &[("a", "2")], &[]);
    assert!(oldest.records().all(|record| record.is_ok()));
    write(&shard, 30, &[("a", "3")], &[]);
    let read: Vec<_> = oldest.records().collect();
    assert!(matches!(&read[..], [Ok(_), Err(SnapshotError::Incomplete { .. })]), "{read:?}");
}

/// The heap file of a long record may have been deleted too.
#[test]
fn a_view_reports_deleted_files() {
    let shard = store(&MemSnapshots::new(), &MemDisk::new()).shard(1, |_| true).unwrap();
    let long = "+".repeat(6 << 20);
    write(&shard, 10, &[("a", "1"), ("b", &long), ("c", "1")], &[]);
    let mut oldest = shard.current().unwrap().records();
    assert!(matches!(oldest.next(), Some(Ok(_))));
    for index in [20, 30] {
        write(&shard, index, &[("b", &long), ("c", &long)], &[]);
    }
    let read: Vec<_> = oldest.collect();
    assert!(matches!(&read[..], [Err(SnapshotError::Incomplete { .. }), ..]), "{read:?}");
}

/// Mixes frequently rewritten records with long-lived ones.
#[test]
fn files_of_long_records_do_not_pile_up() {
    let trees = MemSnapshots::new();
    let disk = MemDisk::new();
    let mut shard = store(&trees, &disk).shard(1, |_| true).unwrap();
    let value = |n: u64| n.to_string().repeat(200_000 / n.to_string().len());
    let mut expected = std::collections::BTreeMap::new();
    let mut most = 0;
    for n in 0..150 {
        if n % 40 == 39 {
            shard = store(&trees, &disk).shard(1, |_| true).unwrap();
        }
        let writes = (0..4).map(|k| (format!("trip-{k}"), value(n)));
        let writes: Vec<_> = writes.chain([(format!("stays-{:02}", n % 37), value(n))]).collect();
        let puts: Vec<_> = writes.iter().map(|(k, v)| (k.as_str(), v.as_str())).collect();
        write(&shard, n, &puts, &[]);
        expected.extend(writes);
        most = most.max(disk.used());
    }
    let shard = store(&trees, &disk).shard(1, |_| true).unwrap();
    let found = records(&shard.current().unwrap());
    assert_eq!(found.into_iter().collect::<std::collections::BTreeMap<_, _>>(), expected);
    let needed = 200_000 * expected.len() as u64;
    // Compacted values are stored twice for two more generations.
    assert!(most < 3 * needed + (24 << 20), "{most} bytes for {needed}");
    let written = 150 * 5 * 200_000;
    assert!(written > 3 * most, "{written} bytes were written, and {most} lay there at once");
}

#[test]
fn a_manifest_of_an_earlier_version_counts_without_a_tally() {
    use prost::Message as _;
    let dir = tempfile::tempdir().unwrap();
    let (store, _) = SnapshotStore::open(dir.path()).unwrap();
    let shard = store.shard(1, |_| true).unwrap();
    write(&shard, 10, &[("a", "1")], &[]);
    let key = shard.manifest_key(1);
    let value = record::encode_value(&key, Some(&manifest(10).encode_to_vec()));
    shard.manifests.insert(&key, value).unwrap();
    let again = store.shard(1, |_| true).unwrap();
    assert_eq!(records(&again.current().unwrap()), pairs(&[("a", "1")]));
}

#[test]
fn a_generation_that_the_log_no_longer_follows_is_not_used() {
    let dir = tempfile::tempdir().unwrap();
    let (store, _) = SnapshotStore::open(dir.path()).unwrap();
    let shard = store.shard(1, |_| true).unwrap();
    write(&shard, 10, &[("a", "1")], &[]);
    write(&shard, 20, &[("a", "2")], &[]);
    let manifest = shard.manifest_key(2);
    let mut value = shard.manifests.get(&manifest).unwrap().unwrap().to_vec();
    *value.last_mut().unwrap() ^= 0x40;
    shard.manifests.insert(&manifest, value).unwrap();
    // The log begins after entry 15, so generation 1 cannot be brought up to date.
    let again = store.shard(1, |last| last >= Some(15)).unwrap();
    assert!(again.lost());
    assert!(again.current().is_none());
}

#[test]
fn a_snapshot_from_a_peer_replaces_everything() {
    let dir = tempfile::tempdir().unwrap();
    let (store, _) = SnapshotStore::open(dir.path()).unwrap();
    let shard = store.shard(1, |_| true).unwrap();
    write(&shard, 10, &[("a", "1"), ("b", "1")], &[]);
    let mut writer = begin(&shard);
    writer.put(b"a", b"peer").unwrap();
    writer.remove_others().unwrap();
    writer.commit_blocking(manifest(30)).unwrap();
    assert_eq!(records(&shard.current().unwrap()), pairs(&[("a", "peer")]));
}

#[test]
fn a_store_that_does_not_open_is_moved_aside() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("snapshots");
    std::fs::create_dir(&path).unwrap();
    std::fs::write(path.join("conf"), b"not a sled configuration").unwrap();
    std::fs::write(path.join("db"), vec![0xAB; 4096]).unwrap();
    let (store, opened) = SnapshotStore::open(&path).unwrap();
    assert!(matches!(opened, Opened::MovedAside(aside) if aside.join("db").exists()));
    assert!(store.shard(1, |_| true).unwrap().current().is_none());
}

/// A transient error must not quarantine an intact store.
#[test]
fn a_store_that_the_system_does_not_open_stays_where_it_is() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("snapshots");
    {
        let (store, _) = SnapshotStore::open(&path).unwrap();
        write(&store.shard(1, |_| true).unwrap(), 10, &[("a", "1")], &[]);
    }
    // Opening a directory as a file gives an OS error, even for root.
    let db = path.join("db");
    let kept = dir.path().join("kept");
    std::fs::rename(&db, &kept).unwrap();
    std::fs::create_dir(&db).unwrap();
    let error = SnapshotStore::open(&path).unwrap_err();
    assert!(error.is_os_error(), "{error}");
    std::fs::remove_dir(&db).unwrap();
    std::fs::rename(&kept, &db).unwrap();
    let (store, opened) = SnapshotStore::open(&path).unwrap();
    assert_eq!(opened, Opened::Kept);
    let shard = store.shard(1, |_| true).unwrap();
    assert_eq!(records(&shard.current().unwrap()), pairs(&[("a", "1")]));
}

/// A locked store is not damaged.
#[test]
fn a_store_that_is_still_open_is_waited_for_and_stays_where_it_is() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("snapshots");
    let (first, _) = SnapshotStore::open(&path).unwrap();
    write(&first.shard(1, |_| true).unwrap(), 10, &[("a", "1")], &[]);
    let error = SnapshotStore::attempt(&path, |_| Ok(())).unwrap_err();
    assert!(error.is_locked() && error.is_os_error(), "{error}");
    let second = std::thread::scope(|scope| {
        let second = scope.spawn(|| SnapshotStore::open(&path).unwrap());
        drop(first);
        second.join().unwrap()
    });
    let (store, opened) = second;
    assert_eq!(opened, Opened::Kept);
    let shard = store.shard(1, |_| true).unwrap();
    assert_eq!(records(&shard.current().unwrap()), pairs(&[("a", "1")]));
}

/// sled opens this file and detects the damage only on a read.
#[test]
fn a_store_that_opens_and_cannot_be_read_is_moved_aside() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("snapshots");
    write_large(&SnapshotStore::open(&path).unwrap().0.shard(1, |_| true).unwrap());
    damage_below_sleds_start(&path);
    drop(SnapshotStore::attempt(&path, |_| Ok(())).expect("sled notices nothing when it opens"));
    let read = |store: &SnapshotStore| Ok(vec![store.shard(1, |_| true)?]);
    let error = SnapshotStore::attempt(&path, read).unwrap_err();
    assert!(matches!(&error, SnapshotError::Store { source: sled::Error::Corruption { .. }, .. }));
    let (_, mut shards, opened) = SnapshotStore::open_and_read(&path, read).unwrap();
    let shard = shards.remove(0);
    assert!(matches!(opened, Opened::MovedAside(aside) if aside.join("db").exists()));
    assert!(shard.current().is_none());
    write(&shard, 10, &[("a", "1")], &[]);
    assert_eq!(records(&shard.current().unwrap()), pairs(&[("a", "1")]));
}

#[test]
fn a_store_on_which_sled_panics_is_moved_aside() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("snapshots");
    drop(SnapshotStore::open(&path).unwrap());
    let read = |_: &SnapshotStore| match path.with_extension("damaged-1").exists() {
        true => Ok(Vec::new()),
        false => panic!("as sled does when it reads a page of another kind"),
    };
    let (_, _, opened) = SnapshotStore::open_and_read(&path, read).unwrap();
    assert!(matches!(opened, Opened::MovedAside(aside) if aside.join("db").exists()));
}

/// An I/O error must not be treated as damage.
#[test]
fn generations_that_the_system_does_not_let_us_read_are_kept() {
    let trees = MemSnapshots::new();
    let store = store(&trees, &MemDisk::new());
    write(&store.shard(1, |_| true).unwrap(), 10, &[("a", "1")], &[]);
    trees.refuse_scans_of(Some("blocks-1"));
    let error = store.shard(1, |_| true).unwrap_err();
    assert!(error.is_os_error(), "{error}");
    trees.refuse_scans_of(None);
    let shard = store.shard(1, |_| true).unwrap();
    assert_eq!(records(&shard.current().unwrap()), pairs(&[("a", "1")]));
}

#[test]
fn a_system_error_is_recognised_when_sled_wraps_it() {
    let source = sled::Error::Io(std::io::Error::from_raw_os_error(28));
    let failed = |source| SnapshotError::Store { path: "snapshots".into(), source };
    assert!(failed(source.clone()).is_os_error());
    assert!(failed(source.clone().clone()).is_os_error(), "{source:?}");
    let cut_off = sled::Error::Io(std::io::ErrorKind::UnexpectedEof.into());
    assert!(!failed(cut_off).is_os_error());
}

/// Tombstone cleanup must not delete the value that replaced the tombstone.
#[test]
fn a_key_that_is_removed_and_written_again_stays() {
    let store = store(&MemSnapshots::new(), &MemDisk::new());
    let shard = store.shard(1, |_| true).unwrap();
    write(&shard, 10, &[("a", "1"), ("b", "1")], &[]);
    let mut writer = begin(&shard);
    writer.remove(b"a").unwrap();
    writer.put(b"a", b"2").unwrap();
    writer.commit_blocking(manifest(20)).unwrap();
    for index in [30, 40, 50] {
        write(&shard, index, &[("b", "2")], &[]);
        assert_eq!(records(&shard.current().unwrap()), pairs(&[("a", "2"), ("b", "2")]));
    }
}
