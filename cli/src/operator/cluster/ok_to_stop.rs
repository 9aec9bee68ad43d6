//! `seatgrid member ok-to-stop`: whether the cluster keeps working without some of its nodes.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use client_sdk::pb::Code;
use client_sdk::{Client, Error};
use node::health::MAX_STOP_LEASE;
use proto::metadata::NODE_KEY;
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

/// Checks for one reservation. Another caller's reservation or a lost reply takes a further one.
const RESERVE_ATTEMPTS: u32 = 5;

const NOT_SUPPORTED: &str = "the stop is not reserved, because that needs a metadata group and a \
                             connection to a node of release 0.5.0 or later; stop no other node \
                             meanwhile";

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
    /// Reserve the stop with a yes, and count the nodes that others have reserved as down. A
    /// reservation ends when its node has restarted, or after this time. Default: 1m.
    #[arg(long, value_name = "DURATION", num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "1m", value_parser = lease)]
    reserve: Option<Duration>,
    /// Also say yes if the nodes answer neither this command nor their peers. Use it only on the
    /// node's own machine: from elsewhere, a network partition looks the same.
    #[arg(long)]
    or_hung: bool,
}

fn lease(text: &str) -> Result<Duration, String> {
    let lease = value::positive_duration(text)?;
    if lease > MAX_STOP_LEASE {
        return Err(format!("must be at most {}m", MAX_STOP_LEASE.as_secs() / 60));
    }
    Ok(lease)
}

#[derive(Debug, Serialize)]
pub(crate) struct Verdict {
    nodes: Vec<u64>,
    pub(crate) ok_to_stop: bool,
    pub(crate) blockers: Vec<Blocker>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reserved_until_ms: Option<u64>,
    /// The yes is only because the nodes do not work anyway.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    hung: bool,
}

/// Whether the nodes that other callers have reserved count as down.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reservations {
    Ignored,
    Respected,
}

pub(crate) async fn run(context: &Context, client: &Client, args: Args) -> Result<(), Failure> {
    let started = Instant::now();
    let mut shown = String::new();
    let nodes = BTreeSet::from_iter(args.ids);
    let verdict = loop {
        if args.or_hung && are_hung(context, client, &nodes).await? {
            break Verdict { hung: true, ..Verdict::new(&nodes, Vec::new()) };
        }
        let checked = match args.reserve {
            Some(lease) => check_and_reserve(context, client, &nodes, lease).await,
            None => check(context, client, &nodes).await,
        };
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

/// Fails if no node at all responds, so that a stop does not wait for a cluster that is down.
async fn are_hung(
    context: &Context,
    client: &Client,
    nodes: &BTreeSet<u64>,
) -> Result<bool, Failure> {
    let started = Instant::now();
    loop {
        let read = Health::read(client, context.timeout.min(CHECK_TIME)).await;
        match read.and_then(require_response) {
            Ok(health) => {
                require_members(&health, nodes)?;
                return Ok(nodes.iter().all(|&node| health.is_hung(node)));
            }
            Err(error) if error.is_retryable() && started.elapsed() < CHECK_TIME => {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
            Err(error) => return Err(error.into()),
        }
    }
}

fn require_response(health: Health) -> Result<Health, Error> {
    if health.has_responses() {
        return Ok(health);
    }
    Err(Error::Unavailable { message: "no node reports its status".into() })
}

/// Says yes only if no stop was reserved between the check's last reports and its own reservation.
async fn check_and_reserve(
    context: &Context,
    client: &Client,
    nodes: &BTreeSet<u64>,
    lease: Duration,
) -> Result<Verdict, Failure> {
    let mut why = String::new();
    for _ in 0..RESERVE_ATTEMPTS {
        let (verdict, health) = observe(context, client, nodes, Reservations::Respected).await?;
        if !verdict.ok_to_stop {
            return Ok(verdict);
        }
        // The first node of an upgrade must be able to stop.
        let Some((endpoint, request)) = health.stop_request(nodes, lease) else {
            context.output.warn(NOT_SUPPORTED);
            return Ok(verdict);
        };
        why = match client.reserve_stop(endpoint, request).await {
            Ok(response) if response.until_ms.is_some() => {
                return Ok(Verdict { reserved_until_ms: response.until_ms, ..verdict });
            }
            Ok(_) => "another caller has just reserved one".to_owned(),
            // The connection to a load balancer ends at a 0.4.0 node, which cannot relay the call.
            Err(Error::Invalid(invalid)) if invalid.field == NODE_KEY => {
                context.output.warn(NOT_SUPPORTED);
                return Ok(verdict);
            }
            Err(error)
                if matches!(error.code(), Code::PermissionDenied | Code::Unauthenticated) =>
            {
                return Err(error.into());
            }
            // If it was stored after all, it does not block the next check of the same nodes.
            Err(error) => error.to_string(),
        };
    }
    Ok(Verdict::new(nodes, vec![Blocker::not_reserved(&why)]))
}

/// The plain question, which neither makes nor reads reservations.
pub(crate) async fn check(
    context: &Context,
    client: &Client,
    nodes: &BTreeSet<u64>,
) -> Result<Verdict, Failure> {
    Ok(observe(context, client, nodes, Reservations::Ignored).await?.0)
}

/// Says yes only on evidence from after its start: probes of links and disks that began since, and
/// replicas that have applied what any had applied then. It therefore sees every earlier fault.
/// Also returns the reports that decided.
async fn observe(
    context: &Context,
    client: &Client,
    nodes: &BTreeSet<u64>,
    reservations: Reservations,
) -> Result<(Verdict, Health), Failure> {
    let started = Instant::now();
    let timeout = context.timeout.min(CHECK_TIME);
    let mut health = Health::probe(client, timeout).await?;
    require_members(&health, nodes)?;
    let mut baseline = health.baseline();
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        baseline.max_age = started.elapsed().min(CHECK_TIME);
        baseline.require_writes(&health, POLL_INTERVAL);
        health = Health::probe(client, timeout).await?;
        if reservations == Reservations::Respected {
            baseline.reserved = health.reserved_stops();
        }
        let blockers = health.blockers(nodes, &baseline);
        if blockers.iter().all(Blocker::is_permanent) || started.elapsed() >= CHECK_TIME {
            return Ok((Verdict::new(nodes, blockers), health));
        }
    }
}

fn require_members(health: &Health, nodes: &BTreeSet<u64>) -> Result<(), Failure> {
    if let Some(node) = nodes.iter().find(|node| !health.statuses.contains_key(node)) {
        let unknown = Failure::usage(format!("node {node} is not a member"));
        return Err(unknown.hint("see `seatgrid member list`"));
    }
    Ok(())
}

impl Verdict {
    fn new(nodes: &BTreeSet<u64>, blockers: Vec<Blocker>) -> Self {
        let nodes = nodes.iter().copied().collect();
        let ok_to_stop = blockers.is_empty();
        Self { nodes, ok_to_stop, blockers, reserved_until_ms: None, hung: false }
    }

    /// The blockers on one line.
    pub(crate) fn reasons(&self) -> String {
        Vec::from_iter(self.blockers.iter().map(ToString::to_string)).join(". ")
    }
}

impl Show for Verdict {
    fn text(&self) -> String {
        let nodes = list("node", &self.nodes);
        if self.hung {
            return format!("ok to stop {nodes}: no answer to this command or to any peer");
        }
        if self.ok_to_stop {
            let until = self.reserved_until_ms.map(value::unix_ms_text);
            let lease = until.map(|time| format!("; reserved until {time}")).unwrap_or_default();
            return format!("ok to stop {nodes}: every group keeps a working majority{lease}");
        }
        let lines =
            self.blockers.iter().map(|it| format!("\n  {}", escape::inline(&it.to_string())));
        format!("not ok to stop {nodes}:{}", String::from_iter(lines))
    }
}
