//! Runs the state machine over real seat maps, one call at a time.

mod cases;
mod exchanges;
mod interruptions;
mod new_dates;
mod world;
