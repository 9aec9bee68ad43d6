//! Tests of the pure seat map, linked as one binary.

#![allow(clippy::unwrap_used)]

mod cases;
mod codec;
mod inventory;
mod layers;
mod layouts;
mod limits;
mod pages;
mod plan_check;
mod reference;
mod replay;
mod scripts;
mod store;
mod venue;
