//! Opening, showing, changing and ending trips.

pub(crate) mod apply;
mod consent;
pub(crate) mod definition;
pub(crate) mod import;
pub(crate) mod layout;
pub(crate) mod lifecycle;
pub(crate) mod manifest;
pub(crate) mod plan;
pub(crate) mod plan_effects;
mod plan_moves;
mod plan_notes;
mod progress;
pub(crate) mod sale;
pub(crate) mod sale_state;
pub(crate) mod seat;
pub(crate) mod seat_drawing;
pub(crate) mod show;
pub(crate) mod timetable;
pub(crate) mod trip;
pub(crate) mod update;
pub(crate) mod watch;
