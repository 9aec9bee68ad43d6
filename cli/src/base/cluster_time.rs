//! The present time, as the cluster sees it.

use std::time::Duration;

use client_sdk::Client;
use tokio::time::timeout;

use super::value;

/// The cluster id of `seatgrid dev`, whose clock can be advanced.
pub(crate) const DEV_CLUSTER_ID: &str = "dev";

/// An advance waits for the leaders of all shards, which must not hold up a stale read.
const READ_TIMEOUT: Duration = Duration::from_secs(5);

/// This machine's time, or that of a test cluster, which may have been advanced.
pub(crate) async fn now_ms(client: &Client) -> u64 {
    if client.cluster_id() == DEV_CLUSTER_ID
        && let Ok(Ok(clock)) = timeout(READ_TIMEOUT, client.advance_clock(Duration::ZERO)).await
    {
        return clock.now_ms;
    }
    value::unix_ms(jiff::Timestamp::now())
}
