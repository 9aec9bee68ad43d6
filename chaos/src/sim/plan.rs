//! Simulation input: cluster size, workload and fault schedule.
//!
//! A plan is generated from a seed, and can be shrunk, saved and replayed.

use std::io;
use std::ops::RangeInclusive;
use std::path::Path;

use node::text_file;
use raft::disk::SECTOR_BYTES;
use raft::mutant::Mutant;
use serde::{Deserialize, Serialize, de};

use super::fault::{ALL_FAULTS, Event, Fault};
use super::scenario::{Scenario, splits};
use crate::devices::rng::SeededRng;
use crate::workload::{PERSONAS, Persona};
use crate::world::AMPLE_MEMORY_BYTES;
use crate::world::variant::{INVENTORY_SEEDS, MOVING_NODES, has_moves, has_shared_log};

pub use crate::world::Storage;

/// The plan of one simulation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Plan {
    /// Seeds all remaining random choices.
    pub seed: u64,
    /// Duration of the fault phase, in virtual milliseconds.
    pub faults_ms: u64,
    /// Nodes of the cluster.
    pub nodes: u64,
    /// Shards of the cluster.
    pub shards: u32,
    /// Trips on sale.
    pub trips: u64,
    /// The behaviour of each buyer.
    pub buyers: Vec<Persona>,
    /// The longest pause of a buyer between two visits, in milliseconds.
    pub pause_ms: u64,
    /// Share of requests sent as several copies, in per mille.
    pub copied: u64,
    /// Heartbeat interval in milliseconds. Also determines [`Plan::election_ms`].
    #[serde(default = "usual_heartbeat")]
    pub heartbeat_ms: u64,
    /// A planted bug to enable on every node.
    #[serde(default, skip_serializing_if = "Option::is_none", with = "mutant_name")]
    pub mutant: Option<Mutant>,
    /// Storage settings.
    pub storage: Storage,
    /// The fault schedule.
    #[serde(default, rename = "event")]
    pub events: Vec<Event>,
}

/// Default duration of the fault phase, in virtual milliseconds.
pub const FAULTS_MS: u64 = 120_000;

/// The same for [`INVENTORY_SEEDS`], whose workload is heavier.
const INVENTORY_FAULTS_MS: u64 = 30_000;

/// Share of faults that immediately follow the previous one, in per mille.
const AT_ONCE: u64 = 250;

/// Maximum gap between such faults.
const AT_ONCE_MS: u64 = 30;

/// Maximum plan file size; a day of faults takes up to about 25 MB.
const MAX_FILE_BYTES: u64 = 32 << 20;

/// Allowed seeds. TOML and JSON can represent these and the following ones that shrinking tries.
const SEEDS: RangeInclusive<u64> = 0..=(1 << DRAW_BITS) - 1;

/// Allowed duration of the fault phase: up to a day.
const LONGEST_MS: RangeInclusive<u64> = 0..=86_400_000;

/// Allowed number of buyers.
const BUYERS: RangeInclusive<u64> = 0..=1_000;

/// Allowed buyer pauses, bounded so that buyers finish in time after the faults.
const PAUSE_MS: RangeInclusive<u64> = 1..=60_000;

/// Allowed snapshot step durations, bounded so that snapshots complete.
const SNAPSHOT_STEP_MS: RangeInclusive<u64> = 0..=1_000;

/// Allowed number of nodes; fewer than three tolerate no failure.
const NODES: RangeInclusive<u64> = 3..=9;

/// Allowed number of shards.
const SHARDS: RangeInclusive<u64> = 1..=64;

/// Allowed number of trips.
const TRIPS: RangeInclusive<u64> = 1..=1_000;

/// Allowed heartbeat intervals.
const HEARTBEAT_MS: RangeInclusive<u64> = 5..=1_000;

/// Heartbeat intervals of generated plans. The first is the production default; shorter intervals
/// take longer to simulate.
const HEARTBEATS_MS: [u64; 4] = [25, 50, 100, 100];

fn usual_heartbeat() -> u64 {
    50
}

/// Allowed segment sizes; an `Open` command must fit in one segment.
const SEGMENT_BYTES: RangeInclusive<u64> = 16 << 10..=64 << 20;

/// Integer width that both TOML and JSON represent exactly.
const DRAW_BITS: u32 = 53;

impl Plan {
    /// The plan of a seed.
    #[must_use]
    pub fn of(seed: u64) -> Self {
        let has_inventory = INVENTORY_SEEDS.contains(&seed);
        Self::lasting(seed, if has_inventory { INVENTORY_FAULTS_MS } else { FAULTS_MS })
    }

    /// The plan of a seed with a fault phase of `faults_ms`. A shorter plan is a prefix of a longer
    /// one.
    #[must_use]
    pub fn lasting(seed: u64, faults_ms: u64) -> Self {
        Self::chosen(seed, faults_ms, None)
    }

    /// The plan of a seed with these faults instead of those that it would choose.
    #[must_use]
    pub fn with(seed: u64, faults_ms: u64, faults: &[Fault]) -> Self {
        Self::chosen(seed, faults_ms, Some(faults))
    }

    fn chosen(seed: u64, faults_ms: u64, faults: Option<&[Fault]>) -> Self {
        let mut rng = SeededRng::new(seed).fork("plan");
        let buyers = rng.between(4, 14);
        let liked: Vec<Persona> = PERSONAS.into_iter().filter(|_| rng.per_mille(600)).collect();
        let buyers = (0..buyers).map(|_| {
            let from = if liked.is_empty() { &PERSONAS[..] } else { &liked };
            rng.pick(from).copied().unwrap_or(Persona::Uniform)
        });
        let buyers = buyers.collect();
        let gap = rng.between(300, 6_000);
        // Swarm testing: each seed omits some faults, because one fault can mask another.
        let liked = ALL_FAULTS.iter().copied().filter(|_| rng.per_mille(600)).collect::<Vec<_>>();
        let faults = faults.unwrap_or(&liked);
        let timing = SeededRng::new(seed).fork("timing").pick(&HEARTBEATS_MS).copied();
        let plan = Self {
            seed,
            faults_ms,
            nodes: if rng.per_mille(150) || has_moves(seed) { MOVING_NODES } else { 3 },
            shards: match rng.between(1, 3) as u32 {
                _ if Scenario::of(seed) == Some(Scenario::Splits) => splits::SHARDS,
                shards => shards + u32::from(has_shared_log(seed)),
            },
            trips: rng.between(1, 6),
            buyers,
            pause_ms: rng.between(100, 2_000),
            copied: rng.below(600),
            heartbeat_ms: timing.unwrap_or_else(usual_heartbeat),
            mutant: None,
            storage: Storage::chosen(&mut rng.fork("storage")),
            events: events(&mut rng.fork("events"), faults, gap, faults_ms),
        };
        if INVENTORY_SEEDS.contains(&seed) { plan.for_inventory() } else { plan }
    }

    /// Lets bundles span shards, and spends less time on heartbeats and plain buyers.
    fn for_inventory(mut self) -> Self {
        self.buyers.truncate(2);
        Self { shards: self.shards.max(2), heartbeat_ms: 100, ..self }
    }

    /// Election timeout range in milliseconds: three to five heartbeat intervals.
    #[must_use]
    pub fn election_ms(&self) -> (u64, u64) {
        (3 * self.heartbeat_ms, 5 * self.heartbeat_ms)
    }

    /// The same without faults.
    #[must_use]
    pub fn without_faults(self) -> Self {
        Self { events: Vec::new(), ..self }
    }

    /// Reads a plan.
    ///
    /// # Errors
    /// If the file cannot be read, or as [`Plan::parse`].
    pub fn read(path: &Path) -> io::Result<Self> {
        let text = text_file::read(path, MAX_FILE_BYTES)?;
        Self::parse(&text).map_err(io::Error::other)
    }

    /// Reads a plan from the text of a file.
    ///
    /// # Errors
    /// If it is not a plan, or one that cannot be simulated.
    pub fn parse(text: &str) -> Result<Self, toml::de::Error> {
        let plan: Self = toml::from_str(text)?;
        plan.check().map_err(de::Error::custom)?;
        Ok(plan)
    }

    /// Validates the plan.
    fn check(&self) -> Result<(), String> {
        let storage = &self.storage;
        let segment = u64::from(storage.segment_bytes);
        let bounds = [
            ("seed", self.seed, SEEDS),
            ("faults_ms", self.faults_ms, LONGEST_MS),
            ("nodes", self.nodes, NODES),
            ("shards", self.shards.into(), SHARDS),
            ("trips", self.trips, TRIPS),
            ("the number of buyers", self.buyers.len() as u64, BUYERS),
            ("pause_ms", self.pause_ms, PAUSE_MS),
            ("copied", self.copied, 0..=1_000),
            ("heartbeat_ms", self.heartbeat_ms, HEARTBEAT_MS),
            ("storage.segment_bytes", segment, SEGMENT_BYTES),
            ("storage.snapshot_step_ms", storage.snapshot_step_ms, SNAPSHOT_STEP_MS),
        ];
        let beyond = bounds.into_iter().find(|(_, value, allowed)| !allowed.contains(value));
        if let Some((name, value, allowed)) = beyond {
            let least = allowed.start();
            let most = allowed.end();
            return Err(format!("{name} is {value}; expected {least} to {most}"));
        }
        if !segment.is_multiple_of(SECTOR_BYTES as u64) {
            return Err(format!("storage.segment_bytes must be a multiple of {SECTOR_BYTES}"));
        }
        if self.events.iter().any(|event| event.at_ms > self.faults_ms) {
            return Err(format!("an event is scheduled after faults_ms ({})", self.faults_ms));
        }
        Ok(())
    }

    /// Serialises the plan as TOML.
    ///
    /// # Panics
    /// Never for a valid plan.
    #[must_use]
    pub fn to_toml(&self) -> String {
        toml::to_string(self).expect("a valid plan serialises to TOML")
    }
}

impl Storage {
    fn chosen(rng: &mut SeededRng) -> Self {
        let segment_kib = [16, 32, 128];
        let snapshot_kib = [6, 16, 48];
        Self {
            segment_bytes: rng.pick(&segment_kib).copied().unwrap_or(128) << 10,
            cache_bytes: rng.between(4, 64) as usize * 1_024,
            snapshot_after_bytes: rng.pick(&snapshot_kib).copied().unwrap_or(48) << 10,
            snapshot_step_ms: rng.skewed(200),
            passivate_after_ms: rng.between(1_000, 6_000),
            remember_bytes: if rng.per_mille(300) { 16 << 10 } else { AMPLE_MEMORY_BYTES },
        }
    }
}

/// Generates a schedule from `faults`, including bursts within a few milliseconds.
fn events(rng: &mut SeededRng, faults: &[Fault], gap: u64, faults_ms: u64) -> Vec<Event> {
    let mut at_ms = 0;
    let mut events = Vec::new();
    while at_ms < faults_ms {
        let Some(&fault) = rng.pick(faults) else { break };
        events.push(Event { at_ms, fault, draw: rng.draw() >> (u64::BITS - DRAW_BITS) });
        let at_once = rng.per_mille(AT_ONCE);
        at_ms += if at_once { rng.below(AT_ONCE_MS) } else { rng.between(gap / 4, gap * 2) };
    }
    events
}

/// Serialises a mutant by name.
mod mutant_name {
    use raft::mutant::Mutant;
    use serde::{Deserialize as _, Deserializer, Serializer, de};

    pub(super) fn serialize<S: Serializer>(
        mutant: &Option<Mutant>,
        to: S,
    ) -> Result<S::Ok, S::Error> {
        match mutant {
            Some(mutant) => to.serialize_str(mutant.name()),
            None => to.serialize_none(),
        }
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        from: D,
    ) -> Result<Option<Mutant>, D::Error> {
        let name = String::deserialize(from)?;
        let known = Mutant::named(&name).ok_or_else(|| de::Error::custom("unknown mutant"));
        known.map(Some)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plan_is_read_back_as_it_was_written() {
        let plan = Plan { mutant: Some(Mutant::ForgetsALeg), ..Plan::of(3) };
        assert_eq!(toml::from_str::<Plan>(&plan.to_toml()).unwrap(), plan);
        let plan = Plan::of(4).without_faults();
        assert_eq!(toml::from_str::<Plan>(&plan.to_toml()).unwrap(), plan);
    }

    #[test]
    fn a_plan_that_cannot_be_simulated_is_refused() {
        assert_eq!(Plan::of(1).check(), Ok(()));
        let said = |plan: Plan| plan.check().unwrap_err();
        assert!(said(Plan { nodes: 1, ..Plan::of(1) }).contains("nodes is 1"));
        assert!(said(Plan { faults_ms: 0, ..Plan::of(1) }).contains("after faults_ms"));
        assert!(said(Plan { faults_ms: u64::MAX, ..Plan::of(1) }).contains("faults_ms is"));
        assert!(said(Plan { seed: u64::MAX, ..Plan::of(1) }).contains("seed is"));
        assert!(said(Plan { pause_ms: 600_000, ..Plan::of(1) }).contains("pause_ms is"));
        let crowd = vec![Persona::Herd; 1_001];
        assert!(said(Plan { buyers: crowd, ..Plan::of(1) }).contains("buyers is 1001"));
        let mut plan = Plan::of(1);
        plan.storage.segment_bytes += 1;
        assert!(said(plan).contains("a multiple of 512"));
    }

    #[test]
    fn a_shorter_plan_is_the_beginning_of_a_longer_one() {
        let short = Plan::lasting(5, 10_000);
        let long = Plan::lasting(5, 60_000);
        assert!(long.events.starts_with(&short.events));
        assert!(short.events.iter().all(|event| event.at_ms < 10_000));
    }
}
