//! Holds, bookings and the waitlist.

pub(crate) mod booking;
pub(crate) mod hold;
pub(crate) mod hold_view;
pub(crate) mod holds;
pub(crate) mod load;
pub(crate) mod waitlist;
