//! `seatgrid cluster unsafe-recover`: forces shards without a quorum to their surviving replicas.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use node::unsafe_recovery::{
    RecoveryAction, RecoveryError, RecoveryMode, RecoveryPlan, UnsafeRecovery,
};
use serde::Serialize;

use super::reopen::{numbered, remaining_steps};
use crate::base::failure::Failure;
use crate::base::output::{Show, optional, table, table_text};
use crate::base::value::unix_ms_text;
use crate::context::Context;

#[derive(Debug, clap::Args)]
#[group(skip)]
#[command(group = clap::ArgGroup::new("consent").args(["dry_run", "confirm"]).required(true))]
pub(crate) struct Args {
    /// Data directory of a stopped surviving node.
    #[arg(long, env = "SEATGRID_DATA_DIR")]
    data_dir: PathBuf,
    /// Ids of the nodes whose data is gone for good. Use the same list on every survivor. Omit it
    /// for a directory from `seatgrid data salvage`.
    #[arg(long, value_name = "NODES", value_delimiter = ',')]
    lost: Vec<u64>,
    /// Show what would change and what may be lost.
    #[arg(long)]
    dry_run: bool,
    /// Apply the changes and accept the loss. The value must be the cluster's id.
    #[arg(long, value_name = "CLUSTER_ID")]
    confirm: Option<String>,
    /// Make this node the only voter of these shards. One that it does not store is created empty.
    #[arg(long, value_name = "SHARDS", value_delimiter = ',')]
    sole_voter: Vec<u32>,
    /// Delete this node's replicas of these shards, because another survivor continues them.
    #[arg(long, value_name = "SHARDS", value_delimiter = ',')]
    discard: Vec<u32>,
    #[command(flatten)]
    fence: FenceArg,
}

/// The option of the commands that begin a history.
#[derive(Debug, clap::Args)]
pub(crate) struct FenceArg {
    /// Keep new fences above this one, the greatest that your systems have stored. Needed only
    /// if another restore or recovery has happened since the state that you return to.
    #[arg(long, value_name = "FENCE", default_value_t = 0, hide_default_value = true)]
    #[arg(value_parser = clap::value_parser!(u64).range(..1 << 60))]
    pub(crate) after_fence: u64,
}

pub(crate) fn run(context: &Context, args: &Args) -> Result<(), Failure> {
    if let Some(shard) = args.discard.iter().find(|shard| args.sole_voter.contains(shard)) {
        return Err(Failure::usage(format!("shard {shard} is in both --sole-voter and --discard")));
    }
    let sole = args.sole_voter.iter().map(|&shard| (shard, RecoveryMode::SoleVoter));
    let discarded = args.discard.iter().map(|&shard| (shard, RecoveryMode::Discard));
    let modes: BTreeMap<_, _> = sole.chain(discarded).collect();
    let lost = BTreeSet::from_iter(args.lost.iter().copied());
    let recovery = UnsafeRecovery::plan(&args.data_dir, &lost, &modes).map_err(failure)?;
    if lost.is_empty() && !recovery.is_salvaged() {
        return Err(Failure::usage("--lost is required, unless the directory holds salvaged data"));
    }
    let mut report = Report {
        cluster: recovery.cluster_id().to_owned(),
        node: recovery.node_id(),
        lost: recovery.lost().clone(),
        salvaged: recovery.is_salvaged(),
        applied: args.confirm.is_some(),
        shards: recovery
            .shards()
            .map(|(plan, at)| Group::new(plan, Some(plan.group), at))
            .collect(),
        metadata: recovery.metadata().map(|plan| Group::new(plan, None, None)),
        sales_until_ms: None,
    };
    report.sales_until_ms = sales_until_ms(&report.shards);
    if let Some(confirmed) = &args.confirm {
        if *confirmed != report.cluster {
            let cluster = &report.cluster;
            let why = format!("the directory belongs to cluster {cluster:?}, not {confirmed:?}");
            return Err(Failure::usage(why).hint("nothing was changed"));
        }
        recovery.after_fence(args.fence.after_fence).apply().map_err(failure)?;
    }
    context.print(&report)
}

/// The earliest last entry of the shards that continue from this node's replicas, if all are known.
fn sales_until_ms(shards: &[Group]) -> Option<u64> {
    let at_risk = shards.iter().filter(|it| matches!(it.action, Action::Force | Action::Recreate));
    // `None` sorts first.
    at_risk.map(|it| it.last_entry_unix_ms).min().flatten()
}

pub(crate) fn failure(error: RecoveryError) -> Failure {
    let message = error.to_string();
    match error {
        RecoveryError::Directory(_) => {
            Failure::usage(message).hint("pass the --data-dir of a node that still has its data")
        }
        RecoveryError::Invalid(_) => Failure::usage(message),
        RecoveryError::Running => Failure::new(message).hint("stop every surviving node first"),
        _ => Failure::new(message).hint("fix the cause and run the command again"),
    }
}

#[derive(Debug, Serialize)]
struct Report {
    cluster: String,
    node: u64,
    lost: BTreeSet<u64>,
    /// The directory holds salvaged data.
    salvaged: bool,
    applied: bool,
    shards: Vec<Group>,
    metadata: Option<Group>,
    /// The recovered shards of this node have all sales up to this log time.
    sales_until_ms: Option<u64>,
}

#[derive(Debug, Serialize)]
struct Group {
    #[serde(skip_serializing_if = "Option::is_none")]
    shard: Option<u32>,
    /// The first shard of the Raft group.
    #[serde(rename = "group", skip_serializing_if = "Option::is_none")]
    first_shard: Option<u32>,
    action: Action,
    voters: BTreeSet<u64>,
    new_voters: BTreeSet<u64>,
    last_index: u64,
    last_entry_unix_ms: Option<u64>,
    /// The replica was still catching up.
    incomplete: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Action {
    NotStored,
    HasQuorum,
    Force,
    Discard,
    Recreate,
}

impl Group {
    fn new(plan: &RecoveryPlan, shard: Option<u32>, last_entry_unix_ms: Option<u64>) -> Self {
        let action = match plan.action {
            RecoveryAction::HasQuorum => Action::HasQuorum,
            RecoveryAction::Force => Action::Force,
            RecoveryAction::Discard => Action::Discard,
            RecoveryAction::Recreate => Action::Recreate,
            _ => Action::NotStored,
        };
        Self {
            shard,
            first_shard: shard.filter(|_| action != Action::NotStored).map(|_| plan.shards.start),
            action,
            voters: plan.voters.clone(),
            new_voters: plan.new_voters.clone(),
            last_index: plan.last_index,
            last_entry_unix_ms,
            incomplete: plan.is_incomplete,
        }
    }

    fn row(&self) -> [String; 7] {
        let since = self.last_entry_unix_ms.map(unix_ms_text);
        let since = since.unwrap_or_else(|| format!("index {}", self.last_index));
        let incomplete = if self.incomplete { " (the replica was still catching up)" } else { "" };
        let (action, at_risk) = match self.action {
            Action::NotStored => ("none: not stored here", String::new()),
            Action::HasQuorum => ("none: has a quorum", "nothing".to_owned()),
            Action::Force => ("force voters", format!("writes after {since}{incomplete}")),
            Action::Discard => ("delete replica", "writes that the new voters lack".to_owned()),
            Action::Recreate if self.shard.is_none() => {
                ("create empty", "all tokens, revocations, tenants and seasons".to_owned())
            }
            Action::Recreate => ("create empty", "all trips and bookings".to_owned()),
        };
        [
            self.shard.map_or_else(|| "metadata".to_owned(), |shard| shard.to_string()),
            optional(self.first_shard),
            action.to_owned(),
            ids(&self.voters),
            ids(&self.new_voters),
            optional((!self.voters.is_empty()).then_some(self.last_index)),
            at_risk,
        ]
    }
}

fn ids(nodes: &BTreeSet<u64>) -> String {
    nodes.iter().map(u64::to_string).collect::<Vec<_>>().join(",")
}

impl Show for Report {
    fn text(&self) -> String {
        let mut rows = table([
            "SHARD",
            "GROUP",
            "ACTION",
            "VOTERS",
            "NEW VOTERS",
            "LAST INDEX",
            "MAY BE LOST",
        ]);
        let groups = || self.shards.iter().chain(&self.metadata);
        for group in groups() {
            rows.add_row(group.row());
        }
        let mut text = table_text(&rows) + "\n";
        if self.shards.iter().any(|group| group.action == Action::NotStored) {
            text += "\nA shard that no survivor stores needs a backup, or --sole-voter on one node \
                     to start it empty.";
        }
        let node = self.node;
        let lost = ids(&self.lost);
        if groups().all(|group| matches!(group.action, Action::NotStored | Action::HasQuorum)) {
            return text + &format!("\nNo replica on node {node} needs recovery without {lost}.");
        }
        let until = self.sales_until_ms.map(unix_ms_text);
        if let Some(until) = &until {
            text += &format!("\nNode {node} has the sales up to {until}.");
        }
        if !self.applied {
            let cluster = crate::base::escape::inline(&self.cluster);
            return text
                + &format!(
                    "\nNothing was changed. If a log archive reaches further, restore from it \
                     instead. Otherwise check that all survivors show the same new voters, then \
                     repeat with --confirm {cluster}."
                );
        }
        let start = if self.salvaged {
            "Start it with this data directory, and the other nodes with empty ones.".to_owned()
        } else {
            format!(
                "Run this command on every other survivor, then start them all. Start the lost \
                 nodes ({lost}) with empty data directories, or replace them."
            )
        };
        let mut steps = vec![start];
        steps.extend(remaining_steps(until.as_deref().unwrap_or("the last entries above")));
        text + &format!("\nRecovered node {node}. Next:\n{}", numbered(&steps))
    }
}
