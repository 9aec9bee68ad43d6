//! The gRPC services. Handlers decode, route, call a shard and encode; they contain no seat rules.

mod call_limits;
mod changes;
mod cluster;
mod fan_out;
mod faults;
mod feed;
mod forward;
mod health;
mod inventory;
mod listing;
mod local;
mod management;
mod membership;
mod pipeline;
mod reply_sinks;
mod security;
mod spans;
mod trip_limit;
mod waitlist;

pub(crate) use call_limits::CallLimitsLayer;
pub(crate) use changes::ChangesService;
pub(crate) use cluster::ClusterService;
pub(crate) use faults::FaultsService;
pub(crate) use feed::server as feed_server;
pub(crate) use health::HealthService;
pub(crate) use inventory::server as inventory_server;
pub(crate) use management::server as management_server;
pub(crate) use membership::server as membership_server;
pub(crate) use security::server as security_server;
pub(crate) use waitlist::server as waitlist_server;
