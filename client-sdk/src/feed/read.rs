//! Reads one shard's feed, from its leader or from any replica that has the changes.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use proto::ids::{ShardId, Timestamp};
use proto::methods::Method;
use proto::pb::feed_cursor::At;
use proto::pb::{self, Code};
use tokio::time::sleep;

use super::service;
use crate::client::Client;
use crate::client::unary::Target;
use crate::error::Error;
use crate::retry::call::Call;
use crate::topology::node::Node;
use crate::topology::routes::Route;

/// How long the leader waits for a change before it sends an empty response.
const POLL_WAIT: Duration = Duration::from_secs(2);

/// How long a poll waits for the leader before it also asks the other replicas.
const HEDGE_DELAY: Duration = Duration::from_secs(1);

/// Where to start reading a shard's feed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum FeedStart {
    /// At the oldest retained change.
    #[default]
    Oldest,
    /// After the newest change.
    End,
    /// At the first retained change at or after this log time.
    Time(Timestamp),
    /// At this offset. Each shard counts its own offsets.
    Offset(u64),
}

impl From<FeedStart> for pb::FeedCursor {
    fn from(start: FeedStart) -> Self {
        let at = match start {
            FeedStart::Oldest => None,
            FeedStart::End => Some(At::End(true)),
            FeedStart::Time(at) => Some(At::TimeMs(at.as_unix_ms())),
            FeedStart::Offset(offset) => Some(At::Offset(offset)),
        };
        Self { at }
    }
}

/// Consecutive changes of one shard.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct FeedBatch {
    /// The shard.
    pub shard: ShardId,
    /// The changes, oldest first.
    pub changes: Vec<pb::FeedChange>,
    /// The offset to read next.
    pub next_offset: u64,
    /// The end of the feed on the replica that answered.
    pub end_offset: u64,
}

impl FeedBatch {
    fn new(shard: ShardId, response: pb::ReadFeedResponse) -> Self {
        let pb::ReadFeedResponse { changes, next_offset, end_offset } = response;
        Self { shard, changes, next_offset, end_offset }
    }
}

impl Client {
    /// Reads up to `max_changes` of a shard's changes, or 1,000 if that is 0. If there is none yet,
    /// waits for `wait`, but for at most half of the client's deadline.
    ///
    /// # Errors
    /// Fails with [`Error::CursorExpired`] if the offset is no longer retained.
    pub async fn read_feed(
        &self,
        shard: ShardId,
        from: FeedStart,
        max_changes: u32,
        wait: Duration,
    ) -> Result<FeedBatch, Error> {
        let wait = wait.min(self.options().deadline / 2);
        let request = read_request(shard, from, max_changes, wait);
        let send = |channel, request| async move { service(channel).read_feed(request).await };
        let call = Call::to(Method::ReadFeed, shard).slow(wait + self.options().attempt_timeout);
        let read = self.shared.rpc(call, request, send).await;
        Ok(FeedBatch::new(shard, read.map_err(|error| feed_error(shard, error))?))
    }

    /// Waits for changes from `offset` on, retrying indefinitely during outages. The batch is
    /// empty if it skips only other tenants' changes.
    pub(super) async fn poll_feed(
        &self,
        shard: ShardId,
        offset: u64,
        max_changes: u32,
    ) -> Result<FeedBatch, Error> {
        let from = FeedStart::Offset(offset);
        loop {
            let Route { node: leader, moves, .. } = self.shared.topology.direct(shard, 0);
            let others = || {
                self.read_other_replicas(
                    &leader,
                    read_request(shard, from, max_changes, Duration::ZERO),
                )
            };
            // A paused leader does not answer, and another replica may have the changes.
            let hedge = async {
                sleep(HEDGE_DELAY.min(self.options().deadline / 4)).await;
                others().await
            };
            let read = tokio::select! {
                read = self.read_feed(shard, from, max_changes, POLL_WAIT) => read,
                Some(batch) = hedge => Ok(batch),
                () = self.shared.topology.moved_since(shard, moves) => continue,
            };
            match read {
                Ok(batch) if batch.changes.is_empty() && batch.next_offset <= offset => {}
                Ok(batch) => return Ok(batch),
                Err(error) if error.is_retryable() => {
                    tracing::warn!(%shard, %error, "failed to read the feed; retrying");
                    sleep(self.options().backoff_cap).await;
                }
                Err(error) if error.is_history_changed() => return Err(error),
                Err(error) => return others().await.ok_or(error),
            }
        }
    }

    /// Returns the first response that has changes.
    async fn read_other_replicas(
        &self,
        leader: &Arc<Node>,
        request: pb::ReadFeedRequest,
    ) -> Option<FeedBatch> {
        let mut nodes = self.shared.topology.nodes();
        nodes.retain(|node| !Arc::ptr_eq(node, leader));
        let read = |node: Arc<Node>| async move {
            let target = Target::only(&node, self.options().deadline);
            let request = target.request(request);
            self.call_node(&node, service(target.channel).read_feed(request)).await
        };
        let mut reads: FuturesUnordered<_> = nodes.into_iter().map(read).collect();
        while let Some(read) = reads.next().await {
            if let Ok(response) = read
                && !response.changes.is_empty()
            {
                self.shared.topology.refresh.request();
                return Some(FeedBatch::new(ShardId::new(request.shard), response));
            }
        }
        None
    }
}

fn read_request(
    shard: ShardId,
    from: FeedStart,
    max_changes: u32,
    wait: Duration,
) -> pb::ReadFeedRequest {
    let wait_ms = u32::try_from(wait.as_millis()).unwrap_or(u32::MAX);
    pb::ReadFeedRequest {
        shard: shard.get(),
        from: Some(from.into()),
        max_changes,
        wait_ms,
        large_layouts: true,
    }
}

/// Turns a `CURSOR_EXPIRED` refusal into the error that names the shard.
pub(super) fn feed_error(shard: ShardId, error: Error) -> Error {
    match error {
        Error::Refused(refusal) if refusal.code == Code::CursorExpired => {
            let lost_history = refusal.field.as_deref() == Some("history");
            Error::CursorExpired { shard, first_offset: refusal.available, lost_history }
        }
        other => other,
    }
}
