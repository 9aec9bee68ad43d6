//! Options that several of a seller's commands share.

pub(crate) mod names;
pub(crate) mod rules;
pub(crate) mod stops;
