//! Runs one simulation: startup, faults, recovery and final checks.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use actors::ids::ShardId;
use actors::seat_map::{ClusterVersion, CommandBody, HoldQuantity, Span, ZoneRef};
use parking_lot::Mutex;
use proto::ids::{BuyerId, ZoneNo};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::audits::{audit, keep_auditing};
use super::cluster::Cluster;
use super::nemesis::Nemesis;
use super::node::End;
use super::plan::Plan;
use super::report::{Report, invalid};
use super::scenario::{Scenario, membership};
use super::{final_state, wrong_clocks};
use crate::devices::network;
use crate::devices::rng::SeededRng;
use crate::devices::trace::Trace;
use crate::invariant::Observation;
use crate::oracle::{Called, Explained, Oracle, Recording};
use crate::trips::{HOLD_CAP_MS, coach, trip_id};
use crate::workload::{
    Buyer, Client, Consumer, Dispatcher, Disruptor, Manager, Restorer, SessionReader, Tally,
    inventory, start_service,
};
use crate::world::placement::{keep_moving, keep_splitting};
use crate::world::transport::Network;
use crate::world::{AMPLE_MEMORY_BYTES, World};

/// How long a healed cluster may take until every shard has a leader that answers.
const LEADERS_WITHIN: Duration = Duration::from_secs(30);

/// Time allowed for buyers to finish.
const BUYERS_WITHIN: Duration = Duration::from_secs(120);

/// Time allowed for replicas to catch up.
const CAUGHT_UP_WITHIN: Duration = Duration::from_secs(60);

/// Number of SDK clients shared by the buyers.
const SERVICES: usize = 2;

/// Polling interval during recovery.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// How to simulate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RunMode {
    /// Run to completion.
    #[default]
    Whole,
    /// Run to completion and print the trace.
    Printed,
    /// Stop at the first violation.
    UntilViolated,
}

/// Simulates a plan on a new thread, because randomness and time are thread-local.
///
/// # Panics
/// If the thread cannot be spawned.
#[must_use]
pub fn simulate(plan: &Plan, mode: RunMode) -> Report {
    simulate_recorded(plan, mode).0
}

/// Like [`simulate`], and also returns the recording. The trace is identical.
///
/// # Panics
/// If the thread cannot be spawned.
#[must_use]
pub fn simulate_recorded(plan: &Plan, mode: RunMode) -> (Report, Recording) {
    let has_faults = !plan.events.is_empty();
    simulate_with(plan, mode, Scenario::of(plan.seed).filter(|_| has_faults), || ())
}

/// Like [`simulate`], with `scenario` instead of the one that the seed selects.
///
/// # Panics
/// If the thread cannot be spawned.
#[must_use]
pub fn simulate_scenario(plan: &Plan, scenario: Scenario) -> Report {
    simulate_with(plan, RunMode::Whole, Some(scenario), || ()).0
}

pub(super) fn simulate_with(
    plan: &Plan,
    mode: RunMode,
    scenario: Option<Scenario>,
    plant: impl FnOnce() + Send + 'static,
) -> (Report, Recording) {
    let seed = plan.seed;
    let plan = plan.clone();
    let work = move || {
        raft::runtime::simulate(seed);
        raft::mutant::plant(plan.mutant);
        plant();
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .build()
            .expect("a runtime without I/O needs no OS resources");
        let (report, recording, network) = runtime.block_on(run(plan, mode, scenario));
        drop(runtime);
        debug_assert_eq!(network.strong_count(), 0, "seed {seed} leaked its nodes");
        (report, recording)
    };
    let thread = std::thread::Builder::new().name(format!("seed-{seed}")).spawn(work);
    let thread = thread.expect("the OS can spawn a thread");
    thread.join().unwrap_or_else(|_| (Report::panicked(seed), Recording::default()))
}

/// Runs the simulation. The weak network reference lets the caller detect leaks.
async fn run(
    plan: Plan,
    mode: RunMode,
    scenario: Option<Scenario>,
) -> (Report, Recording, Weak<Network>) {
    let seed = plan.seed;
    let mut rng = SeededRng::new(seed);
    let trace = Trace::begin(mode == RunMode::Printed);
    let oracle = Oracle::new(trace.clone());
    let network: Arc<Network> = network::Network::new(rng.fork("network"));
    let parts = (Arc::clone(&network), trace.clone(), oracle.clone());
    let (world, exits) = World::new(parts, &plan);
    let cluster = Cluster::new(world.clone(), &mut rng);
    let nemesis = Nemesis::new(cluster, exits, rng.fork("nemesis"), plan.events.clone());
    let mut simulation = Simulation {
        plan,
        scenario,
        world,
        nemesis,
        rng,
        tally: Arc::default(),
        open: Arc::new(AtomicBool::new(true)),
        buyers: JoinSet::new(),
        audits: Arc::default(),
        explained: Explained::default(),
    };
    let violated = oracle.violated();
    tokio::select! {
        biased;
        () = violated.notified(), if mode == RunMode::UntilViolated => {}
        () = simulation.run() => {}
    }
    let (trace_hash, trace_lines) = trace.digest();
    let census = network.census();
    let (violations, violations_by_invariant) = oracle.verdict();
    let buyers = simulation.tally.lock().clone();
    let audits = *simulation.audits.lock();
    // Break the reference cycle between the network and its nodes.
    (1..=simulation.plan.nodes).for_each(|node| network.gone(node));
    let report = Report {
        seed,
        simulated_ms: trace.now_ms(),
        trace_hash: format!("{trace_hash:016x}"),
        trace_lines,
        faults: simulation.nemesis.fired().clone(),
        coverage: oracle.coverage(),
        invalid: invalid(&simulation.plan, simulation.nemesis.fired(), &simulation.explained),
        messages: census.sent,
        lost: census.lost,
        repeated: census.repeated,
        reordered: census.reordered,
        buyers,
        answers: oracle.answers(),
        entries_applied: oracle.entries(),
        audits,
        explained: simulation.explained.calls,
        given_up: simulation.explained.given_up,
        violations_by_invariant,
        violations,
    };
    let recording = oracle.recording(simulation.nemesis.struck().to_vec());
    (report, recording, Arc::downgrade(&network))
}

/// A running simulation.
struct Simulation {
    plan: Plan,
    scenario: Option<Scenario>,
    world: World,
    nemesis: Nemesis,
    rng: SeededRng,
    tally: Arc<Mutex<Tally>>,
    /// Cleared to stop the buyers.
    open: Arc<AtomicBool>,
    buyers: JoinSet<()>,
    audits: Arc<Mutex<u64>>,
    /// Result of the linearizability search.
    explained: Explained,
}

impl Simulation {
    async fn run(&mut self) {
        if let Some((node, offset_ms)) = self.world.variant.wrong_clock {
            self.nemesis.cluster.jump_clock(node, offset_ms);
        }
        tokio::spawn(wrong_clocks::watch_comparisons(self.world.clone()));
        for node in 1..=self.plan.nodes {
            if self.nemesis.cluster.start(node).await.is_err() {
                return self.world.oracle.stuck(&format!("node {node} failed to start"));
            }
        }
        if !self.wait_until("every shard has a leader", LEADERS_WITHIN, Self::leads).await {
            return;
        }
        if !self.open_trips().await {
            return;
        }
        self.start_buyers();
        self.start_other_clients();
        let auditing = tokio::spawn(keep_auditing(self.world.clone(), Arc::clone(&self.audits)));
        self.nemesis.begin();
        let end = Instant::now() + Duration::from_millis(self.plan.faults_ms);
        let moving = self.world.variant.has_moves.then(|| {
            let rng = SeededRng::new(self.plan.seed).fork("moves");
            tokio::spawn(keep_moving(self.world.clone(), rng))
        });
        let mut splitting = JoinSet::new();
        let splits_later = matches!(self.scenario, Some(Scenario::Splits | Scenario::Restore));
        if self.world.variant.has_shared_log && !splits_later {
            let rng = SeededRng::new(self.plan.seed).fork("splits");
            splitting.spawn(keep_splitting(self.world.clone(), self.plan.faults_ms, rng));
        }
        self.nemesis.work_until(end).await;
        auditing.abort();
        drop(splitting);
        if let Some(moving) = moving {
            moving.abort();
            if let Err(why) = membership::run(&mut self.nemesis).await {
                return self.world.oracle.stuck(&format!("membership changes: {why}"));
            }
        }
        self.heal().await;
    }

    /// Runs scheduled tasks until a condition holds. On timeout, records a violation and returns
    /// false.
    async fn wait_until(
        &mut self,
        what: &str,
        within: Duration,
        holds: fn(&mut Self) -> bool,
    ) -> bool {
        let deadline = Instant::now() + within;
        while !holds(self) {
            if Instant::now() >= deadline {
                self.world
                    .oracle
                    .stuck(&format!("timed out after {within:?} waiting until {what}"));
                return false;
            }
            self.nemesis.work_until(Instant::now() + POLL_INTERVAL).await;
        }
        self.world.trace.line(format_args!("{what}"));
        self.world.oracle.came_about();
        true
    }

    fn leads(&mut self) -> bool {
        self.world.placement.lock().splitting.is_empty()
            && (0..self.plan.shards as usize)
                .all(|shard| self.nemesis.cluster.leader(shard).is_some())
    }

    async fn open_trips(&mut self) -> bool {
        let mut client = self.client("opener", 0);
        for number in 0..self.plan.trips {
            let body = CommandBody::Open(Arc::new(coach(number)));
            let opened = client.call(&trip_id(number), body).await;
            if !matches!(opened, Called::Decided(Ok(_))) {
                self.world.oracle.stuck(&format!("cannot open trip {number}: {opened:?}"));
                return false;
            }
        }
        true
    }

    /// A caller with its own SDK client.
    fn client(&mut self, name: &str, copied: u64) -> Client {
        let service = start_service(&self.world, self.rng.fork(name));
        Client::new(service, self.world.clone(), self.rng.fork(name), copied)
    }

    fn start_buyers(&mut self) {
        let mut service = || start_service(&self.world, self.rng.fork("service"));
        let services: [_; SERVICES] = std::array::from_fn(|_| service());
        for (number, persona) in (0..).zip(self.plan.buyers.clone()) {
            let rng = self.rng.fork("buyer");
            let copied = self.plan.copied;
            let service = Arc::clone(&services[number as usize % SERVICES]);
            let client = Client::new(service, self.world.clone(), rng, copied);
            let habits = (self.plan.trips, self.plan.pause_ms);
            let buyer = Buyer::new(number, persona, client, habits, Arc::clone(&self.tally));
            let open = Arc::clone(&self.open);
            self.buyers.spawn(buyer.visit_while(move || open.load(Ordering::Relaxed)));
        }
    }

    fn start_other_clients(&mut self) {
        let world = &self.world;
        let open = Arc::clone(&self.open);
        let open = move || open.load(Ordering::Relaxed);
        let mut rng = SeededRng::new(self.plan.seed).fork("back office");
        let service = start_service(world, rng.fork("service"));
        let mut client = || {
            Client::new(Arc::clone(&service), world.clone(), rng.fork("client"), self.plan.copied)
        };
        if world.variant.has_manager {
            let manager = Manager::new(client(), world.variant.guards_names);
            self.buyers.spawn(manager.run(open.clone()));
        }
        for shard in (0..world.shards).filter(|_| world.variant.has_consumers) {
            for consumer in Consumer::pair(ShardId::new(shard), &mut client) {
                self.buyers.spawn(consumer.run(open.clone()));
            }
        }
        if world.variant.has_restores {
            self.buyers.spawn(Restorer::for_manager(client()).run(open.clone()));
        }
        if world.variant.has_dispatcher {
            self.buyers.spawn(Dispatcher::new(client()).run(open.clone()));
        }
        if world.variant.has_inventory {
            self.buyers.spawn(inventory::run(client(), open.clone()));
        }
        if world.variant.has_shared_log {
            self.buyers.spawn(SessionReader::new(client()).run(open.clone()));
        }
        // These come last, so that the other clients keep their random numbers.
        if world.variant.has_disruptor {
            self.buyers.spawn(Disruptor::new(client()).run(open.clone()));
        }
        if world.variant.has_disruptor && world.variant.has_restores {
            self.buyers.spawn(Restorer::for_disruptor(client()).run(open));
        }
    }

    fn is_upgraded(&mut self) -> bool {
        (0..self.plan.shards)
            .all(|shard| self.world.oracle.version(ShardId::new(shard)) == ClusterVersion::LATEST)
    }

    /// Stops the faults and checks liveness. In some simulations a minority of nodes stays down.
    async fn heal(&mut self) {
        let spared = self.kill_minority();
        let all_run = spared.is_empty();
        let scenario = self.scenario.filter(|_| all_run);
        self.nemesis.rest(spared);
        if !self.wait_until("every shard has a leader again", LEADERS_WITHIN, Self::leads).await {
            return;
        }
        if all_run
            && !self
                .wait_until("every shard is upgraded", CAUGHT_UP_WITHIN, Self::is_upgraded)
                .await
        {
            return;
        }
        // The final checks require that no entry was lost, so a restore follows them.
        let restores = scenario == Some(Scenario::Restore);
        if let Some(scenario) = scenario
            && !restores
            && !self.run_scenario(scenario).await
        {
            return;
        }
        let canary = self.client("canary", 0);
        let served =
            check_availability(canary, self.nemesis.cluster.world.clone(), self.plan.trips);
        tokio::select! {
            biased;
            () = served => {}
            () = self.nemesis.work_until(Instant::now() + BUYERS_WITHIN) => {
                self.world.oracle.stuck("a shard keeps shedding holds after recovery");
            }
        }
        self.open.store(false, Ordering::Relaxed);
        let done = |simulation: &mut Self| {
            while simulation.buyers.try_join_next().is_some() {}
            simulation.buyers.is_empty()
        };
        if !self.wait_until("every buyer has finished", BUYERS_WITHIN, done).await {
            return;
        }
        self.nemesis.cluster.repair_wrong_majority();
        // Wait until all unconfirmed holds have expired.
        let quiet = Instant::now() + Duration::from_millis(HOLD_CAP_MS + 5_000);
        self.nemesis.work_until(quiet).await;
        let even = |simulation: &mut Self| simulation.nemesis.is_whole();
        if !self.wait_until("every replica has caught up", CAUGHT_UP_WITHIN, even).await {
            return;
        }
        self.check_final_state().await;
        if restores {
            self.run_scenario(Scenario::Restore).await;
        }
    }

    /// Runs a scenario and heals the cluster. Returns false if it does not recover.
    async fn run_scenario(&mut self, scenario: Scenario) -> bool {
        let intact = |simulation: &mut Self| {
            simulation.nemesis.cluster.notice_repairs();
            simulation.nemesis.cluster.can_bear_damage()
        };
        if !self.wait_until("every replica may vote", CAUGHT_UP_WITHIN, intact).await {
            return false;
        }
        scenario.run(&mut self.nemesis, SeededRng::new(self.plan.seed).fork("scenario")).await;
        self.nemesis.rest(Vec::new());
        self.wait_until("every shard has a leader again", LEADERS_WITHIN, Self::leads).await
    }

    /// Sometimes kills a minority of nodes permanently, if the rest form an intact quorum.
    fn kill_minority(&mut self) -> Vec<u64> {
        let nodes = self.plan.nodes;
        let first = self.rng.between(1, self.plan.nodes);
        if self.plan.events.is_empty() || !self.rng.per_mille(300) {
            return Vec::new();
        }
        self.nemesis.cluster.notice_repairs();
        if !self.nemesis.cluster.can_bear_damage() {
            return Vec::new();
        }
        // All nodes are running with intact data, so any majority suffices.
        let minority = (nodes - 1) / 2;
        let count = SeededRng::new(self.plan.seed).fork("spared").between(1, minority);
        let spared: Vec<u64> =
            (first..).take(count as usize).map(|n| (n - 1) % nodes + 1).collect();
        for node in &spared {
            self.nemesis.cluster.end(*node, End::Kill);
        }
        spared
    }

    async fn check_final_state(&mut self) {
        self.explained = self.world.oracle.explain();
        self.world.oracle.observe(&Observation::Settled);
        audit(&self.world, &self.audits).await;
        // Archiving waits for an hour after such a jump, which outlasts the run.
        let archives = self.scenario != Some(Scenario::AllClocksJump);
        for (node, process) in &self.nemesis.cluster.running {
            for (handle, _) in &process.shards {
                let shard = handle.shard();
                if let Err(why) = final_state::check(&self.world, *node, handle, archives).await {
                    self.world.oracle.stuck(&format!("node {node}, shard {shard}: {why}"));
                }
            }
        }
    }
}

/// Checks that the recovered cluster serves a request on every trip. A shard may shed it until
/// idempotency records leave their window.
async fn check_availability(mut client: Client, world: World, trips: u64) {
    for number in 0..trips {
        let body = CommandBody::HoldQuantity(HoldQuantity {
            buyer: BuyerId::new("canary").expect("a short word is a buyer id"),
            zone: ZoneRef::Number(ZoneNo::new(1)),
            quantity: 1,
            legs: Span::Whole,
            ttl_ms: 1_000,
        });
        let overloaded = || world.oracle.answers().get("OVERLOADED").copied();
        let called = loop {
            let before = overloaded();
            let called = client.call(&trip_id(number), body.clone()).await;
            let has_little_memory = world.storage.remember_bytes < AMPLE_MEMORY_BYTES;
            if matches!(called, Called::Decided(_)) || !has_little_memory || overloaded() == before
            {
                break called;
            }
        };
        if !matches!(called, Called::Decided(_)) {
            world.oracle.stuck(&format!("request failed after recovery: {called:?}"));
        }
    }
}
