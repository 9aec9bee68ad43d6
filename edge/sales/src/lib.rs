//! The catalog, prices, orders, tickets and payments.
//!
//! A layer of `seatgrid-edge`, with no stable API of its own.

pub mod admission;
pub mod app;
pub mod catalog;
mod follower;
pub mod hooks;
pub mod ids;
mod journeys;
pub mod orders;
pub mod payments;
pub mod pricing;
pub mod rules;
pub mod tickets;
