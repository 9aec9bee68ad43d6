//! Tests of layout parsing, and of the client against a fake node.

#![allow(clippy::unwrap_used)]

#[path = "../fake/mod.rs"]
mod fake;

mod clock;
mod closing;
mod guard_and_watch;
mod lagging_replica;
mod layout_formats;
mod layout_geometry;
mod layout_refusals;
mod layout_samples;
mod layout_seat_lists;
mod oldest_release;
mod other_cluster;
mod overload;
mod pipeline;
mod plan;
