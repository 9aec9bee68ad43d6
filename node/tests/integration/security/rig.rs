//! In-process nodes with a CA in their directory.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, SystemTime};

use proto::ids::TripId;
use proto::pb;
use proto::pb::inventory_client::InventoryClient;
use seatgrid_client_sdk::{Client, Credentials, Error, Hold, Options};
use seatgrid_node::StartError;
use testkit::{DEADLINE, eventually};
use testkit_nodes::Nodes;
use tls::issue::Authority;
use tls::{CertStore, Connector, Identity, Role};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::task::JoinHandle;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::{ClientConfig, RootCertStore, crypto};
use tonic::transport::{Channel, Endpoint};

use crate::support::trip_of;

pub(super) const TLS: &str = "[tls]\nca_file = 'certs/ca.crt'\n\
                              cert_file = 'certs/node-{id}.crt'\nkey_file = 'certs/node-{id}.key'\n";

pub(super) fn secure_settings() -> String {
    format!("{TLS}[auth]\nenabled = true\n")
}

/// Calls until the answer is final, and reduces an error to its code.
macro_rules! call {
    ($channel:expr, $service:ident.$method:ident, $request:expr) => {
        testkit::eventually("a final answer", async || {
            use proto::code::{Retry, meaning};
            let mut client = crate::calls::$service::new($channel.clone());
            let result = client.$method($request).await.map(tonic::Response::into_inner);
            let result = result.map_err(|status| proto::pb::Problem::from_status(&status).code());
            (!matches!(result, Err(code) if meaning(code).retry == Retry::SameId)).then_some(result)
        })
        .await
    };
}
pub(super) use call;

/// A request with a bearer token.
pub(super) fn signed<T>(message: T, token: Option<&str>) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    if let Some(token) = token {
        request.metadata_mut().insert("authorization", format!("Bearer {token}").parse().unwrap());
    }
    request
}

#[derive(Clone, Copy)]
pub(super) enum Port {
    Client,
    Peer,
    Admin,
}

pub(super) struct Rig {
    pub(super) ca: Authority,
    pub(super) nodes: Nodes,
}

pub(super) fn in_days(days: u32) -> SystemTime {
    SystemTime::now() + Duration::from_hours(24) * days
}

pub(super) fn client_identity(roles: &[Role], tenant: Option<&str>) -> Identity {
    Identity::Client { roles: roles.to_vec(), tenant: tenant.map(str::to_owned) }
}

impl Rig {
    /// Issues the certificates of the nodes and of the client `admin`.
    pub(super) fn new(nodes: u16) -> Self {
        let nodes = Nodes::new(nodes, 2);
        let ca = Authority::create(&nodes.dir().join("certs")).unwrap();
        for id in nodes.ids() {
            let hosts = ["127.0.0.1".to_owned()];
            ca.issue(&format!("node-{id}"), &Identity::Node(id), &hosts, in_days(1)).unwrap();
        }
        ca.issue("admin", &client_identity(Role::ALL, None), &[], in_days(1)).unwrap();
        Self { ca, nodes }
    }

    pub(super) async fn start(nodes: u16, settings: &str) -> Self {
        let mut rig = Self::new(nodes);
        for id in rig.ids() {
            rig.start_node(id, settings).await.unwrap();
        }
        rig
    }

    pub(super) fn ids(&self) -> std::ops::RangeInclusive<u64> {
        self.nodes.ids()
    }

    pub(super) fn address(&self, id: u64, port: Port) -> String {
        self.nodes.addresses(id)[port as usize].clone()
    }

    pub(super) async fn start_node(&mut self, id: u64, settings: &str) -> Result<(), StartError> {
        self.nodes.configure(settings);
        self.nodes.try_start_node(id).await
    }

    pub(super) async fn restart_node(&mut self, id: u64, settings: &str) {
        self.nodes.stop_node(id).await;
        self.nodes.configure(settings);
        self.nodes.start_node(id).await;
    }

    pub(super) async fn stop(mut self) {
        self.nodes.stop_all().await;
    }

    fn pair(&self, name: &str) -> (PathBuf, PathBuf) {
        (self.ca.path(&format!("{name}.crt")), self.ca.path(&format!("{name}.key")))
    }

    /// Trusts the CA and presents no certificate.
    pub(super) fn anonymous(&self) -> Credentials {
        Credentials::tls(self.ca.path("ca.crt"))
    }

    pub(super) fn credentials(&self, name: &str) -> Credentials {
        let (cert, key) = self.pair(name);
        self.anonymous().certificate(cert, key)
    }

    pub(super) async fn client(&self, credentials: &Credentials) -> Client {
        let options = Options::default().deadline(DEADLINE);
        let endpoints = self.ids().map(|id| self.address(id, Port::Client));
        Client::connect_with(endpoints, options, credentials).await.unwrap()
    }

    /// Creates the tenants `a` and `b`, with the prefixes `a:` and `b:`.
    pub(super) async fn admin_with_tenants(&self) -> Client {
        let admin = self.client(&self.credentials("admin")).await;
        for name in ["a", "b"] {
            let prefix = format!("{name}:");
            let name = name.to_owned();
            admin.create_tenant(pb::Tenant { name, prefix, ..Default::default() }).await.unwrap();
        }
        admin
    }

    pub(super) async fn token(
        admin: &Client,
        roles: &[Role],
        tenant: Option<&str>,
    ) -> (pb::Token, String) {
        let request = pb::CreateTokenRequest {
            name: "test".into(),
            roles: roles.iter().map(Role::to_string).collect(),
            tenant: tenant.unwrap_or_default().into(),
            ttl_ms: 0,
        };
        admin.create_token(request).await.unwrap()
    }

    /// Waits until connecting fails with an error that contains `cause`.
    pub(super) async fn rejects(&self, credentials: &Credentials, cause: &str) -> Error {
        eventually(cause, async || {
            let node = self.address(1, Port::Client);
            let once = Options::default().deadline(Duration::ZERO);
            let error = Client::connect_with([node], once, credentials).await.err();
            error.filter(|error| error.to_string().contains(cause))
        })
        .await
    }

    pub(super) fn store(&self, name: Option<&str>) -> Arc<CertStore> {
        let pair = name.map(|name| self.pair(name));
        let own = pair.as_ref().map(|(cert, key)| (cert.as_path(), key.as_path()));
        CertStore::open(Some(&self.ca.path("ca.crt")), own).unwrap()
    }

    pub(super) fn endpoint(&self, id: u64, port: Port) -> Endpoint {
        Endpoint::from_shared(format!("https://{}", self.address(id, port))).unwrap()
    }

    /// A TLS channel that presents the certificate `name`.
    pub(super) fn channel(&self, id: u64, port: Port, name: Option<&str>) -> Channel {
        Connector::new(self.store(name)).channel(&self.endpoint(id, port))
    }

    /// Issues a certificate that books and manages for `tenant`. Returns a channel to each node.
    pub(super) fn tenant_channels(&self, tenant: &str) -> Vec<Channel> {
        let identity = client_identity(&[Role::Booking, Role::InventoryAdmin], Some(tenant));
        self.ca.issue(tenant, &identity, &[], in_days(1)).unwrap();
        self.ids().map(|id| self.channel(id, Port::Client, Some(tenant))).collect()
    }

    /// A connection that has finished its TLS handshake, with the certificate `name`.
    pub(super) async fn socket(
        &self,
        id: u64,
        port: Port,
        name: Option<&str>,
    ) -> std::io::Result<TlsStream<TcpStream>> {
        let certificates = |path| CertificateDer::pem_file_iter(path).unwrap().map(Result::unwrap);
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(certificates(self.ca.path("ca.crt")));
        let config =
            ClientConfig::builder_with_provider(crypto::aws_lc_rs::default_provider().into())
                .with_safe_default_protocol_versions()
                .unwrap()
                .with_root_certificates(roots);
        let config = match name.map(|name| self.pair(name)) {
            None => config.with_no_client_auth(),
            Some((cert, key)) => {
                let key = PrivateKeyDer::from_pem_file(key).unwrap();
                config.with_client_auth_cert(certificates(cert).collect(), key).unwrap()
            }
        };
        let socket = TcpStream::connect(self.address(id, port)).await?;
        let connector = tokio_rustls::TlsConnector::from(Arc::new(config));
        connector.connect("127.0.0.1".try_into().unwrap(), socket).await
    }

    /// The response of the admin port to a GET request with further `headers`.
    pub(super) async fn get(
        &self,
        id: u64,
        name: Option<&str>,
        path: &str,
        headers: &str,
    ) -> String {
        let mut response = String::new();
        let exchange = async {
            let mut socket = self.socket(id, Port::Admin, name).await?;
            let request =
                format!("GET {path} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n{headers}\r\n");
            socket.write_all(request.as_bytes()).await?;
            socket.read_to_string(&mut response).await
        };
        match exchange.await {
            Ok(_) => response,
            Err(error) => error.to_string(),
        }
    }

    /// The value of the first series that starts with `series`.
    pub(super) async fn metric(&self, id: u64, series: &str) -> Option<f64> {
        let text = self.get(id, Some("admin"), "/metrics", "").await;
        text.lines().find(|line| line.starts_with(series))?.rsplit(' ').next()?.parse().ok()
    }
}

/// Opens a trip of eight seats through any node.
pub(super) async fn open_trip(channel: Channel, trip: &str) {
    let mut inventory = InventoryClient::new(channel);
    eventually("an open trip", async || inventory.open_trip(trip_of(trip, 8)).await.ok()).await;
}

/// Holds and releases a seat of the trip `load` until stopped. Any failed call fails the test.
pub(super) struct Load {
    state: Arc<(AtomicBool, AtomicU64)>,
    task: JoinHandle<()>,
}

impl Load {
    pub(super) fn start(client: Client) -> Self {
        let state = Arc::new((AtomicBool::new(false), AtomicU64::new(0)));
        let shared = Arc::clone(&state);
        let task = tokio::spawn(async move {
            let trip = TripId::new("load").unwrap();
            while !shared.0.load(Ordering::Relaxed) {
                let held = client.hold(Hold::seats(&trip, ["1A"])).await.unwrap();
                client.release(&held).await.unwrap();
                shared.1.fetch_add(1, Ordering::Relaxed);
            }
        });
        Self { state, task }
    }

    /// Waits for further successful calls.
    pub(super) async fn progresses(&self) {
        let rounds = || self.state.1.load(Ordering::Relaxed);
        let before = rounds();
        eventually("progress", async || {
            assert!(!self.task.is_finished(), "a call failed");
            (rounds() > before + 1).then_some(())
        })
        .await;
    }

    pub(super) async fn stop(self) {
        self.state.0.store(true, Ordering::Relaxed);
        self.task.await.unwrap();
    }
}
