//! Tests against in-process clusters, linked as one binary. The tracing and metrics tests are
//! separate binaries because they inspect process-wide state.

#![allow(clippy::unwrap_used)]

#[path = "../support/mod.rs"]
mod support;

mod bad_input;
mod call_limits;
mod cluster;
mod corruption;
mod decode_limits;
mod examples;
mod failover;
mod faults;
mod forwarding;
mod health;
mod idempotency;
mod malformed;
mod upgrade;
