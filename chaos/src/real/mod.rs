//! Real processes: a plan in, a verdict out. Nodes are processes of their own, and where a plan has faults of
//! connections each goes through a proxy in this one. Only the faults of file systems need a privilege.
//!
//! * [`plan`] is what is tried, [`shipped`] the plans that come with the program.
//! * [`cluster`] are the nodes: a [`process`] each, with the [`network`] between them; a [`machine`] is what a
//!   node has for itself: a [`volume`], a [`wall_clock`], [`failing_calls`]. `ports` keeps other runs off a node's that is down.
//! * [`buyers`] are the load, and [`history`] what they asked and were answered.
//! * [`nemesis`] makes each [`fault`] happen, `process_fault` those of processes and what they run on,
//!   `flows` those of links.
//! * [`crate::verify`] judges the answers, [`book`] and [`check`] what the cluster has at the end;
//!   [`failover`] and [`leaders`] measure, [`mod@run`] puts it together.

pub mod book;
pub mod buyers;
pub mod check;
pub mod cluster;
mod damage;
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
mod ordered;
pub mod plan;
pub mod process;
mod process_fault;
pub mod run;
pub mod shipped;
mod trips;
mod visit;
pub mod volume;
pub mod wall_clock;
pub mod watchers;

pub use cluster::Site;
pub use plan::{Plan, PlanError};
pub use run::{Report, Verdict, run};
