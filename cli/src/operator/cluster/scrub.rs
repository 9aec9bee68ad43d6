//! `seatgrid cluster scrub`, and the part of `seatgrid check` that is about stored data.

use std::collections::BTreeSet;
use std::time::Duration;

use client_sdk::{Client, Error, pb};
use futures::future::join_all;
use indicatif::{HumanBytes, ProgressBar};
use serde::Serialize;
use tokio::time::{Instant, sleep};

use crate::base::failure::{Exit, Failure};
use crate::base::node_problem::poll;
use crate::base::output::{Show, progress, table, table_text};
use crate::base::{escape, node_problem, value};
use crate::context::Context;

const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Time limit for a status that only adds to the result of an audit.
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Scrub only this node. Can be repeated.
    #[arg(long = "node", value_name = "ID")]
    nodes: Vec<u64>,
    /// Time allowed for the repair of the damage that is found.
    #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = value::duration)]
    wait: Duration,
}

/// The stored data of all nodes that were asked.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Report {
    nodes: Vec<NodeReport>,
}

#[derive(Debug, Default, Serialize)]
struct NodeReport {
    node: u64,
    verified_bytes: u64,
    /// Stores that were repaired during the command.
    repaired: u64,
    /// The damage that remains.
    damage: BTreeSet<String>,
    /// Why not all data was read.
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
}

pub(crate) async fn run(context: &Context, client: &Client, args: Args) -> Result<(), Failure> {
    let mut nodes = node_problem::topology(client).await?.nodes;
    let is_known = |id: &&u64| nodes.iter().any(|node| node.node_id == **id);
    if let Some(unknown) = args.nodes.iter().find(|id| !is_known(id)) {
        return Err(Failure::usage(format!("the cluster has no node {unknown}"))
            .hint("`seatgrid cluster status` lists the nodes"));
    }
    if !args.nodes.is_empty() {
        nodes.retain(|node| args.nodes.contains(&node.node_id));
    }
    let report = Report::scrub(client, &nodes, args.wait).await?;
    context.print(&report)?;
    if report.has_damage() {
        return Err(Failure::silent(Exit::Failed));
    }
    if report.is_incomplete() {
        return Err(Failure::silent(Exit::Unavailable));
    }
    Ok(())
}

impl Report {
    /// Runs a pass on each node, and allows `wait` for the repairs.
    pub(crate) async fn scrub(
        client: &Client,
        nodes: &[pb::NodeInfo],
        wait: Duration,
    ) -> Result<Self, Error> {
        let bar = progress(0, "{wide_bar} {pos}/{len} stores and shards");
        let results = join_all(nodes.iter().map(|node| scrub_node(client, node, wait, &bar))).await;
        bar.finish_and_clear();
        let mut report = Self::default();
        for (node, result) in nodes.iter().zip(results) {
            report.nodes.push(match result {
                Ok(scrubbed) => scrubbed,
                Err(error @ Error::Invalid(_)) => return Err(error),
                Err(error) => {
                    let error = Some(node_problem::cause(&error));
                    NodeReport { node: node.node_id, error, ..NodeReport::default() }
                }
            });
        }
        Ok(report)
    }

    /// The damage that the nodes already know of, and have not repaired within `wait`.
    pub(crate) async fn known_damage(
        client: &Client,
        nodes: &[pb::NodeInfo],
        wait: Duration,
    ) -> Self {
        let read = async |node: &pb::NodeInfo| {
            let status = tokio::time::timeout(STATUS_TIMEOUT, client.status(&node.endpoint));
            let status = status.await.ok()?.ok()?;
            let status = await_repairs(client, node, status, wait).await;
            Some(NodeReport { node: node.node_id, damage: damage(&status), ..Default::default() })
        };
        let reports = join_all(nodes.iter().map(read)).await.into_iter().flatten();
        Self { nodes: reports.filter(|report| !report.damage.is_empty()).collect() }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.nodes.is_empty()
    }

    pub(crate) fn has_damage(&self) -> bool {
        self.nodes.iter().any(|node| !node.damage.is_empty())
    }

    pub(crate) fn is_incomplete(&self) -> bool {
        self.nodes.iter().any(|node| node.error.is_some())
    }
}

/// A pass may take longer than the client's deadline, as long as the node answers.
async fn scrub_node(
    client: &Client,
    node: &pb::NodeInfo,
    wait: Duration,
    bar: &ProgressBar,
) -> Result<NodeReport, Error> {
    let unavailable = |why: &str| Error::Unavailable { message: why.to_owned() };
    let first = status(client, node).await?;
    let before = first.scrub.ok_or_else(|| unavailable("its release has no scrubber"))?;
    let pass = client.start_scrub(&node.endpoint).await?;
    bar.inc_length(before.parts.into());
    let mut shown = 0;
    let mut uptime_ms = first.uptime_ms;
    let ended = loop {
        sleep(POLL_INTERVAL).await;
        let now = status(client, node).await?;
        let scrub = now.scrub.clone().unwrap_or_default();
        if now.uptime_ms < uptime_ms || scrub.pass < pass {
            return Err(unavailable("it has restarted during the pass"));
        }
        uptime_ms = now.uptime_ms;
        let has_ended = scrub.ended_pass >= pass;
        let done = if has_ended { scrub.parts } else { scrub.parts_done }.max(shown);
        bar.inc((done - shown).into());
        shown = done;
        if has_ended {
            break now;
        }
    };
    let last = await_repairs(client, node, ended, wait).await;
    let after = last.scrub.clone().unwrap_or_default();
    Ok(NodeReport {
        node: node.node_id,
        verified_bytes: after.verified_bytes.saturating_sub(before.verified_bytes),
        repaired: after.damage_repaired.saturating_sub(before.damage_repaired),
        damage: damage(&last),
        error: (!after.error.is_empty()).then_some(after.error),
    })
}

/// Retries until the client's deadline.
async fn status(client: &Client, node: &pb::NodeInfo) -> Result<pb::GetStatusResponse, Error> {
    let read = || async {
        match client.status(&node.endpoint).await {
            Err(error) if error.is_retryable() => Err(node_problem::cause(&error)),
            result => Ok(result),
        }
    };
    poll(client.options().deadline, read).await.map_err(|message| Error::Unavailable { message })?
}

/// The first status without damage, or the last one within `wait`.
async fn await_repairs(
    client: &Client,
    node: &pb::NodeInfo,
    mut last: pb::GetStatusResponse,
    wait: Duration,
) -> pb::GetStatusResponse {
    let deadline = Instant::now() + wait;
    while !damage(&last).is_empty() && Instant::now() < deadline {
        sleep(POLL_INTERVAL).await;
        last = client.status(&node.endpoint).await.unwrap_or(last);
    }
    last
}

fn damage(status: &pb::GetStatusResponse) -> BTreeSet<String> {
    node::health::damaged_groups(status).map(|group| group.damage.clone()).collect()
}

impl Show for Report {
    fn text(&self) -> String {
        let mut nodes = table(["NODE", "VERIFIED", "REPAIRED", "STORED DATA"]);
        let mut details = String::new();
        for NodeReport { node, verified_bytes, repaired, damage, error } in &self.nodes {
            let state = match (damage.is_empty(), error) {
                (false, _) => "damaged",
                (true, Some(_)) => "not verified",
                (true, None) => "intact",
            };
            let verified = HumanBytes(*verified_bytes).to_string();
            nodes.add_row([node.to_string(), verified, repaired.to_string(), state.to_owned()]);
            for what in damage {
                details += &format!("\ndamage: node {node}: {}", escape::inline(what));
            }
            if let Some(why) = error {
                details += &format!("\nnot verified: node {node}: {}", escape::inline(why));
            }
        }
        if self.has_damage() {
            details += "\nhint: the repair goes on. If the damage stays and `seatgrid member \
                        ok-to-stop` says yes for the damaged node, restart that node; otherwise \
                        stop no node. See docs/cluster/damage.md";
        }
        table_text(&nodes) + &details
    }
}
