//! The sending side of peer communication, and what both sides share.
//!
//! [`link`] multiplexes groups over one stream per peer, and [`client`] sends requests. Three
//! modules reduce traffic: `match_probe` saves a new leader round trips, `commit_piggyback` removes
//! commit-only requests, and `thrifty_replication` batches entries for followers outside the
//! quorum. [`crate::network`] has the receiving side, and exports the public items of this module.

pub mod client;
#[cfg(test)]
pub(crate) mod client_tests;
mod commit_piggyback;
pub(crate) mod fence;
mod lazy_timer;
pub mod link;
pub(crate) mod links;
mod match_probe;
#[cfg(feature = "mutants")]
mod planted;
pub(crate) mod probe;
mod round_trip;
pub(crate) mod settings;
pub(crate) mod snapshot_records;
pub(crate) mod snapshot_sender;
pub(crate) mod thrifty_replication;
mod throttle;
pub(crate) mod version;

use std::fmt;

use futures::future::BoxFuture;
use futures::stream::BoxStream;
use proto::pb;
use tokio::sync::mpsc;

/// Capacity of the send queue per peer, in frames.
pub const LINK_QUEUE_FRAMES: usize = 1_024;

/// Unanswered requests of one session, and their bytes, at which a leader stops sending.
const SESSION_WINDOW_REQUESTS: usize = 256;
const SESSION_WINDOW_BYTES: usize = 16 << 20;

/// Capacity of a session's queues on both sides. A held commit index can follow a full window.
pub(crate) const SESSION_QUEUE_FRAMES: usize = SESSION_WINDOW_REQUESTS + 2;

/// Why a call to a peer failed. Whether it had an effect is unknown.
#[derive(Clone, Debug)]
pub struct LinkError(pub String);

impl fmt::Display for LinkError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for LinkError {}

/// A stream of messages from a peer.
pub type Inbound<T> = BoxStream<'static, Result<T, LinkError>>;

/// Carries RPCs to peers. `addr` is the peer's entry in the address book.
pub trait Transport: Send + Sync + fmt::Debug + 'static {
    /// Opens a replication stream that sends the frames from `out` in order.
    fn replicate(
        &self,
        addr: &str,
        out: mpsc::Receiver<pb::ReplicateRequest>,
    ) -> BoxFuture<'static, Result<Inbound<pb::ReplicateResponse>, LinkError>>;

    /// Asks for a vote.
    fn vote(
        &self,
        addr: &str,
        request: pb::VoteRequest,
    ) -> BoxFuture<'static, Result<pb::VoteResponse, LinkError>>;

    /// Transfers leadership.
    fn hand_over(
        &self,
        addr: &str,
        request: pb::HandOverRequest,
    ) -> BoxFuture<'static, Result<pb::HandOverResponse, LinkError>>;

    /// Queries a peer's log state during recovery.
    fn recall(
        &self,
        addr: &str,
        request: pb::RecallRequest,
    ) -> BoxFuture<'static, Result<pb::RecallResponse, LinkError>>;

    /// Streams a whole snapshot.
    fn install_snapshot(
        &self,
        addr: &str,
        parts: mpsc::Receiver<pb::InstallSnapshotRequest>,
    ) -> BoxFuture<'static, Result<pb::InstallSnapshotResponse, LinkError>>;

    /// Reads a peer's copy of damaged data.
    fn fetch_snapshot(
        &self,
        _addr: &str,
        _request: pb::FetchSnapshotRequest,
    ) -> BoxFuture<'static, Result<Inbound<pb::InstallSnapshotRequest>, LinkError>> {
        Box::pin(async { Err(LinkError("the transport cannot fetch snapshots".to_owned())) })
    }
}
