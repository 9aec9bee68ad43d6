//! Finds out whether a restore has lost changes that a consumer has delivered.
//!
//! A restore also takes the group's offset back. A consumer that claims the shard again would then
//! continue without an error, although its application has processed changes that no longer exist.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use proto::ids::ShardId;
use tokio::sync::watch;
use tokio::time::sleep;

use super::{FeedBatch, FeedStart};
use crate::client::Client;
use crate::error::Error;

/// The offset after the last delivered change of each shard, also of those no longer leased.
#[derive(Debug)]
pub(super) struct Delivered {
    client: Client,
    offsets: BTreeMap<ShardId, u64>,
    /// The offsets whose check is due or has failed.
    unchecked: BTreeMap<ShardId, u64>,
    /// Changes after each claim, and with the cluster's history.
    requests: watch::Receiver<()>,
}

impl Delivered {
    pub(super) fn new(client: Client, requests: watch::Receiver<()>) -> Self {
        Self { client, offsets: BTreeMap::new(), unchecked: BTreeMap::new(), requests }
    }

    pub(super) fn record(&mut self, batch: &FeedBatch) {
        if let Some(last) = batch.changes.last() {
            self.offsets.insert(batch.shard, last.offset + 1);
        }
    }

    /// Call it once the application has been told that the shard's cursor has expired.
    pub(super) fn forget(&mut self, shard: ShardId) {
        self.offsets.remove(&shard);
        self.unchecked.remove(&shard);
    }

    /// Whether the shard may deliver. An unavailable shard does not hold up the others.
    pub(super) fn is_checked(&self, shard: ShardId) -> bool {
        !self.unchecked.contains_key(&shard)
    }

    /// Waits until there may be something to [check](Self::check). Cancel-safe.
    pub(super) async fn due(&mut self) {
        if !self.unchecked.is_empty() {
            return sleep(self.client.options().backoff_cap).await;
        }
        if self.requests.changed().await.is_err() {
            return std::future::pending().await;
        }
        self.unchecked.clone_from(&self.offsets);
    }

    /// Reads the feed at each offset whose check is due. Cancel-safe.
    ///
    /// # Errors
    /// Fails once with [`Error::CursorExpired`] for each shard that has lost a delivered change.
    pub(super) async fn check(&mut self) -> Result<(), Error> {
        if self.requests.borrow_and_update().has_changed() {
            self.unchecked.clone_from(&self.offsets);
        }
        let client = &self.client;
        let reads = self.unchecked.iter().map(|(&shard, &offset)| async move {
            (shard, client.read_feed(shard, FeedStart::Offset(offset), 1, Duration::ZERO).await)
        });
        for (shard, read) in join_all(reads).await {
            match read {
                Ok(_) => {
                    self.unchecked.remove(&shard);
                }
                Err(error @ Error::CursorExpired { lost_history: true, .. }) => {
                    self.forget(shard);
                    return Err(error);
                }
                // The retention has passed the offset while another member had the shard.
                Err(Error::CursorExpired { .. }) => self.forget(shard),
                Err(error) if error.is_retryable() => {
                    tracing::warn!(%shard, %error, "failed to read the feed; retrying");
                }
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}
