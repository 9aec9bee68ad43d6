//! Binds the node's ports and serves on them until shutdown.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::time::Duration;

use tls::{Acceptor, Listener};
use tokio::net::{TcpSocket, TcpStream};
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tonic::transport::server::Router;
use tracing::warn;

use crate::config::HostPort;
use crate::error::StartError;
use crate::net::connection::Connection;
use crate::net::{admin_port, client_port, closed, descriptors};

/// TCP listen backlog.
const BACKLOG: u32 = 1_024;

/// The three ports of a node.
pub(crate) struct Addresses {
    pub(crate) peer: Address,
    pub(crate) client: Address,
    pub(crate) admin: Address,
}

/// A bound socket that does not listen yet. Until it does, connections are refused and another
/// process can still take the address.
pub(crate) struct Address {
    address: SocketAddr,
    socket: TcpSocket,
    acceptor: Option<Acceptor>,
    admits: fn(&TcpStream) -> bool,
}

/// The address to bind. Of a name's addresses it prefers IPv4; clients try them all.
pub(crate) async fn resolve(address: &HostPort) -> Result<SocketAddr, StartError> {
    let found = tokio::net::lookup_host(address.to_string()).await.and_then(|found| {
        found.min_by_key(SocketAddr::is_ipv6).ok_or(std::io::ErrorKind::NotFound.into())
    });
    found.map_err(|error| StartError::Address(format!("cannot resolve {address}: {error}")))
}

impl Address {
    pub(crate) fn reserve(address: SocketAddr) -> Result<Self, StartError> {
        let reserve = || {
            let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
            // Otherwise the previous process's TIME_WAIT sockets block the port for a minute.
            socket.set_reuseaddr(true)?;
            socket.bind(address)?;
            Ok(socket)
        };
        let socket = reserve().map_err(|source| StartError::Listen { address, source })?;
        Ok(Self { address, socket, acceptor: None, admits: descriptors::admits_other })
    }

    pub(crate) fn with_tls(self, acceptor: Option<Acceptor>) -> Self {
        Self { acceptor, ..self }
    }

    /// Makes this the first port to refuse connections when file descriptors run short.
    pub(crate) fn for_clients(self) -> Self {
        Self { admits: descriptors::admits_client, ..self }
    }

    /// Starts listening on the current runtime.
    fn listen(self) -> Result<Listener, StartError> {
        let address = self.address;
        let socket = self.socket.listen(BACKLOG);
        let socket = socket.map_err(|source| StartError::Listen { address, source })?;
        Ok(Listener::new(socket, self.acceptor).admitting(self.admits))
    }
}

/// Starts the gRPC server of the client port. See [`TaskGroup::run`] for `poll_for`.
///
/// [`TaskGroup::run`]: super::task_group::TaskGroup::run
pub(crate) fn serve_clients(
    tasks: &mut JoinSet<()>,
    services: client_port::Services,
    at: Address,
    poll_for: Duration,
    closing: watch::Receiver<bool>,
) -> Result<(), StartError> {
    tasks.spawn(client_port::serve(at.listen()?, services, poll_for, closing));
    Ok(())
}

/// Starts the gRPC server of the peer port on the runtime `on`.
pub(crate) fn serve_peers(
    tasks: &mut JoinSet<()>,
    on: &Handle,
    services: Router,
    at: Address,
    closing: watch::Receiver<bool>,
) -> Result<(), StartError> {
    let address = at.address;
    let _entered = on.enter();
    let incoming = futures::stream::unfold(at.listen()?, move |mut listener| async move {
        let (stream, _) = listener.accept().await;
        Some((Ok::<_, Infallible>(Connection::from_peer(stream)), listener))
    });
    let served = async move {
        let served = services.serve_with_incoming_shutdown(incoming, closed(closing)).await;
        if let Err(error) = served {
            warn!(%address, %error, "gRPC listener failed");
        }
    };
    tasks.spawn_on(served, on);
    Ok(())
}

pub(crate) fn serve_admin(
    tasks: &mut JoinSet<()>,
    routes: axum::Router,
    at: Address,
    closing: watch::Receiver<bool>,
) -> Result<(), StartError> {
    tasks.spawn(admin_port::serve(at.listen()?, routes, closing));
    Ok(())
}
