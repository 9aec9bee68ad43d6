//! The leader's read lease: what a leader relies on, what a follower has granted, and what it
//! proves about the age of a replica's state.

pub(crate) mod freshness;
pub(crate) mod granted;
pub(crate) mod grants;
#[cfg(feature = "mutants")]
mod planted;
pub(crate) mod startup;
mod suspension;
