//! The shared SDK client, behind one circuit breaker per shard.

use std::sync::Arc;

use client_sdk::ids::{HoldId, TripId};
use client_sdk::{Client, pb};
use futures::TryFutureExt as _;

use crate::breaker::Breaker;
use crate::error::Result;

#[derive(Clone)]
pub(crate) struct Cluster {
    pub(crate) client: Client,
    breakers: Arc<[Breaker]>,
}

impl Cluster {
    pub(crate) fn new(client: Client) -> Self {
        let breakers = (0..client.shard_count()).map(|_| Breaker::new("the trip's shard"));
        Self { breakers: breakers.collect(), client }
    }

    pub(crate) async fn call<'a, T, F>(
        &'a self,
        trip: &TripId,
        call: impl FnOnce(&'a Client) -> F,
    ) -> Result<T>
    where
        F: Future<Output = Result<T, client_sdk::Error>>,
    {
        let breaker = &self.breakers[self.client.shard_of(trip).get() as usize];
        // SDK futures are large; boxing keeps them from being copied through every caller.
        breaker.call(Box::pin(call(&self.client)).err_into()).await
    }

    /// The hold's present state, or `None` if the cluster does not know it.
    pub(crate) async fn find_hold(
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
