//! Tests of the simulator, the history verifier and their commands.

#![allow(clippy::unwrap_used)]

mod histories;

mod plans;
mod regressions;
mod seeds;
mod service;
mod service_command;
mod shop_command;
mod shrink;
mod sim_command;
mod verify;
mod verify_command;
mod verify_rules;
