//! Tests that run the `seatgrid` binary.

#![allow(clippy::unwrap_used)]

extern crate client_sdk as seatgrid_client_sdk;
extern crate node as seatgrid_node;

#[path = "../../../client-sdk/tests/fake/mod.rs"]
mod fake;
#[allow(dead_code, reason = "shared with the reader's tests")]
#[path = "../../../gtfs/tests/reader/gtfs_support.rs"]
mod gtfs_support;
#[path = "../../../node/tests/support/mod.rs"]
mod support;

mod backup;
mod bad_input;
mod bench;
mod booking_load;
mod bundles;
mod cluster_health;
mod debug_bundle;
mod dev_process;
mod disruptions;
mod ephemeral;
mod exchanges;
mod exit_codes;
mod fare_classes;
mod feed;
mod guarded_cancels;
mod health_findings;
mod health_warnings;
mod history;
#[cfg(target_os = "linux")]
mod host;
mod json_output;
mod leader_zone;
mod listings;
mod load_and_check;
mod load_inventory;
mod lost_attempts;
mod management;
mod membership;
mod metadata_routes;
mod ok_to_stop;
mod operator;
mod processes;
mod proxied;
mod rebuild;
mod replays;
mod reserved_stops;
mod scratch;
mod sdk_changes;
mod sdk_feed;
mod season_changes;
mod seat_lists;
mod secure;
#[cfg(feature = "edge")]
mod shop;
mod stop_changes;
mod suspensions;
mod timetables;
mod top;
mod travel;
mod unsafe_recover;
mod vehicle_swaps;
mod waitlist;
mod zone_dependency;

/// The name under which `gtfs_support` imports the crate.
use ::gtfs;
