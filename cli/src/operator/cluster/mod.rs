//! Running nodes, and inspecting and changing their cluster.

pub(crate) mod cluster_health;
pub(crate) mod cluster_init;
pub(crate) mod join;
pub(crate) mod member;
pub(crate) mod member_change;
pub(crate) mod node;
mod ok_to_stop;
pub(crate) mod rebalance;
pub(crate) mod rebalance_progress;
mod release_stop;
pub(crate) mod reopen;
pub(crate) mod scrub;
pub(crate) mod snapshot;
mod stop_verdict;
pub(crate) mod subcommands;
pub(crate) mod transfer_leader;
pub(crate) mod unsafe_recover;
