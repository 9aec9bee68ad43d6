//! What must hold between the shop, the cluster and the payment provider once jobs have settled.
//!
//! The checks are pure functions of what the public APIs return. This crate is internal to the
//! edge's model test and the chaos harness, and has no stable API.

pub mod after_sale;
mod booking;
pub mod money;
pub mod places;

pub use booking::{Booking, Disruption, Exchange, Fare, SeatChange, Ticket};
pub use money::Ledger;
pub use places::{Hold, Ride};
