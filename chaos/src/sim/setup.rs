//! Derives the world of a simulation, with its timing and its variant, from a plan.

use std::sync::Arc;

use tokio::sync::mpsc;

use super::plan::Plan;
use crate::devices::rng::SeededRng;
use crate::devices::trace::Trace;
use crate::oracle::Oracle;
use crate::world::World;
use crate::world::placement::Placement;
use crate::world::replica_status::StartingReplicas;
use crate::world::timing::Timing;
use crate::world::transport::Network;
use crate::world::variant::{
    INVENTORY_SEEDS, MOVING_NODES, RESTORE_SEEDS, TRAVEL_SEEDS, Variant, has_moves, has_shared_log,
    has_stops,
};

/// Capacity of the queue of fatal errors.
const EXITS_QUEUED: usize = 64;

/// Share of seeds in which every process starts with its own timing, in per mille.
const MIXED_SEEDS: u64 = 300;

impl World {
    /// Creates the shared state and the receiver of fatal errors.
    #[must_use]
    pub fn new(
        (network, trace, oracle): (Arc<Network>, Trace, Oracle),
        plan: &Plan,
    ) -> (Self, mpsc::Receiver<(u64, u64, String)>) {
        let (exits, told) = mpsc::channel(EXITS_QUEUED);
        let Plan { nodes, shards, storage, .. } = *plan;
        let timing = Timing::of(plan);
        let variant = Variant::of(plan);
        let placement = Placement::new(
            variant.has_moves,
            (1..shards).filter(|_| variant.has_shared_log).collect(),
        );
        (
            Self {
                network,
                trace,
                oracle,
                nodes,
                shards,
                storage,
                timing,
                variant,
                placement,
                starting: StartingReplicas::default(),
                exits,
            },
            told,
        )
    }
}

impl Timing {
    pub(super) fn of(plan: &Plan) -> Self {
        let mut rng = SeededRng::new(plan.seed).fork("mixed timing");
        let variation = rng.per_mille(MIXED_SEEDS).then(|| rng.draw());
        Self { heartbeat_ms: plan.heartbeat_ms, election_ms: plan.election_ms(), variation }
    }
}

impl Variant {
    pub(super) fn of(plan: &Plan) -> Self {
        let mut rng = SeededRng::new(plan.seed).fork("variant");
        let upgrade_at_ms = rng.between(10_000, 50_000).min(plan.faults_ms / 2);
        let has_moves =
            has_moves(plan.seed) && plan.nodes >= MOVING_NODES && !plan.events.is_empty();
        Self {
            seed: rng.draw(),
            upgrade_at_ms: (plan.seed.is_multiple_of(5) && !plan.events.is_empty())
                .then_some(upgrade_at_ms),
            has_moves,
            has_stops: has_moves && has_stops(plan.seed),
            has_shared_log: has_shared_log(plan.seed) && plan.shards > 1,
            // Some seeds have neither, so that shards also fall idle.
            has_manager: rng.per_mille(700) || RESTORE_SEEDS.contains(&plan.seed),
            guards_names: matches!(plan.seed % 12, 7 | 9 | 11),
            has_consumers: rng.per_mille(500),
            has_restores: RESTORE_SEEDS.contains(&plan.seed),
            has_inventory: INVENTORY_SEEDS.contains(&plan.seed),
            has_dispatcher: TRAVEL_SEEDS.contains(&plan.seed),
            has_disruptor: TRAVEL_SEEDS.contains(&plan.seed) || RESTORE_SEEDS.contains(&plan.seed),
            has_short_feed: rng.per_mille(300),
            snapshot_pause_ms: if rng.per_mille(300) {
                (0, 1_500)
            } else {
                (0, plan.storage.snapshot_step_ms)
            },
            breaks_any_clock: rng.per_mille(125),
            wrong_clock: (rng.per_mille(250) && !plan.events.is_empty()).then(|| {
                // From seconds to years.
                let ms = 1 << rng.between(11, 36);
                (rng.between(1, plan.nodes), if rng.per_mille(500) { ms } else { -ms })
            }),
            history: None,
            is_closed: false,
            // From less than one trip to about all of them.
            trip_budget_bytes: (plan.seed % 7 == 3).then(|| 1 << rng.between(12, 19)),
        }
    }
}
