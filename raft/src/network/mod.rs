//! Peer communication: one pipelined stream per peer for all groups, plus a few other RPCs.
//!
//! [`grpc`] and the simulator implement [`Transport`]. [`link`] multiplexes groups over a stream,
//! [`client`] sends requests and [`peer`] handles them. The heartbeats of all groups are coalesced
//! into one lease renewal per peer.

pub mod grpc;
mod inbound_session;
pub mod peer;
#[cfg(feature = "mutants")]
mod planted;
mod snapshot_receiver;

// Replicas send through these, so they are defined in a layer below the replicas.
pub use crate::transport::{Inbound, LINK_QUEUE_FRAMES, LinkError, Transport, client, link};
