//! Version exchange between peers, carried on existing messages.
//!
//! The *peer protocol version* covers the RPCs, including the entry encoding and snapshot transfer.
//! Every request envelope and replication response carries it, and the receiver rejects an
//! incompatible one. Followers report their *supported cluster version* in replication responses;
//! see [`crate::Replica::supported_version`]. It also shows whether a peer's release is too old;
//! see [`OldestRelease`].

use proto::pb;

use super::LinkError;

/// The version, of either kind, assumed for a node that reports none.
pub(crate) const BASE_VERSION: u32 = 1;

/// A node that supports this cluster version knows the mark of a damaged record in a snapshot. An
/// older one would store an empty value.
pub(crate) const DAMAGE_MARKS_VERSION: u32 = 8;

/// This build's peer protocol. Adding a field that older nodes can ignore needs no new version.
pub(crate) const PROTOCOL: pb::PeerProtocol = pb::PeerProtocol { version: 1, min_version: 1 };

/// The oldest release that a node works with. Releases that share a peer protocol differ only in
/// the cluster version that they support.
#[derive(Clone, Copy, Debug)]
pub struct OldestRelease {
    /// Such as "0.5.0".
    pub name: &'static str,
    /// The highest cluster version of that release.
    pub cluster_version: u32,
}

impl OldestRelease {
    /// Checks the cluster version that `peer` has reported. Both sides log the error.
    pub(crate) fn check(self, peer: u64, supported: u32) -> Result<(), LinkError> {
        let Self { name, cluster_version } = self;
        if supported >= cluster_version {
            return Ok(());
        }
        let supported = supported.max(BASE_VERSION);
        Err(LinkError(format!(
            "node {peer} is too old: it supports only cluster version {supported}; run it with \
             release {name} or later, and allow it cluster version {cluster_version}"
        )))
    }
}

/// The peer protocol of one node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NodeProtocol {
    node: u64,
    protocol: pb::PeerProtocol,
}

impl NodeProtocol {
    /// The local node, which runs this build.
    pub(crate) fn local(node: u64) -> Self {
        Self { node, protocol: PROTOCOL }
    }

    /// A node that announced `protocol`.
    pub(crate) fn announced(node: u64, protocol: Option<pb::PeerProtocol>) -> Self {
        Self { node, protocol: protocol.unwrap_or_default() }
    }

    /// Checks that this node can work with `peer`. The error names the node to upgrade, because
    /// both sides log it.
    pub(crate) fn check(self, peer: Self) -> Result<(), LinkError> {
        let ours = self.protocol;
        let theirs = peer.protocol;
        require(peer.node, theirs.version.max(BASE_VERSION), ours.min_version)?;
        require(self.node, ours.version, theirs.min_version)
    }
}

fn require(node: u64, version: u32, min_version: u32) -> Result<(), LinkError> {
    if version >= min_version {
        return Ok(());
    }
    Err(LinkError(format!(
        "incompatible peer protocol: node {node} uses version {version}, but its peer requires \
         at least version {min_version}; upgrade node {node}"
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    const INCOMPATIBLE: pb::PeerProtocol = pb::PeerProtocol { version: 9, min_version: 8 };

    fn check(ours: pb::PeerProtocol, theirs: Option<pb::PeerProtocol>) -> Result<(), LinkError> {
        NodeProtocol { node: 1, protocol: ours }.check(NodeProtocol::announced(2, theirs))
    }

    #[test]
    fn protocol_ranges_must_overlap() {
        let newer = pb::PeerProtocol { version: 9, min_version: 1 };
        for theirs in [None, Some(pb::PeerProtocol::default()), Some(PROTOCOL), Some(newer)] {
            check(PROTOCOL, theirs).unwrap();
        }
        let error = check(PROTOCOL, Some(INCOMPATIBLE)).unwrap_err();
        assert!(error.0.ends_with("upgrade node 1"), "{error}");
        let error = check(INCOMPATIBLE, None).unwrap_err();
        assert!(error.0.ends_with("upgrade node 2"), "{error}");
    }
}
