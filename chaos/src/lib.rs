//! Fault injection and correctness checks for Seatgrid.
//!
//! * [`sim`]: deterministic simulation of a cluster.
//! * [`workload`]: simulated clients.
//! * [`oracle`]: observes a simulation and replays its log.
//! * [`invariant`]: the properties that the oracle checks.
//! * [`real`]: fault plans run against real processes.
//! * [`shop`]: fault plans run against a whole shop.
//! * [`service`]: faults aimed at a user's own booking service.
//! * [`verify`]: checks of recorded client histories.
//! * [`report`]: HTML reports.

#![warn(missing_docs)]

mod devices;
pub mod invariant;
pub mod oracle;
mod percentile;
pub mod real;
pub mod report;
pub mod service;
pub mod shop;
pub mod sim;
mod trips;
pub mod verify;
pub mod workload;
mod world;
