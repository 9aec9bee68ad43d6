//! The inventory API, live seat maps and sinks.
//!
//! A layer of `seatgrid-edge-server`, with no stable API of its own.

pub mod app;
pub mod history;
pub mod inventory;
pub mod picker;
pub mod sinks;
#[doc(hidden)]
pub mod testing;
pub mod waiting_room;
