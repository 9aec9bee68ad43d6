//! Tests against in-process clusters, linked as one binary. The tracing and metrics tests are
//! separate binaries because they inspect process-wide state.

#![allow(clippy::unwrap_used)]

#[path = "../support/mod.rs"]
mod support;

mod bad_input;
mod cluster;
mod damage;
mod examples;
mod failover;
mod faults;
mod health;
mod repeated;
mod too_many;
mod unreadable;
