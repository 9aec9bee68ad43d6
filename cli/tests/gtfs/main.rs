//! Tests of the GTFS importer.

#![allow(clippy::unwrap_used)]

#[allow(dead_code, reason = "shared with the command tests")]
#[path = "../commands/dev_process.rs"]
mod dev_process;
#[allow(dead_code, unused_imports, reason = "each test uses a part of the module")]
#[path = "../../src/gtfs/mod.rs"]
mod gtfs;
mod gtfs_support;
#[allow(dead_code, reason = "shared with the command tests")]
#[path = "../commands/scratch.rs"]
mod scratch;

mod archives;
mod feeds;
mod import;
mod malformed;
mod spreadsheets;
mod sync;
mod times;
