//! Sale rules, one file per command. Each has a `check` that can refuse, and an `apply` that calls
//! it before mutating anything.

mod batch;
mod block;
mod cancel;
pub(super) mod canonical;
mod channel;
mod choose;
mod companions;
mod confirm;
mod conflicts;
mod dedup;
mod dispatch;
mod entitlement;
mod expire;
mod extend;
mod grant;
mod hold;
mod hold_best;
mod hold_quantity;
mod lifecycle;
mod lookup;
mod match_stops;
mod match_zones;
mod offer;
mod payment;
mod plan;
mod preview;
mod reallocate;
mod release;
mod reseat;
mod reseat_party;
mod ride;
mod sales;
mod shortage;
mod status;
mod swap;
mod together;
mod transfer;
mod update;
mod waitlist;

pub use preview::{AllocationChange, Move, Retiming, UpdatePreview};
