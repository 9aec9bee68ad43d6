//! Encoding of a trip's state.

mod ext;
pub(super) mod idempotency;
pub(super) mod state;
