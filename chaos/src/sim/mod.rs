//! Deterministic simulation of a cluster in one thread, in virtual time.
//!
//! Seat maps, shard actors, openraft, the WAL, recovery and snapshots are the production code. Time
//! (a paused tokio clock), randomness ([`chance`]), the [`network`] and [`transport`], each
//! [`disk`] and each [`clock`] are simulated. A seed determines the whole run.

pub mod chance;
pub mod clock;
pub mod cluster;
pub mod disk;
pub mod fault;
pub mod nemesis;
pub mod network;
pub mod node;
pub mod plan;
pub mod recording;
pub mod report;
pub mod run;
pub mod shrink;
mod standing;
pub mod trace;
pub mod transport;

pub use plan::Plan;
pub use recording::Recording;
pub use report::Report;
pub use run::{Manner, simulate, simulate_recorded};
pub use shrink::{Shrunk, shrink};
