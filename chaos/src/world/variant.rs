//! Settings and workloads that a plan's seed selects.

use std::ops::Range;
use std::time::Duration;

use actors::seat_map::ClusterVersion;
use actors::seat_map::limits::MIN_REMEMBER_MS;
use actors::shard::Retention;

use crate::devices::rng::SeededRng;

/// The longest idempotency window of a simulated node. The shortest is the least that
/// `cluster.toml` allows.
pub(crate) const MAX_WINDOW_MS: u64 = MIN_REMEMBER_MS + 15_000;

/// The nodes that a seed with membership changes needs.
pub(crate) const MOVING_NODES: u64 = 5;

/// The seeds that also sell fare classes, bundles, seasons, units and split seats.
pub const INVENTORY_SEEDS: Range<u64> = 1_000_000..2_000_000;

/// The seeds that also change trips at any point of their ride, and displace their passengers.
pub const TRAVEL_SEEDS: Range<u64> = 1_000_000_000..2_000_000_000;

/// The seeds that also displace passengers, and restore trips from copies.
pub const RESTORE_SEEDS: Range<u64> = 1 << 60..1 << 61;

/// Whether a seed has membership changes. They end with scenarios of their own, so these seeds have
/// no other.
pub(crate) fn has_moves(seed: u64) -> bool {
    matches!(seed % 12, 0 | 10)
}

/// Whether a seed with membership changes also reserves stops. In the others, no move waits.
pub(crate) fn has_stops(seed: u64) -> bool {
    !matches!(seed % 48, 10 | 12 | 34)
}

/// Whether all shards of a seed begin in one group.
pub(crate) fn has_shared_log(seed: u64) -> bool {
    seed % 24 >= 12 && !seed.is_multiple_of(5)
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Variant {
    pub(crate) seed: u64,
    /// Processes that start before this time support only the previous cluster version.
    pub(crate) upgrade_at_ms: Option<u64>,
    /// Whether shards begin on three of the nodes and move between all of them.
    pub(crate) has_moves: bool,
    /// Whether nodes also reserve their stops meanwhile.
    pub(crate) has_stops: bool,
    /// Whether the shards begin in one group, which splits.
    pub(crate) has_shared_log: bool,
    pub(crate) has_manager: bool,
    /// Whether the manager's holds have `if_names`.
    pub(crate) guards_names: bool,
    pub(crate) has_consumers: bool,
    /// Whether the seed is one of [`RESTORE_SEEDS`].
    pub(crate) has_restores: bool,
    /// Whether the seed is one of [`INVENTORY_SEEDS`].
    pub(crate) has_inventory: bool,
    /// Whether the seed is one of [`TRAVEL_SEEDS`].
    pub(crate) has_dispatcher: bool,
    /// Whether the seed is one of [`TRAVEL_SEEDS`] or [`RESTORE_SEEDS`].
    pub(crate) has_disruptor: bool,
    /// Whether changes leave the feed during the run.
    pub(crate) has_short_feed: bool,
    /// The memory budget of each node's trips, if it has one.
    pub(crate) trip_budget_bytes: Option<usize>,
    /// The shortest and longest pause of a snapshot after each trip.
    pub(crate) snapshot_pause_ms: (u64, u64),
    /// Whether clock faults may hit a majority, which only the time invariants need not survive.
    pub(crate) breaks_any_clock: bool,
    /// A node whose clock is wrong from the start, and its offset in milliseconds.
    pub(crate) wrong_clock: Option<(u64, i64)>,
    /// The history id of the processes that start, once the cluster has been restored.
    pub(crate) history: Option<u64>,
    /// Whether the processes that start refuse sales, as they do from a restore until reopening.
    pub(crate) is_closed: bool,
}

impl Variant {
    /// Whether processes start and stop replicas while they run.
    pub(crate) fn replaces_replicas(self) -> bool {
        self.has_moves || self.has_shared_log
    }

    /// The highest cluster version of a process that starts now.
    pub(crate) fn version(self, now_ms: u64) -> ClusterVersion {
        match self.upgrade_at_ms {
            Some(at_ms) if now_ms < at_ms => ClusterVersion::OLDEST_LIVE,
            _ => ClusterVersion::LATEST,
        }
    }

    /// The retention settings of one process incarnation.
    pub(crate) fn retention(self, process: u64) -> Retention {
        let mut rng = self.rng(process, "retention");
        let mut retention = Retention::default();
        retention.idempotency_window_ms = rng.between(MIN_REMEMBER_MS, MAX_WINDOW_MS);
        if self.has_short_feed {
            retention.feed_ms = rng.between(5_000, 90_000);
            retention.feed_bytes = rng.below(8) as usize * (8 << 10);
        }
        retention
    }

    pub(crate) fn snapshot_pause(self, process: u64) -> Duration {
        let (shortest, longest) = self.snapshot_pause_ms;
        Duration::from_millis(self.rng(process, "snapshots").between(shortest, longest))
    }

    pub(crate) fn rng(self, process: u64, part: &str) -> SeededRng {
        SeededRng::new(self.seed ^ process).fork(part)
    }
}
