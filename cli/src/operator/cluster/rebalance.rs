//! `seatgrid cluster rebalance`: shows, follows, pauses and resumes the rebalancer.

use std::time::Duration;

use client_sdk::pb::preview_membership_request::Change;
use client_sdk::{Client, pb};
use serde::Serialize;
use serde_json::json;

use super::member_change::warn_of_losses;
use super::rebalance_progress::{Progress, ids, pending, zone_delay};
use crate::base::escape;
use crate::base::failure::{Exit, Failure};
use crate::base::output::{Show, progress, table, table_text};
use crate::changes::unknown_outcome::send_until_found;
use crate::context::Context;
use crate::health::control_plane::unsafe_factor;

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// How long the rebalancer may be blocked before a command stops waiting, unless `--timeout` is
/// longer. Elections and restarts take less.
const BLOCKED_TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Debug, clap::Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct Args {
    #[command(subcommand)]
    action: Option<Action>,
    /// Only show the splits, moves and leadership transfers.
    #[arg(long)]
    dry_run: bool,
    /// Change the number of replicas per shard.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=9))]
    replication_factor: Option<u32>,
    #[command(flatten)]
    wait: Wait,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    /// Start no further moves or transfers, not even repairs. Running moves finish.
    Pause,
    /// Continue after a pause.
    Resume,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Wait {
    /// Return at once instead of following the moves, which continue either way.
    #[arg(long)]
    pub(crate) no_wait: bool,
    /// Exit with 5 after this long without progress. Default: 15s, or --timeout if that is longer.
    #[arg(long, value_name = "DURATION", value_parser = crate::base::value::positive_duration)]
    #[arg(conflicts_with = "no_wait")]
    give_up_after: Option<Duration>,
}

#[derive(Debug, clap::Args)]
pub(crate) struct SplitArgs {
    /// A new group begins with each of these shards. `split 4` divides shards 0-7 into 0-3 and 4-7.
    #[arg(required = true, value_name = "SHARD", value_delimiter = ',')]
    shards: Vec<u32>,
    #[command(flatten)]
    wait: Wait,
}

pub(crate) async fn split(
    context: &Context,
    client: &Client,
    args: SplitArgs,
) -> Result<(), Failure> {
    let status = || client.rebalance_status(pb::GetRebalanceRequest::default());
    let before = status().await?.groups;
    let is_done = |groups: &[u32]| args.shards.iter().all(|shard| groups.contains(shard));
    let revision =
        client.split_groups(pb::SplitGroupsRequest { shards: args.shards.clone() }).await?;
    follow_until(context, client, revision, &args.wait, |it| is_done(&it.groups)).await?;
    let pb::GetRebalanceResponse { groups, splits, .. } = status().await?;
    let message = match (is_done(&before), is_done(&groups)) {
        (true, _) => format!("nothing to split; groups already begin at shards {}", ids(&groups)),
        (false, true) => format!("groups now begin at shards {}", ids(&groups)),
        (false, false) => format!("the split at shards {} is pending", ids(&args.shards)),
    };
    context.output.done(&message, &json!({ "groups": groups, "splits": splits }))
}

pub(crate) async fn run(context: &Context, client: &Client, args: Args) -> Result<(), Failure> {
    let replication_factor = args.replication_factor.unwrap_or(0);
    if let Some(factor) = args.replication_factor {
        warn_of_losses(context, client, Change::ReplicationFactor(factor)).await?;
    }
    if let Some(action) = args.action {
        let paused = matches!(action, Action::Pause);
        let request = pb::RebalanceRequest { paused: Some(paused), replication_factor };
        change_settings(context, client, request).await?;
        let message = match action {
            Action::Pause => "rebalancing is paused; running moves finish",
            Action::Resume => "rebalancing has resumed; `seatgrid cluster rebalance` follows it",
        };
        return context.output.done(message, &json!({ "paused": paused }));
    }
    if !args.dry_run {
        let request = pb::RebalanceRequest { paused: None, replication_factor };
        let revision = change_settings(context, client, request).await?;
        follow(context, client, revision, &args.wait).await?;
    }
    let status = client.rebalance_status(pb::GetRebalanceRequest { replication_factor }).await?;
    let warnings = redundancy_warnings(status.replication_factor, &client.members().await?);
    context.print(&RebalanceStatus { warnings, ..RebalanceStatus::from(status) })
}

/// Returns a revision that has the change.
async fn change_settings(
    context: &Context,
    client: &Client,
    request: pb::RebalanceRequest,
) -> Result<u64, client_sdk::Error> {
    let find = || async {
        let status = client.rebalance_status(pb::GetRebalanceRequest::default()).await?;
        let has_factor = [0, status.replication_factor].contains(&request.replication_factor);
        let has_change = match request.paused {
            Some(paused) => paused == status.paused,
            // The status does not show a request to spread the leaders, only its result.
            None => status.leader_transfers.is_empty(),
        };
        if has_factor && has_change { Ok(Some(status.revision)) } else { Ok(None) }
    };
    send_until_found(context, || client.rebalance(request), find).await
}

/// What the cluster lacks even if nothing is left to move.
fn redundancy_warnings(factor: u32, listed: &pb::ListMembersResponse) -> Vec<String> {
    use pb::MemberState::{Active, Draining, Leaving};
    let members = listed.members.iter().filter_map(|it| Some((it, it.member.as_ref()?)));
    let staying = members
        .clone()
        .filter(|(_, it)| matches!(it.state(), Active | Draining | Leaving) && !it.forced);
    let down = members
        .filter(|(status, _)| !status.up && status.replicas > 0)
        .map(|(_, it)| format!("node {} is down, so its shards are under-replicated", it.node_id));
    unsafe_factor(factor, staying.count() as u32)
        .iter()
        .map(ToString::to_string)
        .chain(down)
        .chain(listed.warnings.iter().cloned())
        .collect()
}

/// Shows progress until the rebalancer has finished the work that `revision` of the map gave it.
pub(crate) async fn follow(
    context: &Context,
    client: &Client,
    revision: u64,
    wait: &Wait,
) -> Result<(), Failure> {
    follow_until(context, client, revision, wait, |status| status.settled).await
}

async fn follow_until(
    context: &Context,
    client: &Client,
    revision: u64,
    wait: &Wait,
    is_done: impl Fn(&pb::GetRebalanceResponse) -> bool,
) -> Result<(), Failure> {
    if wait.no_wait {
        context.output.status("the change is recorded; `seatgrid cluster rebalance` follows it");
        return Ok(());
    }
    let bar = progress(0, "{bar:30} {pos}/{len} moves  {elapsed}  {wide_msg}");
    let mut steps = Progress::new(wait.give_up_after, BLOCKED_TIMEOUT.max(context.timeout));
    let mut total = 0;
    let mut has_explained_delay = false;
    let finished = loop {
        let status = match client.rebalance_status(pb::GetRebalanceRequest::default()).await {
            Ok(status) => status,
            Err(error) => break Err(error.into()),
        };
        let is_current = status.revision >= revision;
        if is_current && is_done(&status) {
            break Ok(());
        }
        let is_running = status.moves.iter().any(|planned| planned.running && !planned.blocked);
        if is_current && status.paused && !is_running {
            let failure = Failure::with_exit(Exit::Refused, "rebalancing is paused");
            break Err(
                failure.hint("the change is recorded; run `seatgrid cluster rebalance resume`")
            );
        }
        if let Err(failure) = steps.check(client, &status).await {
            break Err(failure);
        }
        let delay = status.leader_transfers.iter().find_map(|it| Some((it.shard, zone_delay(it)?)));
        if let Some((shard, delay)) = delay.filter(|_| !has_explained_delay) {
            bar.suspend(|| context.output.status(&format!("waiting for shard {shard}: {delay}")));
            has_explained_delay = true;
        }
        let left = status.moves.len() as u64;
        total = left.max(total);
        bar.set_length(total);
        bar.set_position(total - left);
        bar.set_message(escape::inline(&pending(&status)[0]));
        tokio::time::sleep(POLL_INTERVAL).await;
    };
    bar.finish_and_clear();
    finished
}

#[derive(Debug, Serialize)]
struct RebalanceStatus {
    replication_factor: u32,
    paused: bool,
    /// The first shard of each group.
    groups: Vec<u32>,
    splits: Vec<u32>,
    moves: Vec<Move>,
    leader_transfers: Vec<Transfer>,
    blockers: Vec<String>,
    warnings: Vec<String>,
}

#[derive(Debug, Serialize)]
struct Move {
    shard: u32,
    from: Vec<u64>,
    to: Vec<u64>,
    state: &'static str,
    detail: String,
}

#[derive(Debug, Serialize)]
struct Transfer {
    shard: u32,
    from: u64,
    to: u64,
    /// Why a return to the leader zone waits.
    detail: String,
}

impl From<pb::GetRebalanceResponse> for RebalanceStatus {
    fn from(status: pb::GetRebalanceResponse) -> Self {
        let planned = |pb::ShardMove { shard, from, to, running, blocked, detail }| {
            let state = match (blocked, running) {
                (true, _) => "blocked",
                (false, true) => "running",
                (false, false) => "waiting",
            };
            Move { shard, from, to, state, detail }
        };
        let transfer = |planned: pb::LeaderTransfer| {
            let pb::LeaderTransfer { shard, from, to, .. } = planned;
            Transfer { shard, from, to, detail: zone_delay(&planned).unwrap_or_default() }
        };
        Self {
            replication_factor: status.replication_factor,
            paused: status.paused,
            groups: status.groups,
            splits: status.splits,
            moves: status.moves.into_iter().map(planned).collect(),
            leader_transfers: status.leader_transfers.into_iter().map(transfer).collect(),
            blockers: status.blockers,
            warnings: Vec::new(),
        }
    }
}

impl Show for RebalanceStatus {
    fn text(&self) -> String {
        let mut table = table(["SHARD", "MOVES", "FROM", "TO", "STATE", "DETAIL"]);
        for shard in &self.splits {
            table.add_row([&shard.to_string(), "split", "", "", "waiting", "begins a new group"]);
        }
        for Move { shard, from, to, state, detail } in &self.moves {
            table.add_row([
                shard.to_string(),
                "replicas".into(),
                ids(from),
                ids(to),
                (*state).into(),
                detail.clone(),
            ]);
        }
        // The moves change which transfers are needed.
        for Transfer { shard, from, to, detail } in
            self.leader_transfers.iter().filter(|_| self.moves.is_empty())
        {
            table.add_row([
                shard.to_string(),
                "leader".into(),
                from.to_string(),
                to.to_string(),
                "waiting".into(),
                detail.clone(),
            ]);
        }
        let factor = self.replication_factor;
        let mut blocks = vec![match table.is_empty() {
            true if !self.warnings.is_empty() || !self.blockers.is_empty() => {
                format!("no move is planned; replication factor {factor}")
            }
            true => format!("replicas and leaders are balanced; replication factor {factor}"),
            false => table_text(&table),
        }];
        let paused = self.paused.then_some("rebalancing is paused");
        let warnings = self.warnings.iter().chain(&self.blockers).map(String::as_str).chain(paused);
        blocks.extend(warnings.map(|warning| format!("warning: {}", escape::inline(warning))));
        blocks.join("\n\n")
    }
}
