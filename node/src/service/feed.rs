//! `Feed`: reading changes, and consumer groups.

use std::time::Duration;

use actors::feed::{Cursor, FeedBatch, GroupAction};
use actors::shard::ShardHandle;
use proto::pb::feed_server::{Feed, FeedServer};
use proto::pb::{self, Problem};
use tokio::time::sleep;
use tonic::{Request, Response, Status};

use super::forward::{Call, CallKind, Client, Forwarder};
use super::local::respond;
use crate::state::{NodeState, closed};
use crate::wire::feed;

const DEFAULT_CHANGES: u32 = 1_000;
const MAX_CHANGES: u32 = 10_000;
const MAX_WAIT_MS: u32 = 30_000;

/// Serves `seatgrid.v1.Feed`.
pub(crate) struct FeedService {
    node: NodeState,
    forwarder: Forwarder,
}

pub(crate) fn server(node: NodeState) -> FeedServer<FeedService> {
    FeedServer::new(FeedService { forwarder: Forwarder::new(node.clone()), node })
}

impl FeedService {
    fn shard(&self, number: u32) -> Result<&ShardHandle, Problem> {
        let invalid =
            || Problem::invalid("shard", format!("must be below {}", self.node.shards.count()));
        Ok(&self.node.shards.get(number).ok_or_else(invalid)?.handle)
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
        let shard = self.shard(request.shard)?;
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
                () = closed(self.node.closing.clone()) => {}
            }
            batch = self.read(shard, Cursor::Offset(next), max).await?;
        }
        Ok(feed::batch(batch, shard.shard()))
    }

    async fn update(
        &self,
        request: pb::UpdateGroupRequest,
    ) -> Result<pb::UpdateGroupResponse, Problem> {
        let (shard, cursor) = (self.shard(request.shard)?, feed::cursor(request.cursor));
        let mut command = feed::group_command(request)?;
        command.offset = match (command.action(), cursor) {
            (GroupAction::Delete, _) => 0,
            (GroupAction::Commit | GroupAction::Claim, Cursor::Offset(offset)) => offset,
            (GroupAction::Commit, _) => {
                return Err(Problem::invalid("cursor", "a commit needs an offset"));
            }
            _ => self.read(shard, cursor, 0).await?.next_offset,
        };
        let hint = |leader| self.node.shards.hint(shard.shard(), leader);
        let group =
            shard.update_group(command).await.map_err(|error| feed::group_problem(error, hint))?;
        Ok(pb::UpdateGroupResponse { group: group.map(feed::group) })
    }
}

#[tonic::async_trait]
impl Feed for FeedService {
    async fn read_feed(
        &self,
        request: Request<pb::ReadFeedRequest>,
    ) -> Result<Response<pb::ReadFeedResponse>, Status> {
        respond(self.poll(request.into_inner()).await)
    }

    async fn update_group(
        &self,
        request: Request<pb::UpdateGroupRequest>,
    ) -> Result<Response<pb::UpdateGroupResponse>, Status> {
        let shard = self.shard(request.get_ref().shard).map_err(Problem::into_status)?.shard();
        let call = Call::new(CallKind::Command, shard, &request);
        let remote = |to: Client, request| async move { to.feed().update_group(request).await };
        respond(
            self.forwarder.run(call, request.into_inner(), |body| self.update(body), remote).await,
        )
    }

    async fn describe_feed(
        &self,
        _request: Request<pb::DescribeFeedRequest>,
    ) -> Result<Response<pb::DescribeFeedResponse>, Status> {
        let mut shards = Vec::new();
        for shard in self.node.shards.iter() {
            let (info, shard) = (shard.handle.feed_info().await, shard.handle.shard());
            shards.push(feed::info(
                info.map_err(|failure| self.node.read_problem(shard, failure).into_status())?,
                shard,
            ));
        }
        Ok(Response::new(pb::DescribeFeedResponse { shards }))
    }
}
