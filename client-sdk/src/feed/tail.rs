//! Follows the feeds of several shards without storing anything in the cluster.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::try_join_all;
use proto::ids::ShardId;
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use super::{FeedBatch, FeedStart};
use crate::client::Client;
use crate::error::Error;

/// Delay before a read that failed with a non-retryable error is repeated.
const ERROR_DELAY: Duration = Duration::from_secs(1);

/// Delivers each change once, in order within each shard and thus within each trip.
#[derive(Debug)]
pub struct FeedTail {
    offsets: BTreeMap<ShardId, u64>,
    batches: mpsc::Receiver<Result<FeedBatch, Error>>,
    /// One task per shard, aborted on drop.
    _readers: JoinSet<()>,
}

impl Client {
    /// Follows the changes of all shards. `start` is resolved to offsets before this returns.
    pub async fn tail_feed(&self, start: FeedStart) -> Result<FeedTail, Error> {
        let resolve = |shard| async move {
            let batch = self.read_feed(ShardId::new(shard), start, 1, Duration::ZERO).await?;
            let offset = batch.changes.first().map_or(batch.next_offset, |first| first.offset);
            Ok::<_, Error>((batch.shard, offset))
        };
        Ok(self.resume_feed(try_join_all((0..self.shard_count()).map(resolve)).await?))
    }

    /// Follows the given shards from their [`FeedTail::offsets`]. Needs a tokio runtime.
    #[must_use]
    pub fn resume_feed(&self, offsets: impl IntoIterator<Item = (ShardId, u64)>) -> FeedTail {
        let offsets = BTreeMap::from_iter(offsets);
        let (sender, batches) = mpsc::channel(1);
        let readers = offsets
            .iter()
            .map(|(&shard, &offset)| follow(self.clone(), shard, offset, sender.clone()))
            .collect();
        FeedTail { offsets, batches, _readers: readers }
    }
}

impl FeedTail {
    /// Waits for a non-empty batch, retrying indefinitely during outages. Cancel-safe.
    ///
    /// # Errors
    /// Fails with [`Error::CursorExpired`] if the tail falls behind the feed's retention.
    pub async fn next(&mut self) -> Result<FeedBatch, Error> {
        let no_shards = || Error::invalid("offsets", "the tail has no shards");
        loop {
            let batch = self.batches.recv().await.ok_or_else(no_shards)??;
            self.offsets.insert(batch.shard, batch.next_offset);
            if !batch.changes.is_empty() {
                return Ok(batch);
            }
        }
    }

    /// The next offset to be delivered, for each shard.
    #[must_use]
    pub fn offsets(&self) -> &BTreeMap<ShardId, u64> {
        &self.offsets
    }
}

async fn follow(
    client: Client,
    shard: ShardId,
    mut offset: u64,
    batches: mpsc::Sender<Result<FeedBatch, Error>>,
) {
    loop {
        let read = client.poll_feed(shard, offset, 0).await;
        let next = read.as_ref().ok().map(|batch| batch.next_offset);
        if batches.send(read).await.is_err() {
            return;
        }
        match next {
            Some(next) => offset = next,
            None => tokio::time::sleep(ERROR_DELAY).await,
        }
    }
}
