//! The Raft log of one group: its record encodings and its storage on the shared WAL.

pub(crate) mod codec;
pub(crate) mod forced;
pub(crate) mod range;
pub(crate) mod shared;
pub(crate) mod store;
#[cfg(test)]
mod tests;
