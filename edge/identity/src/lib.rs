//! Accounts, keys, organisations, the audit log and personal data.
//!
//! A layer of `seatgrid-edge-server`, with no stable API of its own.

pub mod accounts;
pub mod app;
pub mod audit;
mod audit_labels;
mod audit_search;
pub mod auth;
pub mod message;
pub mod orgs;
pub mod personal_data;
