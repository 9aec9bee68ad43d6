//! Reads the cluster's history id.

use std::time::{Duration, Instant};

use client_sdk::ids::ShardId;
use client_sdk::{Client, Error};

const RETRY_DELAY: Duration = Duration::from_millis(100);

/// Retries until `--timeout`, because [`Client::history`] asks each node only once.
pub(crate) async fn read(client: &Client) -> Result<u64, Error> {
    let started = Instant::now();
    loop {
        match client.history().await {
            Err(error) if error.is_retryable() && started.elapsed() < client.options().deadline => {
                tokio::time::sleep(RETRY_DELAY).await;
            }
            result => return result,
        }
    }
}

/// The id of the history that serves, and a client whose calls fail in any later one.
pub(crate) async fn pin(client: &Client) -> Result<(Client, u64), Error> {
    let started = Instant::now();
    loop {
        let history = read(client).await?;
        let pinned = client.in_history(history);
        // A restored node reports an earlier id until it serves, so an empty read confirms it.
        match pinned.read_log(ShardId::new(0), u64::MAX).await {
            Err(error)
                if error.is_history_changed() && started.elapsed() < client.options().deadline =>
            {
                tokio::time::sleep(RETRY_DELAY).await;
            }
            read => return read.map(|_| (pinned, history)),
        }
    }
}
