//! Tests of the lower layers that need running nodes.

mod failover;
mod hand_over;
mod leases;
mod membership;
mod repair;
mod settings;
mod snapshots;
mod versions;
