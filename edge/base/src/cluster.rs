//! The SDK clients, each behind one circuit breaker per shard.

use std::collections::HashMap;
use std::sync::Arc;

use client_sdk::ids::{HoldId, TripId};
use client_sdk::{Client, TripView, pb};
use futures::{TryFutureExt as _, TryStreamExt as _};
use parking_lot::RwLock;

use crate::breaker::Breaker;
use crate::error::Result;
use crate::tenant;

#[derive(Clone)]
pub struct Cluster {
    /// Has the edge's own credential, which reaches all trips.
    pub client: Client,
    breakers: Arc<[Breaker]>,
    /// By organisation. Each has its own breakers, so that a revoked token affects no other.
    tenants: Arc<RwLock<HashMap<String, &'static Self>>>,
}

impl Cluster {
    pub fn new(client: Client) -> Self {
        let breakers = (0..client.shard_count()).map(|_| Breaker::new("the trip's shard"));
        Self { breakers: breakers.collect(), client, tenants: Arc::default() }
    }

    /// Sends the calls for an organisation's trips through `client` from now on.
    pub fn set_tenant(&self, org: &str, client: Client) {
        // Running calls borrow the client, so it is never freed. There is one per organisation,
        // and one more each time an operator revokes its token.
        self.tenants.write().insert(org.to_owned(), Box::leak(Box::new(Self::new(client))));
    }

    /// `None` unless the organisation's tenant is connected.
    pub fn tenant(&self, org: &str) -> Option<&Self> {
        self.tenants.read().get(org).copied()
    }

    /// The client of the organisation's tenant if it is connected, or else the edge's own.
    pub fn client_of(&self, org: &str) -> &Client {
        &self.tenant(org).unwrap_or(self).client
    }

    /// Runs `call` as the tenant of the trip's organisation, if it has one.
    pub async fn call<'a, T, F>(
        &'a self,
        trip: &TripId,
        call: impl FnOnce(&'a Client) -> F,
    ) -> Result<T>
    where
        F: Future<Output = Result<T, client_sdk::Error>>,
    {
        let Self { client, breakers, .. } = self.tenant(tenant::of_trip(trip)).unwrap_or(self);
        let breaker = &breakers[client.shard_of(trip).get() as usize];
        // SDK futures are large; boxing keeps them from being copied through every caller.
        breaker.call(Box::pin(call(client)).err_into()).await
    }

    /// A trip with its live holds and bookings, whose legs refer to the returned stops.
    pub async fn trip_with_holds(
        &self,
        id: &TripId,
    ) -> Result<(pb::GetTripResponse, Vec<pb::GetHoldResponse>)> {
        let read = || self.call(id, |client| client.trip(id, TripView::default()));
        let request =
            pb::ListHoldsRequest { trip_id: id.to_string(), page_size: 1000, ..Default::default() };
        loop {
            let trip = read().await?;
            let holds =
                self.call(id, |client| client.list_holds(request.clone()).try_collect()).await?;
            if read().await?.stops == trip.stops {
                return Ok((trip, holds));
            }
        }
    }

    /// The hold's present state, or `None` if the cluster does not know it.
    pub async fn find_hold(
        &self,
        trip: &TripId,
        hold: HoldId,
    ) -> Result<Option<pb::GetHoldResponse>> {
        match self.call(trip, |client| client.get_hold(trip, hold)).await {
            Err(error) if error.status() == 404 => Ok(None),
            found => found.map(Some),
        }
    }
}
