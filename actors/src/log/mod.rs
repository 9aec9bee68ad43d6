//! A shard's interface to Raft: entry format, log time, group commit and the state machine adapter.

pub mod clock;
pub mod entry;
pub(crate) mod history;
pub mod machine;
pub(crate) mod outage;
pub(crate) mod rounds;
pub(crate) mod sequencer;
