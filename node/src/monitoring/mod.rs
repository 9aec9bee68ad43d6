//! What a node reports about itself: readiness, status and metrics, and the admin HTTP server.

pub(crate) mod activity;
pub(crate) mod admin;
pub(crate) mod catch_up;
pub(crate) mod clock_jump;
pub(crate) mod conditions;
mod health;
mod histogram;
mod membership;
mod metrics;
pub(crate) mod quorum_check;
mod readiness;
pub(crate) mod recent_flushes;
mod resources;
mod status;
pub(crate) mod tenants;

pub(crate) use self::readiness::Readiness;
pub(crate) use self::status::Monitor;
