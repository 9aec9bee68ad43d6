//! Benchmarks Seatgrid against Redis, PostgreSQL and etcd with the same workload on one machine.
//!
//! * [`workload`] generates requests and [`load_driver`] sends them over each [`lane`].
//! * [`cost`] and [`sampler`] measure CPU, memory and disk usage.
//! * [`system`] describes the configurations; [`systems`] has their launchers and clients.
//! * [`comparison`] runs trials, [`results`] stores them and [`report`] renders them.
//! * [`sale`] finds the highest rate that a system sustains in a steady-state sale.
//! * [`calls`] times the everyday calls of one caller.
//! * [`capacity`] estimates the cluster size for a target load.

#![warn(missing_docs)]

#[cfg(feature = "comparison")]
pub mod calls;
#[cfg(feature = "comparison")]
pub mod capacity;
#[cfg(feature = "comparison")]
pub mod comparison;
#[cfg(feature = "comparison")]
pub mod cost;
#[doc(hidden)]
pub mod enquiries;
#[cfg(feature = "comparison")]
pub mod lane;
#[cfg(feature = "comparison")]
pub mod load_driver;
pub mod pace;
#[cfg(feature = "comparison")]
pub mod report;
#[cfg(feature = "comparison")]
pub mod results;
#[cfg(feature = "comparison")]
pub mod sale;
#[cfg(feature = "comparison")]
pub mod sampler;
#[cfg(feature = "comparison")]
mod seller;
#[cfg(feature = "comparison")]
pub mod system;
#[cfg(feature = "comparison")]
pub mod systems;
#[cfg(feature = "comparison")]
pub mod workload;
