//! Tests a user's own booking service against a real cluster under faults.
//!
//! * A [`Config`] names the service's commands, which `program` runs through `shell`.
//! * Each `phase` makes one purchase on its own trip, and `nemesis` aims one fault at it.
//! * `inventory` is the cluster; [`compare()`] checks its change feed against the [`Order`]s.
//! * `journal` keeps the timelines, and [`run()`] drives a run.

mod compare;
mod config;
mod inventory;
mod journal;
mod nemesis;
mod orders;
mod phase;
mod program;
mod run;
mod shell;
mod text;

pub use compare::{Comparison, Rule, compare};
pub use config::Config;
pub use journal::Event;
pub use nemesis::Fired;
pub use orders::{Order, parse_orders};
pub use run::{Finding, Report, run};
