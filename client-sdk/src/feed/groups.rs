//! Inspects and administers consumer groups.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::StreamExt as _;
use futures::future::try_join_all;
use futures::stream::FuturesUnordered;
use proto::ids::ShardId;
use proto::pb::{self, GroupAction};

use super::read::feed_error;
use super::{FeedStart, service};
use crate::client::Client;
use crate::error::Error;
use crate::retry::call::Call;
use crate::topology::node::Node;

impl Client {
    /// Returns each shard's retained offsets and groups, as its leader has them. If the leader does
    /// not respond, uses the replica with the most changes.
    pub async fn describe_feed(&self) -> Result<Vec<pb::ShardFeed>, Error> {
        let describe = |node: Arc<Node>| async move {
            let mut feed = service(node.channel());
            let response =
                self.call_node(&node, feed.describe_feed(pb::DescribeFeedRequest {})).await?;
            Ok::<_, Error>((node, response.shards))
        };
        let mut views: FuturesUnordered<_> =
            self.shared.topology.nodes().into_iter().map(describe).collect();
        let mut best = BTreeMap::<u32, (bool, pb::ShardFeed)>::new();
        let mut failure = None;
        let patience = tokio::time::sleep(self.options().attempt_timeout);
        tokio::pin!(patience);
        loop {
            let view = tokio::select! {
                biased;
                view = views.next() => view,
                // A silent node must not hold up what the others have answered.
                () = &mut patience, if best.len() == self.shard_count() as usize => None,
            };
            let Some(view) = view else { break };
            let (node, shards) = match view {
                Ok(view) => view,
                Err(error) => {
                    failure = Some(error);
                    continue;
                }
            };
            for feed in shards {
                let leads = Arc::ptr_eq(&node, &self.shared.node_for(ShardId::new(feed.shard), 0));
                let rank = best.get(&feed.shard).map(|(leads, feed)| (*leads, feed.end_offset));
                if rank < Some((leads, feed.end_offset)) {
                    best.insert(feed.shard, (leads, feed));
                }
            }
            if best.values().all(|(leads, _)| *leads) {
                break;
            }
        }
        match failure {
            Some(error) if best.is_empty() => Err(error),
            _ => Ok(best.into_values().map(|(_, feed)| feed).collect()),
        }
    }

    /// Moves a group on one shard, creating it if necessary. Running consumers follow.
    ///
    /// The client never sends this twice. After [`Error::Unknown`], read the group with
    /// [`Client::describe_feed`] before you decide to send it again.
    pub async fn reset_group(
        &self,
        group: &str,
        shard: ShardId,
        to: FeedStart,
    ) -> Result<pb::GroupState, Error> {
        let request = pb::UpdateGroupRequest {
            cursor: Some(to.into()),
            ..group_request(GroupAction::Reset, group, shard)
        };
        self.write_group(request).await
    }

    /// Removes a group from all shards, and returns whether it existed. A running consumer would
    /// create it again.
    pub async fn delete_group(&self, group: &str) -> Result<bool, Error> {
        let delete = |shard| {
            self.update_group(group_request(GroupAction::Delete, group, ShardId::new(shard)))
        };
        Ok(try_join_all((0..self.shard_count()).map(delete)).await?.iter().any(Option::is_some))
    }

    /// Sends a group command in its wire form. Meant for gateways; see [`Client::consumer`].
    pub async fn update_group(
        &self,
        request: pb::UpdateGroupRequest,
    ) -> Result<Option<pb::GroupState>, Error> {
        let shard = ShardId::new(request.shard);
        let send = |channel, request| async move { service(channel).update_group(request).await };
        let call = Call::to_group(request.action(), shard).slow(self.options().attempt_timeout);
        let response = self.shared.rpc(call, request, send).await;
        Ok(response.map_err(|error| feed_error(shard, error))?.group)
    }

    /// Sends a command after which the group exists.
    pub(super) async fn write_group(
        &self,
        request: pb::UpdateGroupRequest,
    ) -> Result<pb::GroupState, Error> {
        self.update_group(request)
            .await?
            .ok_or_else(|| Error::protocol("the response has no group"))
    }
}

pub(super) fn group_request(
    action: GroupAction,
    group: &str,
    shard: ShardId,
) -> pb::UpdateGroupRequest {
    pb::UpdateGroupRequest {
        shard: shard.get(),
        group: group.to_owned(),
        action: action.into(),
        ..Default::default()
    }
}
