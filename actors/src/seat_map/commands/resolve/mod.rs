//! Resolves the names, stops and defaults of a command.

pub(in crate::seat_map) mod canonical;
pub(super) mod names;
pub(super) mod ride;
