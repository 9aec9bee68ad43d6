//! The services around a sale, which take part in it through hooks and jobs.
//!
//! A layer of `seatgrid-edge`, with no stable API of its own.

pub mod app;
pub mod fleet;
pub mod fraud;
pub mod hooks;
pub mod notifications;
pub mod pdfs;
pub mod reports;
mod retention;
pub mod search;
pub mod waiting_room;
pub mod waitlist;
