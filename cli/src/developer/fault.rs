//! `seatgrid fault`: fault injection for staging clusters.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{ArgGroup, Subcommand};
use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb::order_fault_request::Effect;
use client_sdk::{Client, Error, Faults, pb};
use futures::future::join_all;
use serde::Serialize;
use serde_json::json;

use crate::base::failure::Failure;
use crate::base::node_problem::NodeProblem;
use crate::base::output::{Show, table, table_text};
use crate::base::{node_problem, value};
use crate::context::Context;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// File with the token configured by `faults.token_file`. The default is written by `seatgrid
    /// dev --faults`.
    #[arg(
        long,
        global = true,
        env = "SEATGRID_FAULTS_TOKEN_FILE",
        default_value = "seatgrid-data/faults.token",
        value_name = "FILE"
    )]
    token_file: PathBuf,
    #[command(subcommand)]
    command: FaultCommand,
}

#[derive(Debug, Subcommand)]
pub(crate) enum FaultCommand {
    /// Inject a fault for a limited time.
    Order(OrderArgs),
    /// List active faults.
    List,
    /// End faults early.
    End {
        /// Fault id. Default: all faults.
        fault: Option<u64>,
        /// Target node. Default: all nodes.
        #[arg(long, value_parser = node_endpoint, value_name = "URL")]
        node: Option<String>,
    },
    /// Expire holds immediately.
    Expire {
        /// Trip id.
        trip: TripId,
        /// Hold id.
        #[arg(required_unless_present = "all")]
        hold: Option<HoldId>,
        /// Expire every live hold of the trip.
        #[arg(long, conflicts_with = "hold")]
        all: bool,
    },
}

#[derive(Debug, clap::Args)]
#[command(group = ArgGroup::new("effect").required(true))]
pub(crate) struct OrderArgs {
    /// Apply commands but delay their replies.
    #[arg(long, group = "effect", value_parser = value::positive_duration, value_name = "DURATION")]
    delay: Option<Duration>,
    /// Apply commands but drop their replies.
    #[arg(long, group = "effect")]
    lose: bool,
    /// Reject commands with OVERLOADED.
    #[arg(long, group = "effect")]
    overloaded: bool,
    /// Transfer leadership at this interval.
    #[arg(long, group = "effect", value_parser = value::positive_duration, value_name = "DURATION")]
    change_leaders: Option<Duration>,
    /// Only commands on this trip.
    #[arg(long)]
    trip: Option<TripId>,
    /// Only this command: hold, confirm, release and so on.
    #[arg(long)]
    command: Option<String>,
    /// Only this buyer's holds and later commands on them.
    #[arg(long)]
    buyer: Option<String>,
    /// Percentage of matching commands to affect. Default: 100.
    #[arg(long, value_name = "PERCENT", value_parser = clap::value_parser!(u32).range(1..=100))]
    share: Option<u32>,
    /// Duration of the fault, at most 10 minutes.
    #[arg(long = "for", value_name = "DURATION", value_parser = value::positive_duration, default_value = "30s")]
    lasts: Duration,
    /// Target node. Default: all nodes.
    #[arg(long, value_parser = node_endpoint, value_name = "URL")]
    node: Option<String>,
}

impl From<OrderArgs> for pb::OrderFaultRequest {
    fn from(args: OrderArgs) -> Self {
        let effect = match (args.delay, args.change_leaders) {
            (Some(delay), _) => Effect::DelayAnswers(pb::DelayAnswers { ms: millis(delay) }),
            (_, Some(every)) => {
                Effect::ChangeLeaders(pb::ChangeLeaders { every_ms: millis(every) })
            }
            _ if args.lose => Effect::LoseAnswers(pb::LoseAnswers {}),
            _ => Effect::RefuseOverloaded(pb::RefuseOverloaded {}),
        };
        let scope = pb::FaultScope {
            trip_id: args.trip.map_or_else(String::new, |trip| trip.to_string()),
            command: args.command.unwrap_or_default(),
            buyer_id: args.buyer.unwrap_or_default(),
            per_mille: args.share.map_or(0, |percent| percent * 10),
        };
        Self { scope: Some(scope), effect: Some(effect), for_ms: millis(args.lasts) }
    }
}

/// Uses the faults token if there is one, and otherwise a credential with the role `chaos`.
async fn connect(context: &Context, token_file: &Path) -> Result<(Client, Faults), Failure> {
    let has_credential = context.connection.has_credential();
    let mut context = context.clone();
    let token = match std::fs::read_to_string(token_file) {
        Ok(token) => Some(token),
        Err(error) if has_credential && error.kind() == std::io::ErrorKind::NotFound => None,
        Err(error) => {
            let message = format!("cannot read the token file {}: {error}", token_file.display());
            let hint = "pass --token-file with the token from [faults] in the node configuration";
            return Err(Failure::usage(message).hint(hint));
        }
    };
    if context.connection.tls_ca.is_some() && !has_credential {
        context.connection.auth_token_file = Some(token_file.to_owned());
    }
    let client = context.client().await?;
    let faults = match token {
        Some(token) => Faults::new(&client, &token)?,
        None => Faults::with_role(&client),
    };
    Ok((client, faults))
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let (client, faults) = connect(context, &args.token_file).await?;
    match args.command {
        FaultCommand::Order(args) => {
            let nodes = nodes(&client, args.node.clone()).await?;
            let order = pb::OrderFaultRequest::from(args);
            let start =
                async |node: &str| Ok(Row::of(node, &faults.order(node, order.clone()).await?));
            let (rows, problems) = on_each(&client, &nodes, start).await?;
            if !rows.is_empty() {
                context.print(&Rows(rows))?;
            }
            complete("the fault is not confirmed on every node", &problems)
        }
        FaultCommand::List => {
            let list = async |node: &str| {
                let list = faults.list(node).await?.faults;
                Ok(Vec::from_iter(list.iter().map(|fault| Row::of(node, fault))))
            };
            let (rows, problems) = on_each(&client, &nodes(&client, None).await?, list).await?;
            context.print(&Rows(rows.into_iter().flatten().collect()))?;
            complete("the list is incomplete", &problems)
        }
        FaultCommand::End { fault, node } => {
            let end = async |node: &str| faults.end(node, fault).await;
            let (ended, problems) = on_each(&client, &nodes(&client, node).await?, end).await?;
            let ended: u32 = ended.into_iter().sum();
            let message = format!("faults ended: {ended}");
            complete(&format!("{message}, but others may still be active"), &problems)?;
            context.output.done(&message, &json!({ "ended": ended }))
        }
        FaultCommand::Expire { trip, hold, all } => {
            let hold = if all { None } else { hold };
            let expired = faults.expire_now(&trip, hold).await?;
            let message = format!("holds expired: {expired}");
            context.output.done(&message, &json!({ "expired": expired }))
        }
    }
}

/// Also accepts a relayed node, as `fault list` prints it.
fn node_endpoint(text: &str) -> Result<String, String> {
    let address = Client::split_relayed(text).map_or(text, |(relay, _)| relay);
    value::endpoint(address).map(|_| text.to_owned())
}

/// Returns all nodes, or the named one without its id.
async fn nodes(client: &Client, named: Option<String>) -> Result<Vec<pb::NodeInfo>, Failure> {
    match named {
        Some(endpoint) => Ok(vec![pb::NodeInfo { node_id: 0, endpoint }]),
        None => Ok(node_problem::topology(client).await?.nodes),
    }
}

/// Calls all nodes concurrently, so that one that does not answer keeps no other from its part.
async fn on_each<T>(
    client: &Client,
    nodes: &[pb::NodeInfo],
    call: impl AsyncFn(&str) -> Result<T, Error>,
) -> Result<(Vec<T>, Vec<NodeProblem>), Failure> {
    let results = join_all(nodes.iter().map(|node| call(&node.endpoint))).await;
    let mut values = Vec::new();
    let mut problems = Vec::new();
    for (node, result) in nodes.iter().zip(results) {
        match result {
            Ok(value) => values.push(value),
            Err(error) if error.is_retryable() && nodes.len() > 1 => {
                problems.push(NodeProblem::explained(client, node, node_problem::cause(&error)));
            }
            Err(error) => return Err(Failure::from(error).about(&node_name(node))),
        }
    }
    Ok((values, join_all(problems).await))
}

/// A node from `--node` is known only by its address.
fn node_name(node: &pb::NodeInfo) -> String {
    match node.node_id {
        0 => format!("node {}", node.endpoint),
        id => format!("node {id}"),
    }
}

fn complete(outcome: &str, problems: &[NodeProblem]) -> Result<(), Failure> {
    if problems.is_empty() { Ok(()) } else { Err(node_problem::failure(outcome, problems)) }
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[derive(Debug, Serialize)]
struct Rows(Vec<Row>);

/// One fault of one node.
#[derive(Debug, Serialize)]
struct Row {
    node: String,
    fault: u64,
    effect: String,
    trip: String,
    command: String,
    buyer: String,
    share_percent: f64,
    left_ms: u64,
    met: u64,
}

impl Row {
    fn of(node: &str, fault: &pb::OrderedFault) -> Self {
        let order = fault.order.clone().unwrap_or_default();
        let scope = order.scope.unwrap_or_default();
        Self {
            node: node.to_owned(),
            fault: fault.fault_id,
            effect: effect(order.effect),
            trip: scope.trip_id,
            command: scope.command,
            buyer: scope.buyer_id,
            share_percent: if scope.per_mille == 0 {
                100.0
            } else {
                f64::from(scope.per_mille) / 10.0
            },
            left_ms: fault.left_ms,
            met: fault.met,
        }
    }
}

fn effect(effect: Option<Effect>) -> String {
    match effect {
        Some(Effect::DelayAnswers(delay)) => format!("answers {} ms late", delay.ms),
        Some(Effect::LoseAnswers(_)) => "answers lost".to_owned(),
        Some(Effect::RefuseOverloaded(_)) => "overloaded".to_owned(),
        Some(Effect::ChangeLeaders(change)) => {
            format!("leaders changed every {} ms", change.every_ms)
        }
        None => "unknown to this program".to_owned(),
    }
}

impl Show for Rows {
    fn text(&self) -> String {
        if self.0.is_empty() {
            return "no active faults".to_owned();
        }
        let header =
            ["NODE", "FAULT", "EFFECT", "TRIP", "COMMAND", "BUYER", "SHARE", "REMAINING", "HITS"];
        let mut rows = table(header);
        let any = |text: &str| if text.is_empty() { "any".to_owned() } else { text.to_owned() };
        for row in &self.0 {
            rows.add_row([
                row.node.clone(),
                row.fault.to_string(),
                row.effect.clone(),
                any(&row.trip),
                any(&row.command),
                any(&row.buyer),
                format!("{} %", row.share_percent),
                format!("{:.1} s", row.left_ms as f64 / 1_000.0),
                row.met.to_string(),
            ]);
        }
        table_text(&rows)
    }
}
