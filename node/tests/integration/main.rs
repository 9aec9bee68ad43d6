//! Tests against in-process clusters, linked as one binary. The tracing and metrics tests are
//! separate binaries because they inspect process-wide state.

#![allow(clippy::unwrap_used)]

#[path = "../support/mod.rs"]
mod support;

#[macro_use]
mod calls;

mod addresses;
mod after_close;
mod any_node;
mod bad_input;
mod bundle_recovery;
mod bundles;
mod call_limits;
mod catch_up;
mod cheap_reads;
mod clocks;
mod cluster;
mod control_links;
mod corruption;
mod cut_off;
mod decode_limits;
mod departures;
mod displacement;
mod enquiries;
mod exactly_once;
mod examples;
mod exchanges;
mod failover;
mod fare_classes;
mod faults;
mod feed;
mod finality;
mod forwarding;
mod geometry;
mod health;
mod idempotency;
mod layout_files;
mod leader_transfer;
mod loading;
mod malformed;
mod management;
mod names;
mod oldest_release;
mod other_cluster;
mod outage;
mod periodic_audit;
mod rebooking;
mod rolling_restart;
mod seasons;
mod security;
mod selection;
mod session_reads;
mod shared_log;
mod size_limits;
mod stalls;
mod trip_changes;
mod upgrade;
