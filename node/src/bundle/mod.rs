//! Bundles and seasons: holds on several trips, all or nothing.

pub mod coordinator;
pub(crate) mod pause;
pub(crate) mod recovery;
pub(crate) mod season_limits;
pub(crate) mod season_store;
pub(crate) mod stuck;
