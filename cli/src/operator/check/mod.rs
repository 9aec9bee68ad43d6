//! `seatgrid check`: audits a running cluster.

pub(crate) mod audit;
mod ledger;
mod progress;
mod verify;

use std::path::PathBuf;
use std::time::Duration;

use serde::Serialize;

use self::audit::ShardAudit;
use self::ledger::Ledger;
use self::verify::LedgerAudit;
use super::cluster::scrub;
use crate::base::failure::{Exit, Failure};
use crate::base::output::{Show, table, table_text};
use crate::base::{escape, node_problem, value};
use crate::context::Context;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Verify the commands recorded by `load --ledger` against the cluster.
    #[arg(long, value_name = "FILE")]
    ledger: Option<PathBuf>,
    /// Time allowed for replicas to apply the audit entry, or to check their next trip.
    #[arg(long, default_value = "30s", value_parser = value::duration)]
    wait: Duration,
    /// Maximum number of ledger holds to look up individually. Booked seats are always checked.
    #[arg(long, default_value_t = 100_000)]
    lookups: usize,
    /// Also read and verify the stored data of every node, as `cluster scrub` does. Otherwise the
    /// replicas are compared in memory, and only damage that a node knows of is reported.
    #[arg(long)]
    scrub: bool,
}

/// The result of a check.
#[derive(Debug, Serialize)]
struct Verdict {
    verdict: &'static str,
    shards: Vec<ShardAudit>,
    #[serde(skip_serializing_if = "Option::is_none")]
    ledger: Option<LedgerAudit>,
    #[serde(skip_serializing_if = "scrub::Report::is_empty")]
    stored_data: scrub::Report,
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let client = context.client().await?;
    let recorded = args.ledger.as_deref().map(Ledger::read).transpose()?;
    let shards = audit::audit(&client, args.wait).await?;
    let ledger = match &recorded {
        Some(recorded) => Some(verify::verify(&client, recorded, args.lookups).await?),
        None => None,
    };
    let nodes = node_problem::topology(&client).await?.nodes;
    let stored_data = match args.scrub {
        true => scrub::Report::scrub(&client, &nodes, args.wait).await?,
        false => scrub::Report::known_damage(&client, &nodes, args.wait).await,
    };
    let violated = shards.iter().any(|shard| !shard.violations.is_empty())
        || stored_data.has_damage()
        || ledger.as_ref().is_some_and(|ledger| ledger.violation_count > 0);
    let incomplete = shards.iter().any(|shard| !shard.unchecked.is_empty())
        || stored_data.is_incomplete()
        || ledger.as_ref().is_some_and(|ledger| !ledger.unchecked.is_empty());
    let (verdict, exit) = match (violated, incomplete) {
        (true, _) => ("violated", Some(Exit::Failed)),
        (false, true) => ("could not be checked completely", Some(Exit::Unavailable)),
        (false, false) => ("clean", None),
    };
    context.print(&Verdict { verdict, shards, ledger, stored_data })?;
    exit.map_or(Ok(()), |exit| Err(Failure::silent(exit)))
}

impl Show for Verdict {
    fn text(&self) -> String {
        let mut shards = table([
            "SHARD", "INDEX", "REPLICAS", "DIGEST", "TRIPS", "CAPACITY", "FREE", "HELD", "SOLD",
            "BLOCKED",
        ]);
        for shard in &self.shards {
            let ShardAudit { shard: number, index, replicas, digest, counts, .. } = shard;
            shards.add_row([
                number.to_string(),
                index.to_string(),
                replicas.to_string(),
                format!("{digest:016x}"),
                counts.trips.to_string(),
                counts.capacity.to_string(),
                counts.free.to_string(),
                counts.held.to_string(),
                counts.sold.to_string(),
                counts.blocked.to_string(),
            ]);
        }
        let mut text = table_text(&shards);
        for shard in &self.shards {
            for violation in &shard.violations {
                text +=
                    &format!("\nviolation: shard {}: {}", shard.shard, escape::inline(violation));
            }
            for missing in &shard.unchecked {
                text += &format!("\nnot checked: shard {}: {missing}", shard.shard);
            }
        }
        if !self.stored_data.is_empty() {
            text += &format!("\n\n{}", self.stored_data.text());
        }
        if let Some(ledger) = &self.ledger {
            text += &format!("\n\n{}", ledger.text());
        }
        format!("{text}\n\nverdict: {}", self.verdict)
    }
}
