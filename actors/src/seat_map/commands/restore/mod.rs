//! Restores one trip from a backup. The command line runs `ledger.rs` and `planner.rs`, and the
//! replicas run `apply.rs`.

mod apply;
mod changes;
mod choices;
mod chosen_units;
mod claims;
mod continuity;
mod entry;
mod exchanges;
mod gap;
mod group;
mod itinerary;
mod ledger;
mod notes;
mod origins;
mod plan;
mod planner;
mod rearrange;
mod report;
mod reversal;
mod ride_ledger;
mod ride_plan;
mod ride_step;
mod room;
mod run;
mod seater;
mod seating;
mod settings;
mod timeline;
mod unseated;

pub(super) use apply::{apply, check_allowed, opened};
pub use changes::TripChanges;
pub use choices::Choices;
pub use ledger::{Ledger, RevokedPart};
pub use plan::RestorePlan;
pub use report::{ItemAction, ItemKind, PlanError, PlanItem, PlanNote};
pub use run::RestoreRun;
pub use seater::Prefer;
