//! A member of a consumer group.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use proto::ids::ShardId;
use proto::pb::{self, Code, GroupAction};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;

use super::balance::{join_group, plan};
use super::delivered::Delivered;
use super::groups::group_request;
use super::lease::{Deliveries, Lease};
use super::{Delivery, FeedStart};
use crate::client::Client;
use crate::clock::coarse_unix_time;
use crate::error::Error;

/// A shorter lease could not be renewed reliably.
const MIN_LEASE: Duration = Duration::from_secs(1);

/// Longest interval between checks for free shards and new members.
const BALANCE_INTERVAL: Duration = Duration::from_secs(1);

/// Settings of a [`Consumer`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct GroupOptions {
    pub(super) group: String,
    start: FeedStart,
    pub(super) lease: Duration,
    pub(super) max_changes: u32,
}

impl GroupOptions {
    /// `group` is 1 to 64 ASCII letters, digits, `.`, `_` or `-`.
    #[must_use]
    pub fn new(group: impl Into<String>) -> Self {
        Self {
            group: group.into(),
            start: FeedStart::Oldest,
            lease: Duration::from_secs(10),
            max_changes: 1_000,
        }
    }

    /// Sets where a new group starts. Defaults to the oldest retained change.
    #[must_use]
    pub fn start(mut self, start: FeedStart) -> Self {
        self.start = start;
        self
    }

    /// Sets how long a crashed member blocks its shards: 1 s to 10 min, by default 10 s.
    #[must_use]
    pub fn lease(mut self, lease: Duration) -> Self {
        self.lease = lease.max(MIN_LEASE);
        self
    }

    /// Sets the maximum size of a delivery: up to 10,000, by default 1,000.
    #[must_use]
    pub fn max_changes(mut self, max_changes: u32) -> Self {
        self.max_changes = max_changes;
        self
    }

    pub(super) fn lease_ms(&self) -> u32 {
        u32::try_from(self.lease.as_millis()).unwrap_or(u32::MAX)
    }
}

/// Receives the changes of its share of the shards, at least once and in order per trip.
///
/// Background tasks claim shards and renew their leases. Dropping the consumer gives the leases
/// up in the background; call [`Consumer::close`] before the process exits.
#[derive(Debug)]
pub struct Consumer {
    deliveries: mpsc::Receiver<Result<Delivery, Error>>,
    member: JoinHandle<()>,
    delivered: Delivered,
    /// A delivery that waits for the check of the delivered offsets.
    received: Option<Delivery>,
}

impl Client {
    /// Joins a consumer group, creating it if necessary.
    pub async fn consumer(&self, options: GroupOptions) -> Result<Consumer, Error> {
        let (sender, deliveries) = mpsc::channel(1);
        let (check_requests, requests) = watch::channel(());
        let mut member = Member {
            client: self.clone(),
            options,
            name: format!("{}-{:016x}", std::process::id(), rand::random::<u64>()),
            deliveries: sender,
            shards: BTreeMap::new(),
            check_requests,
            history: self.shared.topology.history(),
        };
        member.balance().await?;
        let delivered = Delivered::new(self.clone(), requests);
        Ok(Consumer { deliveries, member: tokio::spawn(member.run()), delivered, received: None })
    }
}

impl Consumer {
    /// Waits for the next delivery, retrying indefinitely during outages. Cancel-safe.
    ///
    /// # Errors
    /// Other shards continue after an error. [`Error::CursorExpired`] recurs until
    /// [`Client::reset_group`] moves the group on that shard. If a restore has lost a change that
    /// this consumer has delivered, it comes at least once, wherever the group's offset is.
    pub async fn next(&mut self) -> Result<Delivery, Error> {
        loop {
            self.delivered.check().await?;
            let Some(delivery) = self.received.take() else {
                self.receive().await?;
                continue;
            };
            if delivery.is_revoked() {
                continue;
            }
            if self.delivered.is_checked(delivery.shard) {
                self.delivered.record(&delivery);
                return Ok(delivery);
            }
            self.received = Some(delivery);
            self.delivered.due().await;
        }
    }

    /// Waits until there is a delivery, or a check is due.
    async fn receive(&mut self) -> Result<(), Error> {
        let received = tokio::select! {
            biased;
            received = self.deliveries.recv() => received,
            () = self.delivered.due() => return Ok(()),
        };
        let stopped = || Error::Unavailable { message: "the consumer has stopped".into() };
        let received = received.ok_or_else(stopped)?;
        if let Err(Error::CursorExpired { shard, lost_history: true, .. }) = received {
            self.delivered.forget(shard);
        }
        self.received = Some(received?);
        Ok(())
    }

    /// Leaves the group, so that other members take over without waiting for the leases to end.
    pub async fn close(self) {
        drop(self.deliveries);
        // If the task failed, the leases expire.
        let _ = self.member.await;
    }
}

struct Member {
    client: Client,
    options: GroupOptions,
    name: String,
    deliveries: Deliveries,
    /// The task that serves each leased shard, and the flag that asks it to hand the shard over.
    shards: BTreeMap<ShardId, (JoinHandle<()>, watch::Sender<bool>)>,
    /// Asks the [`Consumer`] to check the offsets that it has delivered.
    check_requests: watch::Sender<()>,
    /// The cluster's history id at the last round.
    history: u64,
}

impl Member {
    async fn run(mut self) {
        let interval = BALANCE_INTERVAL.min(self.options.lease / 4);
        // A round is never cancelled, because its claims would be left to expire.
        while tokio::time::timeout(interval, self.deliveries.closed()).await.is_err() {
            match self.balance().await {
                Ok(()) => {}
                Err(error) if error.is_retryable() => {
                    tracing::warn!(group = self.options.group, %error, "failed to claim shards");
                }
                Err(error) => drop(self.deliveries.send(Err(error)).await),
            }
        }
        join_all(self.shards.values_mut().map(|(task, _)| task)).await;
        // A member that is still joining creates the join group again.
        let _ = self.end_join().await;
    }

    async fn balance(&mut self) -> Result<(), Error> {
        // After a restore, this member may get no shard and so never claim one.
        let history = self.client.shared.topology.history();
        if history != self.history {
            self.history = history;
            self.check_requests.send_replace(());
        }
        let feeds = self.client.describe_feed().await?;
        self.shards.retain(|_, (task, _)| !task.is_finished());
        let owned = Vec::from_iter(self.shards.keys().copied());
        let group = &self.options.group;
        let now_ms = coarse_unix_time().as_millis() as u64;
        let plan = plan(&feeds, group, &self.name, &owned, now_ms);
        for (shard, (_, hand_over)) in &self.shards {
            hand_over.send_replace(plan.release.contains(shard));
        }
        let claims =
            join_all(plan.claim.iter().map(|&shard| self.claim(group, shard, self.options.start)))
                .await;
        for (&shard, claim) in plan.claim.iter().zip(&claims) {
            if let Ok(Some(state)) = claim {
                self.check_requests.send_replace(());
                let client = self.client.clone();
                let options = self.options.clone();
                let lease = Lease { client, options, shard, claimed: state.clone() };
                let (hand_over, asked) = watch::channel(false);
                let task = tokio::spawn(lease.serve(self.deliveries.clone(), asked));
                self.shards.insert(shard, (task, hand_over));
            }
        }
        if plan.join {
            self.claim(&join_group(group), ShardId::new(0), FeedStart::End).await?;
        } else if plan.end_join {
            self.end_join().await?;
        }
        claims.into_iter().try_for_each(|claim| claim.map(drop))
    }

    /// Returns `None` if another member has the lease.
    async fn claim(
        &self,
        group: &str,
        shard: ShardId,
        start: FeedStart,
    ) -> Result<Option<pb::GroupState>, Error> {
        let request = pb::UpdateGroupRequest {
            consumer: self.name.clone(),
            lease_ms: self.options.lease_ms(),
            cursor: Some(start.into()),
            ..group_request(GroupAction::Claim, group, shard)
        };
        match self.client.write_group(request).await {
            Err(error) if error.code() == Code::GroupFenced => Ok(None),
            claim => claim.map(Some),
        }
    }

    async fn end_join(&self) -> Result<(), Error> {
        let request =
            group_request(GroupAction::Delete, &join_group(&self.options.group), ShardId::new(0));
        self.client.update_group(request).await.map(drop)
    }
}
