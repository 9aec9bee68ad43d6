//! The changes that a shard publishes: its feed, and the consumer groups that read it.

use std::collections::BTreeMap;

use tokio::sync::oneshot;

use super::Retention;
use crate::feed::{Feed, FeedInfo, Group, GroupError, Groups};
use crate::ids::Timestamp;
use crate::log::entry::EntryReader;
use crate::seat_map::{ClusterVersion, gate};

pub(crate) type GroupReply = oneshot::Sender<Result<Option<Group>, GroupError>>;

/// The feed's offsets and the groups are the same on every replica. How much of the feed a replica
/// keeps is its own setting.
pub(super) struct Changes {
    pub(super) feed: Feed,
    pub(super) retention: Retention,
    pub(super) groups: Groups,
    /// Callers of proposed group commands, by token.
    pub(super) group_replies: BTreeMap<u64, GroupReply>,
}

impl Changes {
    pub(super) fn new(retention: Retention) -> Self {
        Self {
            feed: Feed::default(),
            retention,
            groups: Groups::default(),
            group_replies: BTreeMap::new(),
        }
    }

    pub(super) fn info(&self) -> FeedInfo {
        FeedInfo {
            first_offset: self.feed.first_offset(),
            end_offset: self.feed.end_offset(),
            bytes: self.feed.bytes(),
            groups: self.groups.to_vec(),
            gaps: self.feed.gaps.clone(),
        }
    }

    /// Numbers the journal's pending changes, and keeps them if this replica has a feed.
    #[inline]
    pub(super) fn append(&mut self, trip: &str, at: Timestamp, version: ClusterVersion) {
        if !version.has(gate::CHANGE_FEED) {
            self.feed.skip_to(self.feed.end_offset(), at);
        } else if self.retention.feed_bytes == 0 {
            self.feed.skip_to(self.feed.end_offset() + self.feed.pending(), at);
        } else {
            return self.feed.append(trip);
        }
        self.feed.discard();
    }

    pub(super) fn apply_group_commands(&mut self, index: u64, entry: &EntryReader<'_>) {
        for (slot, command) in (0..).zip(&entry.group_commands) {
            let epoch = entry.history.position(index, slot).packed();
            let result = self.groups.apply(command, entry.at, epoch, self.feed.end_offset());
            if let Some(reply) = self.group_replies.remove(&command.token) {
                drop(reply.send(result));
            }
        }
    }

    /// See [`crate::telemetry::metrics::ShardMetrics::feed_backlog_percent`].
    pub(super) fn backlog_percent(&self, offset: u64, now: Timestamp) -> u64 {
        let Some(backlog) = self.feed.backlog(offset, now) else { return 101 };
        let by_age = backlog.age_ms.saturating_mul(100) / self.retention.feed_ms.max(1);
        let by_size = backlog.bytes as u64 * 100 / self.retention.feed_bytes.max(1) as u64;
        by_age.max(by_size).min(100)
    }

    /// Drops the pages that are too old at `now`, and those above the size limit.
    pub(super) fn trim(&mut self, now: Timestamp) {
        let before = now.as_unix_ms().saturating_sub(self.retention.feed_ms);
        self.feed.trim(Timestamp::from_unix_ms(before), self.retention.feed_bytes);
    }
}
