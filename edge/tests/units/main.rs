//! The unit tests of all edge crates. Inside the crates, they would make cargo compile each twice.
//!
//! A test reaches a private item through its crate's hidden `testing` module, or includes a
//! self-contained source file with `#[path]`.

#![allow(clippy::unwrap_used, reason = "helpers of tests may panic too")]

mod client_address;
mod config;
mod ids;
mod jobs;
mod late_payment;
mod money;
mod orders;
mod pdf_text;
mod pricing;
mod report_periods;
mod rules;
mod sources;
mod stations;
mod ticket_codes;
mod traffic;
mod vault;
mod waiting_room;
mod watch;
mod wildcards;
