//! Runs fault plans against real node processes. Network faults use in-process TCP proxies; only
//! file system and memory faults need root.
//!
//! * [`plan`] parses plans, and [`shipped`] has the built-in ones.
//! * [`cluster`] starts one [`process`] per node, connected by the [`network`]. Its [`machine`]
//!   provides an optional [`volume`], [`wall_clock`] and [`failing_calls`].
//! * [`buyers`] generates the load, which [`history`] records. [`exchanges`] adds and checks its own.
//! * [`nemesis`] injects each [`fault`].
//! * [`crate::verify`] checks the history; [`expected`] and [`check`] check the final state.
//! * [`failover`] and [`leaders`] take measurements, and [`mod@run`] drives a run.

mod api_fault;
pub mod buyers;
pub mod check;
pub mod cluster;
mod damage;
pub mod exchanges;
pub mod expected;
pub mod failing_calls;
pub mod failover;
pub mod fault;
mod flows;
pub mod history;
pub mod leaders;
pub mod machine;
pub mod memory_group;
pub mod nemesis;
pub mod network;
pub mod plan;
pub mod process;
mod process_fault;
mod purchase;
pub mod run;
pub mod shipped;
pub(crate) mod trips;
pub mod volume;
pub mod wall_clock;
pub mod watchers;

pub use cluster::Site;
pub use plan::{Hardware, Plan, PlanError, PlanFile};
pub use run::{Report, Verdict, run, run_on};
