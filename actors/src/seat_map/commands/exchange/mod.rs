//! Exchanges: parts of bundles whose confirm also ends bookings on their trip.
//!
//! 1. The hold checks the old bookings and stores their revisions. It checks the new places as if
//!    the old ones were free, and holds those that the old bookings do not have (`hold.rs`).
//! 2. The pin checks the revisions again, and protects the old bookings (`steps.rs`).
//! 3. The confirm cancels the old places and books the new ones, at one log position.
//!
//! # Example
//! Ann has 1A from Ash to Birch, and exchanges it for 1A from Ash to Cedar. The part lists that
//! ride, but holds only 1A from Birch to Cedar, as a second segment. The confirm releases that
//! segment, cancels her booking, and books 1A for the whole ride.

mod hold;
mod old_side;
mod steps;

pub(super) use hold::hold;
pub(super) use steps::{
    check_none_pinned, check_pin, confirm, pin, release_all, release_segments, revive_ending, unpin,
};
