//! Benchmarks Seatgrid against Redis, PostgreSQL and etcd with the same workload on one machine.
//!
//! * [`workload`] generates requests and [`load_driver`] sends them over each [`lane`].
//! * [`cost`] and [`sampler`] measure CPU, memory and disk usage.
//! * [`system`] describes the configurations; [`systems`] has their launchers and clients.
//! * [`comparison`] runs trials, [`results`] stores them and [`report`] renders them.
//! * [`capacity`] estimates the cluster size for a target load.

#![warn(missing_docs)]

pub mod capacity;
pub mod comparison;
pub mod cost;
mod deprecated;
pub mod lane;
pub mod load_driver;
pub mod pace;
pub mod report;
pub mod results;
pub mod sampler;
pub mod system;
pub mod systems;
pub mod workload;

#[allow(deprecated)]
pub use deprecated::{contest, course, watch, work};
