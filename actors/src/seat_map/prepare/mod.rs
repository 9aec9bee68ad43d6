//! What happens to a command before it is logged: its sizes are checked, and its layout is ranked.

pub(super) mod bounds;
mod layouts;
mod stage;

pub(super) use layouts::{without_geometry, without_stage_ranks};
