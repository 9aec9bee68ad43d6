//! The state shared by handlers and background workers.

use std::sync::{Arc, OnceLock};

use client_sdk::Client;
use tokio_util::sync::CancellationToken;

use crate::auth::Authenticator;
use crate::catalog::cache::ShowCache;
use crate::checkout::queue::ReserveQueue;
use crate::checkout::writer::BookingWriter;
use crate::cluster::Cluster;
use crate::config::Config;
use crate::error::Result;
use crate::fraud::Fraud;
use crate::inventory::cache::TripCache;
use crate::inventory::watch::Watches;
use crate::notifications::Notifier;
use crate::orgs::tenants::Tenants;
use crate::payments::Provider;
use crate::pricing::Pricing;
use crate::search::Search;
use crate::sinks::Sink;
use crate::store::Store;
use crate::tickets::Tickets;

pub(crate) type App = Arc<Services>;

pub(crate) struct Services {
    pub(crate) config: Config,
    pub(crate) store: Store,
    pub(crate) cluster: Cluster,
    pub(crate) tenants: Option<Tenants>,
    pub(crate) trips: TripCache,
    pub(crate) watches: Watches,
    pub(crate) shows: ShowCache,
    pub(crate) search: Search,
    pub(crate) auth: Authenticator,
    pub(crate) booking_writer: BookingWriter,
    pub(crate) reserve_queue: ReserveQueue,
    pub(crate) pricing: Pricing,
    pub(crate) fraud: Fraud,
    pub(crate) provider: Option<Provider>,
    pub(crate) notifier: Notifier,
    pub(crate) tickets: Tickets,
    pub(crate) sinks: Vec<Arc<Sink>>,
    /// The listener's certificate, if it uses TLS. Only a server sets it.
    pub(crate) certificate: OnceLock<Arc<tls::CertStore>>,
    /// Ends change streams and job workers.
    pub(crate) shutdown: CancellationToken,
}

impl Services {
    pub(crate) async fn new(config: Config, client: Client) -> Result<App> {
        let store = Store::open(&config).await?;
        let cluster = Cluster::new(client.clone());
        Ok(Arc::new(Self {
            tenants: Tenants::new(&config)?,
            trips: TripCache::new(cluster.clone()),
            watches: Watches::new(client),
            shows: ShowCache::new(store.clone()),
            search: Search::new(),
            auth: Authenticator::new(&config, &store).await?,
            booking_writer: BookingWriter::spawn(store.clone()),
            reserve_queue: ReserveQueue::spawn(&config, store.clone()),
            pricing: Pricing::new(&store),
            fraud: Fraud::new(&config, &store)?,
            provider: Provider::new(&config, &store)?,
            notifier: Notifier::new(&config)?,
            tickets: Tickets::new(&config, &store).await?,
            sinks: Sink::all(&config, &store)?,
            certificate: OnceLock::new(),
            shutdown: CancellationToken::new(),
            config,
            store,
            cluster,
        }))
    }
}
