//! Quarantine: the replacement log is empty and reports the data loss.

use crate::model::{DIR, Model, entry, files, open, small};
use seatgrid_raft::disk::{Fault, MemDisk, PowerCut};
use seatgrid_raft::wal::{Op, Options, WalError};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

fn lenient() -> Options {
    Options { put_damage_aside: true, ..small() }
}

/// A log with segment 1 recycled and a flipped bit in its oldest live segment.
fn damaged() -> MemDisk {
    let disk = MemDisk::new();
    let (wal, _) = open(&disk, small()).unwrap();
    for index in 0..30 {
        wal.submit_wait(1, vec![entry(index, &[7; 100])]).unwrap();
    }
    wal.submit_wait(1, vec![Op::PurgeTo { index: 6 }]).unwrap();
    while wal.step() {}
    assert_eq!(wal.stats().segments_recycled, 1);
    wal.close();
    assert!(files(&disk).iter().any(|path| path.to_str().unwrap().contains("spare-")));
    let first = files(&disk).into_iter().find(|path| path.to_str().unwrap().contains("seg-"));
    disk.damage(&first.unwrap(), |bytes| bytes[600] ^= 1);
    assert!(matches!(open(&disk, small()), Err(WalError::Damaged { .. })));
    disk
}

/// Log files by their original names.
fn logs(disk: &MemDisk, prefix: &str) -> BTreeMap<String, Vec<u8>> {
    let name = |path: &PathBuf| path.file_name().unwrap().to_str().unwrap().to_owned();
    let named = files(disk).into_iter().filter_map(|path| {
        let name = name(&path).strip_prefix(prefix)?.to_owned();
        let counts = name.starts_with("seg-") || name == "FORMAT";
        counts.then(|| (name, disk.contents(&path).unwrap()))
    });
    named.collect()
}

#[test]
fn an_empty_log_takes_its_place_and_gets_nothing_of_it() {
    let disk = damaged();
    let before = logs(&disk, "");
    let (wal, found) = open(&disk, lenient()).unwrap();
    assert!(found.created && found.has_past);
    assert!(found.damage.unwrap().contains("seg-"));
    assert_eq!(Model::read(&wal).unwrap(), Model::default());
    assert!(logs(&disk, "damaged-1-") == before, "its files are as they were");

    // Same length as the old log's first batch, so that a stale second batch would line up.
    wal.submit_wait(1, vec![entry(0, &[9; 100])]).unwrap();
    let model = Model::read(&wal).unwrap();
    wal.close();
    let (wal, found) = open(&disk, lenient()).unwrap();
    assert!(found.has_past && found.damage.is_none());
    assert!(Model::read(&wal).unwrap() == model);
    wal.close();

    // A second quarantine keeps the files of the first.
    let newer = Path::new(DIR).join("seg-0000000000000001.wal");
    disk.damage(&newer, |bytes| bytes[1_100] ^= 1);
    assert!(open(&disk, lenient()).unwrap().1.damage.is_some());
    assert!(logs(&disk, "damaged-1-") == before);
    assert_eq!(logs(&disk, "damaged-2-").len(), 3);
}

#[test]
fn an_intact_log_is_kept_and_that_of_another_node_is_refused() {
    let disk = MemDisk::new();
    let (wal, found) = open(&disk, lenient()).unwrap();
    assert!(!found.has_past);
    wal.submit_wait(1, vec![entry(0, b"kept")]).unwrap();
    let model = Model::read(&wal).unwrap();
    wal.close();
    let other = open(&disk, Options { owner: 8, ..lenient() });
    assert!(matches!(other, Err(WalError::WrongOwner { .. })));
    let (wal, found) = open(&disk, lenient()).unwrap();
    assert!(!found.has_past && Model::read(&wal).unwrap() == model);
}

#[test]
fn a_power_cut_at_any_moment_keeps_the_log_history() {
    let disk = damaged();
    let mut cuts = 0;
    for after in 0.. {
        let disk = disk.fork();
        disk.inject(Fault::PowerOff { after });
        let opened = open(&disk, lenient());
        let done = opened.is_ok();
        for seed in 0..8 {
            let disk = disk.power_cut(PowerCut::Seeded(seed));
            let (wal, found) = open(&disk, lenient()).unwrap();
            assert!(found.has_past, "operation {after}, cut {seed}");
            assert_eq!(Model::read(&wal).unwrap(), Model::default(), "{after}, {seed}");
            cuts += 1;
        }
        if done {
            break;
        }
    }
    assert!(cuts > 100, "{cuts}");
}
