//! Settings and workloads that a plan's seed selects.

use std::ops::Range;
use std::time::Duration;

use actors::seat_map::ClusterVersion;
use actors::seat_map::limits::MIN_REMEMBER_MS;
use actors::shard::Retention;

use super::plan::Plan;
use super::rng::SeededRng;

/// The longest idempotency window of a simulated node. The shortest is the least that
/// `cluster.toml` allows.
pub(super) const MAX_WINDOW_MS: u64 = MIN_REMEMBER_MS + 15_000;

/// The nodes that a seed with membership changes needs.
pub(super) const MOVING_NODES: u64 = 5;

/// The seeds that also sell fare classes, bundles, seasons, units and split seats.
pub const INVENTORY_SEEDS: Range<u64> = 1_000_000..2_000_000;

/// The seeds that also restore the manager's trips from copies.
pub const RESTORE_SEEDS: Range<u64> = 1 << 60..1 << 61;

/// Whether a seed has membership changes. They end with scenarios of their own, so these seeds have
/// no other.
pub(super) fn has_moves(seed: u64) -> bool {
    matches!(seed % 12, 0 | 10)
}

/// Whether all shards of a seed begin in one group.
pub(super) fn has_shared_log(seed: u64) -> bool {
    seed % 24 >= 12 && !seed.is_multiple_of(5)
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Variant {
    seed: u64,
    /// Processes that start before this time support only cluster version 1, 3 or 4.
    pub(super) upgrade_at_ms: Option<u64>,
    /// Whether shards begin on three of the nodes and move between all of them.
    pub(super) has_moves: bool,
    /// Whether the shards begin in one group, which splits.
    pub(super) has_shared_log: bool,
    pub(super) has_manager: bool,
    /// Whether the manager's holds have `if_names`.
    pub(super) guards_names: bool,
    pub(super) has_consumers: bool,
    /// Whether the seed is one of [`RESTORE_SEEDS`].
    pub(super) has_restores: bool,
    /// Whether the seed is one of [`INVENTORY_SEEDS`].
    pub(super) has_inventory: bool,
    /// Whether changes leave the feed during the run.
    pub(crate) has_short_feed: bool,
    /// The shortest and longest pause of a snapshot after each trip.
    pub(super) snapshot_pause_ms: (u64, u64),
    /// Whether clock faults may hit a majority, which only the time invariants need not survive.
    pub(super) breaks_any_clock: bool,
    /// A node whose clock is wrong from the start, and its offset in milliseconds.
    pub(super) wrong_clock: Option<(u64, i64)>,
    /// The history id of the processes that start, once the cluster has been restored.
    pub(super) history: Option<u64>,
}

impl Variant {
    pub(super) fn of(plan: &Plan) -> Self {
        let mut rng = SeededRng::new(plan.seed).fork("variant");
        let upgrade_at_ms = rng.between(10_000, 50_000).min(plan.faults_ms / 2);
        Self {
            seed: rng.draw(),
            upgrade_at_ms: (plan.seed.is_multiple_of(5) && !plan.events.is_empty())
                .then_some(upgrade_at_ms),
            has_moves: has_moves(plan.seed)
                && plan.nodes >= MOVING_NODES
                && !plan.events.is_empty(),
            has_shared_log: has_shared_log(plan.seed) && plan.shards > 1,
            // Some seeds have neither, so that shards also fall idle.
            has_manager: rng.per_mille(700) || RESTORE_SEEDS.contains(&plan.seed),
            guards_names: matches!(plan.seed % 12, 7 | 9 | 11),
            has_consumers: rng.per_mille(500),
            has_restores: RESTORE_SEEDS.contains(&plan.seed),
            has_inventory: INVENTORY_SEEDS.contains(&plan.seed),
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
        }
    }

    /// Whether processes start and stop replicas while they run.
    pub(super) fn replaces_replicas(self) -> bool {
        self.has_moves || self.has_shared_log
    }

    /// The highest cluster version of a process that starts now.
    pub(super) fn version(self, now_ms: u64) -> ClusterVersion {
        match self.upgrade_at_ms {
            Some(at_ms) if now_ms < at_ms && self.seed.is_multiple_of(3) => ClusterVersion::V4,
            Some(at_ms) if now_ms < at_ms && self.seed.is_multiple_of(2) => ClusterVersion::V3,
            Some(at_ms) if now_ms < at_ms => ClusterVersion::V1,
            _ => ClusterVersion::LATEST,
        }
    }

    /// The retention settings of one process incarnation.
    pub(super) fn retention(self, process: u64) -> Retention {
        let mut rng = self.rng(process, "retention");
        let mut retention = Retention::default();
        retention.idempotency_window_ms = rng.between(MIN_REMEMBER_MS, MAX_WINDOW_MS);
        if self.has_short_feed {
            retention.feed_ms = rng.between(5_000, 90_000);
            retention.feed_bytes = rng.below(8) as usize * (8 << 10);
        }
        retention
    }

    pub(super) fn snapshot_pause(self, process: u64) -> Duration {
        let (shortest, longest) = self.snapshot_pause_ms;
        Duration::from_millis(self.rng(process, "snapshots").between(shortest, longest))
    }

    pub(super) fn rng(self, process: u64, part: &str) -> SeededRng {
        SeededRng::new(self.seed ^ process).fork(part)
    }
}
