//! `Feed`: reading changes, and consumer groups.

use std::sync::Arc;
use std::time::Duration;

use actors::feed::{Cursor, FeedBatch, GroupAction};
use actors::shard::ShardHandle;
use proto::ids::ShardId;
use proto::pb::feed_cursor::At;
use proto::pb::feed_server::{Feed, FeedServer};
use proto::pb::{self, Problem};
use tokio::time::{Instant, sleep};
use tonic::{Request, Response, Status};

use super::backend::Backend;
use super::forward::{CallKind, Forwarder};
use super::local::respond;
use crate::keyed_lock::KeyedLock;
use crate::net::closed;
use crate::peers::Client;
use crate::security::scope;
use crate::shards::LocalShard;
use crate::wire::{feed, malformed};

const DEFAULT_CHANGES: u32 = 1_000;
const MAX_CHANGES: u32 = 10_000;
const MAX_WAIT_MS: u32 = 30_000;

/// Serves `seatgrid.v1.Feed`.
#[derive(Clone)]
pub(crate) struct FeedService {
    pub(super) node: Backend,
    pub(super) forwarder: Forwarder,
    /// Held while a tenant's group may be created.
    pub(super) group_locks: Arc<KeyedLock>,
}

pub(crate) fn server(node: Backend) -> FeedServer<FeedService> {
    FeedServer::new(FeedService::new(node))
}

impl FeedService {
    pub(super) fn new(node: Backend) -> Self {
        Self { forwarder: Forwarder::new(node.clone()), node, group_locks: Arc::default() }
    }

    async fn read(
        &self,
        shard: &ShardHandle,
        cursor: Cursor,
        max: u32,
    ) -> Result<FeedBatch, Problem> {
        shard
            .read_feed(cursor, max as usize)
            .await
            .map_err(|error| self.node.feed_problem(shard.shard(), error))
    }

    async fn poll(&self, request: pb::ReadFeedRequest) -> Result<pb::ReadFeedResponse, Problem> {
        let local = self.node.shards.readable(ShardId::new(request.shard))?;
        let shard = &local.handle;
        let max = match request.max_changes {
            0 => DEFAULT_CHANGES,
            max => max.min(MAX_CHANGES),
        };
        let mut batch = self.read(shard, feed::cursor(request.from), max).await?;
        if batch.changes.is_empty() && request.wait_ms > 0 {
            let next = batch.next_offset;
            tokio::select! {
                () = shard.feed_reaches(next) => {}
                () = sleep(Duration::from_millis(request.wait_ms.min(MAX_WAIT_MS).into())) => {}
                () = local.removed() => return Ok(feed::batch(batch, shard.shard(), request.large_layouts)),
                () = local.cut_off() => return Err(self.node.shards.cut_off_problem(shard.shard())),
                () = closed(self.node.closing.clone()) => {}
            }
            batch = self.read(shard, Cursor::Offset(next), max).await?;
        }
        Ok(feed::batch(batch, shard.shard(), request.large_layouts))
    }

    /// Like [`Self::poll`], and keeps waiting while there are only changes of other tenants.
    async fn poll_visible(
        &self,
        mut request: pb::ReadFeedRequest,
    ) -> Result<pb::ReadFeedResponse, Problem> {
        let until = Instant::now() + Duration::from_millis(request.wait_ms.min(MAX_WAIT_MS).into());
        loop {
            let mut page = self.poll(request).await?;
            let had_changes = !page.changes.is_empty();
            scope::filter_changes(&mut page.changes)?;
            request.wait_ms = until.saturating_duration_since(Instant::now()).as_millis() as u32;
            if !had_changes || !page.changes.is_empty() || request.wait_ms == 0 {
                return Ok(page);
            }
            request.from = Some(pb::FeedCursor { at: Some(At::Offset(page.next_offset)) });
        }
    }

    pub(super) async fn update(
        &self,
        request: pb::UpdateGroupRequest,
    ) -> Result<pb::UpdateGroupResponse, Problem> {
        let shard = ShardId::new(request.shard);
        let cursor = feed::cursor(request.cursor);
        let mut command = feed::group_command(request).map_err(malformed)?;
        let local = self.node.shards.readable(shard)?;
        let shard = &local.handle;
        command.offset = match (command.action(), cursor) {
            (GroupAction::Delete, _) => 0,
            (GroupAction::Commit | GroupAction::Claim, Cursor::Offset(offset)) => offset,
            (GroupAction::Commit, _) => {
                return Err(Problem::invalid("cursor", "a commit needs an offset"));
            }
            _ => self.read(shard, cursor, 0).await?.next_offset,
        };
        let hint = |leader| self.node.shards.hint(shard.shard(), leader);
        let action = command.action();
        let updated = shard.update_group(command).await;
        let group = updated.map_err(|error| feed::group_problem(action, error, hint))?;
        Ok(pb::UpdateGroupResponse { group: group.map(feed::group) })
    }

    pub(super) async fn describe(
        &self,
        local: Vec<Arc<LocalShard>>,
    ) -> Result<pb::DescribeFeedResponse, Problem> {
        let mut shards = Vec::new();
        let prefix = scope::group_prefix()?;
        for local in local {
            let info = local.handle.describe_feed().await;
            let shard = local.handle.shard();
            let info = info.map_err(|failure| self.node.shards.read_problem(shard, failure))?;
            let mut info = feed::info(info, shard);
            info.groups =
                info.groups.into_iter().filter_map(|it| unprefixed(it, &prefix)).collect();
            for group in &mut info.groups {
                group.lease_until_ms = self.reported_lease_end(group.lease_until_ms);
            }
            shards.push(info);
        }
        Ok(pb::DescribeFeedResponse { shards })
    }

    /// Consumers compare the end of a lease with their own clocks, which a test does not advance.
    /// A lease that has ended is therefore reported without the advance.
    fn reported_lease_end(&self, until_ms: u64) -> u64 {
        let on_wall_clock_ms = until_ms.saturating_sub(self.node.clock.advanced_ms());
        if on_wall_clock_ms <= self.node.clock.wall_ms() { on_wall_clock_ms } else { until_ms }
    }
}

/// The group as its tenant names it, or `None` if it is not that tenant's.
pub(super) fn unprefixed(group: pb::GroupState, prefix: &str) -> Option<pb::GroupState> {
    Some(pb::GroupState { name: group.name.strip_prefix(prefix)?.to_owned(), ..group })
}

#[tonic::async_trait]
impl Feed for FeedService {
    async fn read_feed(
        &self,
        request: Request<pb::ReadFeedRequest>,
    ) -> Result<Response<pb::ReadFeedResponse>, Status> {
        let call =
            self.forwarder.shard_call(CallKind::StaleRead, request.get_ref().shard, &request)?;
        let remote = |to: Client, request| async move { to.feed().read_feed(request).await };
        respond(
            self.forwarder
                .run(call, request.into_inner(), |body| self.poll_visible(body), remote)
                .await,
        )
    }

    async fn update_group(
        &self,
        request: Request<pb::UpdateGroupRequest>,
    ) -> Result<Response<pb::UpdateGroupResponse>, Status> {
        let call =
            self.forwarder.shard_call(CallKind::Command, request.get_ref().shard, &request)?;
        let remote = |to: Client, request| async move { to.feed().update_group(request).await };
        respond(
            self.forwarder
                .run(call, request.into_inner(), |body| self.update_own(body), remote)
                .await,
        )
    }

    async fn describe_feed(
        &self,
        request: Request<pb::DescribeFeedRequest>,
    ) -> Result<Response<pb::DescribeFeedResponse>, Status> {
        let remote = |to: Client, request| async move { to.feed().describe_feed(request).await };
        // A consumer must be able to start on the other shards while one has no leader.
        let kind = CallKind::StaleRead;
        let parts =
            self.forwarder.fan_out(kind, request, |_, local| self.describe(local), remote).await;
        respond(parts.map(|parts| {
            let mut shards: Vec<_> = parts.into_iter().flat_map(|part| part.shards).collect();
            shards.sort_unstable_by_key(|feed| feed.shard);
            pb::DescribeFeedResponse { shards }
        }))
    }
}
