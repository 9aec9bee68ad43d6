//! `seatgrid cluster`: its subcommands, and the status of nodes and shards.

use clap::Subcommand;
use client_sdk::{Error, pb};
use serde::Serialize;

use super::cluster_health;
use crate::base::failure::{Exit, Failure};
use crate::base::node_problem::NodeProblem;
use crate::base::output::{Show, optional, table, table_text};
use crate::base::{escape, node_problem};
use crate::context::Context;
use crate::health::Health;

#[derive(Debug, Subcommand)]
pub(crate) enum ClusterCommand {
    /// Write the configuration and certificates of a new, secure cluster.
    Init(super::cluster_init::Args),
    /// Show the status of each node.
    Status,
    /// Look for problems and say what to do about them.
    ///
    /// Exits with 5 after an error, such as an unreachable node, a missing leader or replica, or a
    /// full disk, and with 1 after a failed audit. Lag, low disk space, expiring certificates, old
    /// backups and paused repairs are among the warnings.
    Health(cluster_health::Args),
    /// Show each shard's group, leader and replication progress.
    Shards,
    /// Transfer leadership of a shard, together with the others in its group.
    ///
    /// Waits until the new leader has taken over. A node that cannot take over is refused with 5.
    TransferLeader(super::transfer_leader::Args),
    /// Follow the moves of replicas until the cluster is balanced, and spread the leaders.
    ///
    /// Replicas move by themselves after each change of the members, unless that is paused.
    Rebalance(super::rebalance::Args),
    /// Split Raft groups while they serve, so that their shards can have other leaders and nodes.
    ///
    /// This cannot be undone, except through a backup and restore. By default, groups also split by
    /// themselves once there are more nodes than replicas.
    Split(super::rebalance::SplitArgs),
    /// Write snapshots on every node now.
    ///
    /// Waits for as long as the nodes work. Exits with 5 if one is silent or stalled for --timeout.
    Snapshot,
    /// Read and verify all stored data now, and wait for the repair of any damage.
    ///
    /// Nodes also do this in the background, once a day by default. Exits with 1 if damage remains,
    /// and with 5 if a node could not read all of its data.
    Scrub(super::scrub::Args),
    /// Bring back shards that have lost a majority of their replicas for good. May lose bookings.
    ///
    /// Stop all surviving nodes and run it on the data directory of each. It makes the survivors
    /// the only voters of every shard without a quorum. Writes that only the lost nodes had are
    /// gone, even if they were acknowledged. If a lost node can still be started, do that instead.
    UnsafeRecover(super::unsafe_recover::Args),
    /// Let the cluster sell again after a restore or unsafe recovery.
    ///
    /// First bring lost bookings back, with `seatgrid booking load`. Exits with 4 while a known
    /// edge is still doing that. Asks only on a terminal, and waits until every shard is open.
    Reopen(super::reopen::Args),
}

pub(crate) async fn run(context: &Context, command: ClusterCommand) -> Result<(), Failure> {
    if let ClusterCommand::Init(args) = &command {
        return super::cluster_init::run(context, args);
    }
    if let ClusterCommand::UnsafeRecover(args) = &command {
        return super::unsafe_recover::run(context, args);
    }
    let client = context.client().await?;
    match command {
        ClusterCommand::UnsafeRecover(_) => unreachable!("handled without a client"),
        ClusterCommand::Init(_) => unreachable!("handled without a client"),
        ClusterCommand::Status => {
            let status = Status::new(&Health::read(&client, context.timeout).await?);
            let down = status.nodes.iter().filter(|node| node.error.is_some()).count();
            context.print(&status)?;
            if down > 0 || !status.leaderless_shards.is_empty() {
                Err(Failure::silent(Exit::Unavailable))
            } else {
                Ok(())
            }
        }
        ClusterCommand::Health(args) => cluster_health::run(context, &client, args).await,
        ClusterCommand::Shards => {
            context.print(&Shards::new(Health::read(&client, context.timeout).await?))
        }
        ClusterCommand::TransferLeader(args) => {
            super::transfer_leader::run(context, &client, args).await
        }
        ClusterCommand::Rebalance(args) => {
            super::rebalance::run(context, &client.near_metadata_leader().await, args).await
        }
        ClusterCommand::Split(args) => {
            super::rebalance::split(context, &client.near_metadata_leader().await, args).await
        }
        ClusterCommand::Reopen(args) => super::reopen::run(context, &client, args).await,
        ClusterCommand::Scrub(args) => super::scrub::run(context, &client, args).await,
        ClusterCommand::Snapshot => super::snapshot::run(context, &client).await,
    }
}

#[derive(Debug, Serialize)]
struct Status {
    cluster: String,
    history: u64,
    /// It sells nothing until `seatgrid cluster reopen`.
    closed: bool,
    shards: u32,
    replication_factor: usize,
    nodes: Vec<NodeStatus>,
    leaderless_shards: Vec<u32>,
    warnings: Vec<String>,
}

#[derive(Debug, Default, Serialize)]
struct NodeStatus {
    node: u64,
    endpoint: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
    /// Why a node that answers cannot keep up.
    #[serde(skip_serializing_if = "Option::is_none")]
    problem: Option<String>,
    version: String,
    uptime_ms: u64,
    draining: bool,
    /// False if the node is configured but is not in the cluster.
    member: bool,
    replicas: usize,
    leads: usize,
    trips: u64,
    active_trips: u64,
    live_holds: u64,
    fenced_trips: u64,
    resident_bytes: u64,
    flush_us_mean: u64,
    flush_us_max: u64,
}

impl Status {
    fn new(health: &Health) -> Self {
        let pb::GetTopologyResponse { cluster_id, shard_count, nodes, shards, .. } =
            &health.topology;
        let node = |pb::NodeInfo { node_id, endpoint }| {
            let status = NodeStatus::new(node_id, endpoint, health.statuses[&node_id].clone());
            let member = !health.non_members.contains(&node_id);
            NodeStatus { member, replicas: if member { status.replicas } else { 0 }, ..status }
        };
        let closure = health.closure();
        let leaderless = shards.iter().filter(|shard| shard.leader == 0);
        Self {
            cluster: cluster_id.clone(),
            history: health.history,
            closed: closure.is_some(),
            shards: *shard_count,
            replication_factor: health.replication_factor,
            nodes: nodes.iter().cloned().map(node).collect(),
            leaderless_shards: leaderless.map(|shard| shard.shard).collect(),
            warnings: [
                Vec::from_iter(closure.map(|it| format!("{}; {}", it.message, it.hint))),
                health.warnings(Health::missing_leader),
                health.warnings(Health::under_replication),
                Vec::from_iter(health.spare_nodes().map(|spare| spare.to_string())),
            ]
            .concat(),
        }
    }
}

impl NodeStatus {
    fn new(node: u64, endpoint: String, status: Result<pb::GetStatusResponse, Error>) -> Self {
        let status = match status {
            Ok(status) => status,
            Err(error) => {
                return Self { node, endpoint, error: Some(error.to_string()), ..Self::default() };
            }
        };
        let sum = |of: fn(&pb::ReplicaStatus) -> u64| status.replicas.iter().map(of).sum();
        let log = status.log.unwrap_or_default();
        Self {
            node,
            endpoint,
            error: None,
            problem: node_problem::impairment(&status),
            member: true,
            uptime_ms: status.uptime_ms,
            draining: status.draining,
            replicas: status.replicas.len(),
            leads: status
                .replicas
                .iter()
                .filter(|replica| {
                    replica.role == "leader" && replica.has_live_leader != Some(false)
                })
                .count(),
            trips: sum(|replica| replica.trips),
            active_trips: sum(|replica| replica.active_trips),
            live_holds: sum(|replica| replica.live_holds),
            fenced_trips: sum(|replica| replica.fenced_trips),
            resident_bytes: status.resident_bytes,
            flush_us_mean: log.flush_us_mean,
            flush_us_max: log.flush_us_max,
            version: status.version,
        }
    }

    fn state(&self) -> String {
        match &self.error {
            Some(error) => format!("down: {error}"),
            None if self.draining => "draining".to_owned(),
            None if !self.member => "up, not a member".to_owned(),
            None if let Some(problem) = &self.problem => format!("up, but {problem}"),
            None if self.fenced_trips > 0 => format!("up, {} trips fenced", self.fenced_trips),
            None => "up".to_owned(),
        }
    }
}

impl Show for Status {
    fn text(&self) -> String {
        let mut table = table([
            "NODE", "ENDPOINT", "LEADS", "REPLICAS", "TRIPS", "HOLDS", "MEMORY", "FLUSH", "UPTIME",
            "STATE",
        ]);
        for node in &self.nodes {
            table.add_row([
                node.node.to_string(),
                node.endpoint.clone(),
                node.leads.to_string(),
                node.replicas.to_string(),
                node.trips.to_string(),
                node.live_holds.to_string(),
                format!("{} MB", node.resident_bytes >> 20),
                format!("{} µs", node.flush_us_mean),
                format!("{} s", node.uptime_ms / 1_000),
                node.state(),
            ]);
        }
        let Self { cluster, shards, replication_factor, .. } = self;
        let mut title =
            format!("cluster {cluster}, {shards} shards, replication factor {replication_factor}");
        if self.history > 0 {
            title += &format!(", history {}", self.history);
        }
        let mut blocks = vec![title, table_text(&table)];
        blocks.extend(self.warnings.iter().map(|warning| format!("warning: {warning}")));
        blocks.join("\n\n")
    }
}

#[derive(Debug, Serialize)]
struct Shards {
    shards: Vec<Shard>,
    /// The nodes whose replicas are missing or outdated in `shards`.
    warnings: Vec<String>,
}

#[derive(Debug, Serialize)]
struct Shard {
    shard: u32,
    /// The first of the shards that share its log; unknown if no replica reports it.
    group: Option<u32>,
    leader: u64,
    term: u64,
    voters: Vec<u64>,
    trips: u64,
    live_holds: u64,
    replicas: Vec<Replica>,
}

#[derive(Debug, Serialize)]
struct Replica {
    node: u64,
    role: String,
    applied: u64,
    last: u64,
    snapshot: u64,
    cluster_version: u32,
    catching_up: bool,
}

impl Shards {
    fn new(Health { topology, statuses, .. }: Health) -> Self {
        let mut shards: Vec<Shard> = topology.shards.into_iter().map(Shard::new).collect();
        let problems = statuses.iter().filter_map(|(&node, status)| NodeProblem::of(node, status));
        let warnings = problems.map(|problem| problem.to_string()).collect();
        for (node_id, status) in statuses {
            let Ok(status) = status else { continue };
            for replica in status.replicas {
                if let Some(shard) = shards.iter_mut().find(|shard| shard.shard == replica.shard) {
                    shard.add(node_id, replica);
                }
            }
        }
        Self { shards, warnings }
    }
}

impl Shard {
    fn new(info: pb::ShardInfo) -> Self {
        let pb::ShardInfo { shard, leader, term, voters } = info;
        Self {
            shard,
            group: None,
            leader,
            term,
            voters,
            trips: 0,
            live_holds: 0,
            replicas: Vec::new(),
        }
    }

    fn add(&mut self, node: u64, replica: pb::ReplicaStatus) {
        // A lagging replica may not know of a split yet.
        self.group = self.group.max(replica.group);
        if replica.role == "leader" {
            self.trips = replica.trips;
            self.live_holds = replica.live_holds;
        }
        self.replicas.push(Replica {
            node,
            role: replica.role,
            applied: replica.applied_index,
            last: replica.last_log_index,
            snapshot: replica.snapshot_index,
            cluster_version: replica.cluster_version.max(1),
            catching_up: replica.catching_up,
        });
    }
}

impl Show for Shards {
    fn text(&self) -> String {
        let mut table = table([
            "SHARD",
            "LEADER",
            "TERM",
            "GROUP",
            "TRIPS",
            "HOLDS",
            "VOTERS",
            "APPLIED BY NODE",
            "VERSION",
        ]);
        for shard in &self.shards {
            let leader =
                if shard.leader == 0 { "none".to_owned() } else { shard.leader.to_string() };
            let voters: Vec<String> = shard.voters.iter().map(u64::to_string).collect();
            let applied: Vec<String> = shard
                .replicas
                .iter()
                .map(|Replica { node, applied, catching_up, .. }| {
                    format!("{node}:{applied}{}", if *catching_up { "(joining)" } else { "" })
                })
                .collect();
            let version = shard.replicas.iter().map(|replica| replica.cluster_version).max();
            table.add_row([
                shard.shard.to_string(),
                leader,
                shard.term.to_string(),
                optional(shard.group),
                shard.trips.to_string(),
                shard.live_holds.to_string(),
                voters.join(","),
                applied.join(" "),
                version.map(|version| version.to_string()).unwrap_or_default(),
            ]);
        }
        let warnings = self.warnings.iter().map(|it| format!("warning: {}", escape::inline(it)));
        Vec::from_iter([table_text(&table)].into_iter().chain(warnings)).join("\n\n")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_does_not_answer_is_shown_with_the_reason() {
        let error = Error::Unavailable { message: "connection refused".into() };
        let node = NodeStatus::new(2, "http://n2".into(), Err(error));
        assert_eq!(node.state(), "down: the cluster is unavailable: connection refused");
    }

    #[test]
    fn shards_are_shown_with_the_progress_of_their_replicas() {
        let info = pb::ShardInfo { shard: 3, leader: 1, term: 7, voters: vec![1, 2] };
        let mut shard = Shard::new(info);
        for (node, role, applied_index) in [(1, "leader", 90), (2, "follower", 88)] {
            let role = role.to_owned();
            shard.add(node, pb::ReplicaStatus { role, applied_index, ..Default::default() });
        }
        let text = Shards { shards: vec![shard], warnings: Vec::new() }.text();
        assert!(text.ends_with("1,2     1:90 2:88        1"), "{text}");
    }
}
