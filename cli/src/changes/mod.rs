//! Confirms administrative changes, which have no idempotency key.

pub(crate) mod metadata_change;
pub(crate) mod unknown_outcome;
