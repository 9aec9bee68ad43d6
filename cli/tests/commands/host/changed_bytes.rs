//! Changes one byte after another, anywhere in the files of running nodes, under load.
//!
//! The default run takes a sample. `SEATGRID_EXHAUSTIVE=1` makes 200 changes.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use rustix::process::Signal;
use testkit::blocking::until;
use testkit::{Process, sample};

use super::repair::change_byte;
use super::{Hosts, contents, copy_dir};

/// The changes of a sample, and the number of samples.
const SAMPLE: u64 = 4;
const SAMPLES: u64 = 50;

/// A copy of a node that is just recycling a segment or committing a snapshot may not be whole.
const COPY_ATTEMPTS: usize = 3;

const HALL: &str = include_str!("../../../../samples/layouts/hall-1000.json");

const LOAD: &str = "load --trips hall --mode open --rate 40 --buyers 16 --confirm 10 --release 85 \
                    --duration 10h --warmup 0s --workers 1 --timeout 60s --ledger ledger \
                    --leave-seats-taken";

/// Changes a byte while the node is paused, and returns the place within its data directory.
fn change_random_byte(hosts: &Hosts, id: u16, rng: &mut SmallRng) -> (PathBuf, u64) {
    hosts.nodes[&id].pause();
    let mut files = Vec::from_iter(contents(&hosts.data_dir(id)));
    files.retain(|(_, bytes)| !bytes.is_empty());
    let (path, bytes) = files.swap_remove(rng.random_range(0..files.len()));
    // Most of a new segment is zeros, which would take most of the changes.
    let written = bytes.iter().rposition(|byte| *byte != 0).map_or(1, |last| last + 1);
    let end = if rng.random_ratio(1, 10) { bytes.len() } else { written };
    let at = rng.random_range(0..end) as u64;
    change_byte(&(path.clone(), at), rng.random_range(1..=u8::MAX));
    hosts.nodes[&id].signal(Signal::CONT);
    (path.strip_prefix(hosts.data_dir(id)).unwrap().to_owned(), at)
}

/// What the offline inspection, which does not use the scrubber, says about a node's files.
fn inspect_copy(hosts: &Hosts, id: u16) -> Result<(), String> {
    hosts.nodes[&id].pause();
    copy_dir(&hosts.data_dir(id), &hosts.path("copy"));
    hosts.nodes[&id].signal(Signal::CONT);
    let output = hosts.command("data inspect copy").output().unwrap();
    if output.status.success() { Ok(()) } else { Err(format!("{output:?}")) }
}

/// The kind of a file, for the summary.
fn kind(path: &std::path::Path) -> String {
    let text = path.to_string_lossy();
    let variable = ["seg-", "spare-", "long/", "snap."]
        .iter()
        .find_map(|it| text.find(it).map(|at| at + it.len()));
    text[..variable.unwrap_or(text.len())].to_owned()
}

#[test]
fn every_changed_byte_is_repaired_or_was_unused() {
    let mut hosts = Hosts::running(3, "[trips]\npassivate_after_s = 1\n[membership]\ngroups = 2\n");
    let bookings = hosts.book_with_snapshots();
    fs::write(hosts.path("hall.json"), HALL).unwrap();
    for number in 0..6 {
        hosts.json(&format!("trip open hall-{number} --layout hall.json"), 0);
    }
    let mut load = Process::logged(&mut hosts.command(LOAD), &hosts.path("load.log"));
    until("the load has begun", || fs::metadata(hosts.path("ledger")).is_ok_and(|it| it.len() > 0));

    let mut outcomes = BTreeMap::<(&str, String), u32>::new();
    for seed in sample::seeds(SAMPLE, SAMPLES) {
        let mut rng = SmallRng::seed_from_u64(seed);
        if rng.random_ratio(1, 4) {
            hosts.json("cluster snapshot", 0);
        }
        let id = (seed % 3) as u16 + 1;
        let repairs = || hosts.metric(id, "seatgrid_damage_repaired_total");
        let before = repairs();
        let (path, at) = change_random_byte(&hosts, id, &mut rng);
        println!("seed {seed}: node {id}, byte {at} of {}", path.display());
        hosts.json(&format!("cluster scrub --node {id} --wait 100s"), 0);
        hosts.wait_until_healthy("");
        let mut inspected = Ok(());
        for _ in 0..COPY_ATTEMPTS {
            inspected = inspect_copy(&hosts, id);
            if inspected.is_ok() {
                break;
            }
        }
        inspected.unwrap();
        let outcome = if repairs() > before { "repaired" } else { "unused" };
        *outcomes.entry((outcome, kind(&path))).or_default() += 1;
    }
    for ((outcome, kind), count) in outcomes {
        println!("{count:>4} {outcome:<8} {kind}");
    }

    assert!(hosts.nodes.values_mut().all(Process::is_running));
    assert!(load.is_running());
    load.signal(Signal::INT);
    load.exit_code("the load");
    hosts.json("check --ledger ledger --scrub", 0);

    // A start reads all that the scrubber has passed over, and must need none of it from a peer.
    hosts.nodes.clear();
    hosts.start_all();
    hosts.wait_until_healthy("");
    hosts.json("check --ledger ledger", 0);
    assert_eq!(hosts.missing(&bookings), []);
    for id in 1..=3 {
        let log = hosts.log(id);
        assert!(!log.contains("quarantin") && !log.contains("rebuilding a replica"), "node {id}");
    }
}
