//! Tests of `seatgrid trip import gtfs`.

mod classes;
mod closed;
mod consent;
mod damage;
mod day_changes;
mod exchanges;
mod fleet;
mod identity;
mod import;
mod locations;
mod mutations;
mod network;
mod overlaps;
mod property;
mod repeats;
mod settings;
mod stops;
mod sync;
mod under_way;
