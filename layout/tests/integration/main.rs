//! Tests of reading and drawing layouts.

#![allow(clippy::unwrap_used)]

mod formats;
mod geometry;
mod mappings;
mod plan;
mod refusals;
mod samples;
mod seat_lists;
