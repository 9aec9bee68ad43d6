//! Tests of the GTFS reader.

#![allow(clippy::unwrap_used)]

use seatgrid_gtfs as gtfs;

mod archives;
mod doubts;
mod feeds;
mod gtfs_support;
mod malformed;
mod on_demand;
mod spreadsheets;
mod times;
