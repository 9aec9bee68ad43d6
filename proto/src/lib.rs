//! The protocol shared by Seatgrid nodes and clients.
//!
//! - [`pb`]: messages and services generated from `proto/seatgrid/v1/*.proto`.
//! - [`ids`] and [`limits`]: validated newtypes and protocol limits.
//! - [`ring`]: consistent hashing of trips to shards and shards to nodes.
//! - [`code`] and [`problem`]: error codes and their gRPC and HTTP representations.
//! - [`metadata`]: request metadata of unary calls.
//! - `methods` and `commands`: the tables that are generated from the options of the RPCs.
//! - [`codec`]: server-side decoding with a memory limit.
//! - [`pipeline`]: incremental encoding and decoding for the `Pipeline` RPC.
//! - [`spans`]: names of the tracing spans along a hold's path.
//! - [`trace`]: propagation of distributed traces.

#![warn(missing_docs)]

pub mod code;
pub mod codec;
#[doc(hidden)]
pub mod commands;
pub mod ids;
pub mod limits;
pub mod metadata;
#[doc(hidden)]
pub mod methods;
pub mod pb;
pub mod pipeline;
pub mod problem;
mod receipt;
mod rides;
pub mod ring;
mod sale_rules;
pub mod spans;
pub mod trace;
pub mod trip_stream;
mod trip_update;
