//! `seatgrid member ok-to-stop`: asks a node whether the cluster keeps working without some nodes.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use client_sdk::pb::Code;
use client_sdk::{Client, Error, pb};
use node::health::{MAX_STOP_CHECK_TIME, MAX_STOP_LEASE};

use super::stop_verdict::Verdict;
use crate::base::failure::{Exit, Failure};
use crate::base::value;
use crate::context::Context;
use crate::health::Health;

/// How long the command waits for the status of the nodes.
const STATUS_WAIT: Duration = Duration::from_secs(5);

const POLL_INTERVAL: Duration = Duration::from_millis(600);

/// Checks for one reservation. Another reservation, a move or a lost reply takes a further one.
const RESERVE_ATTEMPTS: u32 = 5;

const NO_METADATA_GROUP: &str = "the stop is not reserved, because the cluster has no metadata \
                                 group yet; stop no other node meanwhile";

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
    /// Reserve the stop with a yes, so that other checks count these nodes as down. A reservation
    /// ends when its node has restarted, after this time, or with `member release-stop`.
    /// Default: 1m.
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

pub(crate) async fn run(context: &Context, client: &Client, args: Args) -> Result<(), Failure> {
    let started = Instant::now();
    let mut shown = String::new();
    let question = Question { context, client, nodes: BTreeSet::from_iter(args.ids) };
    let verdict = loop {
        let health = question.read_statuses().await;
        let checked = match health {
            Ok(health) if args.or_hung && question.nodes.iter().all(|&id| health.is_hung(id)) => {
                break Verdict::hung(&question.nodes);
            }
            Ok(health) => question.answer(&health, args.reserve).await,
            // A stop hook must not wait for a cluster that is down.
            Err(failure) if args.or_hung => return Err(failure),
            Err(failure) => Err(failure),
        };
        let may_wait = args.wait.is_some_and(|wait| started.elapsed() < wait);
        let waits_for = match checked {
            Ok(Some(verdict)) if may_wait && verdict.is_worth_waiting() => verdict.reasons(),
            Err(failure) if may_wait && failure.reports_outage() => "no node responds".to_owned(),
            checked => break checked?.ok_or_else(nodes_too_old)?,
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

/// The plain question, which reserves nothing. `None` if the nodes are too old.
pub(super) async fn check(
    context: &Context,
    client: &Client,
    node: u64,
) -> Result<Option<Verdict>, Failure> {
    let question = Question { context, client, nodes: BTreeSet::from([node]) };
    question.answer(&question.read_statuses().await?, None).await
}

pub(super) fn nodes_too_old() -> Failure {
    Failure::new("no node that this command reaches can check a stop; that needs release 0.6.0")
        .hint(
            "run `member ok-to-stop` of release 0.5.0 until one node is upgraded; behind a load \
         balancer, add that node to --endpoints",
        )
}

/// Whether `nodes` can stop.
struct Question<'a> {
    context: &'a Context,
    client: &'a Client,
    nodes: BTreeSet<u64>,
}

impl Question<'_> {
    /// Fails if no node at all responds, or if the question names an unknown node.
    async fn read_statuses(&self) -> Result<Health, Failure> {
        let started = Instant::now();
        let timeout = self.context.timeout.min(STATUS_WAIT);
        let health = loop {
            match Health::read_statuses(self.client, timeout).await.and_then(require_response) {
                Err(error) if error.is_retryable() && started.elapsed() < STATUS_WAIT => {
                    tokio::time::sleep(POLL_INTERVAL).await;
                }
                read => break read?,
            }
        };
        if let Some(node) = self.nodes.iter().find(|node| !health.statuses.contains_key(node)) {
            let unknown = Failure::usage(format!("node {node} is not a member"));
            return Err(unknown.hint("see `seatgrid member list`"));
        }
        Ok(health)
    }

    /// Reserves the stop too, if there is a `lease`. `None` if the nodes are too old.
    async fn answer(
        &self,
        health: &Health,
        lease: Option<Duration>,
    ) -> Result<Option<Verdict>, Failure> {
        let mut why = String::new();
        for _ in 0..RESERVE_ATTEMPTS {
            // A no comes from this read, so that waiting fills no audit log with reservations.
            let Some((endpoint, checked)) = self.ask(health).await? else {
                return Ok(None);
            };
            let verdict = Verdict::new(&self.nodes, checked.blockers);
            if !verdict.ok_to_stop {
                return Ok(Some(verdict));
            }
            let Some(lease) = lease else { return Ok(Some(verdict)) };
            let Some(revision) = checked.revision else {
                self.context.output.warn(NO_METADATA_GROUP);
                return Ok(Some(verdict));
            };
            why = match self.reserve(&endpoint, lease, revision).await {
                Ok(pb::ReserveStopResponse { until_ms: Some(until_ms), .. }) => {
                    return Ok(Some(Verdict::reserved(&self.nodes, until_ms)));
                }
                Ok(refused) if !refused.blockers.is_empty() => {
                    return Ok(Some(Verdict::new(&self.nodes, refused.blockers)));
                }
                Ok(_) => "another stop or a move has just been decided".to_owned(),
                Err(error)
                    if matches!(error.code(), Code::PermissionDenied | Code::Unauthenticated) =>
                {
                    return Err(error.into());
                }
                // If it was stored after all, it does not block the next check of the same nodes.
                Err(error) => error.to_string(),
            };
        }
        Ok(Some(Verdict::not_reserved(&self.nodes, &why)))
    }

    /// The first answer, and the endpoint that gave it. `None` if the nodes are too old.
    async fn ask(&self, health: &Health) -> Result<Option<(String, pb::CheckStopResponse)>, Error> {
        let mut endpoints = health.endpoints_to_ask();
        // A relay that is too old hides the upgraded nodes, but the user may have listed one.
        if endpoints.iter().any(|endpoint| Client::split_relayed(endpoint).is_some()) {
            endpoints.extend(self.context.endpoints.iter().map(String::as_str));
        }
        let node_ids = self.nodes.iter().copied().collect();
        let request = pb::CheckStopRequest { node_ids };
        let mut first_error = None;
        for endpoint in endpoints {
            match self.client.check_stop(endpoint, request.clone(), self.call_timeout()).await {
                Ok(Some(checked)) => return Ok(Some((endpoint.to_owned(), checked))),
                Ok(None) => {}
                Err(error) => first_error = first_error.or(Some(error)),
            }
        }
        first_error.map_or(Ok(None), Err)
    }

    async fn reserve(
        &self,
        endpoint: &str,
        lease: Duration,
        revision: u64,
    ) -> Result<pb::ReserveStopResponse, Error> {
        let stop = |&node_id: &u64| pb::StopReservation { node_id, ..Default::default() };
        let nodes = self.nodes.iter().map(stop).collect();
        let lease_ms = u64::try_from(lease.as_millis()).unwrap_or(u64::MAX);
        let request = pb::ReserveStopRequest { nodes, lease_ms, revision };
        self.client.reserve_stop(endpoint, request, self.call_timeout()).await
    }

    fn call_timeout(&self) -> Duration {
        MAX_STOP_CHECK_TIME.saturating_add(self.context.timeout)
    }
}

fn require_response(health: Health) -> Result<Health, Error> {
    if health.statuses.values().any(Result::is_ok) {
        return Ok(health);
    }
    Err(Error::Unavailable { message: "no node reports its status".into() })
}
