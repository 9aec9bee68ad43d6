//! Faults and leader changes of a real or simulated run.

use serde::Serialize;

use super::Tone;

/// Above this count, faults are grouped by kind.
const FEW_FAULTS: usize = 12;

/// Events of a run. Times are in milliseconds on the history's clock.
#[derive(Clone, Debug, Default)]
pub struct ClusterEvents {
    /// Faults in time order.
    pub faults: Vec<FaultRecord>,
    /// A sentence that states when a fault counts.
    pub counts_when: String,
    /// Leader changes in time order.
    pub leaders: Vec<LeaderChange>,
    /// Times of the first violations, ascending.
    pub found_ms: Vec<u64>,
    /// Failover times, if measured.
    pub waits: Option<FailoverTimes>,
}

impl ClusterEvents {
    /// Whether its faults are few enough to be shown one by one.
    pub(super) fn has_few_faults(&self) -> bool {
        self.faults.len() <= FEW_FAULTS
    }
}

/// An attempted fault.
#[derive(Clone, Debug)]
pub struct FaultRecord {
    /// Its kind.
    pub fault: &'static str,
    /// Description of the kind; may be empty.
    pub means: &'static str,
    /// The planned and the resolved target.
    pub target: String,
    /// Short label of the affected nodes.
    pub met: String,
    /// Start time; `None` if the fault did not fire.
    pub from_ms: Option<u64>,
    /// End time.
    pub until_ms: u64,
    /// Acknowledged holds in the second before, where they were counted.
    pub holds_before: Option<u64>,
    /// Whether it counts.
    pub verdict: (Tone, &'static str),
    /// Details for the report.
    pub notes: Vec<String>,
}

/// An observed change of a shard's leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct LeaderChange {
    /// When that was first seen, in milliseconds after the run began.
    pub at_ms: u64,
    /// The shard.
    pub shard: u32,
    /// The new leader, if any.
    pub node: Option<u64>,
}

/// Times from a fault on a shard's leader to the shard's next acknowledged hold.
#[derive(Clone, Debug)]
pub struct FailoverTimes {
    /// The limit in milliseconds; 0 if there is none.
    pub allowed_ms: u64,
    /// Fault name and failover time in milliseconds; `None` if the shard never recovered.
    pub took_ms: Vec<(&'static str, Option<f64>)>,
}
