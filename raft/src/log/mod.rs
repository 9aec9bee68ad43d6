//! The Raft log of one group: its record encodings and its storage on the shared WAL.

mod backoff;
pub(crate) mod codec;
pub(crate) mod epoch;
pub(crate) mod forced;
pub(crate) mod marker;
#[cfg(feature = "mutants")]
mod planted;
pub(crate) mod range;
mod seed;
pub(crate) mod shared;
pub(crate) mod slots;
pub(crate) mod store;
