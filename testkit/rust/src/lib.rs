//! What the tests of all crates share. `nodes/` is a crate of its own, because the crates below
//! `node` also use this one.

pub mod blocking;
mod config;
pub mod http2;
mod poll;
mod process;
pub mod sample;

pub use config::cluster_section;
pub use poll::{DEADLINE, Poller, eventually, retry, until};
pub use process::Process;
