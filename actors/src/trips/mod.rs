//! The trips that a shard hosts: directory, expiry queue, watchers, audits and snapshot records.

pub mod audit;
pub(crate) mod damaged;
pub(crate) mod departures;
pub(crate) mod directory;
pub(crate) mod expiry;
pub(crate) mod layouts;
pub(crate) mod passive;
pub(crate) mod record;
pub mod salvage;
pub(crate) mod search_index;
pub mod trip;
pub mod watch;
