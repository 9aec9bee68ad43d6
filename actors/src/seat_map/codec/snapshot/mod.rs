//! Encoding of a trip's state.

pub(in crate::seat_map) mod export;
mod ext;
pub(super) mod idempotency;
#[cfg(feature = "mutants")]
mod planted;
pub(super) mod search_keys;
pub(super) mod state;
