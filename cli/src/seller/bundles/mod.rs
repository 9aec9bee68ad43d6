//! Bookings across several trips: bundles, exchanges and seasons.

pub(crate) mod bundle;
pub(crate) mod bundle_check;
pub(crate) mod exchange;
mod exchange_hold;
pub(crate) mod season;
pub(crate) mod season_add;
