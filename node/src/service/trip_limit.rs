//! A tenant's limit on trips.
//!
//! Its trips are spread over all shards, so the leader that opens one asks the other leaders for
//! their counts. Far from the limit it reuses a recent count. Leaders do not coordinate, so opens
//! that race on different nodes can exceed the limit.

use std::time::Duration;

use actors::limits::OVERLOAD_RETRY_MS;
use actors::shard::ReadFailure;
use futures::future::try_join_all;
use proto::ids::TripId;
use proto::pb::{self, Code, Problem};
use tokio::time::{Instant, timeout};
use tonic::Request;

use super::forward::{Call, CallKind, Forwarder};
use crate::peers::Client;
use crate::security::{Tenant, TripCount};

/// How long a count is reused.
const COUNT_LIFETIME: Duration = Duration::from_secs(1);

/// After this time, an admitted trip either exists or has failed to open.
const OPENING_TIME: Duration = Duration::from_secs(2);

/// Time limit of the check, including the wait for other checks of the tenant.
const CHECK_TIMEOUT: Duration = Duration::from_secs(3);

impl Forwarder {
    /// What a prefix uses on the shard of `call`, according to its leader if it has one.
    pub(super) async fn usage(
        &self,
        call: Call,
        request: pb::GetUsageRequest,
    ) -> Result<pb::GetUsageResponse, Problem> {
        let table = &self.node.shards;
        let local = |body: pb::GetUsageRequest| async move {
            let usage = table.readable(call.shard)?.handle.usage(body.prefix).await;
            let (trips, idempotency_records) =
                usage.map_err(|failure| table.read_problem(call.shard, failure))?;
            Ok(pb::GetUsageResponse { trips, idempotency_records })
        };
        let remote = |to: Client, request| async move { to.security().get_usage(request).await };
        self.run(call, request, local, remote).await
    }

    /// Checks that `tenant` may open `trip`, whose shard this node leads.
    pub(super) async fn check_trip_limit(
        &self,
        tenant: &Tenant,
        trip: &TripId,
        resent: bool,
    ) -> Result<(), Problem> {
        let check = async {
            let mut known = tenant.trips.lock().await;
            // Opening an existing trip adds none, and a retry must get its first answer.
            if !known.opening.contains_key(trip) && !self.exists(trip).await? {
                self.reserve_trip(&tenant.settings, &mut known, resent).await?;
                known.opening.insert(trip.clone(), Instant::now());
            }
            Ok(())
        };
        let late = |_| Err(retry_later("cannot count the tenant's trips in time".into()));
        timeout(CHECK_TIMEOUT, check).await.unwrap_or_else(late)
    }

    async fn reserve_trip(
        &self,
        tenant: &pb::Tenant,
        known: &mut TripCount,
        resent: bool,
    ) -> Result<(), Problem> {
        let name = &tenant.name;
        let limit = tenant.max_trips;
        // Every shard's leader may be doing the same, and half of the room stays in reserve.
        let share =
            |count: u64| limit.saturating_sub(count) / u64::from(2 * self.node.shards.count());
        let recent = known.counted.filter(|(_, at)| at.elapsed() < COUNT_LIFETIME);
        if recent.is_some_and(|(count, _)| (known.opening.len() as u64) < share(count)) {
            return Ok(());
        }
        known.counted = None;
        for (trip, since) in known.opening.clone() {
            if since.elapsed() > OPENING_TIME || matches!(self.exists(&trip).await, Ok(true)) {
                known.opening.remove(&trip);
            }
        }
        let count = self.count_trips(&tenant.prefix).await?;
        known.counted = Some((count, Instant::now()));
        if count + (known.opening.len() as u64) < limit {
            return Ok(());
        }
        let message = format!("tenant {name} has reached its limit of {limit} trips");
        // An earlier copy of a resent command may still be on its way, and succeed.
        if count < limit || resent {
            return Err(retry_later(message));
        }
        Err(Problem { requested: 1, ..Problem::new(Code::QuotaExceeded, message) })
    }

    async fn exists(&self, trip: &TripId) -> Result<bool, Problem> {
        let table = &self.node.shards;
        let shard = self.node.shards.shard_of(trip);
        match table.readable(shard)?.handle.read_for_sale(trip.clone(), false, |_| ()).await {
            Ok(()) => Ok(true),
            Err(ReadFailure::NotFound) => Ok(false),
            Err(failure) => Err(table.read_problem(shard, failure)),
        }
    }

    async fn count_trips(&self, prefix: &str) -> Result<u64, Problem> {
        let counts = self.node.shards.ids().map(|shard| {
            let request = pb::GetUsageRequest { shard: shard.get(), prefix: prefix.to_owned() };
            self.usage(Call::new(CallKind::Read, shard, &Request::new(())), request)
        });
        // Another shard's `NOT_LEADER` would send the client to the wrong node.
        let counts = try_join_all(counts).await.map_err(|problem| {
            let message = format!("cannot count the tenant's trips: {}", problem.sentence());
            Problem::new(Code::Unavailable, message)
        })?;
        Ok(counts.iter().map(|usage| usage.trips).sum())
    }
}

fn retry_later(message: String) -> Problem {
    Problem { retry_after_ms: OVERLOAD_RETRY_MS, ..Problem::new(Code::Overloaded, message) }
}
