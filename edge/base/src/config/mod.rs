//! The `[edge]` section and its environment overrides.
//!
//! `docs/reference/edge-settings.md` is generated from the fields and their comments.

pub mod database;
pub mod fraud;
mod mode;
pub mod orgs;
pub mod reserve_queue;
pub mod retention;
mod sections;
pub mod sinks;
mod sources;
pub mod tickets;
mod traffic;
pub mod waitlist;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;

use jiff::tz::TimeZone;
use secrecy::SecretString;
use serde::Deserialize;

use self::sources::Sources;
use crate::error::{Error, Result};

pub use self::mode::Mode;
pub use self::sections::*;

/// The settings of an edge process.
#[derive(Clone, Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct Config {
    /// The address to serve HTTP on. `--listen` overrides it. An address other than loopback needs
    /// `[edge.tls]` or `http.trusted_proxies`.
    pub listen: SocketAddr,
    /// URLs of cluster nodes. The default is the nodes in the same file.
    pub endpoints: Vec<String>,
    /// How to connect to a cluster that uses TLS. The certificate or token needs the roles
    /// `booking` and `inventory-admin`. Flags such as `--tls-ca` take precedence. See
    /// `docs/cluster/security.md`.
    pub cluster: ClusterAccess,
    /// Serves the inventory API without the shop, as `--gateway-only` does.
    pub gateway_only: bool,
    /// Runs on a cluster that was restored for a drill, and on a copy of the database. The edge
    /// then uses no payment provider, mail, SMS, push, sink, risk hook or ticket storage.
    pub drill: bool,
    /// Lets a database without orders start beside a cluster that has another database's orders.
    /// Remove it after the first sale.
    pub new_shop: bool,
    /// Serves HTTPS, with TLS 1.3 only. Replaced files are reloaded.
    #[doc(hidden)]
    pub tls: Option<Tls>,
    /// The address at which buyers reach the shop, for links. It is required once links leave the
    /// machine, as in messages. Until then, links name `listen`.
    public_url: Option<String>,
    /// The time zone of trips and organisations that name none. Without it, they must name one.
    time_zone: Option<String>,
    /// A SQLite file, or `postgres://user:password@host/database`.
    #[doc(hidden)]
    pub database_url: SecretString,
    /// See `docs/shop/database.md`, also for replication and connection poolers.
    #[doc(hidden)]
    pub database: database::Database,
    /// The name used in pages and messages.
    #[doc(hidden)]
    pub shop_name: String,
    #[doc(hidden)]
    pub http: Http,
    /// Limits are counted per process, by user or API key, or else by address (IPv6: by /64),
    /// unless a class names another key. A failure is a refused login, password reset, change of
    /// address or erasure. Every request for a reset link counts as one too, separately from the
    /// account's logins.
    #[doc(hidden)]
    pub rate_limits: RateLimits,
    #[doc(hidden)]
    pub auth: Auth,
    /// Also accepts the tokens of this issuer.
    #[doc(hidden)]
    pub oidc: Option<Oidc>,
    #[doc(hidden)]
    pub checkout: Checkout,
    #[doc(hidden)]
    pub payments: Payments,
    /// See `docs/shop/payments.md`.
    #[doc(hidden)]
    pub stripe: Option<Stripe>,
    /// See `docs/shop/external-payments.md`.
    #[doc(hidden)]
    pub external: Option<External>,
    #[doc(hidden)]
    pub saga: Saga,
    #[doc(hidden)]
    pub email: Option<Email>,
    /// Sends text messages through Twilio.
    #[doc(hidden)]
    pub sms: Option<Sms>,
    /// Hands push messages to your own push service. See `docs/shop/notifications.md`.
    #[doc(hidden)]
    pub push: Option<Push>,
    #[doc(hidden)]
    pub notifications: Notifications,
    #[doc(hidden)]
    pub waiting_room: WaitingRoom,
    #[doc(hidden)]
    pub fraud: fraud::Fraud,
    /// Reservations that are accepted with 202 and processed later.
    #[doc(hidden)]
    pub reserve_queue: reserve_queue::ReserveQueue,
    /// See `docs/selling/tickets.md`.
    #[doc(hidden)]
    pub tickets: tickets::Tickets,
    #[doc(hidden)]
    pub waitlist: waitlist::Waitlist,
    #[doc(hidden)]
    pub orgs: orgs::Orgs,
    /// The days for which data is kept. See `docs/shop/retention.md`.
    #[doc(hidden)]
    pub retention: retention::Retention,
    /// See `docs/shop/privacy.md`.
    #[doc(hidden)]
    pub encryption: Encryption,
    /// The origins to which webhook sinks and push messages may be sent.
    #[doc(hidden)]
    pub webhook_origins: Vec<String>,
    /// Host names or addresses, without ports, that may be reached without verified TLS. See
    /// `docs/shop/outside-calls.md`.
    #[doc(hidden)]
    pub insecure_hosts: Vec<String>,
    /// Each sink has exactly one of `webhook`, `nats` and `kafka`. See `docs/gateway/sinks.md`.
    #[doc(hidden)]
    pub sinks: BTreeMap<String, sinks::Sink>,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            listen: ([127, 0, 0, 1], 8080).into(),
            endpoints: Vec::new(),
            cluster: ClusterAccess::default(),
            gateway_only: false,
            drill: false,
            new_shop: false,
            tls: None,
            public_url: None,
            time_zone: None,
            database_url: "sqlite://seatgrid-data/edge.db".into(),
            database: database::Database::default(),
            shop_name: "Seatgrid".into(),
            http: Http::default(),
            rate_limits: RateLimits::default(),
            auth: Auth::default(),
            oidc: None,
            checkout: Checkout::default(),
            payments: Payments::default(),
            stripe: None,
            external: None,
            saga: Saga::default(),
            email: None,
            sms: None,
            push: None,
            notifications: Notifications::default(),
            waiting_room: WaitingRoom::default(),
            fraud: fraud::Fraud::default(),
            reserve_queue: reserve_queue::ReserveQueue::default(),
            tickets: tickets::Tickets::default(),
            waitlist: waitlist::Waitlist::default(),
            orgs: orgs::Orgs::default(),
            retention: retention::Retention::default(),
            encryption: Encryption::default(),
            webhook_origins: Vec::new(),
            insecure_hosts: Vec::new(),
            sinks: BTreeMap::new(),
        }
    }
}

/// `[edge.cluster]`
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct ClusterAccess {
    /// The cluster's CA certificates.
    pub ca_file: Option<PathBuf>,
    /// The edge's client certificate.
    pub cert_file: Option<PathBuf>,
    /// The key of that certificate.
    pub key_file: Option<PathBuf>,
    /// A file with a bearer token, instead of a certificate.
    pub token_file: Option<PathBuf>,
    /// A token with the role `ops`, with which the edge makes each organisation a tenant.
    pub ops_token_file: Option<PathBuf>,
    /// A certificate for the same purpose. Its key has the extension `key`.
    pub ops_cert_file: Option<PathBuf>,
}

/// `[edge.tls]`
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Tls {
    /// The certificate chain, as PEM.
    pub cert_file: PathBuf,
    /// Its private key.
    pub key_file: PathBuf,
}

/// The parts of `cluster.toml` that the edge reads.
#[derive(Deserialize)]
struct File {
    #[serde(default)]
    edge: Config,
    cluster: Option<ClusterSection>,
}

#[derive(Deserialize)]
struct ClusterSection {
    nodes: Vec<NodeSection>,
}

#[derive(Deserialize)]
struct NodeSection {
    client: String,
}

impl Config {
    /// Reads the `[edge]` section of a TOML document and applies `SEATGRID_EDGE__*` variables.
    ///
    /// # Errors
    /// If a key is unknown or a value is invalid.
    pub fn parse(toml: &str, env: impl IntoIterator<Item = (String, String)>) -> Result<Self> {
        let sources = Sources::new(toml, env);
        let File { mut edge, cluster } = sources.read()?;
        if let Some(cluster) = cluster.filter(|_| edge.endpoints.is_empty()) {
            edge.endpoints
                .extend(cluster.nodes.iter().map(|node| format!("http://{}", node.client)));
        }
        edge.check().map_err(|error| sources.locate(error))?;
        if edge.drill {
            edge.disconnect_peers();
        }
        Ok(edge)
    }

    fn check(&self) -> Result<()> {
        self.time_zone()?;
        self.check_urls()?;
        self.database.check()?;
        self.orgs.check_plan("edge.orgs.default_plan", &self.orgs.default_plan)?;
        Ok(())
    }

    #[doc(hidden)]
    pub fn public_url(&self) -> String {
        match &self.public_url {
            Some(url) => url.trim_end_matches('/').to_owned(),
            None => self.listen_url(),
        }
    }

    #[doc(hidden)]
    pub fn listen_url(&self) -> String {
        format!("{}://{}", if self.tls.is_some() { "https" } else { "http" }, self.listen)
    }

    /// Whether the operator has chosen a time zone.
    #[doc(hidden)]
    pub fn has_time_zone(&self) -> bool {
        self.time_zone.is_some()
    }

    /// The shop's time zone, or UTC if it has none.
    #[doc(hidden)]
    pub fn time_zone(&self) -> Result<TimeZone> {
        time_zones::get(self.time_zone.as_deref().unwrap_or("UTC"))
            .map_err(|_| Error::invalid("edge.time_zone", "must be a name such as Europe/Berlin"))
    }
}
