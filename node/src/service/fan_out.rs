//! Runs a read that spans all shards: on the local replicas, and on other nodes for the rest.
//!
//! The other nodes are told which shards to read and do not fan out again. The read fails if any
//! shard has no reachable replica, because a partial listing looks like a complete one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::future::join_all;
use proto::ids::ShardId;
use proto::metadata::{select_shards, selected_shards};
use proto::pb::{Code, Problem};
use tokio::time::sleep;
use tonic::{Request, Response, Status};

use super::forward::{Call, CallKind, Forwarder, RETRY_INTERVAL};
use crate::peers::Client;
use crate::shards::LocalShard;

impl Forwarder {
    /// Returns responses that together cover every shard, or the shards that `request` selects.
    pub(super) async fn fan_out<M, T, L, R>(
        &self,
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
        let read_local = |message: M, shards: &[ShardId]| {
            let replicas: Result<_, _> = shards.iter().map(|&id| table.readable(id)).collect();
            let read = replicas.map(|replicas| local(message, replicas));
            async move { read?.await }
        };
        if let Some(shards) = selected_shards(request.metadata(), table.count()) {
            return Ok(vec![read_local(request.into_inner(), &shards).await?]);
        }
        // No single shard routes this call.
        let call = Call::new(CallKind::StaleRead, ShardId::new(0), &request);
        let message = request.into_inner();
        let retry_until = call.retry_until();
        let message = &message;
        let read_local = &read_local;
        let remote = &remote;
        let read = |(node, shards): (u64, Vec<ShardId>)| async move {
            let result = if node == self.node.shards.node() {
                read_local(message.clone(), &shards).await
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
            let plan = match self.plan(&missing, &tried) {
                Ok(plan) => plan,
                Err(shard) if self.is_out_of_time(retry_until) => return Err(unreachable(shard)),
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
        shards: &[ShardId],
        tried: &BTreeSet<(ShardId, u64)>,
    ) -> Result<BTreeMap<u64, Vec<ShardId>>, ShardId> {
        let table = &self.node.shards;
        let mut plan = BTreeMap::<_, Vec<_>>::new();
        for &shard in shards {
            let nodes = match table.serving(shard) {
                Some(_) => vec![self.node.shards.node()],
                None => table.candidates(shard),
            };
            let node = nodes.into_iter().find(|&node| !tried.contains(&(shard, node)));
            plan.entry(node.ok_or(shard)?).or_default().push(shard);
        }
        Ok(plan)
    }
}

fn unreachable(shard: ShardId) -> Problem {
    let message =
        format!("no replica of shard {shard} is reachable; run `seatgrid cluster health`");
    Problem::new(Code::Unavailable, message)
}
