//! An outage with live holds on every shard, for the `true_time` and `hold_life` invariants.

use std::time::Duration;

use actors::seat_map::{BeginPayment, CommandBody, LatePolicy};
use tokio::time::Instant;

use super::script::{Script, confirm, hold};
use super::{restart, restart_all, wait_for_stable_leaders};
use crate::sim::nemesis::Nemesis;
use crate::sim::node::End;
use crate::world::timing::Timing;

const TTL_MS: u64 = 5_000;

/// Outlasts the holds.
const OUTAGE: Duration = Duration::from_secs(8);

/// Kills `count` nodes and restarts them later. Then kills each leader, because its successor may
/// have a different log time.
pub(super) async fn run(
    nemesis: &mut Nemesis,
    mut script: Script,
    count: u64,
) -> Result<(), String> {
    restart_all(nemesis, Timing::production()).await?;
    let mut payments = Vec::new();
    for shard in 0..nemesis.cluster.world.shards {
        let trip = script.open(shard).await?;
        // This hold is left to expire, which measures its whole life.
        script.execute(&trip, hold(1, TTL_MS)).await?;
        let hold = script.execute(&trip, hold(1, TTL_MS / 2)).await?.id.into();
        let payment = BeginPayment { hold, window_ms: TTL_MS };
        script.execute(&trip, CommandBody::BeginPayment(payment)).await?;
        payments.push((trip, script.command(confirm(hold, LatePolicy::Refuse))));
    }

    let nodes = nemesis.cluster.world.nodes;
    let first = script.client.rng().below(nodes);
    let down: Vec<u64> = (first..first + count).map(|n| n % nodes + 1).collect();
    for &node in &down {
        nemesis.cluster.end(node, End::Kill);
    }
    nemesis.work_until(Instant::now() + OUTAGE).await;
    restart(nemesis, &down, Timing::production()).await?;
    for (trip, confirm) in &payments {
        script.resend(trip, confirm).await?;
    }

    for (shard, (trip, _)) in payments.iter().enumerate() {
        wait_for_stable_leaders(nemesis, None).await?;
        script.execute(trip, hold(1, TTL_MS)).await?;
        let leader = nemesis.cluster.leader(shard).ok_or("a stable leader lost its lease")?;
        nemesis.cluster.end(leader, End::Kill);
        script.execute(trip, hold(1, TTL_MS)).await?;
        restart(nemesis, &[leader], Timing::production()).await?;
    }
    Ok(())
}
