//! Bookings whose places differ from what was sold, from cluster version 8 on.
//!
//! A booking has a ride, which is what was sold, and places, which are where its party sits. It is
//! *displaced* while it lacks a place on a remaining leg. `booking.rs` is the form in which one is
//! worked on. `seater.rs` is the one function that gives it places, and `search.rs` finds them.
//! `ride.rs` carries its ride over to a new definition, and `rewrite.rs` stores the result.

pub(super) mod booking;
pub(super) mod party;
pub(super) mod reduce;
pub(super) mod rewrite;
pub(super) mod ride;
mod search;
pub(super) mod seater;
pub(super) mod stretches;
pub(super) mod upkeep;
