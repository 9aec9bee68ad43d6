//! Operators who reserve stops during the faults, and then stop the node, release it or forget it.
//!
//! The answer comes from the node's own rules, applied to what the real replicas report.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use node::simulation::{Baseline, Statuses, quorum_blockers};
use proto::pb;
use raft::ShardLog as _;

use super::super::node::{End, Process};
use super::{Nemesis, RESTART_MS, Task};
use crate::devices::rng::SeededRng;
use crate::invariant::Observation;

/// Interval of the operators' steps, and of the samples for the invariant.
pub(super) const STEP_MS: u64 = 100;

/// The share of the steps that begin a check, in per mille.
const CHECKS: u64 = 120;

/// The time between the two rounds of status calls of a check, as on a real node.
const CHECK_MS: u64 = 600;

const LEASE_MS: RangeInclusive<u64> = 500..=8_000;

pub(super) struct Stops {
    /// Its own stream, so that the faults keep their random numbers.
    rng: SeededRng,
    checks: Vec<Check>,
    /// By node.
    granted: BTreeMap<u64, Grant>,
}

/// A check that has made its first round of status calls.
struct Check {
    node: u64,
    started_ms: u64,
    baseline: Baseline,
}

/// A yes.
struct Grant {
    /// The process that may stop.
    process: u64,
    /// When the operator acts.
    at_ms: u64,
    until_ms: u64,
    intent: Intent,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Intent {
    Stop,
    Release,
    /// The lease runs out.
    Forget,
    /// The node has stopped.
    Restart,
}

impl Stops {
    pub(super) fn new(rng: SeededRng) -> Self {
        Self { rng, checks: Vec::new(), granted: BTreeMap::new() }
    }
}

impl Nemesis {
    pub(super) fn step_stops(&mut self) {
        self.plan(STEP_MS, Task::Stops);
        let now_ms = self.cluster.world.trace.now_ms();
        self.cluster.world.placement.lock().stops.reservations.retain(|it| it.until_ms > now_ms);
        self.follow_grants(now_ms);

        let is_due = |check: &mut Check| now_ms >= check.started_ms + CHECK_MS;
        for check in Vec::from_iter(self.stops.checks.extract_if(.., is_due)) {
            self.answer(check, now_ms);
        }
        if self.stops.rng.per_mille(CHECKS) {
            let node = self.stops.rng.between(1, self.cluster.world.nodes);
            let baseline = Baseline::after(&self.statuses());
            self.stops.checks.push(Check { node, started_ms: now_ms, baseline });
        }
        if !self.stops.granted.is_empty() {
            self.report_voters();
        }
    }

    /// Ends all reservations, so that the scripts can move groups as they like.
    pub(super) fn end_stops(&mut self) {
        self.stops.checks.clear();
        while let Some(&node) = self.stops.granted.keys().next() {
            self.end_stop(node);
        }
    }

    fn end_stop(&mut self, node: u64) {
        let world = &self.cluster.world;
        self.stops.granted.remove(&node);
        world.placement.lock().stops.reservations.retain(|it| it.node_id != node);
        world.trace.line(format_args!("the reservation of node {node} has ended"));
        world.oracle.observe(&Observation::StopEnded { node });
    }

    fn follow_grants(&mut self, now_ms: u64) {
        for node in Vec::from_iter(self.stops.granted.keys().copied()) {
            let Some(grant) = self.stops.granted.get_mut(&node) else { continue };
            let running = self.cluster.running.get(&node).map(|process| process.number);
            let has_restarted = running.is_some_and(|process| process != grant.process);
            match grant.intent {
                _ if has_restarted => self.end_stop(node),
                _ if now_ms < grant.at_ms => {}
                Intent::Stop if now_ms < grant.until_ms => {
                    grant.intent = Intent::Restart;
                    self.cluster.world.trace.line(format_args!("STOP node {node}"));
                    self.crash(node, End::Kill, RESTART_MS);
                }
                Intent::Stop | Intent::Release | Intent::Forget => self.end_stop(node),
                Intent::Restart => {}
            }
        }
    }

    /// Judges a stop and reserves it in one step, which the metadata group does for a real node.
    fn answer(&mut self, Check { node, started_ms, mut baseline }: Check, now_ms: u64) {
        let Some(process) = self.cluster.running.get(&node).map(|it| it.number) else { return };
        if self.stops.granted.contains_key(&node) {
            return;
        }
        let world = &self.cluster.world;
        baseline.max_probe_age = Duration::from_millis(now_ms - started_ms);
        baseline.reserved = world.reserved_stops();
        baseline.placements = (0..world.shards).map(|shard| world.placement_of(shard)).collect();
        let blockers = quorum_blockers(&self.statuses(), &[node].into(), &baseline);
        // The simulation's metadata group has no replicas to report, and always works.
        let of_shards = blockers.iter().filter(|blocker| !blocker.shards.is_empty());
        if let Some(cause) = of_shards.flat_map(|blocker| &blocker.causes).next() {
            return world.trace.line(format_args!("node {node} may not stop: {}", cause.message));
        }

        let rng = &mut self.stops.rng;
        let until_ms = now_ms + rng.between(*LEASE_MS.start(), *LEASE_MS.end());
        let within_lease_ms = rng.between(now_ms, until_ms - 2 * STEP_MS);
        let (intent, at_ms) = match rng.below(10) {
            0..6 => (Intent::Stop, within_lease_ms),
            6..8 => (Intent::Release, within_lease_ms),
            _ => (Intent::Forget, until_ms),
        };
        self.stops.granted.insert(node, Grant { process, at_ms, until_ms, intent });
        let reservation =
            pb::StopReservation { node_id: node, process_id: Some(process), until_ms };
        world.placement.lock().stops.reservations.push(reservation);
        world.trace.line(format_args!("RESERVE the stop of node {node} until {until_ms} ms"));
        world.oracle.observe(&Observation::StopGranted { node, down: &self.down() });
    }

    fn down(&self) -> Vec<u64> {
        let nodes = 1..=self.cluster.world.nodes;
        nodes.filter(|node| !self.cluster.running.contains_key(node)).collect()
    }

    fn statuses(&self) -> Statuses {
        let world = &self.cluster.world;
        let status = |node: u64| {
            let process = self.cluster.running.get(&node);
            (node, process.map(|it| self.status_of(it)).ok_or_else(|| "it is down".to_owned()))
        };
        Statuses::new(world.shards, (1..=world.nodes).map(status).collect())
    }

    fn status_of(&self, process: &Process) -> pb::GetStatusResponse {
        let replicas = process.shards.iter().map(|(_, replica)| replica);
        let heads = replicas.filter(|replica| replica.shard() == replica.group());

        // A leader that is in a step for an earlier move is like a node with an earlier map.
        let placement = self.cluster.world.placement.lock();
        let led = heads.clone().filter(|replica| replica.leadership().leads);
        let earlier_steps = led.filter_map(|replica| {
            let stepped = *placement.stepped.get(&replica.group())?;
            (stepped < placement.moves.get(&replica.group())?.revision).then_some(stepped)
        });
        let revision = earlier_steps.min().unwrap_or(u64::MAX);

        let groups = heads.map(raft::Replica::quorum_status).collect();
        pb::GetStatusResponse {
            process_id: process.number,
            metadata: Some(pb::MetadataStatus { revision, ..Default::default() }),
            quorum: Some(pb::QuorumStatus { groups, metadata: None }),
            ..Default::default()
        }
    }

    /// Shows the invariant each group's committed voters, and any later ones that a leader has.
    fn report_voters(&self) {
        let world = &self.cluster.world;
        let down = self.down();
        for group in (0..world.shards).filter(|&it| world.placement.range_of(it).start == it) {
            let Some(mut newest) = world.placement.committed(group) else { continue };
            for process in self.cluster.running.values() {
                let replica = &process.shards[group as usize].1;
                let membership = replica.membership();
                let leads = replica.leadership().leads && replica.has_live_leader();
                let is_in_force = replica.group() == group && (membership.committed || leads);
                if is_in_force && membership.log_index > newest.0 {
                    newest = (membership.log_index, membership.voter_sets);
                }
            }
            for voters in newest.1.into_iter().map(Vec::from_iter) {
                world.oracle.observe(&Observation::Voters { group, voters: &voters, down: &down });
            }
        }
    }
}
