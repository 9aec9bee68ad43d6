//! `seatgrid cluster reopen`: lets a cluster sell again after a restore or unsafe recovery.

use std::io::IsTerminal as _;
use std::time::Duration;

use client_sdk::{Client, Error, pb};
use serde::Serialize;
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep};

use crate::base::failure::{Exit, Failure};
use crate::base::output::{Show, progress};
use crate::base::value::unix_ms_text;
use crate::base::{escape, history};
use crate::context::Context;
use crate::health::{Health, list};

const POLL_INTERVAL: Duration = Duration::from_millis(50);

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Reopen although known edges have not taken their bookings back, and forget those edges.
    /// Their lost seats can then be sold twice.
    #[arg(long)]
    force: bool,
    /// Do not ask on a terminal.
    #[arg(long)]
    yes: bool,
}

pub(crate) async fn run(context: &Context, client: &Client, args: Args) -> Result<(), Failure> {
    let (history, before) = read_state(client).await?;
    let mut report = Report {
        cluster: client.cluster_id(),
        history,
        open: true,
        was_closed: !before.open,
        forgotten_edges: Vec::new(),
    };
    if report.was_closed {
        if !before.unfinished_edges.is_empty() && !args.force {
            return Err(unfinished(&before.unfinished_edges));
        }
        report.forgotten_edges = before.unfinished_edges;
        let has_terminal = std::io::stdin().is_terminal() && std::io::stderr().is_terminal();
        if has_terminal && !args.yes {
            ask(&report).await?;
        }
        let request = pb::ReopenRequest { history, force: args.force, dry_run: false };
        let after = send(client, request).await?;
        // Another edge may have become known meanwhile.
        if !after.open {
            return Err(unfinished(&after.unfinished_edges));
        }
    }
    // Also if it was open, because an earlier run may have ended before the shards had opened.
    await_shards(client, &report, context.timeout).await?;
    context.print(&report)
}

/// The history that serves, and its state. The survivors of an unsafe recovery begin with different
/// ids, so the id can change until they have met.
async fn read_state(client: &Client) -> Result<(u64, pb::ReopenResponse), Error> {
    let started = Instant::now();
    loop {
        let (_, history) = history::pin(client).await?;
        let state = send(client, pb::ReopenRequest { history, force: false, dry_run: true }).await;
        // The dry run waits for the metadata group, which has a leader only once they have met.
        let has_changed = match &state {
            Ok(_) => history::read(client).await? != history,
            Err(error) => error.is_history_changed(),
        };
        if !has_changed || started.elapsed() >= client.options().deadline {
            return Ok((history, state?));
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Retries until `--timeout`, because the nodes may just have started. The call is idempotent.
async fn send(client: &Client, request: pb::ReopenRequest) -> Result<pb::ReopenResponse, Error> {
    let started = Instant::now();
    loop {
        match client.reopen(request).await {
            Err(error) if error.is_retryable() && started.elapsed() < client.options().deadline => {
                sleep(POLL_INTERVAL).await;
            }
            result => return result,
        }
    }
}

fn unfinished(edges: &[String]) -> Failure {
    let names = escape::inline(&edges.join(", "));
    let message = format!("these edges have not taken their lost bookings back yet: {names}");
    let hint = "start them, and run this again once they have finished; add --force if they are \
                gone for good, or if this is a drill";
    Failure::with_exit(Exit::Refused, message).hint(hint).with_field("unfinished_edges", &edges)
}

/// Shows the state, and fails unless the operator agrees.
async fn ask(report: &Report) -> Result<(), Failure> {
    let cluster = escape::inline(&report.cluster);
    // A history id is the time at which the history began.
    let since = unix_ms_text(report.history);
    eprintln!("Cluster {cluster} is closed since its restore or unsafe recovery at {since}.");
    if report.forgotten_edges.is_empty() {
        eprintln!("No known edge has bookings left to take back.");
    } else {
        let names = escape::inline(&report.forgotten_edges.join(", "));
        eprintln!("These edges have not finished, and will be forgotten: {names}");
    }
    eprintln!("The seat of a lost booking that was not loaded again goes on sale.");
    eprint!("Reopen? [y/N] ");
    // A blocking task of the runtime would delay the exit after Ctrl-C.
    let (sender, answer) = oneshot::channel();
    std::thread::spawn(move || sender.send(std::io::stdin().lines().next()).is_ok());
    let answer = answer.await.ok().flatten().transpose()?.unwrap_or_default();
    match answer.trim().to_lowercase().as_str() {
        "y" | "yes" => Ok(()),
        _ => Err(Failure::with_exit(Exit::Refused, "the cluster stays closed")),
    }
}

async fn await_shards(client: &Client, report: &Report, timeout: Duration) -> Result<(), Failure> {
    let started = Instant::now();
    let bar = progress(1, "{spinner} waiting for the shards to open");
    let waited = loop {
        let pending = match Health::read_statuses(client, timeout).await {
            Ok(health) => pending_shards(&health, report.was_closed),
            Err(error) => break Err(Failure::from(error)),
        };
        if pending.is_empty() {
            break Ok(());
        }
        if started.elapsed() >= timeout {
            let message = format!("{}: not open yet", list("shard", &pending));
            let hint = "the reopening is stored, and each shard opens once it has a leader; see \
                        `seatgrid cluster health`";
            break Err(Failure::with_exit(Exit::Unavailable, message).hint(hint));
        }
        sleep(POLL_INTERVAL).await;
    };
    bar.finish_and_clear();
    waited
}

/// The shards that are not known to be open.
fn pending_shards(health: &Health, was_closed: bool) -> Vec<u64> {
    let closed = health.closed_shards();
    let is_pending = |shard: &&pb::ShardInfo| {
        // Without a leader, the responding replicas may not have the newest state.
        let is_unknown = was_closed && shard.leader == 0;
        is_unknown || closed.contains(&u64::from(shard.shard))
    };
    health.topology.shards.iter().filter(is_pending).map(|shard| u64::from(shard.shard)).collect()
}

#[derive(Serialize)]
struct Report {
    cluster: String,
    history: u64,
    open: bool,
    /// False if the command had nothing to do.
    was_closed: bool,
    forgotten_edges: Vec<String>,
}

impl Show for Report {
    fn text(&self) -> String {
        let cluster = escape::inline(&self.cluster);
        if !self.was_closed {
            return format!("cluster {cluster} is already open");
        }
        let mut lines = vec![format!("cluster {cluster} is open")];
        for edge in &self.forgotten_edges {
            lines.push(format!("forgot the edge {}", escape::inline(edge)));
        }
        lines.push("next, create a new backup and a new log archive".to_owned());
        lines.join("\n")
    }
}

/// What a restore and an unsafe recovery leave to do once the nodes run. `since` says from when
/// sales are missing.
pub(crate) fn remaining_steps(since: &str) -> [String; 3] {
    [
        format!(
            "Bring back what came after {since}. Running edges rebook by themselves. Load other \
             bookings and cancellations with `seatgrid booking load FILE`. Repeat changes to \
             waitlists, seasons, tenants and tokens: a revoked credential may work again."
        ),
        "Run `seatgrid cluster reopen`. Until then the cluster serves reads, but sells nothing."
            .to_owned(),
        "Create a new backup, and a new log archive unless the archiver has --per-history."
            .to_owned(),
    ]
}

/// One numbered line for each step.
pub(crate) fn numbered(steps: &[String]) -> String {
    let lines = steps.iter().enumerate().map(|(at, step)| format!("{}. {step}", at + 1));
    Vec::from_iter(lines).join("\n")
}
