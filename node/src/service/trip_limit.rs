//! A tenant's limit on trips.
//!
//! Its trips are spread over all shards. The leader that opens one first claims it, and then asks
//! every leader for its trips and reservations. Of two leaders that race, at least one therefore
//! sees the other's claim. Far from the limit, a leader also claims spare trips, which it admits
//! without asking again.
//!
//! Example: the limit is 10, and 9 trips exist. Two leaders claim one each, and both count 11. Both
//! withdraw and answer `OVERLOADED`. The first retry counts 10, and opens the last trip.

use std::sync::Arc;
use std::time::Duration;

use actors::limits::OVERLOAD_RETRY_MS;
use actors::shard::ReadFailure;
use futures::future::try_join_all;
use proto::ids::TripId;
use proto::pb::{self, Code, Problem};
use tokio::time::{sleep, timeout};
use tonic::Request;

use super::forward::{Call, CallKind, Forwarder};
use super::trip_reservations::{Opening, Reservations};
use crate::peers::Client;
use crate::security::Tenant;

/// Time limit of the check, including the wait for other checks of the tenant.
const CHECK_TIMEOUT: Duration = Duration::from_secs(3);

/// Longest pause after a lost race, in which another leader can count without this one's claim.
const MAX_BACKOFF_MS: u64 = 20;

impl Forwarder {
    /// What a prefix uses on the shard of `call`, according to its leader if it has one.
    pub(super) async fn usage(
        &self,
        call: Call,
        request: pb::GetUsageRequest,
    ) -> Result<pb::GetUsageResponse, Problem> {
        let table = &self.node.shards;
        let local = |body: pb::GetUsageRequest| async move {
            let local = table.readable(call.shard)?;
            // In this order, a trip that opens meanwhile is counted twice instead of not at all.
            let reservations = self.node.trip_reservations.get(&body.prefix);
            let reserved_trips = reservations.map_or(0, |it| it.count(call.shard));
            let usage = local.handle.usage(body.prefix).await;
            let (trips, idempotency_records) =
                usage.map_err(|failure| table.read_problem(call.shard, failure))?;
            Ok(pb::GetUsageResponse { trips, idempotency_records, reserved_trips })
        };
        let remote = |to: Client, request| async move { to.security().get_usage(request).await };
        self.run(call, request, local, remote).await
    }

    /// Checks that `tenant` may open `trip`, whose shard this node leads. Reserves a new trip.
    pub(super) async fn check_trip_limit(
        &self,
        tenant: &Tenant,
        trip: &TripId,
        resent: bool,
    ) -> Result<Option<Opening>, Problem> {
        let tenant = &tenant.settings;
        let reservations = self.node.trip_reservations.of(&tenant.prefix);
        let check = async {
            let mut room = reservations.room.lock().await;
            let shard = self.node.shards.shard_of(trip);
            // Before the lookup, which could miss a trip whose reservation ends meanwhile.
            if let Some(opening) = reservations.join(shard, trip) {
                return Ok(Some(opening));
            }
            // Opening an existing trip adds none, and a retry must get its first answer.
            if self.exists(trip).await? {
                return Ok(None);
            }
            if let Some(opening) = reservations.take_spare(shard, trip, tenant.max_trips) {
                return Ok(Some(opening));
            }
            self.reserve_trip(tenant, trip, &reservations, &mut room, resent).await.map(Some)
        };
        let late = |_| Err(retry_later("cannot count the tenant's trips in time".into()));
        timeout(CHECK_TIMEOUT, check).await.unwrap_or_else(late)
    }

    async fn reserve_trip(
        &self,
        tenant: &pb::Tenant,
        trip: &TripId,
        reservations: &Arc<Reservations>,
        room: &mut u64,
        resent: bool,
    ) -> Result<Opening, Problem> {
        let name = &tenant.name;
        let limit = tenant.max_trips;
        // Every shard's leader may be doing the same, and half of the room stays unclaimed.
        let spare = *room / u64::from(2 * self.node.shards.count());
        let claim = reservations.claim(self.node.shards.shard_of(trip), 1 + spare);
        let usage = self.count_trips(&tenant.prefix).await?;
        let with_spare = usage.trips + usage.reserved_trips;
        let without_spare = with_spare.saturating_sub(spare);
        *room = limit.saturating_sub(without_spare);
        // The count lacks the claim if this node has just lost the shard.
        if usage.trips < limit && without_spare <= limit {
            return Ok(claim.grant(trip, if with_spare <= limit { spare } else { 0 }, limit));
        }
        drop(claim);
        let message = format!("tenant {name} has reached its limit of {limit} trips");
        // The other reservations may end without a trip.
        if usage.trips < limit {
            let backoff_ms = rand::random_range(0..=MAX_BACKOFF_MS);
            sleep(Duration::from_millis(backoff_ms)).await;
            return Err(retry_later(message));
        }
        // An earlier copy of a resent command may still be on its way, and succeed.
        if resent {
            return Err(retry_later(message));
        }
        Err(Problem { requested: 1, ..Problem::new(Code::QuotaExceeded, message) })
    }

    async fn exists(&self, trip: &TripId) -> Result<bool, Problem> {
        let table = &self.node.shards;
        let shard = self.node.shards.shard_of(trip);
        match table.readable(shard)?.handle.read(trip.clone(), false, |_| ()).await {
            Ok(()) => Ok(true),
            Err(ReadFailure::NotFound) => Ok(false),
            Err(failure) => Err(table.read_problem(shard, failure)),
        }
    }

    /// The trips and reservations on all shards.
    async fn count_trips(&self, prefix: &str) -> Result<pb::GetUsageResponse, Problem> {
        let counts = self.node.shards.ids().map(|shard| {
            let request = pb::GetUsageRequest { shard: shard.get(), prefix: prefix.to_owned() };
            self.usage(Call::new(CallKind::Read, shard, &Request::new(())), request)
        });
        // Another shard's `NOT_LEADER` would send the client to the wrong node.
        let counts = try_join_all(counts).await.map_err(|problem| {
            let message = format!("cannot count the tenant's trips: {}", problem.sentence());
            Problem::new(Code::Unavailable, message)
        })?;
        Ok(pb::GetUsageResponse {
            trips: counts.iter().map(|usage| usage.trips).sum(),
            reserved_trips: counts.iter().map(|usage| usage.reserved_trips).sum(),
            ..Default::default()
        })
    }
}

fn retry_later(message: String) -> Problem {
    Problem { retry_after_ms: OVERLOAD_RETRY_MS, ..Problem::new(Code::Overloaded, message) }
}
