//! What a run reads from trips, and how it ends the exchanges that were interrupted.

use actors::ids::{HoldId, TripId};
use actors::request::Failure;
use actors::seat_map::gate;
use actors::seat_map::rebook::{Parties, Target};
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
        try_join_all(self.request.targets.iter().map(|trip| self.target(trip.as_str()))).await
    }

    async fn target(&self, trip: &str) -> Result<Target, Problem> {
        let request = pb::GetOccupancyRequest { trip_id: trip.to_owned() };
        let found = self.leaders.occupancy(request).await.map_err(|why| of_trip(trip, why))?;
        let source = self.request.source.clone();
        let decoded = compute(move || Target::decode(&found.state, source.as_str())).await?;
        decoded.map_err(|error| unreadable(trip, &error))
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
