//! A node's address book and its links to peers.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use proto::pb;
use tokio::sync::broadcast;

use super::link::{Disconnect, Link, Renewal};
use super::settings::PeerSettings;
use super::throttle::Throttle;
use super::version::{BASE_VERSION, OldestRelease, PROTOCOL};
use super::{LinkError, Transport};
use crate::wal::GroupId;

/// Disconnect events buffered per replica. On overflow it falls back to the election timeout.
const DISCONNECT_QUEUE_LEN: usize = 64;

/// Timeout of a recall RPC.
const RECALL_TIMEOUT: Duration = Duration::from_millis(500);

/// The links of a node, one per peer, shared by all groups.
#[derive(Debug)]
pub struct Links {
    pub(crate) cluster_id: Mutex<String>,
    node_id: u64,
    settings: PeerSettings,
    pub(crate) transport: Arc<dyn Transport>,
    peers: Mutex<Peers>,
    /// Broadcasts disconnects.
    disconnects: broadcast::Sender<Disconnect>,
    pub(crate) snapshot_throttle: Arc<Throttle>,
    /// Unless it is set, every release is accepted.
    pub(crate) oldest_release: OnceLock<OldestRelease>,
}

#[derive(Debug, Default)]
struct Peers {
    /// Takes precedence over the addresses in membership entries, which are never updated.
    addresses: BTreeMap<u64, String>,
    /// Replicas hold the links to their members, so a link closes when no group has its peer.
    links: BTreeMap<u64, Weak<Link>>,
}

impl Links {
    /// Creates an empty set. Each link connects on first use.
    pub fn new(cluster_id: String, node_id: u64, transport: Arc<dyn Transport>) -> Arc<Self> {
        Self::with_settings(cluster_id, node_id, transport, PeerSettings::default())
    }

    pub(crate) fn with_settings(
        cluster_id: String,
        node_id: u64,
        transport: Arc<dyn Transport>,
        settings: PeerSettings,
    ) -> Arc<Self> {
        Arc::new(Self {
            cluster_id: Mutex::new(cluster_id),
            node_id,
            settings,
            transport,
            peers: Mutex::default(),
            disconnects: broadcast::Sender::new(DISCONNECT_QUEUE_LEN),
            snapshot_throttle: Arc::default(),
            oldest_release: OnceLock::new(),
        })
    }

    /// Replaces the address book, and redials the links whose address changed.
    pub(crate) fn set_addresses(&self, mut addresses: BTreeMap<u64, String>) {
        addresses.remove(&self.node_id);
        let mut peers = self.peers.lock();
        for (peer, addr) in &addresses {
            if let Some(link) = peers.links.get(peer).and_then(Weak::upgrade) {
                link.set_addr(addr);
            }
        }
        peers.addresses = addresses;
    }

    /// The address book, which never lists this node.
    pub(crate) fn addresses(&self) -> BTreeMap<u64, String> {
        self.peers.lock().addresses.clone()
    }

    /// Subscribes to disconnects.
    pub(crate) fn disconnects(&self) -> broadcast::Receiver<Disconnect> {
        self.disconnects.subscribe()
    }

    /// Queries the log state of `group` on each of `peers`, and returns the responses that arrive
    /// in time. `nodes` lists the initial voters, if this node is one of them.
    pub(crate) async fn recall(
        &self,
        group: GroupId,
        peers: &BTreeMap<u64, String>,
        nodes: &[u64],
    ) -> BTreeMap<u64, pb::RecallResponse> {
        let others = peers.iter().filter(|(peer, _)| **peer != self.node_id);
        let mut calls = Vec::new();
        for (&peer, addr) in others {
            let envelope = Some(self.envelope(peer, group));
            let request =
                pb::RecallRequest { envelope, nodes: nodes.to_vec(), reads_membership: true };
            calls.push(async move {
                let call = self.transport.recall(addr, request);
                Some((peer, tokio::time::timeout(RECALL_TIMEOUT, call).await.ok()?.ok()?))
            });
        }
        futures::future::join_all(calls).await.into_iter().flatten().collect()
    }

    /// The link to `peer`, if a group has that member.
    pub(crate) fn existing(&self, peer: u64) -> Option<Arc<Link>> {
        self.peers.lock().links.get(&peer).and_then(Weak::upgrade)
    }

    /// The cluster version that `peer` reported on its current connection, or 1.
    pub(crate) fn supported_version(&self, peer: u64) -> u32 {
        self.existing(peer).map_or(BASE_VERSION, |link| link.supported_version())
    }

    /// Fails if a peer that supports this cluster version is too old.
    pub(crate) fn check_release(&self, peer: u64, supported: u32) -> Result<(), LinkError> {
        self.oldest_release.get().map_or(Ok(()), |oldest| oldest.check(peer, supported))
    }

    /// Asks `peer` to renew the leases of groups that this node leads.
    pub(crate) fn renew_leases(&self, peer: u64, renewals: Vec<Renewal>) {
        if let Some(link) = self.existing(peer) {
            link.renew_leases(self.envelope(peer, 0), renewals);
        }
    }

    pub(crate) fn envelope(&self, to: u64, group: GroupId) -> pb::Envelope {
        let cluster_id = self.cluster_id.lock().clone();
        let from = self.node_id;
        let PeerSettings { shards, election_timeout_ms, .. } = self.settings;
        pb::Envelope {
            cluster_id,
            from,
            to,
            group,
            protocol: Some(PROTOCOL),
            shards,
            election_timeout_ms,
        }
    }

    /// The link to `peer`. A new one dials `fallback` if the address book has no entry.
    pub(crate) fn link(self: &Arc<Self>, peer: u64, fallback: &str) -> Arc<Link> {
        let mut peers = self.peers.lock();
        if let Some(link) = peers.links.get(&peer).and_then(Weak::upgrade) {
            return link;
        }
        let link = Link::start(
            self.node_id,
            peer,
            peers.addresses.get(&peer).map_or(fallback, String::as_str),
            self.settings.max_round_trip,
            Arc::clone(&self.transport),
            self.disconnects.clone(),
            Arc::downgrade(self),
        );
        peers.links.retain(|_, link| link.strong_count() > 0);
        peers.links.insert(peer, Arc::downgrade(&link));
        link
    }

    /// The peers that have a link.
    #[cfg(test)]
    pub(crate) fn linked(&self) -> Vec<u64> {
        let peers = self.peers.lock();
        peers.links.iter().filter(|(_, link)| link.strong_count() > 0).map(|(id, _)| *id).collect()
    }
}
