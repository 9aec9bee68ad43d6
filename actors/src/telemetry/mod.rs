//! Metrics and trace spans of a shard.

pub mod hot_trips;
pub mod metrics;
pub mod spans;
