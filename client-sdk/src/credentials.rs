//! How a client verifies the cluster and identifies itself.

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

use parking_lot::RwLock;
use proto::metadata::{CLUSTER_KEY, ClusterName};
use tls::{CertStore, Connector};
use tonic::metadata::{Ascii, BinaryMetadataValue, MetadataValue};
use tonic::service::Interceptor;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Endpoint;
use tonic::{Request, Status};

use crate::error::Error;
use crate::options::Options;

/// TLS settings and credentials for [`Client::connect_with`](crate::Client::connect_with).
///
/// The default is plaintext. With a CA, every connection uses TLS 1.3, whatever scheme the nodes
/// advertise. New connections pick up replaced files.
///
/// ```
/// # use seatgrid_client_sdk::Credentials;
/// let credentials = Credentials::tls("certs/ca.crt").certificate("shop.crt", "shop.key");
/// ```
#[derive(Clone, Default)]
pub struct Credentials {
    ca_file: Option<PathBuf>,
    certificate: Option<(PathBuf, PathBuf)>,
    token: Option<String>,
}

impl Credentials {
    /// Trusts the CA certificates in a PEM file.
    #[must_use]
    pub fn tls(ca_file: impl Into<PathBuf>) -> Self {
        Self { ca_file: Some(ca_file.into()), ..Self::default() }
    }

    /// Presents a client certificate. Both files are in PEM format.
    #[must_use]
    pub fn certificate(mut self, cert: impl Into<PathBuf>, key: impl Into<PathBuf>) -> Self {
        self.certificate = Some((cert.into(), key.into()));
        self
    }

    /// Sends a bearer token with every call. It takes precedence over a certificate.
    #[must_use]
    pub fn token(mut self, token: impl Into<String>) -> Self {
        self.token = Some(token.into());
        self
    }
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Credentials")
            .field("ca_file", &self.ca_file)
            .field("certificate", &self.certificate)
            .field("token", &self.token.as_ref().map(|_| ".."))
            .finish()
    }
}

/// A connection that adds the client's token, cluster and history id to each call.
pub(crate) type Channel = InterceptedService<tonic::transport::Channel, Headers>;

#[derive(Clone, Debug, Default)]
pub(crate) struct Headers {
    bearer: Option<MetadataValue<Ascii>>,
    history: Option<MetadataValue<Ascii>>,
    while_closed: bool,
    node: Option<Addressee>,
    /// Shared by all connections of a client, which learns it after it has opened them.
    cluster: Arc<RwLock<Option<BinaryMetadataValue>>>,
}

/// The node that must answer a call.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Addressee {
    /// Another node refuses the call.
    Direct(proto::metadata::NodeName),
    /// Another node relays it.
    Relayed(u64),
}

impl Interceptor for Headers {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        // A fault injection call brings its own token.
        if let Some(value) = &self.bearer
            && !request.metadata().contains_key("authorization")
        {
            request.metadata_mut().insert("authorization", value.clone());
        }
        if let Some(history) = &self.history {
            request.metadata_mut().insert(proto::metadata::HISTORY_KEY, history.clone());
        }
        if self.while_closed {
            request.metadata_mut().insert(proto::metadata::WHILE_CLOSED_KEY, 1.into());
        }
        match self.node {
            Some(Addressee::Direct(name)) => name.expect_in(request.metadata_mut()),
            Some(Addressee::Relayed(id)) => {
                request.metadata_mut().insert(proto::metadata::NODE_KEY, id.into());
            }
            None => {}
        }
        if let Some(cluster) = self.cluster.read().clone() {
            request.metadata_mut().insert_bin(CLUSTER_KEY, cluster);
        }
        proto::metadata::declare_release(request.metadata_mut());
        Ok(request)
    }
}

/// The `authorization` value for a token, which `Debug` does not show.
pub(crate) fn bearer(token: &str) -> Result<MetadataValue<Ascii>, Error> {
    let mut value: MetadataValue<Ascii> =
        format!("Bearer {}", token.trim()).parse().map_err(|_| {
            Error::invalid("token", "token contains characters that cannot be sent in a header")
        })?;
    value.set_sensitive(true);
    Ok(value)
}

/// Everything that is needed to connect to a node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Dialer {
    pub(crate) options: Options,
    tls: Option<Connector>,
    headers: Headers,
}

impl Dialer {
    pub(crate) fn new(options: Options, credentials: &Credentials) -> Result<Self, Error> {
        let Credentials { ca_file, certificate, token } = credentials;
        let Some(ca_file) = ca_file else {
            if certificate.is_some() || token.is_some() {
                return Err(Error::invalid("", "credentials need TLS, but no CA file is set"));
            }
            return Ok(Self { options, ..Self::default() });
        };
        let own = certificate.as_ref().map(|(cert, key)| (cert.as_path(), key.as_path()));
        let store = CertStore::open(Some(ca_file), own);
        let store = store.map_err(|error| Error::invalid("", error.to_string()))?;
        let headers =
            Headers { bearer: token.as_deref().map(bearer).transpose()?, ..Headers::default() };
        Ok(Self { options, tls: Some(Connector::new(store)), headers })
    }

    /// The settings of a new client, whose calls are limited to one history.
    pub(crate) fn in_history(mut self, history: u64) -> Self {
        self.headers.history = Some(history.into());
        self.headers.cluster = Arc::default();
        self
    }

    /// The settings of a new client, whose commands run although the cluster is closed.
    pub(crate) fn while_closed(mut self) -> Self {
        self.headers.while_closed = true;
        self.headers.cluster = Arc::default();
        self
    }

    /// Makes a node of any other cluster refuse the later calls of all connections.
    pub(crate) fn name_cluster(&self, cluster: &ClusterName) {
        *self.headers.cluster.write() = Some(cluster.to_value());
    }

    /// Addresses all calls to one node.
    pub(crate) fn for_node(mut self, node: Addressee) -> Self {
        self.headers.node = Some(node);
        self
    }

    /// Gives `uri` the scheme that this client will use.
    pub(crate) fn uri(&self, uri: String) -> Result<String, Error> {
        match (&self.tls, uri.split_once("://")) {
            (Some(_), Some(("http", address))) => Ok(format!("https://{address}")),
            (None, Some(("https", _))) => {
                Err(Error::invalid("", format!("{uri} needs TLS, but no CA file is set")))
            }
            _ => Ok(uri),
        }
    }

    /// A channel that connects on first use.
    pub(crate) fn channel(&self, endpoint: &Endpoint) -> Channel {
        self.channel_on(self.transport(endpoint))
    }

    pub(crate) fn transport(&self, endpoint: &Endpoint) -> tonic::transport::Channel {
        match &self.tls {
            Some(tls) => tls.channel(endpoint),
            None => endpoint.connect_lazy(),
        }
    }

    pub(crate) fn channel_on(&self, transport: tonic::transport::Channel) -> Channel {
        InterceptedService::new(transport, self.headers.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_neither_printed_nor_sent_in_plaintext() {
        let credentials = Credentials::default().token("hidden");
        assert!(!format!("{credentials:?} {:?}", bearer("hidden")).contains("hidden"));
        let error = Dialer::new(Options::default(), &credentials).unwrap_err();
        assert!(error.to_string().contains("need TLS"), "{error}");
    }
}
