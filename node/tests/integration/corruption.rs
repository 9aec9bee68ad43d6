//! Disk corruption on one node: the others keep serving, corrupt data is never used, and all
//! replicas converge with every booking. Leftovers of a failed start are not corruption.

use std::fs;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use proto::pb::SeatState;
use raft::disk::RealDisk;
use raft::wal::{Op, Options, Wal};

use crate::support::Cluster;

/// The node whose disk is damaged.
const BROKEN: u64 = 3;

/// Trips, each with two booked seats: one from before the snapshots and one from after them.
const TRIPS: u128 = 6;

/// Sector offset of a torn write: after the batch header, inside the first record.
const TORN_AT: usize = 80;

/// A cluster with bookings, two snapshots of everything, and more bookings; one node is stopped.
async fn cluster() -> Cluster {
    let mut cluster = Cluster::with_settings("[storage]\nsegment_mib = 1\n").await;
    for n in 0..TRIPS {
        cluster.open(&format!("trip-{n}"), 12).await;
        book(&cluster, n, n + 1, "1A").await;
    }
    cluster.snapshot(&[1, 2, 3]).await;
    for n in 0..TRIPS {
        book(&cluster, n, 100 + n, "1B").await;
    }
    cluster.snapshot(&[1, 2, 3]).await;
    for n in 0..TRIPS {
        book(&cluster, n, 200 + n, "2A").await;
    }
    cluster.audit().await;
    cluster.stop_node(BROKEN).await;
    cluster.wait_until_led().await;
    cluster
}

async fn book(cluster: &Cluster, trip: u128, hold: u128, seat: &str) {
    let trip = format!("trip-{trip}");
    cluster.hold(&trip, hold, seat).await.unwrap();
    cluster.confirm(&trip, hold).await.unwrap();
}

/// All three replicas are equal, and every booking is there, the one of `last` too.
async fn everything_is_there(cluster: &Cluster, last: &[&str]) {
    assert_eq!(cluster.running(), [1, 2, 3]);
    cluster.wait_until_led().await;
    cluster.audit().await;
    for n in 0..TRIPS {
        let trip = cluster.trip(&format!("trip-{n}")).await;
        let sold: Vec<&str> = trip
            .seats
            .iter()
            .filter(|seat| seat.state() == SeatState::Sold)
            .map(|seat| seat.name.as_str())
            .collect();
        let expected: Vec<&str> =
            ["1A", "1B", "2A"].into_iter().chain(last.iter().copied().filter(|_| n == 0)).collect();
        assert_eq!(sold, expected, "trip-{n}");
    }
}

fn wal_dir(cluster: &Cluster) -> PathBuf {
    cluster.data_dir(BROKEN).join("wal")
}

/// The newest segment of the log that has records.
fn last_segment(cluster: &Cluster) -> PathBuf {
    let names = fs::read_dir(wal_dir(cluster)).unwrap().map(|entry| entry.unwrap().path());
    let segments = names.filter(|path| path.extension().is_some_and(|e| e == "wal"));
    let named = |path: &PathBuf| path.file_name().unwrap().to_string_lossy().starts_with("seg-");
    segments.filter(named).filter(|path| !places(path, b"trip-").is_empty()).max().unwrap()
}

/// Finds a byte sequence in a file.
fn places(path: &Path, what: &[u8]) -> Vec<usize> {
    let bytes = fs::read(path).unwrap();
    bytes.windows(what.len()).enumerate().filter(|(_, w)| *w == what).map(|(at, _)| at).collect()
}

fn flip_a_bit(path: &Path, at: usize) {
    let file = fs::File::options().read(true).write(true).open(path).unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, at as u64).unwrap();
    file.write_all_at(&[byte[0] ^ 4], at as u64).unwrap();
}

fn cut(path: &Path, length: u64) {
    fs::File::options().write(true).open(path).unwrap().set_len(length).unwrap();
}

fn copy_dir(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        fs::copy(entry.path(), to.join(entry.file_name())).unwrap();
    }
}

/// Simulates a crash during a write: only the first bytes of a batch reach the disk.
fn tear_the_next_batch(dir: &Path, segment: &Path) {
    let before = fs::read(segment).unwrap();
    let (wal, _) = Wal::open(Arc::new(RealDisk::new()), dir, Options::default()).unwrap();
    let op = Op::Meta { slot: 9, data: Bytes::from_static(&[7; 64]) };
    wal.submit_wait(999, vec![op]).unwrap();
    wal.close();
    let mut torn = fs::read(segment).unwrap();
    let at = torn.iter().zip(&before).position(|(a, b)| a != b).unwrap() / 512 * 512;
    torn[at + TORN_AT..].copy_from_slice(&before[at + TORN_AT..]);
    fs::write(segment, torn).unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_torn_end_of_the_log_is_cut_and_the_node_serves() {
    let mut cluster = cluster().await;
    let dir = wal_dir(&cluster);
    let segment = last_segment(&cluster);
    tear_the_next_batch(&dir, &segment);
    // Verify the damage on a copy, because opening the log repairs it.
    let copy = tempfile::tempdir().unwrap();
    copy_dir(&dir, copy.path());
    let opened = Wal::open(Arc::new(RealDisk::new()), copy.path(), Options::default());
    let (wal, recovery) = opened.unwrap();
    assert!(recovery.torn_bytes > 0, "{recovery:?}");
    wal.close();

    book(&cluster, 0, 1_000, "2B").await;
    cluster.try_start_node(BROKEN).await.unwrap();
    everything_is_there(&cluster, &["2B"]).await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_corrupt_log_is_quarantined_and_recovered_from_peers() {
    type Damage = fn(&Path);
    let damages: [(&str, Damage); 4] = [
        ("a bit of a record", |path| {
            let records = places(path, b"trip-");
            flip_a_bit(path, records[records.len() / 2]);
        }),
        ("a bit of the header", |path| flip_a_bit(path, 16)),
        ("a file cut in half", |path| cut(path, fs::metadata(path).unwrap().len() / 2)),
        ("a file that is gone", |path| fs::remove_file(path).unwrap()),
    ];
    let mut cluster = cluster().await;
    let mut sold = Vec::new();
    for (n, (what, damage)) in (0..).zip(damages) {
        let segment = last_segment(&cluster);
        damage(&segment);
        let damaged = fs::read(&segment).ok();
        sold.push(["2B", "2C", "2D", "3A"][n as usize]);
        book(&cluster, 0, 2_000 + n, sold[n as usize]).await;
        cluster.try_start_node(BROKEN).await.unwrap();
        everything_is_there(&cluster, &sold).await;
        // The corrupt files are kept for inspection.
        let name = segment.file_name().unwrap().to_str().unwrap();
        let kept = wal_dir(&cluster).join(format!("damaged-{}-{name}", n + 1));
        assert!(fs::read(kept).ok() == damaged, "{what}");
        cluster.stop_node(BROKEN).await;
        cluster.wait_until_led().await;
    }
    cluster.stop().await;
}

/// Damages the snapshot store of the stopped node, and starts it.
async fn a_damaged_store_is_never_used(damage: impl FnOnce(&Path)) {
    let mut cluster = cluster().await;
    damage(&cluster.data_dir(BROKEN).join("snapshots"));
    book(&cluster, 0, 1_000, "2B").await;
    cluster.start_node(BROKEN).await;
    everything_is_there(&cluster, &["2B"]).await;
    // The rebuilt snapshots are usable without peers.
    cluster.snapshot(&[1, 2, 3]).await;
    cluster.stop_node(BROKEN).await;
    cluster.try_start_node(BROKEN).await.unwrap();
    everything_is_there(&cluster, &["2B"]).await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_truncated_snapshot_store_is_rebuilt() {
    a_damaged_store_is_never_used(|store| {
        let db = store.join("db");
        let used = places(&db, b"trip-").pop().unwrap() as u64;
        cut(&db, used / 2);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_snapshot_store_without_content_is_rebuilt() {
    a_damaged_store_is_never_used(|store| cut(&store.join("db"), 0)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_snapshot_store_of_garbage_is_rebuilt() {
    a_damaged_store_is_never_used(|store| {
        let noise = |at: usize| (at.wrapping_mul(2_654_435_761) >> 24) as u8;
        for name in ["db", "conf"] {
            let length = fs::metadata(store.join(name)).unwrap().len() as usize;
            fs::write(store.join(name), (0..length).map(noise).collect::<Vec<u8>>()).unwrap();
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn flipped_bits_in_the_newest_records_of_a_snapshot_are_noticed() {
    a_damaged_store_is_never_used(|store| {
        let db = store.join("db");
        flip_a_bit(&db, places(&db, b"trip-").pop().unwrap());
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_flipped_bit_in_the_oldest_record_of_a_snapshot_is_noticed() {
    a_damaged_store_is_never_used(|store| {
        let db = store.join("db");
        flip_a_bit(&db, places(&db, b"trip-")[0]);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn flipped_bits_in_every_record_of_a_snapshot_are_noticed() {
    a_damaged_store_is_never_used(|store| {
        let db = store.join("db");
        let records = places(&db, b"trip-");
        assert!(records.len() >= TRIPS as usize, "{records:?}");
        records.into_iter().for_each(|at| flip_a_bit(&db, at));
    })
    .await;
}

/// sled leaves such a file when a node starts on a full disk. With one on every node, no peer could
/// replace a store that was taken for damaged.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unfinished_files_of_sled_on_all_nodes_lose_nothing() {
    let mut cluster = cluster().await;
    cluster.stop_all().await;
    let stores: Vec<PathBuf> = (1..=3)
        .flat_map(|id| {
            ["snapshots", "metadata/snapshots"].map(|dir| cluster.data_dir(id).join(dir))
        })
        .collect();
    for written in [&[][..], &[7; 100]] {
        for store in &stores {
            fs::write(store.join("snap.0000000010000000.generating"), written).unwrap();
        }
        cluster.start_all().await;
        for store in &stores {
            assert!(!store.with_extension("damaged-1").exists(), "{}", store.display());
        }
        everything_is_there(&cluster, &[]).await;
        cluster.stop_all().await;
    }
}
