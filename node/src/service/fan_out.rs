//! Runs a read that spans all shards: on their leaders, or for a stale read on any replica.
//!
//! The other nodes are told which shards to read and do not fan out again. The read fails if any
//! shard cannot be read, because a partial listing looks like a complete one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::future::{join_all, try_join_all};
use proto::ids::ShardId;
use proto::metadata::{select_shards, selected_shards};
use proto::pb::{Code, Problem};
use tokio::time::sleep;
use tonic::{Request, Response, Status};

use super::forward::{Call, CallKind, Forwarder, RETRY_INTERVAL};
use crate::peers::Client;
use crate::shards::{LocalShard, ShardTable};
use crate::wire;

impl Forwarder {
    /// Returns responses that together cover every shard, or the shards that `request` selects.
    pub(super) async fn fan_out<M, T, L, R>(
        &self,
        kind: CallKind,
        request: Request<M>,
        local: impl Fn(M, Vec<Arc<LocalShard>>) -> L,
        remote: impl Fn(Client, Request<M>) -> R,
    ) -> Result<Vec<T>, Problem>
    where
        M: prost::Message + Clone,
        L: Future<Output = Result<T, Problem>>,
        R: Future<Output = Result<Response<T>, Status>>,
    {
        let table = &self.node.shards;
        let local = &local;
        let read_local = |message: M, shards: Vec<ShardId>| async move {
            let replicas = fresh_replicas(table, kind, shards).await?;
            local(message, replicas).await
        };
        if let Some(shards) = selected_shards(request.metadata(), table.count()) {
            return Ok(vec![read_local(request.into_inner(), shards).await?]);
        }
        // No single shard routes this call.
        let call = Call::new(kind, ShardId::new(0), &request);
        let message = request.into_inner();
        let retry_until = call.retry_until();
        let message = &message;
        let read_local = &read_local;
        let remote = &remote;
        let read = |(node, shards): (u64, Vec<ShardId>)| async move {
            let result = if node == self.node.shards.node() {
                read_local(message.clone(), shards.clone()).await
            } else {
                let selecting = |client, mut request: Request<M>| {
                    select_shards(request.metadata_mut(), &shards);
                    remote(client, request)
                };
                self.send(call, node, message, selecting).await
            };
            (node, shards, result)
        };
        let mut missing: Vec<ShardId> = table.ids().collect();
        let mut responses = Vec::new();
        let mut tried = BTreeSet::new();
        while !missing.is_empty() {
            let plan = match self.plan(kind, &missing, &tried) {
                Ok(plan) => plan,
                Err(shard) if self.is_out_of_time(retry_until) => {
                    return Err(unreachable(kind, shard));
                }
                Err(_) => {
                    table.cache().request_refresh();
                    tried.clear();
                    sleep(RETRY_INTERVAL).await;
                    continue;
                }
            };
            missing.clear();
            for (node, shards, result) in join_all(plan.into_iter().map(&read)).await {
                match result {
                    Ok(response) => responses.push(response),
                    Err(problem) if problem.code() == Code::NotLeader => {
                        tried.extend(shards.iter().map(|&shard| (shard, node)));
                        missing.extend(shards);
                    }
                    Err(problem) => return Err(problem),
                }
            }
        }
        Ok(responses)
    }

    /// Assigns each shard to a node that has not failed to read it, or returns a shard without one.
    fn plan(
        &self,
        kind: CallKind,
        shards: &[ShardId],
        tried: &BTreeSet<(ShardId, u64)>,
    ) -> Result<BTreeMap<u64, Vec<ShardId>>, ShardId> {
        let table = &self.node.shards;
        let mut plan = BTreeMap::<_, Vec<_>>::new();
        for &shard in shards {
            let nodes = match table.serving(shard) {
                Some(_) if kind == CallKind::StaleRead => vec![table.node()],
                Some(_) => Vec::from_iter(table.live_leader(shard)),
                None => table.candidates(shard),
            };
            let node = nodes.into_iter().find(|&node| !tried.contains(&(shard, node)));
            plan.entry(node.ok_or(shard)?).or_default().push(shard);
        }
        Ok(plan)
    }
}

/// The local replicas of `shards`, if all are fresh enough for a read of this kind.
async fn fresh_replicas(
    table: &ShardTable,
    kind: CallKind,
    shards: Vec<ShardId>,
) -> Result<Vec<Arc<LocalShard>>, Problem> {
    let fresh_replica = |shard: ShardId| async move {
        let replica = table.readable(shard)?;
        // A replica that has missed a booking would report that there is none.
        if kind != CallKind::StaleRead {
            let confirmed = replica.handle.is_confirmed_leader().await;
            let is_leader = confirmed.map_err(|failure| table.read_problem(shard, failure))?;
            if !is_leader {
                return Err(wire::not_leader(table.hint(shard, None)));
            }
        }
        Ok(replica)
    };
    try_join_all(shards.into_iter().map(fresh_replica)).await
}

fn unreachable(kind: CallKind, shard: ShardId) -> Problem {
    let needed = if kind == CallKind::StaleRead { "replica" } else { "leader" };
    let message =
        format!("no {needed} of shard {shard} is reachable; run `seatgrid cluster health`");
    Problem::new(Code::Unavailable, message)
}
