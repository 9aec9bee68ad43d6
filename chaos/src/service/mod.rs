//! Tests a user's own booking service against a real cluster under faults.
//!
//! * A [`Config`] names the service's commands, which `program` runs through `shell`.
//! * A script is a list of `step`s on a trip of its own. `phase` has the fixed scripts, and
//!   `random` mixes them.
//! * `player` runs a script: `traffic` makes its requests, and `nemesis` aims a fault at them.
//! * `inventory` is the cluster. `gate` injects its API faults, and `operator` changes its trips.
//!   `restore` returns it to an older backup.
//! * `settle` checks the [`Order`]s against the change feed with [`compare()`], and against the
//!   payments with `money`. `exchanges` adds their rules. `rule` and `advice` word the findings.
//! * `outcome` lists what the cluster can answer, and `coverage` says which of it the service met.
//! * `journal` keeps the timelines, [`run()`] drives a run, and `report` gives the verdict.

mod advice;
mod command_line;
mod compare;
mod comparison;
mod config;
mod countdown;
mod coverage;
mod exchanges;
mod gate;
mod inventory;
mod journal;
mod money;
mod nemesis;
mod operator;
mod orders;
mod outcome;
mod owners;
mod phase;
mod player;
mod program;
mod random;
mod report;
mod restore;
mod rule;
mod run;
mod settle;
mod shell;
mod step;
mod text;
mod traffic;
mod trial;

pub use compare::compare;
pub use comparison::Comparison;
pub use config::Config;
pub use coverage::{Coverage, Status};
pub use journal::Event;
pub use orders::{Order, parse_orders};
pub use report::{Finding, Report};
pub use rule::Rule;
pub use run::run;
pub use trial::Fired;
