//! Deterministic simulation of a cluster in one thread, in virtual time.
//!
//! Seat maps, shard actors, openraft, the WAL, recovery and snapshots are the production code. Time
//! (a paused tokio clock), randomness ([`rng`]), the [`network`] and [`transport`], each
//! [`disk`] and each [`clock`] are simulated. A seed determines the whole run.

mod audits;
pub mod cluster;
mod exits;
pub mod fault;
mod final_state;
mod host;
mod launcher;
pub mod nemesis;
pub mod node;
pub mod plan;
mod planted;
mod rebalancer;
mod recovery;
pub mod report;
pub mod run;
pub mod scenario;
mod setup;
pub mod shrink;
mod supervisor;
mod wrong_clocks;

pub use plan::Plan;
pub use planted::{simulate_fault_mutant, simulate_inventory_mutant, simulate_split_mutant};
pub use report::Report;
pub use run::{RunMode, simulate, simulate_recorded};
pub use shrink::{Shrunk, shrink};

pub use crate::devices::{clock, disk, network, rng, trace};
pub use crate::oracle::{Recording, recording};
pub use crate::world::transport;
pub use crate::world::variant::{INVENTORY_SEEDS, RESTORE_SEEDS, TRAVEL_SEEDS};
