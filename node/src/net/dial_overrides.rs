//! Dials peers through their `peer_via` proxy addresses.

use std::collections::BTreeMap;

use futures::future::BoxFuture;
use proto::pb;
use raft::network::{Inbound, LinkError, Transport};
use tokio::sync::mpsc;

/// A transport that rewrites addresses before dialling. Overrides are local to this node and do not
/// change the addresses in the Raft membership.
#[derive(Debug)]
pub(crate) struct DialOverrides<T> {
    transport: T,
    /// Maps a membership address to the address to dial.
    overrides: BTreeMap<String, String>,
}

impl<T: Transport> DialOverrides<T> {
    pub(crate) fn new(transport: T, overrides: BTreeMap<String, String>) -> Self {
        Self { transport, overrides }
    }

    fn resolve<'a>(&'a self, addr: &'a str) -> &'a str {
        self.overrides.get(addr).map_or(addr, String::as_str)
    }
}

impl<T: Transport> Transport for DialOverrides<T> {
    fn replicate(
        &self,
        addr: &str,
        out: mpsc::Receiver<pb::ReplicateRequest>,
    ) -> BoxFuture<'static, Result<Inbound<pb::ReplicateResponse>, LinkError>> {
        self.transport.replicate(self.resolve(addr), out)
    }

    fn vote(
        &self,
        addr: &str,
        request: pb::VoteRequest,
    ) -> BoxFuture<'static, Result<pb::VoteResponse, LinkError>> {
        self.transport.vote(self.resolve(addr), request)
    }

    fn hand_over(
        &self,
        addr: &str,
        request: pb::HandOverRequest,
    ) -> BoxFuture<'static, Result<pb::HandOverResponse, LinkError>> {
        self.transport.hand_over(self.resolve(addr), request)
    }

    fn recall(
        &self,
        addr: &str,
        request: pb::RecallRequest,
    ) -> BoxFuture<'static, Result<pb::RecallResponse, LinkError>> {
        self.transport.recall(self.resolve(addr), request)
    }

    fn fetch_snapshot(
        &self,
        addr: &str,
        request: pb::FetchSnapshotRequest,
    ) -> BoxFuture<'static, Result<Inbound<pb::InstallSnapshotRequest>, LinkError>> {
        self.transport.fetch_snapshot(self.resolve(addr), request)
    }

    fn install_snapshot(
        &self,
        addr: &str,
        parts: mpsc::Receiver<pb::InstallSnapshotRequest>,
    ) -> BoxFuture<'static, Result<pb::InstallSnapshotResponse, LinkError>> {
        self.transport.install_snapshot(self.resolve(addr), parts)
    }
}
