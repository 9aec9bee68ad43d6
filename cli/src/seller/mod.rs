//! The commands of a seller: trips, their inventory, and sales.

pub(crate) mod bundles;
pub(crate) mod inventory;
pub(crate) mod options;
pub(crate) mod outcome;
pub(crate) mod sales;
pub(crate) mod trips;
