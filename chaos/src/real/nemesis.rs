//! Injects and heals the faults of a plan ("nemesis" is Jepsen's term).

mod foreign_disk;

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use raft::wal::QUARANTINED as WAL_QUARANTINED;
use serde::Serialize;
use tokio::sync::MutexGuard;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::api_fault;
use super::cluster::{Cluster, SERVING_TIMEOUT};
use super::fault::{Fault, Target};
use super::flows::rules;
use super::history::History;
use super::network::{CLIENTS, Flow, Rule};
use super::plan::{CALM_MS, Plan, Step};
use super::process::Process;
use super::process_fault::{heal, hit, restart_repeatedly, stutter};

/// How long a fault waits for a node that another fault has locked.
const FREE_TIMEOUT: Duration = Duration::from_secs(5);

/// Polling interval.
const POLL: Duration = Duration::from_millis(20);

/// Time allowed for a node to exit after a fatal fault, under load.
const END_TIMEOUT: Duration = Duration::from_secs(5);

/// A snapshot request pending for this long has started; a stopped node fails immediately.
const WRITING: Duration = Duration::from_millis(50);

/// Time allowed for a restarted node to respond.
const UP_TIMEOUT: Duration = Duration::from_secs(10);

/// The moment when a fault hit a shard's leader.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Moment {
    /// When, in microseconds after the run began.
    pub at_us: u64,
    /// The shard.
    pub shard: u32,
}

/// Result of one step.
#[derive(Clone, Debug, Serialize)]
pub struct Fired {
    /// The step.
    #[serde(flatten)]
    pub step: Step,
    /// Start, in milliseconds since the run started; `None` if the fault did not fire.
    pub fired_ms: Option<u64>,
    /// End, on the same clock.
    pub ended_ms: u64,
    /// The affected nodes.
    pub nodes: Vec<u64>,
    /// Acknowledged holds in the second before.
    pub holds_before: u64,
    /// The affected leaderships.
    pub moments: Vec<Moment>,
    /// Details for the report.
    pub notes: Vec<String>,
    /// Whether the step timed out waiting for the cluster.
    pub timed_out: bool,
    /// Whether the step started but was aborted.
    pub broken_off: bool,
    /// Nodes found to have exited unexpectedly.
    pub found_dead: Vec<String>,
}

/// Executes the steps of a run.
#[derive(Clone)]
pub struct Nemesis {
    cluster: Arc<Cluster>,
    history: Arc<History>,
}

impl Nemesis {
    /// Creates a nemesis for a cluster and its client history.
    #[must_use]
    pub fn new(cluster: Arc<Cluster>, history: Arc<History>) -> Self {
        Self { cluster, history }
    }

    /// Executes all steps on schedule and waits for them to finish.
    pub async fn run(&self, plan: &Plan, seed: u64) -> Vec<Fired> {
        let mut running = JoinSet::new();
        for step in plan.schedule(seed) {
            let nemesis = self.clone();
            running.spawn(async move {
                tokio::time::sleep_until(nemesis.history.at_ms(step.at_ms)).await;
                nemesis.fire(step).await
            });
        }
        let mut fired = running.join_all().await;
        fired.sort_by_key(|fired| fired.step.at_ms);
        fired
    }

    async fn fire(&self, step: Step) -> Fired {
        let mut fired = Fired {
            step,
            fired_ms: None,
            ended_ms: 0,
            nodes: Vec::new(),
            holds_before: self.history.holds_lately(CALM_MS).values().sum(),
            moments: Vec::new(),
            notes: Vec::new(),
            timed_out: false,
            broken_off: false,
            found_dead: Vec::new(),
        };
        if let Err(error) = self.carry_out(&mut fired).await {
            fired.timed_out = error.kind() == io::ErrorKind::TimedOut;
            fired.broken_off = fired.fired_ms.is_some() && !fired.timed_out;
            fired.notes.push(error.to_string());
        }
        fired.ended_ms = self.history.now_us() / 1_000;
        fired
    }

    async fn carry_out(&self, fired: &mut Fired) -> io::Result<()> {
        let Step { fault, target, .. } = fired.step;
        if fault.takes_data() {
            self.wait_until_caught_up().await?;
        }
        fired.nodes = self.nodes(target).await?;
        match fault {
            Fault::RollingRestart | Fault::Upgrade => self.restart_in_turn(fired).await,
            Fault::HandOver => self.hand_over(fired).await,
            Fault::LoseAnswers | Fault::DelayAnswers | Fault::Overloaded => {
                self.inject_api_fault(fired).await
            }
            Fault::Snapshot => self.snapshot(fired).await,
            Fault::ForeignDisk => self.exchange_disks(fired).await,
            Fault::Reset | Fault::HalfOpen | Fault::HangUp => self.break_connections(fired).await,
            Fault::Flap => self.flap(fired).await,
            _ if fault.takes_the_process() => self.take_processes(fired).await,
            _ => self.impair_flows(fired).await,
        }
    }

    /// Resolves a target to node ids.
    async fn nodes(&self, target: Target) -> io::Result<Vec<u64>> {
        let lately = self.history.holds_lately(CALM_MS);
        let busiest = lately.iter().max_by_key(|(_, holds)| **holds).map(|(&shard, _)| shard);
        let leader = match target {
            Target::All => return Ok(self.cluster.ids().collect()),
            Target::Node(id) => return Ok(vec![id]),
            Target::Leader | Target::Follower => {
                let leaders = self.cluster.leaders_soon().await;
                let shard = busiest.or_else(|| leaders.keys().next().copied());
                let leader = shard.and_then(|shard| leaders.get(&shard).copied());
                leader.ok_or_else(|| io::Error::other("the busiest shard has no leader"))?
            }
        };
        if target == Target::Leader {
            return Ok(vec![leader]);
        }
        let follower = self.cluster.ids().find(|&id| id != leader);
        follower.map(|id| vec![id]).ok_or_else(|| io::Error::other("there is no follower"))
    }

    /// Records the fault's start time and the shards that `nodes` lead.
    async fn note_moment(&self, fired: &mut Fired, nodes: &[u64]) {
        let led = self.led_by(nodes).await;
        self.note_moments(fired, led);
    }

    /// The shards that these nodes lead.
    async fn led_by(&self, nodes: &[u64]) -> BTreeSet<u32> {
        let leaders = self.cluster.leaders_soon().await;
        let led = leaders.into_iter().filter(|(_, leader)| nodes.contains(leader));
        led.map(|(shard, _)| shard).collect()
    }

    fn note_moments(&self, fired: &mut Fired, shards: impl IntoIterator<Item = u32>) {
        let at_us = self.history.now_us();
        fired.moments.extend(shards.into_iter().map(|shard| Moment { at_us, shard }));
        fired.fired_ms.get_or_insert(at_us / 1_000);
    }

    /// Injects a process or file fault, locking the processes for its duration.
    async fn take_processes(&self, fired: &mut Fired) -> io::Result<()> {
        let Step { fault, for_ms, .. } = fired.step;
        let mut processes = self.free_processes(fired).await?;
        for process in &mut processes {
            find_dead(process, fired)?;
        }
        let nodes = fired.nodes.clone();
        self.note_moment(fired, &nodes).await;
        if fault == Fault::PowerCut {
            // Pause all nodes first, so that the sequential power cuts appear simultaneous.
            processes.iter().try_for_each(|process| process.pause())?;
        }
        let step = &fired.step;
        let hit = processes.iter_mut().map(|process| hit(step, process));
        for notes in futures::future::join_all(hit).await {
            fired.notes.extend(notes?);
        }
        let over = Instant::now() + Duration::from_millis(for_ms);
        if matches!(fault, Fault::SlowDisk | Fault::SlowNode) {
            stutter(fault, &processes, Duration::from_millis(fired.step.delay_ms), over).await?;
        }
        if matches!(fault, Fault::FullDisk | Fault::ClockJump) && fired.step.target == Target::All {
            let every = Duration::from_millis(fired.step.every_ms);
            fired.notes.extend(restart_repeatedly(fault, &mut processes, every, over).await?);
        }
        tokio::time::sleep_until(over).await;
        if let Some(why) = fault.ends_the_node() {
            self.wait_for_the_end(&mut processes, fired, why).await?;
        }
        for process in &mut processes {
            // A node may exit when a write fails, or keep running if it had nothing to write.
            if fault.may_end_the_node() {
                fired.notes.extend(process.ended());
            }
            heal(fault, process)?;
            if !process.is_started() {
                process.start()?;
            }
        }
        if fault.takes_data() {
            let began = Instant::now();
            for (id, process) in nodes.iter().zip(&mut processes) {
                self.wait_until_up(*id, process, fired).await?;
                let damages_the_log = matches!(fault, Fault::FlipBit | Fault::TruncateLog);
                if damages_the_log && process.said(&[WAL_QUARANTINED])?.is_none() {
                    return Err(io::Error::other("the node did not detect the corruption"));
                }
            }
            drop(processes);
            self.wait_until_caught_up().await?;
            let took = began.elapsed().as_millis();
            fired.notes.push(format!("nodes {nodes:?} caught up after {took} ms"));
        }
        Ok(())
    }

    /// Waits for nodes to exit after a fatal fault, such as a failed fsync or a foreign disk. `why`
    /// names the fault in the timeout error. Returns their exit messages.
    async fn wait_for_the_end(
        &self,
        processes: &mut [MutexGuard<'_, Process>],
        fired: &mut Fired,
        why: &str,
    ) -> io::Result<Vec<String>> {
        let deadline = Instant::now() + END_TIMEOUT;
        let mut ends = Vec::new();
        while processes.iter().any(|process| process.is_started()) {
            ends.extend(processes.iter_mut().filter_map(|process| process.ended()));
            if Instant::now() >= deadline {
                let nodes = &fired.nodes;
                return Err(too_late(format!(
                    "one of nodes {nodes:?} is still running although it {why}"
                )));
            }
            tokio::time::sleep(POLL).await;
        }
        fired.notes.extend(ends.iter().cloned());
        Ok(ends)
    }

    /// Locks the target processes. While another fault has one locked, waits and resolves the
    /// target again, because leadership may move.
    async fn free_processes(&self, fired: &mut Fired) -> io::Result<Vec<MutexGuard<'_, Process>>> {
        let deadline = Instant::now() + FREE_TIMEOUT;
        loop {
            let free = fired.nodes.iter().map(|&id| self.cluster.process_if_free(id));
            if let Some(processes) = free.collect() {
                return Ok(processes);
            }
            if Instant::now() >= deadline {
                let nodes = &fired.nodes;
                let busy = format!("one of nodes {nodes:?} is still locked by another fault");
                return Err(io::Error::other(busy));
            }
            tokio::time::sleep(POLL).await;
            fired.nodes = self.nodes(fired.step.target).await?;
        }
    }

    /// Waits for a node to respond. It must recover from any file damage without an operator.
    async fn wait_until_up(
        &self,
        id: u64,
        process: &mut MutexGuard<'_, Process>,
        fired: &mut Fired,
    ) -> io::Result<()> {
        let deadline = Instant::now() + UP_TIMEOUT;
        while Instant::now() < deadline {
            find_dead(process, fired)?;
            if self.cluster.statuses().await.contains_key(&id) {
                return Ok(());
            }
            tokio::time::sleep(POLL).await;
        }
        Err(too_late(format!("node {id} did not respond within {UP_TIMEOUT:?}")))
    }

    async fn restart_in_turn(&self, fired: &mut Fired) -> io::Result<()> {
        for id in fired.nodes.clone() {
            let mut process = self.cluster.process(id).await;
            find_dead(&mut process, fired)?;
            self.note_moment(fired, &[id]).await;
            process.stop().await?;
            if fired.step.fault == Fault::Upgrade {
                process.change_version()?;
            }
            process.start()?;
            self.wait_until_up(id, &mut process, fired).await?;
            drop(process);
            self.wait_until_caught_up().await?;
        }
        Ok(())
    }

    async fn hand_over(&self, fired: &mut Fired) -> io::Result<()> {
        let Step { for_ms, every_ms, target, .. } = fired.step;
        let end = Instant::now() + Duration::from_millis(for_ms);
        loop {
            if let Ok(nodes) = self.nodes(target).await {
                for shard in self.led_by(&nodes).await {
                    match self.cluster.hand_over(shard).await {
                        // The leader served requests until the transfer started.
                        Ok(()) => self.note_moments(fired, [shard]),
                        Err(error) => {
                            fired.notes.push(format!(
                                "leadership transfer of shard {shard} failed: {error}"
                            ));
                        }
                    }
                }
            }
            if every_ms == 0 || Instant::now() >= end {
                return Ok(());
            }
            tokio::time::sleep(Duration::from_millis(every_ms)).await;
        }
    }

    async fn inject_api_fault(&self, fired: &mut Fired) -> io::Result<()> {
        let Some(order) = api_fault::order(&fired.step) else { return Ok(()) };
        let nodes = fired.nodes.clone();
        let at_ms = self.history.now_us() / 1_000;
        let lasts = Duration::from_millis(fired.step.for_ms);
        let cluster = &self.cluster;
        let carried_out = nodes.iter().map(|&id| {
            api_fault::carry_out(&cluster.faults, cluster.direct(id), order.clone(), lasts)
        });
        let mut met = 0;
        for (id, done) in nodes.iter().zip(futures::future::join_all(carried_out).await) {
            match done {
                Ok(commands) => met += commands,
                Err(error) => fired.notes.push(format!("node {id}: {error}")),
            }
        }
        fired.notes.push(format!("{met} commands affected"));
        // A fault that affected no command does not count as fired.
        fired.fired_ms = (met > 0).then_some(at_ms);
        Ok(())
    }

    async fn snapshot(&self, fired: &mut Fired) -> io::Result<()> {
        let at_ms = self.history.now_us() / 1_000;
        let began = Instant::now();
        let write = |&id: &u64| async move {
            let written = self.cluster.snapshot(id).await;
            (id, written, began.elapsed())
        };
        for (id, written, took) in futures::future::join_all(fired.nodes.iter().map(write)).await {
            // A snapshot interrupted by another fault still counts as fired.
            if written.is_ok() || took >= WRITING {
                fired.fired_ms = Some(at_ms);
            }
            if let Err(error) = written {
                fired.notes.push(format!("snapshot failed on node {id}: {error}"));
            }
        }
        Ok(())
    }

    async fn break_connections(&self, fired: &mut Fired) -> io::Result<()> {
        let Step { fault, for_ms, every_ms, .. } = fired.step;
        let network = &self.cluster.network;
        let nodes = fired.nodes.clone();
        self.note_moment(fired, &nodes).await;
        let end = Instant::now() + Duration::from_millis(for_ms);
        loop {
            for &node in &nodes {
                match fault {
                    Fault::HangUp => network.reset(CLIENTS, node),
                    Fault::HalfOpen => self.others(node).for_each(|id| network.silence(node, id)),
                    _ => self.others(node).for_each(|id| network.reset(node, id)),
                }
            }
            if every_ms == 0 || Instant::now() >= end {
                return Ok(());
            }
            tokio::time::sleep(Duration::from_millis(every_ms)).await;
        }
    }

    async fn flap(&self, fired: &mut Fired) -> io::Result<()> {
        let Step { for_ms, every_ms, .. } = fired.step;
        let nodes = fired.nodes.clone();
        self.note_moment(fired, &nodes).await;
        let end = Instant::now() + Duration::from_millis(for_ms);
        while Instant::now() < end {
            let cut = self.cluster.network.begin(self.rules(&fired.step, &nodes));
            tokio::time::sleep(Duration::from_millis(every_ms)).await;
            self.cluster.network.end(cut);
            tokio::time::sleep(Duration::from_millis(every_ms)).await;
        }
        Ok(())
    }

    async fn impair_flows(&self, fired: &mut Fired) -> io::Result<()> {
        let nodes = fired.nodes.clone();
        self.note_moment(fired, &nodes).await;
        let bent = self.cluster.network.begin(self.rules(&fired.step, &nodes));
        tokio::time::sleep(Duration::from_millis(fired.step.for_ms)).await;
        self.cluster.network.end(bent);
        Ok(())
    }

    fn rules(&self, step: &Step, nodes: &[u64]) -> Vec<(Flow, Rule)> {
        rules(step, nodes, &self.cluster.ids().collect::<Vec<_>>())
    }

    fn others(&self, node: u64) -> impl Iterator<Item = u64> + '_ {
        self.cluster.ids().filter(move |&id| id != node)
    }

    /// Waits for all replicas to catch up, which must precede any fault that destroys data.
    async fn wait_until_caught_up(&self) -> io::Result<()> {
        let deadline = Instant::now() + SERVING_TIMEOUT;
        while !self.cluster.is_caught_up().await {
            if Instant::now() >= deadline {
                return Err(too_late(format!(
                    "replicas did not catch up within {SERVING_TIMEOUT:?}"
                )));
            }
            tokio::time::sleep(POLL).await;
        }
        Ok(())
    }
}

/// Records an unexpected exit and restarts the node, so that the fault hits a running process.
fn find_dead(process: &mut Process, fired: &mut Fired) -> io::Result<()> {
    if let Some(end) = process.ended() {
        fired.found_dead.push(end);
        process.start()?;
    }
    Ok(())
}

fn too_late(what: String) -> io::Error {
    io::Error::new(io::ErrorKind::TimedOut, what)
}
