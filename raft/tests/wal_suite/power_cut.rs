//! Power cuts and kills: all acknowledged ops survive, plus at most a prefix of the rest.

use crate::model::{Completions, Model, files, open, small};
use bytes::Bytes;
use proptest::prelude::*;
use seatgrid_raft::disk::{Fault, MemDisk, PowerCut};
use seatgrid_raft::wal::{GroupId, Op, Options, Wal};
use std::path::PathBuf;
use testkit::sample;

/// A random event, mapped to valid ops when executed.
#[derive(Debug, Clone)]
enum Event {
    Submit {
        group: GroupId,
        ops: Vec<(u8, u16)>,
    },
    Remove {
        group: GroupId,
    },
    Step,
    Reopen,
    Kill,
    /// The power goes off this many operations later.
    PowerOff {
        after: u64,
        seed: u64,
    },
    /// A flush fails; the process is killed and starts again.
    FailSync {
        after: u64,
    },
}

fn events() -> impl Strategy<Value = Vec<Event>> {
    let ops = || prop::collection::vec((any::<u8>(), 0_u16..600), 1..6);
    let event = prop_oneof![
        12 => (0..4_u32, ops()).prop_map(|(group, ops)| Event::Submit { group, ops }),
        1 => (0..4_u32).prop_map(|group| Event::Remove { group }),
        8 => Just(Event::Step),
        1 => Just(Event::Reopen),
        1 => Just(Event::Kill),
        2 => (0..12_u64, any::<u64>()).prop_map(|(after, seed)| Event::PowerOff { after, seed }),
        1 => (0..4_u64).prop_map(|after| Event::FailSync { after }),
    ];
    prop::collection::vec(event, 1..60)
}

/// One change, in the order of submits.
#[derive(Debug, Clone)]
enum Change {
    Op(GroupId, Op),
    Remove(GroupId),
    /// The end of a submit, with its name.
    End(usize),
}

/// A log under test beside the model of it.
struct Trial {
    disk: MemDisk,
    wal: Wal,
    options: Options,
    told: Completions,
    /// Everything up to the last recovery.
    known: Model,
    /// Everything that was submitted.
    submitted: Model,
    /// What was submitted since the last recovery.
    changes: Vec<Change>,
    submits: usize,
    serial: u64,
}

impl Trial {
    fn new(options: Options) -> Self {
        let disk = MemDisk::new();
        let (wal, _) = open(&disk, options.clone()).unwrap();
        Self {
            disk,
            wal,
            options,
            told: Completions::default(),
            known: Model::default(),
            submitted: Model::default(),
            changes: Vec::new(),
            submits: 0,
            serial: 0,
        }
    }

    fn carry_out(&mut self, event: &Event) {
        match event {
            Event::Submit { group, ops } => self.submit(*group, ops),
            Event::Remove { group } => {
                self.submitted.groups.remove(group);
                self.changes.push(Change::Remove(*group));
                self.wal.remove_group(*group, self.told.done(self.submits));
                self.end_submit();
            }
            Event::Step => {
                self.wal.step();
            }
            Event::Reopen => {
                self.wal.clone().close();
                assert_eq!(self.told.acknowledged(), self.submits, "closing flushes everything");
                let disk = self.disk.kill();
                self.recover(disk, true);
            }
            Event::Kill => {
                let disk = self.disk.kill();
                self.recover(disk, false);
            }
            Event::PowerOff { after, seed } => {
                self.disk.inject(Fault::PowerOff { after: *after });
                while self.wal.step() {}
                let disk = self.disk.power_cut(PowerCut::Seeded(*seed));
                self.recover(disk, false);
            }
            Event::FailSync { after } => {
                self.disk.inject(Fault::FailSync { after: *after });
                while self.wal.step() {}
                let disk = self.disk.kill();
                self.recover(disk, false);
            }
        }
    }

    fn submit(&mut self, group: GroupId, choices: &[(u8, u16)]) {
        let mut ops = Vec::new();
        for (choice, size) in choices {
            let op = self.valid_op(group, *choice, *size);
            self.submitted.apply(group, &op);
            self.changes.push(Change::Op(group, op.clone()));
            ops.push(op);
        }
        self.wal.submit(group, ops, self.told.done(self.submits));
        self.end_submit();
    }

    fn end_submit(&mut self) {
        self.changes.push(Change::End(self.submits));
        self.submits += 1;
    }

    /// An op that the group's state allows. No two payloads are the same.
    fn valid_op(&mut self, group: GroupId, choice: u8, size: u16) -> Op {
        self.serial += 1;
        let data = || {
            let mut data = self.serial.to_le_bytes().to_vec();
            data.resize(8 + usize::from(size), choice);
            Bytes::from(data)
        };
        let (base, next) =
            self.submitted.groups.get(&group).map_or((0, 0), |group| (group.base, group.next));
        match choice % 16 {
            0 => Op::TruncateFrom { index: base + (u64::from(size) % (next - base + 2)) },
            1 | 2 => Op::PurgeTo { index: (base + u64::from(size) % (next - base + 1)) },
            3 => Op::PurgeTo { index: next + u64::from(size) % 5 },
            4 | 5 => Op::Meta { slot: choice / 16 % 4, data: data().slice(..8) },
            _ => Op::Entry { index: next, data: data() },
        }
    }

    /// Reopens the log and checks that it matches a permitted prefix of the history.
    fn recover(&mut self, disk: MemDisk, everything: bool) {
        let (wal, _) = open(&disk, self.options.clone()).expect("no acknowledged byte is damaged");
        let found = Model::read(&wal).unwrap();
        let all = self.told.all();
        let acknowledged = all.iter().filter(|(_, result)| result.is_ok()).map(|(name, _)| *name);
        let last_acknowledged = acknowledged.max();
        let mut at = self.known.clone();
        let mut may_stop = last_acknowledged.is_none();
        let mut matches = may_stop && at == found;
        for change in &self.changes {
            match change {
                Change::Op(group, op) => at.apply(*group, op),
                Change::Remove(group) => drop(at.groups.remove(group)),
                Change::End(name) => may_stop |= Some(*name) == last_acknowledged,
            }
            matches |= may_stop && at == found;
        }
        assert!(matches, "found {found:?}\nacknowledged up to {last_acknowledged:?}");
        if everything {
            assert_eq!(found, self.submitted);
        }
        self.disk = disk;
        self.wal = wal;
        self.known = found.clone();
        self.submitted = found;
        self.told = Completions::default();
        self.changes.clear();
        self.submits = 0;
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 300,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn acknowledged_ops_survive_and_others_survive_in_order(
        events in events(),
        cache in 0..2000_usize,
    ) {
        let mut trial = Trial::new(Options { cache_bytes: cache, ..small() });
        for event in &events {
            trial.carry_out(event);
        }
        prop_assert_eq!(&Model::read(&trial.wal).unwrap(), &trial.submitted);
        let disk = trial.disk.power_cut(PowerCut::KeepNothing);
        trial.recover(disk, false);
    }
}

/// A workload that rolls, truncates, purges and recycles.
fn long_life(trial: &mut Trial) {
    for round in 0..24_u8 {
        let ops: Vec<_> = (0..4).map(|n| (6 + (round + n) % 10, 250)).collect();
        trial.submit(u32::from(round % 2), &ops);
        trial.submit(2, &[(4, 0), (if round % 6 == 0 { 0 } else { 7 }, 30)]);
        if round % 3 == 0 {
            trial.submit(u32::from(round % 2), &[(1, 3)]);
            trial.submit(2, &[(1, 200)]);
        }
        trial.wal.step();
        if trial.wal.failed().is_some() {
            break;
        }
    }
}

#[test]
fn a_power_cut_at_any_operation_of_a_long_run_loses_nothing_acknowledged() {
    let mut whole = Trial::new(small());
    let before = whole.disk.operations();
    long_life(&mut whole);
    assert!(whole.wal.stats().segments_recycled > 3, "the life is long enough to recycle");
    let operations = whole.disk.operations() - before;
    assert!(operations > 100, "{operations}");
    for after in sample::cases(operations as usize).map(|after| after as u64) {
        for cut in [PowerCut::KeepNothing, PowerCut::KeepAll, PowerCut::Seeded(after)] {
            let mut trial = Trial::new(small());
            trial.disk.inject(Fault::PowerOff { after });
            long_life(&mut trial);
            while trial.wal.step() {}
            let disk = trial.disk.power_cut(cut);
            trial.recover(disk, false);
            // The recovered log remains usable.
            long_life(&mut trial);
            let disk = trial.disk.power_cut(PowerCut::KeepNothing);
            trial.recover(disk, false);
        }
    }
}

#[test]
fn a_log_opens_after_a_power_cut_during_its_creation() {
    let mut outcomes = std::collections::BTreeSet::new();
    for after in 0..40 {
        for seed in 0..20 {
            let disk = MemDisk::new();
            disk.inject(Fault::PowerOff { after });
            outcomes.insert(open(&disk, small()).is_ok());
            let disk = disk.power_cut(PowerCut::Seeded(seed));
            let (wal, _) = open(&disk, small()).unwrap();
            assert!(wal.groups().is_empty());
        }
    }
    assert_eq!(outcomes.len(), 2, "some cuts came before the end of the creation and some after");
}

#[test]
fn a_power_cut_while_a_torn_log_is_opened_changes_nothing() {
    let mut torn = Trial::new(small());
    torn.submit(1, &[(7, 100), (4, 0)]);
    torn.wal.step();
    torn.submit(1, &[(7, 500), (7, 500)]);
    torn.disk.inject(Fault::PowerOff { after: 1 });
    torn.wal.step();
    for seed in 0..50 {
        for after in 0..6 {
            let disk = torn.disk.power_cut(PowerCut::Seeded(seed));
            let (wal, _) = open(&disk.fork(), small()).unwrap();
            let found = Model::read(&wal).unwrap();
            disk.inject(Fault::PowerOff { after });
            let _ = open(&disk, small());
            let disk = disk.power_cut(PowerCut::Seeded(seed + after));
            let (wal, _) = open(&disk, small()).unwrap();
            assert_eq!(Model::read(&wal).unwrap(), found, "seed {seed}, cut after {after}");
        }
    }
}

/// A disk on which the last batch of a log is torn: its header is there, its last sector is not.
/// Also returns what the whole batch would have been.
fn torn_log(options: &Options) -> (MemDisk, PathBuf, Vec<u8>) {
    let mut trial = Trial::new(options.clone());
    trial.submit(1, &[(7, 1300)]);
    trial.wal.step();
    trial.submit(1, &[(7, 1300), (7, 1300)]);
    trial.disk.inject(Fault::FailSync { after: 0 });
    trial.wal.step();
    let files = files(&trial.disk);
    let path = files
        .into_iter()
        .rfind(|path| trial.disk.contents(path).unwrap()[512..].starts_with(b"SGBT"));
    let path = path.unwrap();
    let whole = trial.disk.contents(&path).unwrap();
    let disk = trial.disk.kill();
    let last = whole.iter().rposition(|byte| *byte != 0).unwrap() / 512 * 512;
    disk.damage(&path, |bytes| bytes[last..last + 512].fill(0));
    (disk, path, whole)
}

#[test]
fn truncated_bytes_are_never_read_as_a_batch() {
    // Once torn behind another batch, once torn as the first batch of its segment.
    for segment_bytes in [8192, 4096] {
        let (disk, path, whole) = torn_log(&Options { segment_bytes, ..small() });
        let (wal, recovery) = open(&disk, small()).unwrap();
        assert!(recovery.torn_bytes >= 2048, "{recovery:?}");
        assert_eq!(path.to_str().unwrap().contains('2'), segment_bytes == 4096);
        assert_eq!(wal.first_last(1), Some((0, 0)));
        drop(wal);
        // Restore the missing sector, as a later torn write might.
        let last = whole.iter().rposition(|byte| *byte != 0).unwrap() / 512 * 512;
        disk.damage(&path, |bytes| {
            bytes[last..last + 512].copy_from_slice(&whole[last..last + 512]);
        });
        let (wal, _) = open(&disk.kill(), small()).unwrap();
        assert_eq!(wal.first_last(1), Some((0, 0)), "what was absent stays absent");
    }
}

#[test]
fn a_segment_whose_directory_entry_was_not_synced_survives_a_later_power_cut() {
    // The directory sync fails, the process is killed, and the next process uses the segment.
    let mut trial = Trial::new(small());
    trial.submit(1, &[(7, 500); 5]);
    trial.disk.inject(Fault::FailSync { after: 4 });
    trial.wal.step();
    assert!(trial.told.acknowledged() == 1 && trial.wal.failed().is_none(), "unnoticed so far");
    let disk = trial.disk.kill();
    trial.recover(disk, false);
    for submit in 0..3 {
        if submit == 2 {
            // The write and the flush that acknowledge it are the last operations.
            trial.disk.inject(Fault::PowerOff { after: 2 });
        }
        trial.submit(1, &[(7, 500)]);
        trial.wal.step();
    }
    assert_eq!(trial.told.acknowledged(), 3);
    let disk = trial.disk.power_cut(PowerCut::KeepNothing);
    trial.recover(disk, false);
}
