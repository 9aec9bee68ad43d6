//! Injects and heals faults and restarts stopped nodes, from one time-ordered task queue.

mod disks;
mod links;
mod machines;
mod scenarios;
mod stops;

use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::Instant;

use super::cluster::Cluster;
use super::fault::{Event, Fault};
use super::node::End;
use crate::devices::network::Conditions;
use crate::devices::rng::SeededRng;
use crate::report::{FaultRecord, Tone};
use scenarios::Corruption;
use stops::Stops;

/// Downtime range after a process exits on an error.
const RESTART_MS: RangeInclusive<u64> = 100..=1_500;

/// Downtime range of a process that a scenario needs back quickly.
const SOON_MS: RangeInclusive<u64> = 50..=300;

/// Downtime range after a kill or power cut.
const OUTAGE_MS: RangeInclusive<u64> = 100..=8_000;

/// Duration range of other faults.
const FAULT_MS: RangeInclusive<u64> = 50..=10_000;

/// Delay before retrying a failed start.
const RETRY_MS: u64 = 500;

/// A fault is under load if a command succeeded within this interval before it.
const LOAD_MS: u64 = 2_000;

/// Maximum faults recorded individually; all are counted.
const MAX_RECORDED: usize = 1_000;

/// A scheduled action.
#[derive(Clone, Debug)]
enum Task {
    Fault(Event),
    Restart(u64),
    Upgrade(u64),
    Crash(u64, End),
    Resume(u64),
    HealLinks(Vec<(u64, u64)>),
    ResetLinks(u64),
    ArmInstallFailure(u64),
    HealNetwork,
    HealDisk(u64),
    HealClock(u64),
    Snapshots,
    ArmPowerCut { all: bool },
    Corrupt(u64, Corruption),
    MeetDeposed { shard: usize, deposed: u64 },
    Stops,
}

/// How often a kind of fault fired.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize)]
pub struct Fired {
    /// Total count.
    pub times: u64,
    /// Count of those that fired shortly after a successful command.
    pub under_load: u64,
}

/// The fault injector.
pub struct Nemesis {
    /// The cluster.
    pub cluster: Cluster,
    exits: mpsc::Receiver<(u64, u64, String)>,
    /// The event's own stream while a fault is being injected; otherwise the stream for follow-up
    /// tasks.
    rng: SeededRng,
    schedule: BTreeMap<(Instant, u64), Task>,
    tasks: u64,
    events: Vec<Event>,
    /// A power cut armed for the next successful reply: of all nodes if true, else of the leader.
    armed_power_cut: Option<bool>,
    /// The node whose next log fsync fails after it receives a snapshot.
    armed_install_failure: Option<u64>,
    /// The nodes that stay down at the end.
    spared: Vec<u64>,
    fired: BTreeMap<&'static str, Fired>,
    struck: Vec<FaultRecord>,
    stops: Stops,
}

impl Nemesis {
    /// Creates a nemesis that is idle until [`Self::begin`].
    #[must_use]
    pub fn new(
        cluster: Cluster,
        exits: mpsc::Receiver<(u64, u64, String)>,
        rng: SeededRng,
        events: Vec<Event>,
    ) -> Self {
        let schedule = BTreeMap::new();
        let fired = BTreeMap::new();
        let stops = Stops::new(cluster.world.variant.rng(0, "stops"));
        Self {
            cluster,
            exits,
            rng,
            schedule,
            tasks: 0,
            events,
            armed_power_cut: None,
            armed_install_failure: None,
            spared: Vec::new(),
            fired,
            struck: Vec::new(),
            stops,
        }
    }

    /// How often each fault fired.
    #[must_use]
    pub fn fired(&self) -> &BTreeMap<&'static str, Fired> {
        &self.fired
    }

    /// The first faults that fired, each with its time.
    #[must_use]
    pub fn struck(&self) -> &[FaultRecord] {
        &self.struck
    }

    /// Schedules the plan's faults, and the reserved stops and the rolling upgrade if it has them.
    pub fn begin(&mut self) {
        for event in std::mem::take(&mut self.events) {
            self.plan(event.at_ms, Task::Fault(event));
        }
        if self.cluster.world.variant.has_stops {
            self.plan(stops::STEP_MS, Task::Stops);
        }
        if let Some(at_ms) = self.cluster.world.variant.upgrade_at_ms {
            for node in 1..=self.cluster.world.nodes {
                self.plan(at_ms + at_ms * node / 10, Task::Upgrade(node));
            }
        }
    }

    /// Runs scheduled tasks until `end`.
    pub async fn work_until(&mut self, end: Instant) {
        let answers = self.cluster.world.oracle.answers_come();
        let mut snapshots = self.cluster.world.oracle.snapshots_come();
        loop {
            let next = self.schedule.first_key_value().map(|((at, _), _)| *at);
            let wake = next.map_or(end, |at| at.min(end));
            tokio::select! {
                biased;
                exit = self.exits.recv() => {
                    if let Some((node, life, why)) = exit {
                        self.exited(node, life, &why);
                    }
                }
                () = answers.notified(), if self.armed_power_cut.is_some() => self.on_reply(),
                _ = snapshots.changed(), if self.armed_install_failure.is_some() => {
                    self.on_snapshot_received(*snapshots.borrow_and_update());
                }
                () = tokio::time::sleep_until(wake) => {
                    self.cluster.refresh();
                    if wake == end {
                        return;
                    }
                    if let Some((_, task)) = self.schedule.pop_first() {
                        self.work(task).await;
                    }
                }
            }
        }
    }

    /// Heals all faults and cancels pending ones. Nodes in `spared` are not restarted.
    pub fn rest(&mut self, spared: Vec<u64>) {
        self.schedule.clear();
        self.end_stops();
        self.armed_power_cut = None;
        self.armed_install_failure = None;
        let trace = &self.cluster.world.trace;
        trace.line(format_args!("the faults stop; {:?} stays down", spared.first()));
        for node in spared.iter().skip(1) {
            trace.line(format_args!("node {node} stays down, too"));
        }
        self.cluster.world.network.mend();
        self.cluster.running.values().for_each(|process| process.gate.open());
        for (node, machine) in &self.cluster.machines {
            machine.spindle.recover();
            machine.clock.run_right();
            machine.disk.clear_faults();
            machine.disk.set_capacity(None);
            machine.trees.fail_syncs(0);
            if !spared.contains(node) && !self.cluster.running.contains_key(node) {
                self.schedule.insert((Instant::now(), self.tasks), Task::Restart(*node));
                self.tasks += 1;
            }
        }
        self.spared = spared;
    }

    /// Whether all nodes meant to be up are running and caught up.
    #[must_use]
    pub fn is_whole(&self) -> bool {
        let running = self.cluster.running.len() + self.spared.len();
        running as u64 == self.cluster.world.nodes && self.cluster.has_caught_up()
    }

    fn plan(&mut self, after_ms: u64, task: Task) {
        let at = Instant::now() + Duration::from_millis(after_ms);
        self.schedule.insert((at, self.tasks), task);
        self.tasks += 1;
    }

    fn exited(&mut self, node: u64, life: u64, why: &str) {
        if self.cluster.running.get(&node).is_some_and(|process| process.number == life) {
            self.cluster.world.trace.line(format_args!("node {node} exited: {why}"));
            self.crash(node, End::Kill, RESTART_MS);
        }
    }

    fn crash(&mut self, node: u64, how: End, outage_ms: RangeInclusive<u64>) {
        if self.cluster.end(node, how) {
            let after = self.rng.between(*outage_ms.start(), *outage_ms.end());
            self.plan(after, Task::Restart(node));
        }
    }

    async fn work(&mut self, task: Task) {
        let world = &self.cluster.world;
        match task {
            Task::Fault(event) => self.fire(event).await,
            Task::Restart(node) => self.restart(node).await,
            Task::Crash(node, how) => self.crash(node, how, OUTAGE_MS),
            Task::Upgrade(node) => self.crash(node, End::Kill, SOON_MS),
            Task::Resume(node) => self.resume(node),
            Task::HealLinks(links) => world.network.mend_ways(&links),
            Task::ResetLinks(node) => {
                (1..=world.nodes).for_each(|other| world.network.reset(node, other));
            }
            Task::HealNetwork => world.network.set_conditions(Conditions::FAIR),
            Task::HealDisk(node) => {
                if let Some(machine) = self.cluster.machines.get(&node) {
                    machine.spindle.recover();
                    machine.disk.set_capacity(None);
                }
            }
            Task::HealClock(node) => {
                if let Some(machine) = self.cluster.machines.get(&node) {
                    machine.clock.run_right();
                }
            }
            Task::Snapshots => self.cluster.write_snapshots(),
            Task::ArmInstallFailure(node) => self.armed_install_failure = Some(node),
            Task::ArmPowerCut { all } => self.armed_power_cut = Some(all),
            Task::Corrupt(node, how) => drop(self.corrupt(node, how, SOON_MS)),
            Task::MeetDeposed { shard, deposed } => self.meet_deposed(shard, deposed),
            Task::Stops => self.step_stops(),
        }
    }

    async fn restart(&mut self, node: u64) {
        if self.cluster.start(node).await.is_err() {
            self.plan(RETRY_MS, Task::Restart(node));
        }
    }

    /// A random running node.
    fn victim(&mut self) -> Option<u64> {
        let running: Vec<u64> = self.cluster.running.keys().copied().collect();
        self.rng.pick(&running).copied()
    }

    /// The leader of a random shard.
    fn leader(&mut self) -> Option<u64> {
        let shard = self.rng.below(u64::from(self.cluster.world.shards));
        self.cluster.leader(shard as usize)
    }

    /// A leader or a random node, with equal probability.
    fn leader_or_any(&mut self) -> Option<u64> {
        if self.rng.per_mille(500) { self.leader() } else { self.victim() }
    }

    /// Injects a fault if the cluster's state allows it.
    async fn fire(&mut self, event: Event) {
        let everything_else = std::mem::replace(&mut self.rng, SeededRng::new(event.draw));
        self.cluster.notice_repairs();
        let under_load = self.cluster.world.oracle.said_yes_within(LOAD_MS);
        let ms = self.rng.between(*FAULT_MS.start(), *FAULT_MS.end());
        let from_ms = self.cluster.world.trace.now_ms();
        let first = self.tasks;
        if let Some(details) = self.inject(event.fault, ms).await {
            let name = event.fault.name();
            let fired = self.fired.entry(name).or_default();
            fired.times += 1;
            fired.under_load += u64::from(under_load);
            self.cluster.world.trace.line(format_args!("FAULT {name} {details}"));
            let until_ms = from_ms + self.remaining_ms(first);
            self.record(event.fault, details, from_ms..until_ms, under_load);
        }
        self.rng = everything_else;
    }

    /// Time until the last of the tasks numbered `first` or higher is due.
    fn remaining_ms(&self, first: u64) -> u64 {
        let own = self.schedule.keys().filter(|(_, task)| *task >= first);
        let last = own.map(|(at, _)| at.saturating_duration_since(Instant::now())).max();
        last.map_or(0, |last| last.as_millis() as u64)
    }

    /// Records a fault for the report.
    fn record(&mut self, fault: Fault, target: String, span_ms: Range<u64>, loaded: bool) {
        if self.struck.len() == MAX_RECORDED {
            return;
        }
        self.struck.push(FaultRecord {
            fault: fault.name(),
            means: fault.means(),
            target,
            met: String::new(),
            from_ms: Some(span_ms.start),
            until_ms: span_ms.end,
            holds_before: None,
            verdict: match loaded {
                true => (Tone::Good, "✓ under load"),
                false => (Tone::Open, "– not under load"),
            },
            notes: Vec::new(),
        });
    }

    /// Injects a fault and describes it; `None` if it is not possible now.
    async fn inject(&mut self, fault: Fault, ms: u64) -> Option<String> {
        if let Some(details) = self.inject_link_fault(fault, ms) {
            return Some(details);
        }
        if let Some(details) = self.inject_machine_fault(fault, ms).await {
            return Some(details);
        }
        match self.inject_disk_fault(fault, ms) {
            Some(details) => Some(details),
            None => self.begin_scenario(fault),
        }
    }
}
