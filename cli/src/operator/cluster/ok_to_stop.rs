//! `seatgrid member ok-to-stop`: whether the cluster keeps working without some of its nodes.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use client_sdk::Client;
use serde::Serialize;

use crate::base::failure::{Exit, Failure};
use crate::base::output::Show;
use crate::base::{escape, value};
use crate::context::Context;
use crate::health::quorum::Blocker;
use crate::health::{Health, list};

/// How long one check waits for evidence. A busy node or an election takes less.
const CHECK_TIME: Duration = Duration::from_secs(5);

/// Just above the interval of the nodes' probes.
const POLL_INTERVAL: Duration = Duration::from_millis(600);

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Ids of the nodes that would be down at the same time.
    #[arg(required = true, value_name = "ID", value_delimiter = ',')]
    ids: Vec<u64>,
    /// Repeat the check until the answer is yes, for at most this long. Default: 10m. It does not
    /// wait for more voters or for an upgrade.
    #[arg(long, value_name = "DURATION", num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "10m", value_parser = value::duration)]
    wait: Option<Duration>,
}

#[derive(Debug, Serialize)]
pub(crate) struct Verdict {
    nodes: Vec<u64>,
    pub(crate) ok_to_stop: bool,
    pub(crate) blockers: Vec<Blocker>,
}

pub(crate) async fn run(context: &Context, client: &Client, args: Args) -> Result<(), Failure> {
    let started = Instant::now();
    let mut shown = String::new();
    let nodes = BTreeSet::from_iter(args.ids);
    let verdict = loop {
        let checked = check(context, client, &nodes).await;
        let may_wait = args.wait.is_some_and(|wait| started.elapsed() < wait);
        let waits_for = match checked {
            Ok(verdict) if may_wait && !verdict.blockers.iter().all(Blocker::is_permanent) => {
                verdict.reasons()
            }
            Err(failure) if may_wait && failure.reports_outage() => "no node responds".to_owned(),
            checked => break checked?,
        };
        if waits_for != shown {
            context.output.status(&format!("waiting: {waits_for}"));
            shown = waits_for;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    };
    context.print(&verdict)?;
    if verdict.ok_to_stop { Ok(()) } else { Err(Failure::silent(Exit::Refused)) }
}

/// Says yes only on evidence from after its start: probes of links and disks that began since, and
/// replicas that have applied what any had applied then. It therefore sees every earlier fault.
pub(crate) async fn check(
    context: &Context,
    client: &Client,
    nodes: &BTreeSet<u64>,
) -> Result<Verdict, Failure> {
    let started = Instant::now();
    let timeout = context.timeout.min(CHECK_TIME);
    let mut health = Health::probe(client, timeout).await?;
    if let Some(node) = nodes.iter().find(|node| !health.statuses.contains_key(node)) {
        let unknown = Failure::usage(format!("node {node} is not a member"));
        return Err(unknown.hint("see `seatgrid member list`"));
    }
    let mut baseline = health.baseline();
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        baseline.max_age = started.elapsed().min(CHECK_TIME);
        baseline.require_writes(&health, POLL_INTERVAL);
        health = Health::probe(client, timeout).await?;
        let blockers = health.blockers(nodes, &baseline);
        if blockers.iter().all(Blocker::is_permanent) || started.elapsed() >= CHECK_TIME {
            let nodes = nodes.iter().copied().collect();
            return Ok(Verdict { nodes, ok_to_stop: blockers.is_empty(), blockers });
        }
    }
}

impl Verdict {
    /// The blockers on one line.
    pub(crate) fn reasons(&self) -> String {
        Vec::from_iter(self.blockers.iter().map(ToString::to_string)).join(". ")
    }
}

impl Show for Verdict {
    fn text(&self) -> String {
        let nodes = list("node", &self.nodes);
        if self.ok_to_stop {
            return format!("ok to stop {nodes}: every group keeps a working majority");
        }
        let lines =
            self.blockers.iter().map(|it| format!("\n  {}", escape::inline(&it.to_string())));
        format!("not ok to stop {nodes}:{}", String::from_iter(lines))
    }
}
