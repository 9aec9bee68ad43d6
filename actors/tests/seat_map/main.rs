//! Tests of the pure seat map, linked as one binary.

#![allow(clippy::unwrap_used)]

mod bookings;
mod cases;
mod codec;
mod disruption;
mod exchanges;
mod inventory;
mod layers;
mod layouts;
mod limits;
mod pages;
mod plan_check;
mod promises;
mod reference;
mod replay;
mod scripts;
mod search_keys;
mod situations;
mod store;
mod venue;
