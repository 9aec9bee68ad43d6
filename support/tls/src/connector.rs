//! Opens gRPC channels over TLS.

use std::io;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioIo;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{Resumption, verify_server_cert_signed_by_trust_anchor};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use rustls::sign::SingleCertAndKey;
use rustls::{ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use tokio::io::AsyncBufReadExt as _;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tonic::transport::{Channel, Endpoint, Uri};
use tower::ServiceExt as _;

use crate::certificate::Certificate;
use crate::clock::Corrected;
use crate::explain;
use crate::store::{CertStore, PROVIDER};

/// In TLS 1.3 a server rejects a client certificate after the client's handshake has completed. A
/// node sends either that alert or its HTTP/2 settings at once, and waiting for them gives a clear
/// error. The limit is for proxies that wait for the client's first bytes.
const VERDICT_TIMEOUT: Duration = Duration::from_millis(250);

type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// Connects with a store's CAs, and presents its own certificate if it has one.
#[derive(Clone, Debug)]
pub struct Connector {
    store: Arc<CertStore>,
    node: Option<Arc<OnceLock<u64>>>,
}

impl Connector {
    /// Accepts servers whose certificate is valid for the endpoint's host.
    #[must_use]
    pub fn new(store: Arc<CertStore>) -> Self {
        Self { store, node: None }
    }

    /// Accepts only the certificate of `node`, at any address. If `node` is empty, the first
    /// connection sets it.
    #[must_use]
    pub fn to_node(store: Arc<CertStore>, node: Arc<OnceLock<u64>>) -> Self {
        Self { store, node: Some(node) }
    }

    /// A channel that connects on first use. It uses TLS whatever the endpoint's scheme is.
    #[must_use]
    pub fn channel(&self, endpoint: &Endpoint) -> Channel {
        let mut tcp = HttpConnector::new();
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        tcp.set_keepalive(endpoint.get_tcp_keepalive());
        tcp.set_connect_timeout(endpoint.get_connect_timeout());
        let connector = self.clone();
        let connect = tower::service_fn(move |uri: Uri| {
            let connector = connector.clone();
            let tcp = tcp.clone();
            async move {
                let socket = tcp.oneshot(uri.clone()).await?.into_inner();
                let socket = connector.handshake(&uri, socket).await.map_err(|why| {
                    connector.store.handshake_failed(&uri, &why);
                    io::Error::other(format!("TLS handshake failed: {why}"))
                })?;
                Ok::<_, BoxError>(TokioIo::new(socket))
            }
        });
        // The timeout now covers three round trips: TCP, TLS and the server's verdict.
        let endpoint = match endpoint.get_connect_timeout() {
            Some(timeout) => endpoint.clone().connect_timeout(timeout.saturating_mul(3)),
            None => endpoint.clone(),
        };
        endpoint.connect_with_connector_lazy(connect)
    }

    fn config(&self) -> Result<ClientConfig, Error> {
        let material = self.store.current();
        let roots = Arc::clone(&material.roots);
        let builder =
            ClientConfig::builder_with_details(Arc::clone(&PROVIDER), Arc::new(Corrected))
                .with_protocol_versions(&[&rustls::version::TLS13])?;
        let builder = match self.node {
            Some(_) => {
                builder.dangerous().with_custom_certificate_verifier(Arc::new(ChainOnly(roots)))
            }
            None => builder.with_root_certificates(roots),
        };
        let mut config = match material.key.clone() {
            Some(key) => builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(key))),
            None => builder.with_no_client_auth(),
        };
        config.alpn_protocols = vec![b"h2".to_vec()];
        config.resumption = Resumption::disabled();
        Ok(config)
    }

    async fn handshake(
        &self,
        uri: &Uri,
        socket: TcpStream,
    ) -> Result<TlsStream<TcpStream>, String> {
        let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
        let name = ServerName::try_from(host.to_owned()).map_err(|e| format!("{host}: {e}"))?;
        let config = self.config().map_err(|error| error.to_string())?;
        let has_certificate = config.client_auth_cert_resolver.has_certs();
        let failed = |error: io::Error| explain::io_error(&error, "the server's");
        let connecting = TlsConnector::from(Arc::new(config)).connect(name, socket);
        let mut socket = connecting.await.map_err(failed)?;
        if let Some(node) = &self.node {
            let presented = socket.get_ref().1.peer_certificates().and_then(<[_]>::first);
            let presented = presented.map(|der| Certificate::parse(der)).transpose()?;
            let found = presented.and_then(|certificate| certificate.node());
            let found = found.ok_or("the server's certificate is not a node certificate")?;
            let expected = *node.get_or_init(|| found);
            if found != expected {
                return Err(format!(
                    "the server's certificate is for node {found}, not {expected}"
                ));
            }
        }
        if has_certificate
            && let Ok(Err(error)) = tokio::time::timeout(VERDICT_TIMEOUT, socket.fill_buf()).await
        {
            return Err(failed(error));
        }
        Ok(socket)
    }
}

/// Verifies a node's own chain for both of its uses.
pub(crate) fn verify_node_chain(
    roots: &Arc<RootCertStore>,
    chain: &[CertificateDer<'_>],
) -> Result<(), Error> {
    let (leaf, intermediates) = chain.split_first().ok_or(Error::NoCertificatesPresented)?;
    ChainOnly(Arc::clone(roots)).verify(leaf, intermediates, UnixTime::now())?;
    WebPkiClientVerifier::builder_with_provider(Arc::clone(roots), Arc::clone(&PROVIDER))
        .build()
        .map_err(|error| Error::General(error.to_string()))?
        .verify_client_cert(leaf, intermediates, UnixTime::now())
        .map(drop)
}

/// Verifies everything but the host name. [`Connector::handshake`] checks the node id instead.
#[derive(Debug)]
struct ChainOnly(Arc<RootCertStore>);

impl ChainOnly {
    fn verify(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), Error> {
        let leaf = ParsedCertificate::try_from(leaf)?;
        let algorithms = PROVIDER.signature_verification_algorithms.all;
        verify_server_cert_signed_by_trust_anchor(&leaf, &self.0, intermediates, now, algorithms)
    }
}

impl ServerCertVerifier for ChainOnly {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.verify(leaf, intermediates, now).map(|()| ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _message: &[u8],
        _leaf: &CertificateDer<'_>,
        _signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(Error::General("TLS 1.2 is disabled".into()))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &PROVIDER.signature_verification_algorithms;
        rustls::crypto::verify_tls13_signature(message, leaf, signature, algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        PROVIDER.signature_verification_algorithms.supported_schemes()
    }
}
