//! Bookings across several trips: bundles and seasons.

pub(crate) mod bundle;
pub(crate) mod bundle_check;
pub(crate) mod season;
pub(crate) mod season_add;
