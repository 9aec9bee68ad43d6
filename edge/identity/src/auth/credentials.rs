//! An in-memory copy of keys, revocations and suspensions, so that checking a request needs no SQL.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use base::error::Result;
use base::store::{Store, sql};
use base::tenant;
use base::time::Time;
use client_sdk::ids::TripId;
use parking_lot::RwLock;
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::api_keys::{self, ApiKey};
use super::signing::{self, SigningKey};

/// Limits the database load that unknown keys can cause.
const MIN_RELOAD_INTERVAL: Duration = Duration::from_millis(50);

pub struct Snapshot {
    /// Newest first.
    pub(super) signing_keys: Vec<Arc<SigningKey>>,
    /// By the hash of the secret.
    pub(super) api_keys: HashMap<String, Arc<ApiKey>>,
    /// Revoked sessions that still have an unexpired access token.
    pub(super) revoked: HashSet<String>,
    /// The reason, by organisation.
    suspensions: HashMap<String, String>,
    /// The organisation of each suspended trip whose id does not name it.
    suspended_trips: HashMap<String, String>,
}

pub struct Credentials {
    store: Store,
    current: RwLock<Arc<Snapshot>>,
    /// When the last reload started, and its result.
    last_reload: Mutex<(Instant, Result<()>)>,
}

impl Credentials {
    pub(super) async fn load(store: &Store) -> Result<Self> {
        Ok(Self {
            store: store.clone(),
            last_reload: Mutex::new((Instant::now(), Ok(()))),
            current: RwLock::new(read(store).await?),
        })
    }

    pub(super) fn current(&self) -> Arc<Snapshot> {
        self.current.read().clone()
    }

    /// Fails if the organisation is suspended.
    pub fn ensure_active(&self, org: &str) -> Result<()> {
        tenant::ensure_active(self.current.read().suspensions.get(org).map(String::as_str))
    }

    /// Fails if the trip's organisation is suspended.
    pub fn ensure_trip_active(&self, trip: &TripId) -> Result<()> {
        let owner = self.current.read().suspended_trips.get(trip.as_str()).cloned();
        self.ensure_active(owner.as_deref().unwrap_or_else(|| tenant::of_trip(trip)))
    }

    /// Looks a key up, reloading on a miss because another process may have just created it.
    pub(super) async fn find<T>(
        &self,
        lookup: impl Fn(&Snapshot) -> Option<T>,
    ) -> Result<Option<T>> {
        match lookup(&self.current()) {
            None => Ok(lookup(&*Box::pin(self.reload()).await?)),
            found => Ok(found),
        }
    }

    /// Returns a snapshot read after this call began. Concurrent callers share one read.
    #[base::boxed]
    pub async fn reload(&self) -> Result<Arc<Snapshot>> {
        let called = Instant::now();
        let mut last = self.last_reload.lock().await;
        if last.0 <= called {
            tokio::time::sleep_until(last.0 + MIN_RELOAD_INTERVAL).await;
            let started = Instant::now();
            *last = (started, read(&self.store).await.map(|fresh| *self.current.write() = fresh));
        }
        last.1.clone().map(|()| self.current())
    }
}

async fn read(store: &Store) -> Result<Arc<Snapshot>> {
    let select = "SELECT id FROM sessions WHERE revoked_at IS NOT NULL AND access_expires_at > $1";
    let revoked: Vec<(String,)> = sql!(select, Time::now()).all(&store.reader).await?;
    let api_keys = api_keys::list(store).await?;
    let select = "SELECT id, suspension_reason FROM organisations WHERE suspended_at IS NOT NULL";
    let suspensions: Vec<(String, String)> = sql!(select).all(&store.reader).await?;
    let select = "SELECT trip_id, tenant_id FROM shows
        WHERE tenant_id IN (SELECT id FROM organisations WHERE suspended_at IS NOT NULL)
            AND trip_state IN ('open', 'unpriced') AND listed_until > $1
            AND trip_id NOT LIKE 'org.%'";
    let trips: Vec<(String, String)> = sql!(select, Time::now()).all(&store.reader).await?;
    Ok(Arc::new(Snapshot {
        suspensions: suspensions.into_iter().collect(),
        suspended_trips: trips.into_iter().collect(),
        signing_keys: signing::load(store).await?,
        api_keys: api_keys.into_iter().map(|key| (key.hash.clone(), Arc::new(key))).collect(),
        revoked: revoked.into_iter().map(|(id,)| id).collect(),
    }))
}
