//! Tests of the client against a fake node.

#![allow(clippy::unwrap_used)]

#[path = "../fake/mod.rs"]
mod fake;

mod clock;
mod closing;
mod guard_and_watch;
mod lagging_replica;
mod layouts;
mod oldest_release;
mod other_cluster;
mod overload;
mod pipeline;
