//! What a shard writes to its log: the entry format, log time and group commit.

pub mod clock;
mod deadlines;
pub(crate) mod discard;
pub mod entry;
pub(crate) mod history;
pub(crate) mod outage;
pub(crate) mod rounds;
pub(crate) mod sequencer;
