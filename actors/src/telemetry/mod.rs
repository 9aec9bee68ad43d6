//! Metrics and trace spans of a shard.

pub mod metrics;
pub mod spans;
