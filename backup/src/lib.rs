//! Reads and writes backups and log archives in a directory or an S3 bucket.
//!
//! This crate does not call a cluster. `seatgrid backup` connects the two; see
//! `docs/cluster/backup.md`.

pub mod archive;
pub mod document;
mod error;
pub mod identity;
pub mod key;
pub mod lease;
pub mod lineage;
pub mod listing;
pub mod manifest;
pub mod objects;
pub mod prune;
pub mod search;
pub mod segments;
pub mod store;

pub use error::Error;
