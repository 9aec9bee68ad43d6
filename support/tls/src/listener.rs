//! Accepts connections and runs their handshakes outside the accept loop.

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use rustls::ServerConfig;
use rustls::server::WebPkiClientVerifier;
use rustls::sign::SingleCertAndKey;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{AbortHandle, JoinSet};
use tokio_rustls::TlsAcceptor;
use tracing::warn;

use crate::certificate::Certificate;
use crate::clock::Corrected;
use crate::explain;
use crate::store::{CertStore, PROVIDER};
use crate::stream::Stream;

const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// Maximum handshakes in progress per port. A further one replaces the oldest, so that idle
/// connections cannot keep new clients out.
const MAX_HANDSHAKES: usize = 4_096;

/// Pause after a failed `accept`, which usually means that no file descriptor is left.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// The first byte of a TLS connection. No HTTP request starts with it.
const HANDSHAKE_RECORD: u8 = 0x16;

/// The application protocol of a port.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum Protocol {
    /// HTTP/2.
    Grpc,
    /// HTTP/1.1.
    Http1,
}

/// What a port asks of its clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Clients {
    /// No certificate is requested.
    Anonymous,
    /// A certificate is optional, but must be valid if presented.
    OptionalCertificate,
    /// A node certificate is required.
    Nodes,
}

/// The TLS settings of a port.
#[derive(Clone, Debug)]
pub struct Acceptor {
    store: Arc<CertStore>,
    protocol: Protocol,
    clients: Clients,
    allows_plaintext: bool,
}

impl Acceptor {
    /// Requires TLS with the store's own certificate.
    #[must_use]
    pub fn new(store: Arc<CertStore>, protocol: Protocol, clients: Clients) -> Self {
        Self { store, protocol, clients, allows_plaintext: false }
    }

    /// Also accepts connections without TLS, and so without any certificate.
    #[must_use]
    pub fn allow_plaintext(mut self, allow: bool) -> Self {
        self.allows_plaintext = allow;
        self
    }

    fn config(&self) -> Result<ServerConfig, String> {
        let material = self.store.current();
        let key = material.key.clone().ok_or("the server has no certificate")?;
        let roots = Arc::clone(&material.roots);
        let verifier = WebPkiClientVerifier::builder_with_provider(roots, Arc::clone(&PROVIDER));
        let verifier = match self.clients {
            Clients::Anonymous => Ok(WebPkiClientVerifier::no_client_auth()),
            // Without hints, a client also sends a certificate of another CA and learns why it fails.
            Clients::OptionalCertificate => {
                verifier.clear_root_hint_subjects().allow_unauthenticated().build()
            }
            Clients::Nodes => verifier.build(),
        };
        let mut config =
            ServerConfig::builder_with_details(Arc::clone(&PROVIDER), Arc::new(Corrected))
                .with_protocol_versions(&[&rustls::version::TLS13])
                .map_err(|error| error.to_string())?
                .with_client_cert_verifier(verifier.map_err(|error| error.to_string())?)
                .with_cert_resolver(Arc::new(SingleCertAndKey::from(key)));
        config.alpn_protocols = vec![match self.protocol {
            Protocol::Grpc => b"h2".to_vec(),
            Protocol::Http1 => b"http/1.1".to_vec(),
        }];
        // A resumed session would skip the check against the current CAs.
        config.send_tls13_tickets = 0;
        Ok(config)
    }

    /// Returns `None` if the client left without sending anything, as a port probe does.
    async fn handshake(&self, socket: TcpStream) -> Result<Option<Stream>, String> {
        let mut first = [0];
        if !matches!(socket.peek(&mut first).await, Ok(1)) {
            return Ok(None);
        }
        if first[0] != HANDSHAKE_RECORD {
            if self.allows_plaintext {
                return Ok(Some(Stream::plain(socket)));
            }
            return Err("the client does not use TLS".into());
        }
        let socket = TlsAcceptor::from(Arc::new(self.config()?)).accept(socket).await;
        let socket = socket.map_err(|error| explain::io_error(&error, "the client's"))?;
        let presented = socket.get_ref().1.peer_certificates().and_then(<[_]>::first);
        let certificate = presented.map(|der| Certificate::parse(der)).transpose()?;
        if self.clients == Clients::Nodes
            && certificate.as_ref().and_then(Certificate::node).is_none()
        {
            return Err("the peer port accepts only node certificates".into());
        }
        let certificate = certificate.map(|it| self.store.clients.connected(it));
        Ok(Some(Stream::tls(socket, certificate)))
    }

    async fn accept(self, socket: TcpStream, from: SocketAddr) -> Option<(Stream, SocketAddr)> {
        let result = tokio::time::timeout(HANDSHAKE_TIMEOUT, self.handshake(socket)).await;
        match result.unwrap_or_else(|_| Err("timed out".into())) {
            Ok(stream) => Some((stream?, from)),
            Err(why) => {
                self.store.handshake_failed(&from, &why);
                None
            }
        }
    }
}

/// A listening socket that yields connections once their handshake has succeeded.
#[derive(Debug)]
pub struct Listener {
    socket: TcpListener,
    acceptor: Option<Acceptor>,
    handshakes: JoinSet<Option<(Stream, SocketAddr)>>,
    /// The latest handshakes, oldest first.
    started: VecDeque<AbortHandle>,
    admits: fn(&TcpStream) -> bool,
}

impl Listener {
    /// Without an acceptor, connections are plaintext.
    #[must_use]
    pub fn new(socket: TcpListener, acceptor: Option<Acceptor>) -> Self {
        let handshakes = JoinSet::new();
        let started = VecDeque::new();
        Self { socket, acceptor, handshakes, started, admits: |_| true }
    }

    /// Closes a new connection at once, before any handshake, unless `admits` it.
    #[must_use]
    pub fn admitting(self, admits: fn(&TcpStream) -> bool) -> Self {
        Self { admits, ..self }
    }

    /// The bound address.
    ///
    /// # Errors
    /// If the operating system cannot report it.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }

    /// Waits for the next connection. Cancel safe.
    pub async fn accept(&mut self) -> (Stream, SocketAddr) {
        loop {
            let accepted = tokio::select! {
                biased;
                Some(done) = self.handshakes.join_next() => match done {
                    Ok(Some(connection)) => return connection,
                    _ => continue,
                },
                accepted = self.socket.accept() => accepted,
            };
            let (socket, from) = match accepted {
                Ok(accepted) if (self.admits)(&accepted.0) => accepted,
                Ok(_) => continue,
                Err(error) if error.kind() == io::ErrorKind::ConnectionAborted => continue,
                Err(error) => {
                    warn!(%error, "cannot accept a connection");
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                    continue;
                }
            };
            // This fails only if the connection is already closed, which its first read reports.
            let _ = socket.set_nodelay(true);
            let Some(acceptor) = &self.acceptor else { return (Stream::plain(socket), from) };
            self.started.push_back(self.handshakes.spawn(acceptor.clone().accept(socket, from)));
            while let Some(oldest) = self.started.front()
                && (oldest.is_finished() || self.started.len() > MAX_HANDSHAKES)
            {
                oldest.abort();
                self.started.pop_front();
            }
        }
    }
}
