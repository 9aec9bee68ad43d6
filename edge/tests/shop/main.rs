//! Tests of the shop in one process with a real node. See CONTRIBUTING.md.

// Only debug builds can replace the edge's clock.
#![cfg(debug_assertions)]

mod app;
mod cases;
mod model;
