//! Deterministic simulation of a cluster in one thread, in virtual time.
//!
//! Seat maps, shard actors, openraft, the WAL, recovery and snapshots are the production code. Time
//! (a paused tokio clock), randomness ([`rng`]), the [`network`] and [`transport`], each
//! [`disk`] and each [`clock`] are simulated. A seed determines the whole run.

mod audits;
pub mod clock;
pub mod cluster;
pub mod disk;
pub mod fault;
mod final_state;
mod host;
mod launcher;
pub mod nemesis;
pub mod network;
pub mod node;
mod placement;
pub mod plan;
mod planted;
mod rebalancer;
pub mod recording;
mod recovery;
mod replica_status;
pub mod report;
pub mod rng;
pub mod run;
pub mod scenario;
pub mod shrink;
mod supervisor;
mod timing;
pub mod trace;
pub mod transport;
mod variant;
mod wrong_clocks;

pub use plan::Plan;
pub use recording::Recording;
pub use report::Report;
pub use run::{RunMode, simulate, simulate_recorded};
pub use shrink::{Shrunk, shrink};
pub use variant::{INVENTORY_SEEDS, RESTORE_SEEDS};

#[allow(deprecated)]
pub use crate::deprecated::{Manner, chance};
