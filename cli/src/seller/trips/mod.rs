//! Opening, showing, changing and ending trips, and blocking their seats.

mod apply;
pub(crate) mod block;
mod consent;
pub(crate) mod definition;
pub(crate) mod departures;
pub(crate) mod import;
pub(crate) mod layout;
pub(crate) mod lifecycle;
pub(crate) mod manifest;
mod plan;
pub(crate) mod plan_effects;
pub(crate) mod plan_id;
mod plan_moves;
mod plan_notes;
mod progress;
pub(crate) mod rebook;
mod rebook_report;
pub(crate) mod sale;
pub(crate) mod sale_state;
pub(crate) mod seat;
pub(crate) mod seat_drawing;
pub(crate) mod show;
pub(crate) mod timetable;
pub(crate) mod trip;
pub(crate) mod update;
pub(crate) mod watch;
