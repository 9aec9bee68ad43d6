//! The ids and hashes that are derived from commands and layouts. Log entries and callers store
//! them, so none may change.

pub mod derived_id;
mod layout_hashes;
mod names_id;
