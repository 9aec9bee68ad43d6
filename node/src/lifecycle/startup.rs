//! The checks and the join that precede opening the data directory.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use tracing::warn;

use crate::audit::alarm_file;
use crate::config::{Config, NodeSpec, StartOptions};
use crate::control::join::join;
use crate::data_dir::identity::{self, Identity};
use crate::data_dir::{map_file, permissions};
use crate::directory::Directory;
use crate::error::StartError;
use crate::faults::{Faults, Token};
use crate::net::listener::{Address, Addresses, resolve};
use crate::net::node_tls::NodeTls;

/// A node that owns its data directory and its ports.
pub(crate) struct Prepared {
    pub(crate) directory: Arc<Directory>,
    pub(crate) faults: Arc<Faults>,
    pub(crate) tls: NodeTls,
    pub(crate) ports: Addresses,
}

pub(crate) async fn prepare(
    config: &Config,
    id: u64,
    data_dir: &Path,
    options: &StartOptions,
) -> Result<Prepared, StartError> {
    options.auth.check(options)?;
    let nodes = options.nodes(config).map_err(StartError::Address)?;
    let own = nodes.get(&id).ok_or(StartError::UnknownNode(id))?;
    // This comes before the data directory is claimed, which `cluster init` may give another name.
    let listen = listen_addresses(own).await?;
    ensure_closed_to_strangers(&listen, options)?;
    crate::backup::ensure_not_restoring(data_dir).map_err(StartError::Identity)?;
    super::salvage::ensure_recovered(data_dir).map_err(StartError::Identity)?;
    let identity = Identity {
        format: identity::FORMAT,
        cluster_id: config.cluster.id.clone(),
        node_id: id,
        shards: *config.cluster.shards.get_ref(),
    };
    // A node with data starts without waiting for the cluster.
    let must_join = !options.join.is_empty() && !data_dir.join("wal").exists();
    // A join that is refused must not tie an empty directory to this id.
    if !must_join || Identity::find(data_dir).map_err(StartError::Identity)?.is_some() {
        identity.claim(data_dir).map_err(StartError::Identity)?;
    }
    map_file::ensure_decodable(data_dir).map_err(StartError::Identity)?;
    alarm_file::ensure_decodable(data_dir).map_err(StartError::Identity)?;
    let faults = Arc::new(faults(config)?);
    let ports = bind(listen)?;
    let tls = NodeTls::open(options.tls.as_ref(), id)?;
    let directory = Directory::open(config, options, id, nodes, data_dir, tls.transport())
        .map_err(|error| StartError::Identity(error.to_string()))?;
    if must_join {
        join(&directory, &tls.transport(), &options.join).await?;
        identity.claim(data_dir).map_err(StartError::Identity)?;
    }
    permissions::make_private(data_dir);
    Ok(Prepared { directory, faults, ports: tls.protect(ports), tls })
}

/// The addresses of the peer, client and admin ports.
async fn listen_addresses(node: &NodeSpec) -> Result<[SocketAddr; 3], StartError> {
    if node.advertises_only_loopback() {
        warn!(
            endpoint = node.endpoint(),
            "the advertised address works only on this machine; set `client` to a reachable \
             address and `client_listen` to the wildcard"
        );
    }
    let peer = resolve(&node.peer_listen).await?;
    let client = resolve(&node.client_listen).await?;
    let admin = resolve(&node.admin_listen).await?;
    Ok([peer, client, admin])
}

/// A port that other machines can reach needs `[auth]`, or the operator's consent.
fn ensure_closed_to_strangers(
    listen: &[SocketAddr],
    options: &StartOptions,
) -> Result<(), StartError> {
    // `[auth]` implies that every port requires TLS. `[tls]` alone admits any client.
    if options.auth.enabled {
        return Ok(());
    }
    let is_public = |address: &SocketAddr| !address.ip().to_canonical().is_loopback();
    let Some(address) = listen.iter().copied().find(is_public) else { return Ok(()) };
    if !options.allow_unauthenticated {
        return Err(StartError::Unauthenticated(address));
    }
    warn!(%address, "this node accepts unauthenticated connections from the network");
    Ok(())
}

/// Reserves the ports.
fn bind([peer, client, admin]: [SocketAddr; 3]) -> Result<Addresses, StartError> {
    let peer = Address::reserve(peer)?;
    let client = Address::reserve(client)?.for_clients();
    Ok(Addresses { peer, client, admin: Address::reserve(admin)? })
}

/// Sets up fault injection if the configuration enables it.
fn faults(config: &Config) -> Result<Faults, StartError> {
    let Some(file) = config.faults.token_file.as_ref().filter(|_| *config.faults.enabled.get_ref())
    else {
        return Ok(Faults::default());
    };
    warn!("fault injection is enabled on this node");
    Token::read(file).map(Faults::enabled).map_err(StartError::FaultsToken)
}
