//! The rules of all commands, in a folder per subject. `dispatch.rs` is the entry point.
//!
//! A module uses only those before it in the code map of `docs/design/architecture.md`.

mod batch;
mod bundles;
mod dedup;
mod dispatch;
mod displaced;
mod exchange;
mod fares;
mod lifecycle;
mod load;
mod open;
mod parts;
#[cfg(feature = "mutants")]
mod planted;
pub mod rebook;
mod reseat;
pub(super) mod resolve;
mod restore;
mod sale;
mod selection;
mod status;
mod trade;
mod update;
mod waitlist;

pub use resolve::names::NameMapping;
pub use restore::{
    Choices, ItemAction, ItemKind, Ledger, PlanError, PlanItem, PlanNote, Prefer, RestorePlan,
    RestoreRun, RevokedPart, TripChanges,
};
pub(crate) use sale::Boarding;
pub use sale::{
    Availability, ClassPlaces, ClassStatus, Enquiry, EnquiryAnswer, SaleStatus, Summary, ZonePlaces,
};
pub use sale::{Departure, DepartureQuery};
pub use update::{
    AllocationChange, ClassChange, Departures, KeptBooking, Move, Retiming, UnitChange,
    UpdatePreview, WaitlistChange,
};
