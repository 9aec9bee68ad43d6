//! The error of starting a node.

use std::net::SocketAddr;

use actors::seat_map::ClusterVersion;
use raft::OpenError;
use thiserror::Error;

/// Why a node could not start.
#[derive(Debug, Error)]
pub enum StartError {
    /// The node id is not in the configuration.
    #[error("the configuration has no node {0}")]
    UnknownNode(u64),
    /// The data directory's identity is unreadable or belongs to another node.
    #[error("{0}")]
    Identity(String),
    /// The log or the snapshots could not be opened.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// An address of this node cannot be resolved.
    #[error("{0}")]
    Address(String),
    /// Binding or listening failed.
    #[error("cannot listen on {address}: {source}")]
    Listen {
        /// The address.
        address: SocketAddr,
        /// The OS error.
        source: std::io::Error,
    },
    /// The replication thread could not be started.
    #[error("cannot start the replication thread: {0}")]
    Threads(std::io::Error),
    /// An actor could not be started.
    #[error("cannot start an actor: {0}")]
    Actor(#[from] ractor::SpawnErr),
    /// The fault injection token is unreadable or invalid.
    #[error("invalid faults.token_file: {0}")]
    FaultsToken(String),
    /// A certificate or key is unreadable or unsuitable.
    #[error("invalid [tls] files: {0}")]
    Tls(String),
    /// The node could not join its cluster, was removed from it, or lacks settings of its file.
    #[error("{0}")]
    Membership(String),
    /// `[auth]` is enabled without what it depends on.
    #[error("cannot enable [auth]: {0}")]
    Auth(&'static str),
    /// A port is not on loopback, and neither `[auth]` nor the operator's consent covers it.
    #[error(
        "{0} is not a loopback address, and without [auth] anybody who reaches it can use it; \
         create a secure configuration with `seatgrid cluster init`, or pass \
         --allow-unauthenticated"
    )]
    Unauthenticated(SocketAddr),
    /// The maximum cluster version is one that is only replayed.
    #[error(
        "--max-cluster-version {0} is too low: this release serves at cluster version {oldest} or \
         higher",
        oldest = ClusterVersion::OLDEST_LIVE
    )]
    MaxClusterVersion(u32),
    /// A service could not be built.
    #[error("cannot build a gRPC service: {0}")]
    Service(String),
}

impl StartError {
    /// A suggested fix for the operator, if there is one.
    #[must_use]
    pub fn hint(&self) -> Option<&'static str> {
        match self {
            Self::UnknownNode(_) => Some("use an id listed under [[cluster.nodes]]"),
            Self::Open(error) => error.hint(),
            Self::Address(_) => Some("check the name, or set `client_listen` and `peer_listen`"),
            Self::Listen { .. } => Some(
                "check whether the node is already running, or change its configured addresses; \
                 if they are not local, set `client_listen` and `peer_listen`",
            ),
            Self::FaultsToken(_) => {
                Some("create one with `head -c 32 /dev/urandom | base64 > FILE`")
            }
            Self::Auth(_) => Some("see docs/cluster/security.md"),
            Self::Unauthenticated(_) => Some(
                "an existing cluster needs that flag, or SEATGRID_ALLOW_UNAUTHENTICATED=true, \
                 until you have secured it; see docs/cluster/security.md",
            ),
            Self::MaxClusterVersion(_) => Some(
                "set it, or SEATGRID_MAX_CLUSTER_VERSION, to 7 to keep a rollback to 0.5.0 \
                 possible, or remove it; older data is brought forward at the start",
            ),
            Self::Tls(_) => Some("`seatgrid certs` creates and renews them"),
            Self::Identity(_)
            | Self::Membership(_)
            | Self::Threads(_)
            | Self::Actor(_)
            | Self::Service(_) => None,
        }
    }
}
