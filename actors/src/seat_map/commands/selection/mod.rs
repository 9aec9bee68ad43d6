//! Which seats a party may choose, and the search for the best ones.

pub(super) mod choose;
pub(super) mod compartments;
pub(super) mod conflicts;
pub(super) mod entitlement;
mod gaps;
mod rules;
pub(super) mod seating;
pub(super) mod split_ride;
mod swap_gaps;
pub(super) mod together;
pub(super) mod units;

pub(super) use rules::{Selection, search_work};
