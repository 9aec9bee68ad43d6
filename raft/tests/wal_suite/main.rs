//! Black-box WAL tests: normal operation, corruption, disk faults and power cuts.

#![allow(clippy::unwrap_used, reason = "a test that panics is a test that fails")]

mod basic;
mod damage;
mod every_bit;
mod faults;
mod host;
mod model;
mod power_cut;
mod quarantine;
mod real_disk;
mod recycling;
