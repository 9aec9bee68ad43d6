//! Former names and places of exports. Each is re-exported at its original path.

pub use crate::world::Witness;

/// Former name of [`crate::invariant::ReplicaStatus`].
#[deprecated(note = "renamed to `ReplicaStatus`")]
pub type Standing = crate::invariant::ReplicaStatus;

/// Former name of [`crate::invariant::InvariantChecker`].
#[deprecated(note = "renamed to `InvariantChecker`")]
pub type Judge = crate::invariant::InvariantChecker;

/// Former name of [`crate::report::ClusterEvents`].
#[deprecated(note = "renamed to `ClusterEvents`")]
pub type Course = crate::report::ClusterEvents;

/// Former name of [`crate::report::FaultRecord`].
#[deprecated(note = "renamed to `FaultRecord`")]
pub type Struck = crate::report::FaultRecord;

/// Former name of [`crate::report::LeaderChange`].
#[deprecated(note = "renamed to `LeaderChange`")]
pub type Led = crate::report::LeaderChange;

/// Former name of [`crate::report::FailoverTimes`].
#[deprecated(note = "renamed to `FailoverTimes`")]
pub type Waits = crate::report::FailoverTimes;

/// Former name of [`crate::sim::disk::DiskLatency`].
#[deprecated(note = "renamed to `DiskLatency`")]
pub type Spindle = crate::sim::disk::DiskLatency;

/// Former name of [`crate::sim::network::NetworkStats`].
#[deprecated(note = "renamed to `NetworkStats`")]
pub type Census = crate::sim::network::NetworkStats;

/// Former name of [`crate::sim::network::Incarnation`].
#[deprecated(note = "renamed to `Incarnation`")]
pub type Life = crate::sim::network::Incarnation;

/// Former name of [`crate::sim::node::Endpoint`].
#[deprecated(note = "renamed to `Endpoint`")]
pub type Shown = crate::sim::node::Endpoint;

/// Former name of [`crate::sim::RunMode`] (deprecated).
// Re-exported because variants cannot be imported through a type alias.
pub use crate::sim::RunMode as Manner;

/// Former name of [`crate::sim::fault::ALL_FAULTS`].
#[deprecated(note = "renamed to `ALL_FAULTS`")]
pub const MENU: &[crate::sim::fault::Fault] = crate::sim::fault::ALL_FAULTS;

impl crate::workload::Client {
    /// Former name of [`Self::rng`].
    #[deprecated(note = "renamed to `rng`")]
    pub fn chance(&mut self) -> &mut crate::sim::rng::SeededRng {
        self.rng()
    }
}

/// Former name of [`crate::sim::rng`].
#[deprecated(note = "renamed to `sim::rng`")]
pub mod chance {
    /// Former name of [`crate::sim::rng::SeededRng`].
    #[deprecated(note = "renamed to `SeededRng`")]
    pub type Chance = crate::sim::rng::SeededRng;
}

/// Former name of [`crate::real::expected`].
#[deprecated(note = "renamed to `real::expected`")]
pub mod book {
    pub use crate::real::expected::{Entry, entries};
}

/// Former name of [`crate::verify::watermarks`].
#[deprecated(note = "renamed to `verify::watermarks`")]
pub mod floors {
    pub use crate::verify::watermarks::Known;

    /// Former name of [`crate::verify::watermarks::Watermarks`].
    #[deprecated(note = "renamed to `Watermarks`")]
    pub type Floors = crate::verify::watermarks::Watermarks;
}

/// Former name of [`crate::verify::hold_summary`].
#[deprecated(note = "renamed to `verify::hold_summary`")]
pub mod life {
    pub use crate::verify::hold_summary::{Request, summaries as lives};

    /// Former name of [`crate::verify::hold_summary::HoldSummary`].
    #[deprecated(note = "renamed to `HoldSummary`")]
    pub type Life = crate::verify::hold_summary::HoldSummary;
}

/// Former name of [`crate::sim::network::Conditions`].
#[deprecated(note = "renamed to `Conditions`")]
pub type Weather = crate::sim::network::Conditions;

impl<E: Clone> crate::sim::network::Network<E> {
    /// Former name of [`Self::set_conditions`].
    #[deprecated(note = "renamed to `set_conditions`")]
    pub fn set_weather(&self, conditions: crate::sim::network::Conditions) {
        self.set_conditions(conditions);
    }
}
