//! Forwards the items of enquiries that this node cannot answer, in one call for each other node.
//!
//! Items go to the leaders of their shards. With a maximum staleness they first go to each replica
//! in turn, because one may be recent enough while the shard has no leader.

use std::collections::BTreeMap;
use std::sync::Arc;

use actors::shard::EnquiryItem;
use futures::FutureExt as _;
use futures::future::{BoxFuture, join_all};
use proto::ids::ShardId;
use proto::limits::MAX_ENQUIRY_ITEMS;
use proto::pb::{self, Code, Problem};
use tokio::time::Instant;
use tonic::{Request, Response, Status};

use super::forward::{Call, CallKind, Forwarder};
use crate::peers::Client;
use crate::wire::enquiry;

/// The results of items, with their indexes.
pub(super) type Forwarded = Vec<(usize, pb::EnquiryResult)>;

/// The index of an item, and its shard.
pub(super) type Routed = (usize, ShardId);

fn group_by<K: Ord>(routed: &[Routed], key: impl Fn(ShardId) -> K) -> Vec<Vec<Routed>> {
    let mut groups = BTreeMap::<K, Vec<Routed>>::new();
    for same_shard in routed.chunk_by(|a, b| a.1 == b.1) {
        groups.entry(key(same_shard[0].1)).or_default().extend(same_shard);
    }
    let calls = groups.values().flat_map(|group| group.chunks(MAX_ENQUIRY_ITEMS));
    calls.map(<[Routed]>::to_vec).collect()
}

/// Forwards items that have the same maximum staleness.
#[derive(Clone)]
pub(super) struct Forwarding<'a> {
    pub(super) node: &'a Forwarder,
    pub(super) items: Arc<Vec<EnquiryItem>>,
    /// A leader gets it too. A deposed one would otherwise answer an item that has a position, from
    /// a state of any age.
    pub(super) max_staleness_ms: u32,
    pub(super) deadline: Instant,
}

impl<'a> Forwarding<'a> {
    /// Returns the calls that together give each of the items a result.
    pub(super) fn calls(&self, routed: &[Routed]) -> Vec<BoxFuture<'a, Forwarded>> {
        if self.max_staleness_ms == 0 {
            return self.calls_to_leaders(routed);
        }
        let groups = group_by(routed, |shard| self.node.node.shards.candidates(shard));
        groups.into_iter().map(|group| self.clone().ask_replicas(group).boxed()).collect()
    }

    fn calls_to_leaders(&self, routed: &[Routed]) -> Vec<BoxFuture<'a, Forwarded>> {
        // A shard without a known leader has a call of its own, which waits for one.
        let groups =
            group_by(routed, |shard| self.node.node.shards.live_leader(shard).ok_or(shard));
        groups.into_iter().map(|group| self.clone().ask_leader_of_group(group).boxed()).collect()
    }

    /// For shards on the same nodes. The items that none of them can answer wait for a leader.
    async fn ask_replicas(self, mut open: Vec<Routed>) -> Forwarded {
        let mut done = Vec::new();
        for replica in self.node.node.shards.candidates(open[0].1) {
            let (call, request) = self.request(&open);
            let response = self.node.send(call, replica, &request, enquire_at).await;
            // A leader that has no lease and is too old reports `UNAVAILABLE`.
            open = take_answered(&open, response, &[Code::NotLeader, Code::Unavailable], &mut done);
            if open.is_empty() {
                return done;
            }
        }
        done.extend(join_all(self.calls_to_leaders(&open)).await.into_iter().flatten());
        done
    }

    /// For shards that had one leader. Those that have another by now are asked once more.
    async fn ask_leader_of_group(self, group: Vec<Routed>) -> Forwarded {
        let response = self.ask_leader(&group).await;
        let has_one_shard = group.iter().all(|(_, shard)| *shard == group[0].1);
        if has_one_shard {
            return indexed(&group, response);
        }
        let mut done = Vec::new();
        let moved = take_answered(&group, response, &[Code::NotLeader], &mut done);
        let moved = group_by(&moved, |shard| shard);
        let again = Vec::from_iter(moved.iter().map(|group| self.ask_leader(group)));
        for (group, response) in moved.iter().zip(join_all(again).await) {
            done.extend(indexed(group, response));
        }
        done
    }

    /// Asks the leader of the first item's shard.
    async fn ask_leader(&self, group: &[Routed]) -> Result<pb::EnquireResponse, Problem> {
        let (call, request) = self.request(group);
        let local = |request| self.node.enquire(request, self.deadline);
        self.node.run(call, request, local, enquire_at).await
    }

    fn request(&self, group: &[Routed]) -> (Call, pb::EnquireRequest) {
        let timeout = self.deadline.saturating_duration_since(Instant::now());
        let request = pb::EnquireRequest {
            items: group.iter().map(|&(index, _)| enquiry::wire_item(&self.items[index])).collect(),
            max_staleness_ms: self.max_staleness_ms,
            local_only: true,
        };
        (Call::own(CallKind::Read, group[0].1, timeout, false), request)
    }
}

async fn enquire_at(
    node: Client,
    request: Request<pb::EnquireRequest>,
) -> Result<Response<pb::EnquireResponse>, Status> {
    node.inventory().enquire(request).await
}

/// The result of each item of a call.
fn indexed(group: &[Routed], response: Result<pb::EnquireResponse, Problem>) -> Forwarded {
    let results = match response {
        Ok(response) => response.results,
        Err(problem) => vec![enquiry::failed(problem); group.len()],
    };
    group.iter().map(|&(index, _)| index).zip(results).collect()
}

/// Adds the results of a call to `done`, and returns the items that failed with one of `retried`.
fn take_answered(
    group: &[Routed],
    response: Result<pb::EnquireResponse, Problem>,
    retried: &[Code],
    done: &mut Forwarded,
) -> Vec<Routed> {
    let mut elsewhere = Vec::new();
    for (&routed, (index, result)) in group.iter().zip(indexed(group, response)) {
        if enquiry::problem_of(&result).is_some_and(|problem| retried.contains(&problem.code())) {
            elsewhere.push(routed);
        } else {
            done.push((index, result));
        }
    }
    elsewhere
}
