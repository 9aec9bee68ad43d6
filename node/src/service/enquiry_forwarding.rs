//! Forwards the items of enquiries to the leaders of their shards, in one call for each leader.

use std::collections::BTreeMap;
use std::sync::Arc;

use actors::ids::LogPosition;
use actors::shard::EnquiryItem;
use futures::FutureExt as _;
use futures::future::{BoxFuture, join_all};
use proto::ids::ShardId;
use proto::limits::MAX_ENQUIRY_ITEMS;
use proto::pb::enquiry_result::Result as Outcome;
use proto::pb::{self, Code, Problem};
use tokio::time::Instant;

use super::forward::{Call, CallKind, Forwarder};
use crate::peers::Client;
use crate::wire::enquiry;

/// The results of items, with their indexes.
pub(super) type Forwarded = Vec<(usize, pb::EnquiryResult)>;

/// The index of an item, and its shard.
type Routed = (usize, ShardId);

fn group_by<K: Ord>(routed: Vec<Routed>, key: impl Fn(ShardId) -> K) -> Vec<Vec<Routed>> {
    let mut groups = BTreeMap::<K, Vec<Routed>>::new();
    for (index, shard) in routed {
        groups.entry(key(shard)).or_default().push((index, shard));
    }
    let calls = groups.values().flat_map(|group| group.chunks(MAX_ENQUIRY_ITEMS));
    calls.map(<[Routed]>::to_vec).collect()
}

impl Forwarder {
    /// Returns the calls that together give each of the items a result.
    pub(super) fn forward_enquiries<'a>(
        &'a self,
        items: &Arc<Vec<EnquiryItem>>,
        routed: Vec<Routed>,
        deadline: Instant,
    ) -> Vec<BoxFuture<'a, Forwarded>> {
        // A shard without a known leader has a call of its own, which waits for one.
        let groups = group_by(routed, |shard| self.node.shards.live_leader(shard).ok_or(shard));
        let call = |group| self.ask_leader_of_group(Arc::clone(items), group, deadline).boxed();
        groups.into_iter().map(call).collect()
    }

    /// For shards that had one leader. Those that have another by now are asked once more.
    async fn ask_leader_of_group(
        &self,
        items: Arc<Vec<EnquiryItem>>,
        group: Vec<Routed>,
        deadline: Instant,
    ) -> Forwarded {
        let results = self.ask_leader(&items, &group, deadline).await;
        let has_several_shards = group.iter().any(|(_, shard)| *shard != group[0].1);
        let mut done = Vec::new();
        let mut moved = Vec::new();
        for ((index, shard), (_, result)) in group.into_iter().zip(results) {
            let code = enquiry::problem_of(&result).map(Problem::code);
            if code == Some(Code::NotLeader) && has_several_shards {
                moved.push((index, shard));
            } else {
                done.push((index, result));
            }
        }
        let moved = group_by(moved, |shard| shard);
        let again = Vec::from_iter(moved.iter().map(|it| self.ask_leader(&items, it, deadline)));
        done.extend(join_all(again).await.into_iter().flatten());
        done
    }

    /// Asks the leader of the first item's shard.
    async fn ask_leader(
        &self,
        items: &[EnquiryItem],
        group: &[Routed],
        deadline: Instant,
    ) -> Forwarded {
        let asked_at = Instant::now();
        let request = pb::EnquireRequest {
            items: group.iter().map(|&(index, _)| enquiry::wire_item(&items[index])).collect(),
            max_staleness_ms: 0,
            local_only: true,
        };
        let timeout = deadline.saturating_duration_since(asked_at);
        let call = Call::own(CallKind::Read, group[0].1, timeout, false);
        let local = |request| self.enquire(request, deadline);
        let remote = |to: Client, request| async move { to.inventory().enquire(request).await };
        let results = match self.run(call, request, local, remote).await {
            Ok(response) => response.results,
            Err(problem) => vec![enquiry::failed(problem); group.len()],
        };
        for (&(index, shard), result) in group.iter().zip(&results) {
            // The answer to an item with a position need not be linearizable.
            if items[index].after.is_none() {
                self.record_position(shard, asked_at, result);
            }
        }
        group.iter().map(|&(index, _)| index).zip(results).collect()
    }

    /// Lets the local replica answer later reads that accept some staleness.
    fn record_position(&self, shard: ShardId, asked_at: Instant, result: &pb::EnquiryResult) {
        if let Some(Outcome::Answer(answer)) = &result.result
            && let Some(position) = answer.position.filter(|position| position.index != 0)
            && let Some(local) = self.node.shards.get(shard.get())
        {
            local.leader_reports.record(asked_at, LogPosition::from_packed(position.index));
        }
    }
}
