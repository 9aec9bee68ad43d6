//! The services around a sale, which take part in it through hooks and jobs.
//!
//! A layer of `seatgrid-edge-server`, with no stable API of its own.

pub mod app;
mod fleet;
mod fraud;
mod hold_acceptance;
mod hooks;
pub mod notifications;
mod orders;
mod pdfs;
mod reports;
mod retention;
mod search;
pub mod waiting_room;
mod waitlist;

pub use self::fleet::fares::import::read_fares;
#[doc(hidden)]
pub use self::pdfs::testing;
