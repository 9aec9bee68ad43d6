//! The catalog, prices, orders, tickets and payments.
//!
//! A layer of `seatgrid-edge-server`, with no stable API of its own.

pub mod admission;
mod after_sale;
pub mod app;
pub mod catalog;
mod counter;
mod follower;
pub mod guests;
pub mod hooks;
pub mod ids;
mod journeys;
pub mod orders;
pub mod payments;
pub mod pricing;
pub mod receipts;
pub mod rules;
mod seasons;
mod seat_maps;
pub mod startup;
#[doc(hidden)]
pub mod testing;
pub mod tickets;
