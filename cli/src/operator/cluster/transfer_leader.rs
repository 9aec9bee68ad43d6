//! `seatgrid cluster transfer-leader`.

use client_sdk::ids::{NodeId, ShardId};
use client_sdk::{Client, pb};
use futures::future::{join_all, select_ok};
use serde_json::json;

use crate::base::failure::Failure;
use crate::base::node_problem;
use crate::base::node_problem::{NodeProblem, poll};
use crate::changes::unknown_outcome::send_until_found;
use crate::context::Context;

/// A link answers a probe twice a second.
const MAX_PROBE_AGE_MS: u64 = 3_000;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Shard number.
    shard: u32,
    /// Id of the new leader. Default: any other voter.
    #[arg(long, value_name = "NODE")]
    to: Option<u64>,
    /// Only request the transfer, without checking the new leader before or after it.
    #[arg(long)]
    no_wait: bool,
}

pub(crate) async fn run(context: &Context, client: &Client, args: Args) -> Result<(), Failure> {
    let Args { shard, to, no_wait } = args;
    let request = || client.transfer_leader(ShardId::new(shard), to.map(NodeId::new));
    let pb::GetTopologyResponse { nodes, shards, .. } = node_problem::topology(client).await?;
    let target = nodes.iter().find(|node| Some(node.node_id) == to);
    // The cluster explains a wrong shard or node.
    let Some(info) = shards.get(shard as usize).filter(|_| !no_wait) else {
        request().await?;
        let message = format!("requested a new leader for shard {shard} and its group");
        return context.output.done(&message, &json!({ "shard": shard, "to": to }));
    };
    let watcher = Watcher { context, client, shard };
    // The leader rejects calls once a transfer has begun, even if the target is not elected.
    if let Some(target) = target.filter(|node| info.voters.contains(&node.node_id)) {
        watcher.await_readiness(target).await.map_err(|problem| {
            let outcome = format!("the leadership of shard {shard} was not transferred");
            node_problem::failure(&outcome, &[problem]).hint("choose another node with --to")
        })?;
    }
    let old = match to {
        Some(_) => None,
        None => watcher.await_leader(nodes.iter()).await,
    };
    let is_wanted =
        |node: &&pb::NodeInfo| to.is_none_or(|to| to == node.node_id) && old != Some(node.node_id);
    let wanted = Vec::from_iter(nodes.iter().filter(is_wanted).cloned());
    send_until_found(context, request, || watcher.any_leads(&wanted)).await?;
    let Some(leader) = watcher.await_leader(wanted.iter()).await else {
        let mut problems = Vec::new();
        for node in &wanted {
            let symptom = "it has not reported that it leads".to_owned();
            problems.push(NodeProblem::explained(client, node, symptom));
        }
        let outcome = format!("the transfer of shard {shard} was requested, but is not confirmed");
        return Err(node_problem::failure(&outcome, &join_all(problems).await)
            .hint("`seatgrid cluster shards` shows the leader"));
    };
    if let Some(node) = wanted.iter().find(|node| node.node_id == leader) {
        for voter in watcher.unreached_voters(node).await {
            let effect = "that replica falls behind";
            context
                .output
                .status(&format!("warning: node {leader} cannot reach node {voter}; {effect}"));
        }
    }
    let message = format!("transferred leadership of shard {shard} and its group to node {leader}");
    context.output.done(&message, &json!({ "shard": shard, "to": to, "leader": leader }))
}

/// Reads the replicas of one shard.
struct Watcher<'a> {
    context: &'a Context,
    client: &'a Client,
    shard: u32,
}

impl Watcher<'_> {
    /// Waits until the node's replica could take over.
    async fn await_readiness(&self, node: &pb::NodeInfo) -> Result<(), NodeProblem> {
        let is_ready = || async {
            match self.replica(node).await?.catching_up {
                true => Err("its replica is catching up".to_owned()),
                false => Ok(()),
            }
        };
        let ready = poll(self.context.timeout, is_ready).await;
        ready.map_err(|cause| NodeProblem { node: node.node_id, cause })
    }

    /// `Some` if one of `nodes` leads now.
    async fn any_leads(&self, nodes: &[pb::NodeInfo]) -> Result<Option<()>, client_sdk::Error> {
        let replicas = join_all(nodes.iter().map(|node| self.replica(node))).await;
        Ok(replicas.into_iter().flatten().find(|replica| replica.role == "leader").map(drop))
    }

    /// The first of `nodes` to report that it leads with a majority.
    async fn await_leader(&self, nodes: impl Iterator<Item = &pb::NodeInfo>) -> Option<u64> {
        let waits = Vec::from_iter(nodes.map(|node| {
            Box::pin(poll(self.context.timeout, move || async move {
                match self.replica(node).await?.role.as_str() {
                    "leader" => Ok(node.node_id),
                    role => Err(format!("it is a {role}")),
                }
            }))
        }));
        if waits.is_empty() {
            return None;
        }
        select_ok(waits).await.ok().map(|(leader, _)| leader)
    }

    /// The voters to which the node has no working link.
    async fn unreached_voters(&self, node: &pb::NodeInfo) -> Vec<u64> {
        let quorum = self.client.status(&node.endpoint).await.ok().and_then(|status| status.quorum);
        let groups = quorum.unwrap_or_default().groups.into_iter();
        let group = groups.filter(|it| (it.first_shard..it.end_shard).contains(&self.shard));
        let is_broken = |link: &pb::PeerLink| {
            !link.connected || link.probe_age_ms.is_some_and(|age_ms| age_ms > MAX_PROBE_AGE_MS)
        };
        group.flat_map(|it| it.links).filter(is_broken).map(|link| link.node_id).collect()
    }

    /// The node's replica, if it is in contact with a leader and can write.
    async fn replica(&self, node: &pb::NodeInfo) -> Result<pb::ReplicaStatus, String> {
        let status = self.client.status(&node.endpoint).await;
        let mut status = status.map_err(|error| node_problem::cause(&error))?;
        // Neither the other shards nor the metadata group take part.
        status.replicas.retain(|replica| replica.shard == self.shard);
        status.metadata = None;
        match node_problem::impairment(&status) {
            Some(cause) => Err(cause),
            None => status.replicas.pop().ok_or_else(|| "it has no replica".to_owned()),
        }
    }
}
