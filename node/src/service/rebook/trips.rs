//! What a run reads from trips, and how it ends the exchanges that were interrupted.

use std::sync::Arc;

use actors::ids::{HoldId, TripId};
use actors::request::Failure;
use actors::seat_map::rebook::{Parties, Target};
use actors::seat_map::{Layout, gate};
use futures::future::try_join_all;
use prost::Message as _;
use proto::pb::{self, Code, Problem};

use super::Run;
use crate::bundle::coordinator;
use crate::wire::{at_trip, failure_problem};

impl Run {
    /// The selected bookings of the source.
    pub(super) async fn parties(&self) -> Result<Parties, Problem> {
        let parties = self.list_parties(self.request.parties.clone()).await?;
        let required = gate::EXCHANGES;
        if parties.cluster_version < required.get() {
            return Err(failure_problem(Failure::VersionInactive { required }, |_| None));
        }
        Ok(parties)
    }

    pub(super) async fn list_parties(
        &self,
        request: pb::ListPartiesRequest,
    ) -> Result<Parties, Problem> {
        let trip = request.trip_id.clone();
        let found = self.leaders.parties(request).await.map_err(|why| of_trip(&trip, why))?;
        Parties::decode(found.parties).map_err(|error| unreadable(&trip, &error))
    }

    /// In the order of the request.
    pub(super) async fn targets(&self) -> Result<Vec<Target>, Problem> {
        try_join_all(self.request.targets.iter().map(|trip| self.target(trip))).await
    }

    async fn target(&self, id: &TripId) -> Result<Target, Problem> {
        let trip = id.as_str();
        let layout = self.local_layout(id).await;
        let known_layout = layout.iter().flat_map(|layout| layout.digest().0).collect();
        let request = pb::GetOccupancyRequest { trip_id: trip.to_owned(), known_layout };
        let found = self.leaders.occupancy(request).await.map_err(|why| of_trip(trip, why))?;
        let source = self.request.source.clone();
        let decode = move || Target::decode(&found.state, source.as_str(), layout.as_ref());
        compute(decode).await?.map_err(|error| unreadable(trip, &error))
    }

    /// The layout of a trip on this node's replica. If it is outdated, the leader sends its own.
    async fn local_layout(&self, trip: &TripId) -> Option<Arc<Layout>> {
        let shards = &self.leaders.node().shards;
        let local = shards.serving(shards.shard_of(trip))?;
        let is_stale = true;
        local.handle.read(trip.clone(), is_stale, |map| Arc::clone(&map.trip().layout)).await.ok()
    }

    /// Completes an exchange that was decided, and releases any other. Returns whether its new side
    /// is booked.
    pub(super) async fn settle(&self, target: &TripId, id: HoldId) -> Result<bool, Problem> {
        let _running = self.leaders.node().bundle_pause.coordinators.read().await;
        let Err(why) = coordinator::release(&*self.leaders, target, id).await else {
            return Ok(false);
        };
        match why.code() {
            Code::UnknownHold | Code::TripNotFound => Ok(false),
            Code::HoldConfirmed => {
                coordinator::confirm(&*self.leaders, target, id, None).await.map(|_| true)
            }
            _ => Err(why),
        }
    }
}

/// Runs work that grows with the size of a hall on a thread of its own.
pub(super) async fn compute<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Problem> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|error| Problem::new(Code::Internal, format!("planning has failed: {error}")))
}

/// A call has several trips, so an error must say which one it is about.
pub(super) fn of_trip(trip: &str, why: Problem) -> Problem {
    let message = format!("trip {trip}: {}", why.sentence());
    at_trip(trip, Problem { message, ..why })
}

fn unreadable(trip: &str, error: &dyn std::error::Error) -> Problem {
    of_trip(trip, Problem::new(Code::Internal, format!("its leader's reply is malformed: {error}")))
}
