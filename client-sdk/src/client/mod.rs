//! [`Client`] and its methods, grouped by subject.

pub(crate) mod backup;
mod bundles;
pub(crate) mod call;
mod closed;
pub(crate) mod cluster;
mod commands;
mod departures;
mod enquiries;
pub(crate) mod exchanges;
pub(crate) mod faults;
pub(crate) mod guard;
mod guarded;
mod history;
mod imports;
pub(crate) mod lane;
mod manage;
mod membership;
pub(crate) mod names;
mod open_guards;
mod open_trip;
pub(crate) mod operation;
mod operator_routes;
mod polling;
mod quorum;
pub(crate) mod reads;
mod seasons;
mod security;
mod settle;
mod trip_restore;
pub(crate) mod unary;
pub(crate) mod waitlist;

use std::sync::Arc;
use std::time::{Duration, Instant};

use proto::ids::{ShardId, TripId};
use tokio::sync::Semaphore;

use crate::client::call::Shared;
use crate::client::lane::Lane;
use crate::credentials::{Credentials, Dialer};
use crate::error::Error;
use crate::options::Options;
use crate::retry::refresh;

/// The default of [`Client::with_close_timeout`].
const CLOSE_TIMEOUT: Duration = Duration::from_secs(30);

/// A client for one cluster. Create it once and clone it: clones are cheap and share connections.
#[derive(Clone, Debug)]
pub struct Client {
    pub(crate) shared: Arc<Shared>,
    guarded: Arc<guarded::GuardedHolds>,
    /// Bounds the items of enquiries in flight.
    enquiry_room: Arc<Semaphore>,
    /// Whether its commands get an early second attempt.
    hedges: bool,
    /// See [`Client::with_final_refusal`].
    final_refusal: bool,
    /// See [`Client::with_close_timeout`].
    close_timeout: Duration,
    /// See [`Client::with_polling`].
    poll_for: Duration,
    routes: operator_routes::OperatorRoutes,
}

impl Client {
    /// Connects through any of `endpoints` and discovers the remaining nodes.
    ///
    /// # Errors
    /// Fails if an endpoint is invalid or no node responds within the deadline in `options`.
    pub async fn connect<E: AsRef<str>>(
        endpoints: impl IntoIterator<Item = E>,
        options: Options,
    ) -> Result<Self, Error> {
        Self::connect_with(endpoints, options, &Credentials::default()).await
    }

    /// Like [`Client::connect`], for a cluster with TLS.
    ///
    /// # Errors
    /// Also fails if a file is invalid or the cluster rejects the credentials.
    pub async fn connect_with<E: AsRef<str>>(
        endpoints: impl IntoIterator<Item = E>,
        options: Options,
        credentials: &Credentials,
    ) -> Result<Self, Error> {
        let options = options.bounded();
        let dialer = Dialer::new(options.clone(), credentials)?;
        let endpoints: Vec<String> =
            endpoints.into_iter().map(|endpoint| endpoint.as_ref().to_owned()).collect();
        Self::discover(Shared::new(&endpoints, dialer, options, rand::random)?).await
    }

    /// Connects another client to this client's cluster, with other credentials.
    #[doc(hidden)]
    pub async fn connect_as(&self, credentials: &Credentials) -> Result<Self, Error> {
        Self::discover(self.sibling(Dialer::new(self.options().clone(), credentials)?)?).await
    }

    /// The state of another client with the same endpoints, cluster and nodes.
    fn sibling(&self, dialer: Dialer) -> Result<Arc<Shared>, Error> {
        let topology = &self.shared.topology;
        let endpoints = Vec::from_iter(topology.seeds().iter().map(|it| it.endpoint.clone()));
        let shared = Shared::new(&endpoints, dialer, self.options().clone(), rand::random)?;
        shared.topology.inherit(topology)?;
        Ok(shared)
    }

    /// Waits for the first topology.
    async fn discover(shared: Arc<Shared>) -> Result<Self, Error> {
        let deadline = Instant::now() + shared.options.deadline;
        while let Err(error) = refresh::read(&shared).await {
            let pause = shared.options.backoff_cap;
            if matches!(error, Error::Invalid(_)) || Instant::now() + pause >= deadline {
                return Err(error);
            }
            tokio::time::sleep(pause).await;
        }
        // The advertised addresses are not checked yet: one may lead to a node that is too old.
        shared.topology.refresh.request();
        Ok(Self::start(shared))
    }

    fn start(shared: Arc<Shared>) -> Self {
        tokio::spawn(refresh::keep_fresh(Arc::downgrade(&shared)));
        tokio::spawn(refresh::learn_uid(Arc::downgrade(&shared)));
        Self {
            enquiry_room: Arc::new(enquiries::room(&shared.options)),
            shared,
            guarded: Arc::default(),
            hedges: true,
            final_refusal: false,
            close_timeout: CLOSE_TIMEOUT,
            poll_for: Duration::ZERO,
            routes: Default::default(),
        }
    }

    /// Sets how long [`Client::close`] waits for open guards, by default 30 s. Applies to this
    /// client and its later clones.
    #[must_use]
    pub fn with_close_timeout(self, close_timeout: Duration) -> Self {
        Self { close_timeout, ..self }
    }

    /// Waits for open guards, up to the [close timeout](Client::with_close_timeout), and then for
    /// their background work, for at most one deadline. Call it before the runtime shuts down.
    ///
    /// It does not wait for a guard that the calling task has used last. Other clones stay usable,
    /// and the connections close when the last one is dropped.
    pub async fn close(self) {
        let _ = tokio::time::timeout(self.close_timeout, self.guarded.open.others_ended()).await;
        // Holds that are still not released expire.
        let _ = tokio::time::timeout(self.options().deadline, self.guarded.idle()).await;
    }

    /// The shard that owns a trip.
    #[must_use]
    pub fn shard_of(&self, trip: &TripId) -> ShardId {
        self.shared.topology.shard_of(trip)
    }

    /// The number of shards in the cluster.
    #[must_use]
    pub fn shard_count(&self) -> u32 {
        self.shared.topology.shard_count()
    }

    /// The cluster's name.
    #[must_use]
    pub fn cluster_id(&self) -> String {
        self.shared.topology.cluster_id()
    }

    /// The addresses of all known nodes.
    #[must_use]
    pub fn endpoints(&self) -> Vec<String> {
        self.shared.topology.nodes().iter().map(|node| node.endpoint.clone()).collect()
    }

    /// The client's options.
    #[must_use]
    pub fn options(&self) -> &Options {
        &self.shared.options
    }

    /// Creates a [`Lane`], which keeps many commands in flight from one task.
    #[must_use]
    pub fn lane(&self) -> Lane {
        Lane::new(self.shared.clone())
    }
}
