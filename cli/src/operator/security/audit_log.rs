//! `seatgrid audit`: the hash-chained logs of administrative actions.

use std::collections::{BTreeMap, BTreeSet};

use clap::{Subcommand, ValueEnum};
use client_sdk::{Client, pb};
use futures::future::join_all;
use node::audit_chain;
use serde::Serialize;

use crate::base::failure::{Exit, Failure};
use crate::base::node_problem::{NodeProblem, poll};
use crate::base::output::{Show, table, table_text};
use crate::base::value::unix_ms_text;
use crate::base::{escape, node_problem};
use crate::context::Context;

#[derive(Debug, Subcommand)]
pub(crate) enum AuditCommand {
    /// Show the latest administrative actions.
    List {
        /// Which log to read.
        #[arg(long, value_enum, default_value_t = Log::Cluster)]
        log: Log,
        /// Number of entries. A log retains 4,096, and the trips log up to 2,048 older ones.
        #[arg(long, default_value_t = 100)]
        last: usize,
    },
    /// Check the hash chains on every node, and that the nodes agree.
    Verify {
        /// A head that an earlier run printed, which must still be in its log. Can be repeated.
        #[arg(long, value_name = "HASH")]
        contains: Vec<String>,
    },
}

#[derive(Clone, Copy, Debug, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Log {
    /// Credentials, tenants, membership, backups, leader transfers and faults.
    Cluster,
    /// Updates, cancellations and removals of trips.
    Trips,
}

impl Log {
    fn wire(self) -> pb::AuditLog {
        match self {
            Self::Cluster => pb::AuditLog::Cluster,
            Self::Trips => pb::AuditLog::Trips,
        }
    }

    fn name(self) -> String {
        crate::base::value::word(self.wire().as_str_name(), "AUDIT_LOG_")
    }
}

pub(crate) async fn run(context: &Context, command: AuditCommand) -> Result<(), Failure> {
    let client = context.client().await?;
    match command {
        AuditCommand::List { log, last } => {
            let all = client.audit_history(log.wire()).await?;
            let skipped = all.len().saturating_sub(last);
            context
                .print(&Entries { entries: all.into_iter().skip(skipped).map(Row::from).collect() })
        }
        AuditCommand::Verify { contains } => {
            let report = verify(context, &client, &contains).await?;
            context.print(&report)?;
            match (report.problems.is_empty(), report.unreachable.is_empty()) {
                (true, true) => Ok(()),
                (true, false) => Err(Failure::silent(Exit::Unavailable)),
                (false, _) => Err(Failure::silent(Exit::Failed)),
            }
        }
    }
}

async fn verify(context: &Context, client: &Client, anchors: &[String]) -> Result<Report, Failure> {
    let mut report = Report::default();
    let nodes = &node_problem::topology(client).await?.nodes;
    let mut missing = Vec::from_iter(anchors.iter().map(|hash| hash.to_ascii_lowercase()));
    let read = |log| async move { (log, Copies::read(context, client, log, nodes).await) };
    for (log, copies) in join_all([Log::Cluster, Log::Trips].map(read)).await {
        let Copies { entries, problems } = copies?;
        report.unreachable.extend(problems.into_iter().map(|it| (it.node, it.cause)));
        report.check(log, &entries, &mut missing);
    }
    let gone = |hash| format!("no retained entry has the hash {hash}");
    report.problems.extend(missing.into_iter().map(gone));
    Ok(report)
}

/// The nodes' copies of one log.
#[derive(Default)]
struct Copies {
    entries: BTreeMap<u64, pb::ListAuditLogResponse>,
    /// The nodes that did not answer, or whose copy stays shorter than another one.
    problems: Vec<NodeProblem>,
}

impl Copies {
    async fn read(
        context: &Context,
        client: &Client,
        log: Log,
        nodes: &[pb::NodeInfo],
    ) -> Result<Self, Failure> {
        let read = async |node: &pb::NodeInfo| {
            client.list_audit_log(log.wire(), Some(&node.endpoint)).await
        };
        let end =
            |copy: &pb::ListAuditLogResponse| copy.entries.last().map_or(0, |entry| entry.sequence);
        let results = join_all(nodes.iter().map(&read)).await;
        let newest = results.iter().flatten().map(end).max().unwrap_or(0);
        let mut copies = Self::default();
        let mut behind = Vec::new();
        for (node, result) in nodes.iter().zip(results) {
            match result {
                Ok(entries) => {
                    behind.extend((end(&entries) < newest).then_some(node));
                    copies.entries.insert(node.node_id, entries);
                }
                Err(error) if error.is_retryable() => {
                    let cause = node_problem::cause(&error);
                    copies.problems.push(NodeProblem { node: node.node_id, cause });
                }
                Err(error) => return Err(error.into()),
            }
        }
        let catch_up = async |node: &pb::NodeInfo| {
            let caught_up = poll(context.timeout, || async {
                let entries = read(node).await.map_err(|error| node_problem::cause(&error))?;
                match end(&entries) {
                    last if last < newest => Err(format!("it has only {last} of {newest} entries")),
                    _ => Ok(entries),
                }
            });
            match caught_up.await {
                Ok(entries) => Ok((node.node_id, entries)),
                Err(symptom) => Err(NodeProblem::explained(client, node, symptom).await),
            }
        };
        for result in join_all(behind.into_iter().map(|node| catch_up(node))).await {
            match result {
                Ok((node, entries)) => drop(copies.entries.insert(node, entries)),
                Err(problem) => copies.problems.push(problem),
            }
        }
        Ok(copies)
    }
}

#[derive(Default, Serialize)]
struct Report {
    logs: Vec<Summary>,
    problems: Vec<String>,
    /// By node id, why its copy could not be checked to the end.
    unreachable: BTreeMap<u64, String>,
}

impl Report {
    /// Checks the nodes' copies of one log, and removes the hashes that it has from `missing`.
    fn check(
        &mut self,
        log: Log,
        copies: &BTreeMap<u64, pb::ListAuditLogResponse>,
        missing: &mut Vec<String>,
    ) {
        // The hash of each entry, and the first node that reported it.
        let mut hashes = BTreeMap::new();
        let mut chained = BTreeSet::new();
        for (&node_id, pb::ListAuditLogResponse { entries, kept_entries }) in copies {
            let verified = audit_chain::verify(entries)
                .and_then(|()| audit_chain::verify_kept(kept_entries, entries));
            let mut problem = verified.err().map(|it| it.to_string());
            chained.extend(entries.iter().map(|entry| entry.sequence));
            for entry in kept_entries.iter().chain(entries) {
                let sequence = entry.sequence;
                let hash = hex::encode(&entry.hash);
                missing.retain(|anchor| *anchor != hash);
                let (first, by) = hashes.entry(sequence).or_insert_with(|| (hash.clone(), node_id));
                if *first != hash {
                    problem
                        .get_or_insert_with(|| format!("entry {sequence} differs from node {by}"));
                }
            }
            let name = log.name();
            self.problems.extend(problem.map(|why| format!("{name} log, node {node_id}: {why}")));
        }
        let head = hashes.pop_last().map(|(_, (hash, _))| hash);
        self.logs.push(Summary { log, entries: chained.len(), head });
    }
}

#[derive(Serialize)]
struct Summary {
    log: Log,
    entries: usize,
    head: Option<String>,
}

impl Show for Report {
    fn text(&self) -> String {
        let mut table = table(["LOG", "ENTRIES", "HEAD"]);
        for Summary { log, entries, head } in &self.logs {
            table.add_row([&log.name(), &entries.to_string(), head.as_deref().unwrap_or("-")]);
        }
        let failed = self.problems.iter().map(|problem| format!("FAILED: {problem}"));
        let skipped =
            self.unreachable.iter().map(|(id, why)| format!("node {id} not checked: {why}"));
        let mut lines = Vec::from_iter(failed.chain(skipped).map(|line| escape::inline(&line)));
        if lines.is_empty() {
            lines.push("The chains are intact and all nodes agree.".to_owned());
        }
        format!("{}\n\n{}", table_text(&table), lines.join("\n"))
    }
}

#[derive(Serialize)]
struct Entries {
    entries: Vec<Row>,
}

#[derive(Serialize)]
struct Row {
    sequence: u64,
    time_ms: u64,
    node: u64,
    actor: String,
    action: String,
    detail: String,
    outcome: String,
    previous_hash: String,
    hash: String,
}

impl From<pb::AuditLogEntry> for Row {
    fn from(entry: pb::AuditLogEntry) -> Self {
        let previous_hash = hex::encode(&entry.previous_hash);
        let hash = hex::encode(&entry.hash);
        let pb::AuditLogEntry {
            sequence, time_ms, node_id, actor, action, detail, outcome, ..
        } = entry;
        Self {
            sequence,
            time_ms,
            node: node_id,
            actor,
            action,
            detail,
            outcome,
            previous_hash,
            hash,
        }
    }
}

impl Show for Entries {
    fn text(&self) -> String {
        let mut table = table(["ENTRY", "TIME", "ACTION", "OUTCOME", "DETAIL", "BY"]);
        for Row { sequence, time_ms, actor, action, detail, outcome, .. } in &self.entries {
            let sequence = sequence.to_string();
            let time = unix_ms_text(*time_ms);
            table.add_row([&sequence, &time, action, outcome, detail, actor]);
        }
        table_text(&table)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kept_entries_are_searched_and_verified() {
        let altered =
            pb::AuditLogEntry { sequence: 7, hash: vec![0xab].into(), ..Default::default() };
        let copy = pb::ListAuditLogResponse { entries: Vec::new(), kept_entries: vec![altered] };
        let mut missing = vec!["ab".to_owned(), "cd".to_owned()];
        let mut report = Report::default();
        report.check(Log::Trips, &[(1, copy)].into(), &mut missing);
        assert_eq!(missing, ["cd"]);
        assert_eq!(report.problems, ["trips log, node 1: entry 7 does not match its hash"]);
    }
}
