//! Measures how close the tenants are to their limits. Counting their trips asks every shard, so it
//! runs in the background, and on one node only.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use proto::ids::ShardId;
use proto::pb::{self, Resource, ResourceUse};
use tokio::time::{Instant, sleep, timeout};

use super::Monitor;
use super::resources::Resources;
use crate::peers::Peers;
use crate::security::Tenant;
use crate::shards::ShardTable;

const INTERVAL: Duration = Duration::from_secs(2);

/// The pause after a count is also this many times as long as the count, within [`MAX_INTERVAL`].
const PAUSE_FACTOR: u32 = 10;
const MAX_INTERVAL: Duration = Duration::from_mins(1);

const COUNT_TIMEOUT: Duration = Duration::from_secs(2);

/// Never returns.
pub(crate) async fn measure(monitor: Arc<Monitor>, peers: Arc<Peers>) {
    let shards = &monitor.shards;
    let access = &monitor.readiness.access;
    let mut earlier_calls = BTreeMap::new();
    let mut earlier_at = Instant::now();
    loop {
        let tenants = access.enforced_tenants();
        let started = Instant::now();
        let mut resources = Resources::default();
        let calls =
            BTreeMap::from_iter(tenants.iter().map(|it| (it.settings.name.clone(), it.calls())));
        for tenant in tenants.iter().filter(|it| it.settings.rate > 0) {
            let name = &tenant.settings.name;
            let new =
                earlier_calls.get(name).map_or(0, |&before| calls[name].saturating_sub(before));
            resources.add(ResourceUse {
                used: (new as f64 / (started - earlier_at).as_secs_f64()) as u64,
                limit: access.local_rate(tenant.settings.rate),
                ..of_tenant(tenant, Resource::TenantRate)
            });
        }
        earlier_calls = calls;
        earlier_at = started;
        if shards.live_leader(ShardId::new(0)) == Some(shards.node()) {
            for tenant in &tenants {
                count(shards, &peers, tenant, &mut resources).await;
            }
        }
        *monitor.tenants.lock() = resources.into_vec();
        sleep((started.elapsed() * PAUSE_FACTOR).clamp(INTERVAL, MAX_INTERVAL)).await;
    }
}

fn of_tenant(tenant: &Tenant, resource: Resource) -> ResourceUse {
    let name = tenant.settings.name.clone();
    ResourceUse { resource: resource.into(), name, ..Default::default() }
}

/// A shard that does not answer counts as empty. It has a finding of its own.
async fn count(shards: &ShardTable, peers: &Peers, tenant: &Tenant, resources: &mut Resources) {
    let pb::Tenant { prefix, max_trips, max_idempotency_records, .. } = &tenant.settings;
    if *max_trips == 0 && *max_idempotency_records == 0 {
        return;
    }
    let ask = |shard| timeout(COUNT_TIMEOUT, usage(shards, peers, shard, prefix.clone()));
    let mut trips = 0;
    for (shard, answer) in (0..).zip(join_all(shards.ids().map(ask)).await) {
        let found = answer.ok().flatten().unwrap_or_default();
        trips += found.trips;
        resources.add(ResourceUse {
            shard: Some(shard),
            used: found.idempotency_records,
            limit: tenant.max_records_per_shard(shards.count()),
            ..of_tenant(tenant, Resource::TenantRecords)
        });
    }
    let of_trips = of_tenant(tenant, Resource::TenantTrips);
    resources.add(ResourceUse { used: trips, limit: *max_trips, ..of_trips });
}

/// Asks the leader, because only it counts idempotency records.
async fn usage(
    shards: &ShardTable,
    peers: &Peers,
    shard: ShardId,
    prefix: String,
) -> Option<pb::GetUsageResponse> {
    let leader = shards.live_leader(shard)?;
    if leader == shards.node() {
        let (trips, idempotency_records) =
            shards.get(shard.get())?.handle.usage(prefix).await.ok()?;
        return Some(pb::GetUsageResponse { trips, idempotency_records, reserved_trips: 0 });
    }
    let request = pb::GetUsageRequest { shard: shard.get(), prefix };
    Some(peers.client(leader)?.security().get_usage(request).await.ok()?.into_inner())
}
