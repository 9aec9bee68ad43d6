//! Tests of the GTFS importer.

#![allow(clippy::unwrap_used)]

#[allow(dead_code, unused_imports, reason = "each test uses a part of the module")]
#[path = "../../src/gtfs/mod.rs"]
mod gtfs;
mod gtfs_support;

mod archives;
mod feeds;
mod malformed;
mod times;
