//! Reads the cluster's history id.

use std::time::{Duration, Instant};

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
