//! `seatgrid cluster health`: problems with a hint for each, once or as they change.

use std::time::Duration;

use client_sdk::Client;
use serde::Serialize;

use crate::base::failure::{Exit, Failure};
use crate::base::output::{Show, try_line};
use crate::base::value::unix_ms_text;
use crate::base::{escape, value};
use crate::context::Context;
use crate::health::Health;
use crate::health::finding::{Finding, Kind, Limits, Severity};

/// An election or a leadership transfer is over within this time, and is not a finding.
const ELECTION_GRACE: Duration = Duration::from_secs(1);

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Keep checking, and print a report whenever the findings change.
    #[arg(long)]
    watch: bool,
    /// Time between checks with --watch.
    #[arg(long, default_value = "2s", value_parser = value::positive_duration, requires = "watch")]
    interval: Duration,
    /// Exit with 1 if there are warnings.
    #[arg(long, conflicts_with = "watch")]
    strict: bool,
    /// Leave out the warnings of these kinds, such as tenant_trips. Errors are always reported.
    #[arg(long, value_name = "KIND", value_delimiter = ',', hide_possible_values = true)]
    ignore: Vec<Kind>,
    #[command(flatten)]
    limits: Limits,
}

#[derive(Debug, Serialize)]
struct Report {
    cluster: String,
    /// "healthy", "warning" or "unhealthy".
    status: &'static str,
    checked_at_ms: u64,
    nodes: usize,
    nodes_up: usize,
    shards: u32,
    shards_with_leader: usize,
    findings: Vec<Finding>,
}

pub(crate) async fn run(context: &Context, client: &Client, args: Args) -> Result<(), Failure> {
    if !args.watch {
        let report = Report::read(client, context.timeout, &args).await;
        context.print(&report)?;
        return report.exit(args.strict).map_or(Ok(()), |exit| Err(Failure::silent(exit)));
    }
    let mut printed: Option<Report> = None;
    loop {
        let report = Report::read(client, context.timeout, &args).await;
        if printed.as_ref().is_none_or(|last| !last.subjects().eq(report.subjects())) {
            if !try_line(&context.output.render(&report)?)? {
                return Ok(());
            }
            printed = Some(report);
        }
        tokio::time::sleep(args.interval).await;
    }
}

impl Report {
    async fn read(client: &Client, timeout: Duration, args: &Args) -> Self {
        let report = Self::read_once(client, timeout, args).await;
        let may_pass = |it: &Finding| {
            matches!(
                it.kind,
                Kind::NoLeader
                    | Kind::UnderReplicated
                    | Kind::NoMetadataLeader
                    | Kind::MetadataLag
                    | Kind::OtherHistory
                    | Kind::BrokenLink
            )
        };
        if !report.findings.iter().any(may_pass) {
            return report;
        }
        tokio::time::sleep(ELECTION_GRACE).await;
        Self::read_once(client, timeout, args).await
    }

    async fn read_once(client: &Client, timeout: Duration, args: &Args) -> Self {
        let health = Health::read(client, timeout).await;
        let mut findings = match &health {
            Ok(health) => health.findings(args.limits),
            Err(error) => {
                let hint = "start the nodes, or check the network and --endpoints";
                vec![Finding::new(Kind::Unreachable, format!("no node responds: {error}"), hint)]
            }
        };
        findings.retain(|it| it.severity == Severity::Error || !args.ignore.contains(&it.kind));
        let status = match findings.iter().any(|finding| finding.severity == Severity::Error) {
            true => "unhealthy",
            false if findings.is_empty() => "healthy",
            false => "warning",
        };
        let count = |of: fn(&Health) -> usize| health.as_ref().map(of).ok();
        let led = count(|it| it.topology.shards.iter().filter(|shard| shard.leader != 0).count());
        Self {
            cluster: client.cluster_id(),
            status,
            checked_at_ms: value::unix_ms(jiff::Timestamp::now()),
            nodes: count(|it| it.statuses.len()).unwrap_or_else(|| client.endpoints().len()),
            nodes_up: count(|it| it.statuses.values().flatten().count()).unwrap_or(0),
            shards: client.shard_count(),
            shards_with_leader: led.unwrap_or(0),
            findings,
        }
    }

    /// What the findings are about, without the measurements that differ in every check.
    fn subjects(&self) -> impl Iterator<Item = (Kind, Severity, &[u64], &[u64])> {
        self.findings.iter().map(|it| (it.kind, it.severity, &it.nodes[..], &it.shards[..]))
    }

    fn exit(&self, strict: bool) -> Option<Exit> {
        let worst = self.findings.first()?;
        match (worst.kind, worst.severity) {
            (Kind::AuditAlarm, _) => Some(Exit::Failed),
            (_, Severity::Error) => Some(Exit::Unavailable),
            (_, Severity::Warning) => strict.then_some(Exit::Failed),
        }
    }
}

impl Show for Report {
    fn text(&self) -> String {
        let Self { status, nodes, nodes_up, shards, shards_with_leader, .. } = self;
        let at = unix_ms_text(self.checked_at_ms);
        let cluster = escape::inline(&self.cluster);
        let mut text = format!(
            "{at} cluster {cluster}: {status} ({nodes_up}/{nodes} nodes up, \
             {shards_with_leader}/{shards} shards with a leader)"
        );
        for Finding { severity, message, hint, .. } in &self.findings {
            let label = if *severity == Severity::Error { "error" } else { "warning" };
            text += &format!("\n{label}: {}\n  hint: {hint}", escape::inline(message));
        }
        text
    }
}
