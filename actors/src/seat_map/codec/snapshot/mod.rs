//! Encoding of a trip's state.

pub(super) mod idempotency;
pub(super) mod state;
