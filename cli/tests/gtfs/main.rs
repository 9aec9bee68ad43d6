//! Tests of `seatgrid trip import gtfs`.

#![allow(clippy::unwrap_used)]

#[allow(dead_code, reason = "shared with the command tests")]
#[path = "../commands/dev_process.rs"]
mod dev_process;
#[allow(dead_code, reason = "shared with the reader's tests")]
#[path = "../../../gtfs/tests/reader/gtfs_support.rs"]
mod gtfs_support;
#[allow(dead_code, reason = "shared with the command tests")]
#[path = "../commands/scratch.rs"]
mod scratch;

mod consent;
mod damage;
mod exchanges;
mod identity;
mod import;
mod mutations;
mod network;
mod overlaps;
mod property;
mod stops;
mod sync;

/// The name under which `gtfs_support` imports the crate.
use ::gtfs;
