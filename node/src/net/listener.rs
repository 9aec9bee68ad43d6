//! Binds the node's ports and serves on them until shutdown.

use std::convert::Infallible;
use std::net::SocketAddr;

use futures::TryStreamExt as _;
use tokio::net::{TcpListener, TcpSocket};
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::service::Routes;
use tonic::transport::server::{Router, TcpIncoming};
use tower::{Layer, Service};
use tracing::warn;

use crate::StartError;
use crate::net::connection::Connection;
use crate::state::{NodeState, closed};
use crate::telemetry::admin;

/// TCP listen backlog.
const BACKLOG: u32 = 1_024;

/// A bound socket that does not listen yet. Until it does, connections are refused and another
/// process can still take the address.
pub(crate) struct Address {
    address: SocketAddr,
    socket: TcpSocket,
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
        Ok(Self { address, socket })
    }

    /// Starts listening on the current runtime.
    fn listen(self) -> Result<TcpListener, StartError> {
        let address = self.address;
        self.socket.listen(BACKLOG).map_err(|source| StartError::Listen { address, source })
    }
}

/// Starts a gRPC server on the runtime `on`.
pub(crate) fn serve<L>(
    tasks: &mut JoinSet<()>,
    on: &Handle,
    services: Router<L>,
    at: Address,
    closing: watch::Receiver<bool>,
) -> Result<(), StartError>
where
    L: Layer<Routes> + Send + 'static,
    L::Service: Service<Request<Body>, Response = Response<Body>, Error = Infallible>
        + Clone
        + Send
        + 'static,
    <L::Service as Service<Request<Body>>>::Future: Send,
{
    let address = at.address;
    let _entered = on.enter();
    // `Server::tcp_nodelay` does not apply to a custom incoming stream.
    let incoming = TcpIncoming::from(at.listen()?).with_nodelay(Some(true)).map_ok(Connection::new);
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
    state: NodeState,
    at: Address,
    closing: watch::Receiver<bool>,
) -> Result<(), StartError> {
    let address = at.address;
    let listener = at.listen()?;
    let router = admin::router(state);
    tasks.spawn(async move {
        let served = axum::serve(listener, router).with_graceful_shutdown(closed(closing)).await;
        if let Err(error) = served {
            warn!(%address, %error, "admin listener failed");
        }
    });
    Ok(())
}
