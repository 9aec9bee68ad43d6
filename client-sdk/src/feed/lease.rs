//! Serves one leased shard: delivers its changes, commits offsets and renews the lease.

use std::ops::Deref;

use proto::ids::ShardId;
use proto::pb::{self, Code, GroupAction, Problem};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, sleep, timeout_at};

use super::groups::group_request;
use super::{FeedBatch, FeedStart, GroupOptions};
use crate::client::Client;
use crate::error::Error;

pub(super) type Deliveries = mpsc::Sender<Result<Delivery, Error>>;

/// A non-empty [`FeedBatch`] for a [`Consumer`](crate::Consumer). Its shard delivers nothing more
/// until it is committed or dropped, so deliveries can be processed concurrently.
#[derive(Debug)]
#[must_use = "changes that are not committed are delivered again"]
pub struct Delivery {
    batch: FeedBatch,
    commits: mpsc::Sender<Commit>,
}

struct Commit {
    offset: u64,
    reply: oneshot::Sender<Result<(), Error>>,
}

impl Deref for Delivery {
    type Target = FeedBatch;

    fn deref(&self) -> &FeedBatch {
        &self.batch
    }
}

impl Delivery {
    /// Records that the group has processed these changes.
    ///
    /// # Errors
    /// Fails with `GROUP_FENCED` if the lease was lost. After any error the consumer keeps working,
    /// and the changes may be delivered again.
    pub async fn commit(self) -> Result<(), Error> {
        self.commit_first(usize::MAX).await
    }

    /// Commits only the first `count` changes. The rest are delivered again.
    pub async fn commit_first(self, count: usize) -> Result<(), Error> {
        let offset = self.changes.get(count).map_or(self.next_offset, |change| change.offset);
        let (reply, result) = oneshot::channel();
        // A failed send drops `reply`.
        drop(self.commits.try_send(Commit { offset, reply }));
        result.await.map_err(|_| {
            Problem::new(Code::GroupFenced, "the consumer has lost the shard's lease")
        })?
    }

    /// Waits until the lease is lost. Another member may then be processing the same changes.
    pub async fn revoked(&self) {
        self.commits.closed().await;
    }

    pub(super) fn is_revoked(&self) -> bool {
        self.commits.is_closed()
    }
}

pub(super) struct Lease {
    pub(super) client: Client,
    pub(super) options: GroupOptions,
    pub(super) shard: ShardId,
    /// The response to the claim. Offsets never go back, so committing its offset only changes
    /// the lease.
    pub(super) claimed: pb::GroupState,
}

impl Lease {
    /// Runs until the lease is lost or handed over, a read fails, or the consumer is dropped.
    pub(super) async fn serve(self, deliveries: Deliveries, hand_over: watch::Receiver<bool>) {
        tokio::select! {
            biased;
            () = deliveries.closed() => {}
            () = self.keep_renewed() => return,
            () = self.deliver(&deliveries, hand_over) => {}
        }
        if let Err(error) = self.commit(self.claimed.offset, 0).await {
            tracing::debug!(shard = %self.shard, %error, "failed to give up a lease");
        }
    }

    async fn deliver(&self, deliveries: &Deliveries, mut hand_over: watch::Receiver<bool>) {
        let mut offset = self.claimed.offset;
        loop {
            let read = tokio::select! {
                biased;
                _ = hand_over.wait_for(|&asked| asked) => return,
                read = self.client.poll_feed(self.shard, offset, self.options.max_changes) => read,
            };
            // The group has to pass other tenants' changes, or it would fall behind the retention.
            if let Some(skipped) = read.as_ref().ok().filter(|batch| batch.changes.is_empty()) {
                offset = skipped.next_offset;
                if self.commit(offset, self.options.lease_ms()).await.is_err() {
                    return;
                }
                continue;
            }
            let (commits, mut committed) = mpsc::channel(1);
            let has_failed = read.is_err();
            if deliveries.send(read.map(|batch| Delivery { batch, commits })).await.is_err()
                || has_failed
            {
                return;
            }
            let Some(commit) = committed.recv().await else {
                // Keeps a handler that always fails from spinning.
                sleep(self.client.options().backoff_cap).await;
                continue;
            };
            offset = commit.offset;
            let result = self.commit(offset, self.options.lease_ms()).await;
            let has_failed = result.is_err();
            drop(commit.reply.send(result));
            if has_failed {
                return;
            }
        }
    }

    /// Returns when the lease is revoked or has run out.
    async fn keep_renewed(&self) {
        let mut until = Instant::now() + self.options.lease;
        loop {
            let renewal = async {
                sleep(self.options.lease / 4).await;
                let sent = Instant::now();
                self.commit(self.claimed.offset, self.options.lease_ms()).await.map(|()| sent)
            };
            match timeout_at(until, renewal).await {
                Ok(Ok(sent)) => until = sent + self.options.lease,
                Ok(Err(error)) if error.is_retryable() => {}
                _ => return,
            }
        }
    }

    async fn commit(&self, offset: u64, lease_ms: u32) -> Result<(), Error> {
        let request = pb::UpdateGroupRequest {
            lease_ms,
            epoch: self.claimed.epoch,
            cursor: Some(FeedStart::Offset(offset).into()),
            ..group_request(GroupAction::Commit, &self.options.group, self.shard)
        };
        self.client.update_group(request).await.map(drop)
    }
}
