//! Runs a whole shop on real processes while its parts fail.
//!
//! * A [`Plan`] lists the [`Fault`]s, which `nemesis` injects; `recovery` has what must follow.
//! * `system` owns the `cluster`, `database`, `edges`, payment `provider`, `consumer` and
//!   `archiver`.
//! * `buyers` and `staff` generate the load, and keep what they were told in the `journal`.
//! * `probes` compare each edge's readiness with its ability to sell.
//! * `audit` checks the invariants, `rules` counts the results, and [`run()`] drives a run.

mod api;
mod archiver;
mod audit;
mod buyers;
mod cluster;
mod consumer;
mod database;
mod edges;
mod fault;
mod journal;
mod nemesis;
mod observation;
mod options;
mod plan;
mod probes;
mod process;
mod provider;
mod recovery;
mod rules;
mod run;
mod setup;
mod staff;
mod system;
mod timetable;
pub(crate) mod wait;

pub use fault::Fault;
pub use nemesis::Fired;
pub use options::Options;
pub use plan::{PLANS, Plan, Step};
pub use provider::samples as provider_samples;
pub use rules::Violation;
pub use run::{Report, run};
