//! Measures stalls and clock offsets, and logs when they begin and end. A node whose clock is wrong
//! checks credentials by the time of the majority.

use std::sync::Arc;
use std::time::Duration;

use actors::clock::Clock;
use raft::{QuorumTime, ShardLog as _};
use tracing::{info, warn};

use crate::clock::SystemClock;
use crate::metadata::Metadata;
use crate::shards::{LocalShard, ShardTable};

const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Smaller offsets are not logged.
const MAX_OFFSET_MS: u64 = 5_000;

/// How far this node's clock is ahead of a majority of the voters, in the worst group.
pub(super) fn clock_offset_ms(shards: &ShardTable, clock: &dyn Clock) -> i64 {
    let own_ms = clock.wall_ms();
    largest(shards.groups().iter().map(|it| offset_ms(it, own_ms, own_ms)))
}

/// How far a shard's log time is ahead of the clocks of its voters.
pub(super) fn log_time_offset_ms(shard: &LocalShard, clock: &dyn Clock) -> i64 {
    let Some(time_ms) = shard.handle.log_time().map(|it| it.as_unix_ms()) else { return 0 };
    offset_ms(shard, time_ms.saturating_sub(clock.advanced_ms()), clock.wall_ms())
}

/// How far `time_ms` is beyond what the clocks of the shard's voters allow.
fn offset_ms(shard: &LocalShard, time_ms: u64, own_ms: u64) -> i64 {
    let nearest_ms = match shard.replica.quorum_time(own_ms) {
        QuorumTime::Between(earliest_ms, latest_ms) => time_ms.min(latest_ms).max(earliest_ms),
        _ => own_ms,
    };
    time_ms.wrapping_sub(nearest_ms).cast_signed()
}

/// The offset that is furthest from zero.
pub(super) fn largest(offsets_ms: impl Iterator<Item = i64>) -> i64 {
    offsets_ms.max_by_key(|ms| ms.unsigned_abs()).unwrap_or(0)
}

/// Never returns.
pub(crate) async fn log_changes(shards: ShardTable, clock: Arc<dyn Clock>, metadata: Metadata) {
    let change =
        |state: &mut bool, now: bool| (std::mem::replace(state, now) != now).then_some(now);
    let mut is_stalled = false;
    let mut is_clock_wrong = false;
    let mut is_time_wrong = false;
    loop {
        metadata.set_log_time(shards.now(&*clock).as_unix_ms());
        tokio::time::sleep(POLL_INTERVAL).await;
        let stall = shards.stall();
        match change(&mut is_stalled, stall.is_some()).map(|_| stall) {
            Some(Some(stall)) => warn!(%stall, "this node is stalled; check its disk"),
            Some(None) => info!("this node is no longer stalled"),
            None => {}
        }
        let offset_ms = clock_offset_ms(&shards, &*clock);
        let is_contradicted = offset_ms.unsigned_abs() > MAX_OFFSET_MS;
        // A clock that a test supplies is not the system's.
        let is_system_clock = clock.wall_ms().abs_diff(SystemClock::start().wall_ms()) < 1_000;
        tls::clock::correct_by(if is_contradicted && is_system_clock { -offset_ms } else { 0 });
        match change(&mut is_clock_wrong, is_contradicted) {
            Some(true) => warn!(offset_ms, "this node's clock differs from the majority; run NTP"),
            Some(false) => info!("no majority contradicts this node's clock any more"),
            None => {}
        }
        let offset_ms = largest(shards.groups().iter().map(|it| log_time_offset_ms(it, &*clock)));
        match change(&mut is_time_wrong, offset_ms.unsigned_abs() > MAX_OFFSET_MS) {
            Some(true) => {
                warn!(offset_ms, "log time differs from the clocks; see `seatgrid cluster health`")
            }
            Some(false) => info!("log time matches the clocks again"),
            None => {}
        }
    }
}
