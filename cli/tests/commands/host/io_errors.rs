//! Fails each file operation of a node in turn, as SQLite's I/O error tests do.
//!
//! For each phase and kind of fault, a first run counts the calls. Each case then starts from the
//! same data directory, fails one call, and fails again in the next start. After the host has
//! healed, the node must have every acknowledged booking, sell, and have quarantined nothing.

use std::fs;
use std::time::Duration;

use client_sdk::layout::Layout;
use client_sdk::{Client, Error, OpenTrip, pb};
use testkit::{Process, sample};

use super::preload::Fault;
use super::{Booking, Hosts, book, contents, copy_dir, missing, trips};

/// Each kind, and whether it lasts.
const FAULTS: [(Fault, bool); 7] = [
    (Fault::FullDisk, false),
    (Fault::FullDisk, true),
    (Fault::IoError, false),
    (Fault::IoError, true),
    (Fault::NoDescriptor, false),
    (Fault::NoDescriptor, true),
    (Fault::Exit, false),
];

/// The cases of each phase in a run that is not exhaustive.
const SAMPLED: usize = 4;

/// How long a node that has met a fault gets to finish its work or to exit.
const GRACE: Duration = Duration::from_millis(300);

const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// About the number of calls in a start that any fault can hit.
const START_CALLS: u64 = 40;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    FirstStart,
    Restart,
    Snapshot,
    Split,
    Restore,
    /// The node has two peers, which have purged the log that it needs.
    Installation,
    /// Likewise, and it has lost the records of its snapshots.
    Rebuild,
}

struct Sweep {
    hosts: Hosts,
    phase: Phase,
    /// Those that the template directory or the backup has.
    bookings: Vec<Booking>,
}

impl Sweep {
    fn new(phase: Phase) -> Self {
        let count = if matches!(phase, Phase::Installation | Phase::Rebuild) { 3 } else { 1 };
        let settings = if phase == Phase::Split { "[membership]\ngroups = 1\n" } else { "" };
        if phase == Phase::FirstStart {
            return Self { hosts: Hosts::new(count, settings), phase, bookings: Vec::new() };
        }
        let mut hosts = Hosts::running(count, settings);
        // sled writes its first index file at the second start.
        hosts.start(1);
        let mut bookings = hosts.book_with_snapshots();
        if phase == Phase::Restore {
            hosts.json("backup create backup", 0);
        }
        hosts.nodes.remove(&1);
        if phase != Phase::Restore {
            copy_dir(&hosts.data_dir(1), &hosts.path("template"));
        }
        if phase == Phase::Rebuild {
            fs::remove_dir_all(hosts.path("template/snapshots/long")).unwrap();
        }
        for _ in (0..3).filter(|_| count > 1) {
            hosts.book(&mut bookings);
            for id in [2, 3] {
                hosts.runtime.block_on(hosts.client().snapshot_now(&hosts.endpoint(id))).unwrap();
            }
        }
        Self { hosts, phase, bookings }
    }

    /// Runs the phase from the template, with call number `at` failing. Returns the number of
    /// calls.
    fn run(&mut self, (fault, lasts): (Fault, bool), at: u64, acked: &mut Vec<Booking>) -> u64 {
        self.hosts.nodes.remove(&1);
        copy_dir(&self.hosts.path("template"), &self.hosts.data_dir(1));
        let _ = fs::remove_file(self.hosts.path("1.log"));
        self.hosts.preload.heal();
        if matches!(self.phase, Phase::Snapshot | Phase::Split) {
            self.hosts.start(1);
            self.work(None, acked).unwrap();
        }
        self.hosts.preload.arm(fault, at, lasts);
        match self.phase {
            Phase::Snapshot | Phase::Split => {
                drop(self.work_until_fault(Some(self.phase), at, acked))
            }
            _ => self.start(at, acked),
        }
        self.hosts.preload.calls()
    }

    /// Starts the node and lets it work, or restores its directory if that is not complete.
    fn start(&mut self, at: u64, acked: &mut Vec<Booking>) {
        if self.phase == Phase::Restore && !self.is_restored() {
            let mut restore = self.hosts.command_of(1, "backup restore backup");
            Process::logged(&mut restore, &self.hosts.path("1.log")).exit_code("the restore");
            return;
        }
        self.hosts.start(1);
        let _may_fail = self.work_until_fault(None, at, acked);
    }

    fn is_restored(&self) -> bool {
        let has = |name| self.hosts.data_dir(1).join(name).exists();
        has("wal") && !has("RESTORING")
    }

    fn work(&mut self, action: Option<Phase>, acked: &mut Vec<Booking>) -> Result<(), String> {
        self.work_until_fault(action, 0, acked)
    }

    /// Ends early if the node exits, or soon after call number `at`.
    fn work_until_fault(
        &mut self,
        action: Option<Phase>,
        at: u64,
        acked: &mut Vec<Booking>,
    ) -> Result<(), String> {
        let mut node = self.hosts.nodes.remove(&1).unwrap();
        let hosts = &self.hosts;
        let ended = async {
            let mut left = testkit::DEADLINE;
            while node.is_running() && !left.is_zero() {
                tokio::time::sleep(POLL_INTERVAL).await;
                left = left.saturating_sub(POLL_INTERVAL);
                if at > 0 && hosts.preload.calls() >= at {
                    left = left.min(GRACE);
                }
            }
        };
        let result = hosts.runtime.block_on(async {
            tokio::select! {
                result = work(hosts, action, acked) => result.map_err(|error| error.to_string()),
                () = ended => Err("the node has exited, or hangs".to_owned()),
            }
        });
        self.hosts.nodes.insert(1, node);
        result
    }

    /// Returns what went wrong.
    fn check(&mut self, fault: (Fault, bool), at: u64) -> Result<(), String> {
        let mut acked = self.bookings.clone();
        self.run(fault, at, &mut acked);
        self.hosts.nodes.remove(&1);
        let again = 1 + at * 7 % START_CALLS;
        self.hosts.preload.arm(fault.0, again, fault.1);
        self.start(again, &mut acked);
        self.hosts.nodes.remove(&1);

        self.hosts.preload.heal();
        if self.phase == Phase::Restore && !self.is_restored() {
            self.start(0, &mut acked);
        }
        self.hosts.start(1);
        self.work(Some(self.phase).filter(|&phase| phase == Phase::Split), &mut acked)?;
        self.hosts.wait_for_replicas();
        let client = self.hosts.client();
        let lost = self.hosts.runtime.block_on(missing(&client, &acked));
        self.hosts.nodes.remove(&1);
        let mut files = contents(&self.hosts.data_dir(1)).into_keys();
        match files.find(|path| path.to_string_lossy().contains("damaged")) {
            _ if !lost.is_empty() => {
                Err(format!("{} of {} bookings are lost", lost.len(), acked.len()))
            }
            Some(path) => Err(format!("{} was quarantined", path.display())),
            None => Ok(()),
        }
    }
}

/// Waits until node 1 is a full member, performs `action` and books.
async fn work(hosts: &Hosts, action: Option<Phase>, acked: &mut Vec<Booking>) -> Result<(), Error> {
    let pause = || tokio::time::sleep(POLL_INTERVAL);
    while tokio::net::TcpStream::connect(hosts.endpoint(1)).await.is_err() {
        pause().await;
    }
    let client = hosts.connect(testkit::DEADLINE).await?;
    let status = async || client.status(&hosts.endpoint(1)).await;
    let is_ready = |it: &pb::GetStatusResponse| {
        it.metadata.as_ref().is_some_and(|it| !it.catching_up)
            && it.replicas.len() == trips().len()
            && it.replicas.iter().all(|it| !it.catching_up && it.applied_index == it.last_log_index)
    };
    while !is_ready(&status().await?) {
        pause().await;
    }
    if hosts.path("backup").exists() {
        reopen(&client).await?;
    }
    match action {
        Some(Phase::Snapshot) => drop(client.snapshot_now(&hosts.endpoint(1)).await?),
        Some(Phase::Split) => {
            client.split_groups(pb::SplitGroupsRequest { shards: vec![1] }).await?;
            while status().await?.replicas.iter().all(|replica| replica.group != Some(1)) {
                pause().await;
            }
        }
        _ => {}
    }
    if hosts.count > 1 {
        // The peers outlive the case, and would run out of seats.
        return Ok(());
    }
    if acked.is_empty() {
        open_trips(&client).await?;
    }
    book(&client, acked).await
}

/// Lets a restored cluster sell. Unlike the command, this can be cancelled when the node exits.
async fn reopen(client: &Client) -> Result<(), Error> {
    loop {
        let history = client.history().await?;
        match client.reopen(pb::ReopenRequest { history, ..Default::default() }).await {
            Ok(_) if !client.node_topology().await?.closed => return Ok(()),
            Err(error) if !error.is_retryable() && !error.is_history_changed() => {
                return Err(error);
            }
            _ => tokio::time::sleep(POLL_INTERVAL).await,
        }
    }
}

async fn open_trips(client: &Client) -> Result<(), Error> {
    let layout = Layout::parse("coach.json", super::LAYOUT).unwrap();
    for trip in trips() {
        match client.open_trip(OpenTrip::new(&trip, &layout)).await {
            Err(error) if error.code() != pb::Code::TripExists => return Err(error),
            _ => {}
        }
    }
    Ok(())
}

fn sweep(phase: Phase) {
    let mut sweep = Sweep::new(phase);
    let mut cases = Vec::new();
    let is_exhaustive = sample::stride() == 1;
    let first = sample::seeds(1, FAULTS.len() as u64).start as usize + phase as usize;
    // Counting the calls of a kind takes a run, so a sample has only one kind.
    let faults =
        FAULTS.iter().cycle().skip(first).take(if is_exhaustive { FAULTS.len() } else { 1 });
    for &fault in faults {
        let calls = sweep.run(fault, 0, &mut sweep.bookings.clone());
        assert!(calls > 0, "{phase:?} has no call that {fault:?} can hit");
        let all = Vec::from_iter(sample::cases(calls as usize));
        let step = if is_exhaustive { 1 } else { all.len().div_ceil(SAMPLED) };
        cases.extend(
            all.into_iter().skip(first % step).step_by(step).map(|n| (fault, n as u64 + 1)),
        );
    }
    let mut failures = 0;
    for &(fault, at) in &cases {
        if let Err(why) = sweep.check(fault, at) {
            failures += 1;
            let log = sweep.hosts.log(1);
            let notable = log.lines().filter(|line| !line.contains(" INFO "));
            println!(
                "{phase:?}, {fault:?} at call {at}: {why}\n{}",
                Vec::from_iter(notable).join("\n")
            );
        }
    }
    println!("{phase:?}: {} injection points, {failures} failed", cases.len());
    assert_eq!(failures, 0);
}

#[test]
fn at_the_first_start() {
    sweep(Phase::FirstStart);
}

#[test]
fn at_a_restart() {
    sweep(Phase::Restart);
}

#[test]
fn in_a_snapshot() {
    sweep(Phase::Snapshot);
}

#[test]
fn in_a_split() {
    sweep(Phase::Split);
}

#[test]
fn in_a_restore() {
    sweep(Phase::Restore);
}

#[test]
fn in_the_installation_of_a_snapshot() {
    sweep(Phase::Installation);
}

#[test]
fn in_a_rebuild_from_the_peers() {
    sweep(Phase::Rebuild);
}
