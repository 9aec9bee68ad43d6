//! Completes the commands of bundles whose coordinator has stopped, as a real node does.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::join_all;

use crate::workload::inventory::Coordinator;
use crate::workload::{Client, start_service};
use crate::world::World;

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Recovers the stalled parts of the shards that a process leads, until the process ends.
pub(super) async fn keep_recovering(world: World, node: u64, process: u64) {
    let mut rng = world.variant.rng(process, "recovery");
    let service = start_service(&world, rng.fork("service"));
    let mut client = Client::new(service, world.clone(), rng, 0);
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let Some((_, endpoint)) = world.network.at(node) else { continue };
        let parts = endpoint.shards.iter().flat_map(|shard| shard.take_stalled_parts());
        let mut recoveries = Vec::new();
        for (trip, bundle) in BTreeSet::from_iter(parts) {
            recoveries.push(Coordinator::new(&mut client).recover(trip, bundle));
        }
        join_all(recoveries).await;
    }
}
