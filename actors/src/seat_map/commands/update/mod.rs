//! Changes a trip's definition. `plan.rs` works out an update, `preview.rs` shows that plan, and
//! `apply.rs` executes it.

mod apply;
mod carry_classes;
mod consent;
mod delays;
mod departures;
mod effects;
mod match_seats;
pub(super) mod match_stops;
mod match_zones;
mod open_exchanges;
pub(super) mod plan;
mod plan_id;
mod preview;
mod reallocate;
pub(super) mod redefinition;
pub(super) mod requests;
mod scope;
mod stop_patches;
mod unit_changes;

pub(super) use apply::{apply, execute};
pub use departures::Departures;
pub use effects::{AllocationChange, ClassChange, Retiming, UnitChange, WaitlistChange};
pub use preview::{KeptBooking, Move, UpdatePreview};
