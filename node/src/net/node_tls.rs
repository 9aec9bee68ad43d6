//! Applies `[tls]` to the node's ports and to its connections to other nodes.

use std::sync::{Arc, OnceLock};

use metrics::{counter, describe_counter, describe_gauge, gauge};
use raft::network::grpc::{Dialer, GrpcTransport};
use tls::{Acceptor, CertStore, Clients, Connector, Protocol};
use tonic::transport::{Channel, Endpoint};

use super::listener::Addresses;
use crate::config::security::{TlsMode, TlsOptions};
use crate::error::StartError;

/// The node's certificates. The default is plaintext.
#[derive(Clone, Debug, Default)]
pub(crate) struct NodeTls(Option<(Arc<CertStore>, TlsMode)>);

impl NodeTls {
    /// Reads the files and checks that the other nodes would accept this one as `node`.
    pub(crate) fn open(options: Option<&TlsOptions>, node: u64) -> Result<Self, StartError> {
        let Some(options) = options else { return Ok(Self(None)) };
        let [ca, cert, key] = options.files(node);
        let store = CertStore::open(Some(&ca), Some((&cert, &key)))
            .and_then(|store| store.verify_own().map(|()| store))
            .map_err(|error| StartError::Tls(error.to_string()))?;
        if store.stats().certificate.and_then(|own| own.node()) != Some(node) {
            let why = format!("{}: the certificate is not for node {node}", cert.display());
            return Err(StartError::Tls(why));
        }
        Ok(Self(Some((store, options.mode))))
    }

    /// Sets up TLS on the peer, client and admin ports.
    pub(crate) fn protect(&self, addresses: Addresses) -> Addresses {
        let Addresses { peer, client, admin } = addresses;
        let is_required = matches!(self.0, Some((_, TlsMode::Require)));
        let acceptor = |protocol, clients| {
            let (store, _) = self.0.as_ref()?;
            Some(Acceptor::new(Arc::clone(store), protocol, clients).allow_plaintext(!is_required))
        };
        Addresses {
            peer: peer.with_tls(acceptor(Protocol::Grpc, Clients::Nodes)),
            client: client.with_tls(acceptor(Protocol::Grpc, Clients::OptionalCertificate)),
            admin: admin.with_tls(acceptor(Protocol::Http1, Clients::OptionalCertificate)),
        }
    }

    /// Turns a stored `http://` URL into the one for clients.
    pub(crate) fn set_scheme(&self, url: &mut String) {
        if matches!(self.0, Some((_, TlsMode::Require))) && url.starts_with("http://") {
            url.insert("http".len(), 's');
        }
    }

    /// A transport to the other nodes' peer ports.
    pub(crate) fn transport(&self) -> GrpcTransport {
        GrpcTransport::with_dialer(Arc::new(self.clone()))
    }

    /// A lazy channel to a port of `node`.
    pub(crate) fn channel(&self, endpoint: &Endpoint, node: u64) -> Channel {
        self.dial(endpoint, Arc::new(node.into()))
    }

    /// When the node's certificate and the earliest CA expire, in Unix milliseconds; 0 without TLS.
    pub(crate) fn expiries_ms(&self) -> [u64; 2] {
        let Some((store, _)) = &self.0 else { return [0; 2] };
        let stats = store.stats();
        [stats.certificate.map(|own| own.expires_at_s), stats.ca_expires_at_s]
            .map(|at_s| u64::try_from(at_s.unwrap_or(0)).unwrap_or(0) * 1_000)
    }

    /// The certificates with which clients have recently connected.
    pub(crate) fn client_certificates(&self) -> Vec<tls::Certificate> {
        self.0.as_ref().map(|(store, _)| store.client_certificates()).unwrap_or_default()
    }

    /// Publishes the TLS metrics to the current recorder.
    pub(crate) fn publish(&self) {
        const EXPIRY: &str = "seatgrid_tls_certificate_expiry_timestamp_seconds";
        const HANDSHAKES: &str = "seatgrid_tls_handshake_failures_total";
        const RELOADS: &str = "seatgrid_tls_reload_failures_total";
        let Some((store, _)) = &self.0 else { return };
        let stats = store.stats();
        // The label `certificate` is `node` or `ca`.
        describe_gauge!(EXPIRY, "Expiry of the node's certificate and of the earliest CA.");
        describe_counter!(HANDSHAKES, "Failed TLS handshakes, inbound and outbound.");
        describe_counter!(RELOADS, "Changes of the TLS files that could not be applied.");
        for (certificate, at_ms) in ["node", "ca"].into_iter().zip(self.expiries_ms()) {
            gauge!(EXPIRY, "certificate" => certificate).set((at_ms / 1_000) as f64);
        }
        counter!(HANDSHAKES).absolute(stats.handshake_failures);
        counter!(RELOADS).absolute(stats.reload_failures);
    }
}

impl Dialer for NodeTls {
    fn dial(&self, endpoint: &Endpoint, node: Arc<OnceLock<u64>>) -> Channel {
        match &self.0 {
            None | Some((_, TlsMode::Allow)) => endpoint.connect_lazy(),
            Some((store, _)) => Connector::to_node(Arc::clone(store), node).channel(endpoint),
        }
    }
}
