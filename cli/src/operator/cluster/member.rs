//! `seatgrid member`: lists, adds, changes and removes the nodes of a cluster.

use clap::{ArgGroup, Subcommand};
use client_sdk::{Client, pb};
use node::config::HostPort;
use serde::Serialize;
use serde_json::json;

use super::join::address;
use super::rebalance::Wait;
use super::rebalance_progress::ids;
use super::stop_verdict::Verdict;
use super::{member_change, ok_to_stop, rebalance, release_stop};
use crate::base::failure::{Exit, Failure};
use crate::base::output::{Show, table, table_text};
use crate::base::value::word;
use crate::context::Context;

#[derive(Debug, Subcommand)]
pub(crate) enum MemberCommand {
    /// Show each member's state, zone, replicas and load.
    List {
        /// Include removed members.
        #[arg(long)]
        all: bool,
    },
    /// Admit a node whose configuration file lists the other nodes.
    ///
    /// It receives replicas once it runs. A node that starts with --join needs no admission.
    Add {
        /// Id of the new node.
        id: u64,
        /// Its client address. The node confirms both addresses when it connects.
        #[arg(long, value_name = "HOST:PORT", value_parser = address)]
        client: Option<HostPort>,
        /// Its peer address.
        #[arg(long, value_name = "HOST:PORT", value_parser = address)]
        peer: Option<HostPort>,
        #[command(flatten)]
        share: Share,
    },
    /// Change a member's zone or weight.
    #[command(group = ArgGroup::new("new").args(["zone", "weight"]).required(true).multiple(true))]
    Set {
        /// Node id.
        id: u64,
        #[command(flatten)]
        share: Share,
        #[command(flatten)]
        wait: Wait,
    },
    /// Check that every shard keeps selling if these nodes stop.
    ///
    /// Exits with 0 if every Raft group, including the metadata group, can elect a leader and
    /// commit without them, and otherwise with 4. A node counts as down if it does not report, or
    /// if its stop is reserved.
    OkToStop(ok_to_stop::Args),
    /// End the reserved stop of nodes that will keep running after all.
    ///
    /// Other stops and moves can then go ahead. It ends the reservation of every caller, so none of
    /// them may stop these nodes without asking again.
    ReleaseStop(release_stop::Args),
    /// Move leaderships and replicas off a member, which stays in the cluster.
    ///
    /// It keeps the replicas that no other member can take. The command exits with 0 if the drained
    /// node is ok to stop, and otherwise with 4. The node stays drained in both cases.
    Drain {
        /// Node id.
        id: u64,
        #[command(flatten)]
        wait: Wait,
    },
    /// Return a drained member to service, or cancel a removal that has not finished.
    Undrain {
        /// Node id.
        id: u64,
        #[command(flatten)]
        wait: Wait,
    },
    /// Move a member's replicas to the others and remove it. Its id cannot be used again.
    Remove {
        /// Node id.
        id: u64,
        /// Accept fewer replicas than the replication factor. A removal that would lose a quorum
        /// is always refused.
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        wait: Wait,
    },
    /// Move a member's replicas to another node and remove it.
    Replace {
        /// Id of the old node.
        id: u64,
        /// Id of the new node, which may be started before or after this command.
        #[arg(long, value_name = "ID", value_parser = clap::value_parser!(u64).range(1..))]
        with: u64,
        #[command(flatten)]
        wait: Wait,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct Share {
    /// Failure zone. The replicas of a shard are placed in different zones.
    #[arg(long)]
    zone: Option<String>,
    /// Share of the replicas, relative to the other members.
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    weight: Option<u32>,
}

pub(crate) async fn run(context: &Context, command: MemberCommand) -> Result<(), Failure> {
    let client = context.client().await?.near_metadata_leader().await;
    let drain = |node_id, draining| pb::UpdateMemberRequest {
        node_id,
        draining: Some(draining),
        ..Default::default()
    };
    let (id, revision, wait) = match command {
        MemberCommand::List { all } => {
            return context.print(&Members::new(client.members().await?, all));
        }
        MemberCommand::Add { id, client: client_address, peer, share } => {
            let url = |address: Option<HostPort>| address.map(|it| it.url()).unwrap_or_default();
            let member = pb::Member {
                node_id: id,
                client: url(client_address),
                peer: url(peer),
                zone: share.zone.unwrap_or_default(),
                weight: share.weight.unwrap_or(0),
                ..Default::default()
            };
            (id, member_change::add(context, &client, member).await?, None)
        }
        MemberCommand::Set { id, share: Share { zone, weight }, wait } => {
            let request = pb::UpdateMemberRequest { node_id: id, zone, weight, draining: None };
            (id, member_change::update(context, &client, request).await?, Some(wait))
        }
        MemberCommand::OkToStop(args) => return ok_to_stop::run(context, &client, args).await,
        MemberCommand::ReleaseStop(args) => return release_stop::run(context, &client, args).await,
        MemberCommand::Drain { id, wait } if !wait.no_wait => {
            let revision = member_change::update(context, &client, drain(id, true)).await?;
            rebalance::follow(context, &client, revision, &wait).await?;
            return report_drain(context, &client, id).await;
        }
        MemberCommand::Drain { id, wait } => {
            (id, member_change::update(context, &client, drain(id, true)).await?, Some(wait))
        }
        MemberCommand::Undrain { id, wait } => {
            (id, member_change::update(context, &client, drain(id, false)).await?, Some(wait))
        }
        MemberCommand::Remove { id, force, wait } => {
            let request = pb::RemoveMemberRequest { node_id: id, replacement: 0, force };
            (id, member_change::remove(context, &client, request).await?, Some(wait))
        }
        MemberCommand::Replace { id, with, wait } => {
            let request = pb::RemoveMemberRequest { node_id: id, replacement: with, force: false };
            let revision = member_change::remove(context, &client, request).await?;
            let is_waiting = member(&client, with).await?.is_some_and(|new| new.state == "joining");
            if is_waiting {
                context.output.status(&format!(
                    "start node {with} with `seatgrid node --id {with} --join ADDRESS`; `seatgrid \
                     cluster rebalance` then shows the progress"
                ));
            }
            (id, revision, (!is_waiting).then_some(wait))
        }
    };
    if let Some(wait) = wait {
        rebalance::follow(context, &client, revision, &wait).await?;
    }
    let member = changed_member(context, &client, id).await?;
    context.output.done(&member.summary(), &json!(member))
}

async fn member(client: &Client, id: u64) -> Result<Option<Member>, Failure> {
    let members = client.members().await?.members.into_iter();
    Ok(members.map(Member::new).find(|member| member.node == id))
}

async fn changed_member(context: &Context, client: &Client, id: u64) -> Result<Member, Failure> {
    let missing = || Failure::new(format!("the change is made, but node {id} is not listed yet"));
    let pb::ListMembersResponse { members, warnings, .. } = client.members().await?;
    warnings.iter().for_each(|warning| context.output.status(&format!("warning: {warning}")));
    members.into_iter().map(Member::new).find(|member| member.node == id).ok_or_else(missing)
}

/// Scripts stop a node after its drain, so the command succeeds only if that is safe.
async fn report_drain(context: &Context, client: &Client, id: u64) -> Result<(), Failure> {
    let member = changed_member(context, client, id).await?;
    let verdict = ok_to_stop::check(context, client, id)
        .await
        .and_then(|verdict| verdict.ok_or_else(ok_to_stop::nodes_too_old))
        .map_err(|failure| {
            failure.prepend_hint(format!("node {id} is drained, but may not be ok to stop"))
        })?;
    let Verdict { ok_to_stop, blockers, .. } = &verdict;
    let mut result = json!(member);
    result["ok_to_stop"] = json!(ok_to_stop);
    result["blockers"] = json!(blockers);
    context.output.done(&member.summary(), &result)?;
    context.output.status(&match ok_to_stop {
        true => format!("node {id} is ok to stop"),
        false => format!("node {id} is not ok to stop: {}", verdict.reasons()),
    });
    if *ok_to_stop { Ok(()) } else { Err(Failure::silent(Exit::Refused)) }
}

#[derive(Debug, Serialize)]
struct Members {
    replication_factor: u32,
    paused: bool,
    metadata_leader: Option<u64>,
    under_replicated_shards: Vec<u32>,
    members: Vec<Member>,
    warnings: Vec<String>,
}

#[derive(Debug, Serialize)]
struct Member {
    node: u64,
    state: String,
    up: bool,
    dead: bool,
    replaced_by: Option<u64>,
    client: String,
    peer: String,
    zone: String,
    weight: u32,
    replicas: u32,
    leaders: u32,
    trips: u64,
    live_holds: u64,
    metadata_voter: bool,
}

impl Members {
    fn new(listed: pb::ListMembersResponse, all: bool) -> Self {
        let members = listed.members.into_iter().map(Member::new);
        Self {
            replication_factor: listed.replication_factor,
            paused: listed.paused,
            metadata_leader: Some(listed.metadata_leader).filter(|&id| id != 0),
            under_replicated_shards: listed.under_replicated_shards,
            warnings: listed.warnings,
            members: members.filter(|member| all || member.state != "removed").collect(),
        }
    }
}

impl Member {
    fn new(status: pb::MemberStatus) -> Self {
        let member = status.member.unwrap_or_default();
        Self {
            node: member.node_id,
            state: word(member.state().as_str_name(), "MEMBER_STATE_"),
            up: status.up,
            dead: member.dead,
            replaced_by: Some(member.replaced_by).filter(|&id| id != 0),
            client: member.client,
            peer: member.peer,
            zone: member.zone,
            weight: member.weight.max(1),
            replicas: status.replicas,
            leaders: status.leaders,
            trips: status.trips,
            live_holds: status.live_holds,
            metadata_voter: status.metadata_voter,
        }
    }

    /// The state in which a change has left the member.
    fn summary(&self) -> String {
        let Self { node: id, state, replicas, leaders, .. } = self;
        match state.as_str() {
            "joining" => format!("node {id} is admitted, and receives replicas once it runs"),
            "removed" => format!(
                "node {id} is removed; make sure that it has stopped, then delete its data directory"
            ),
            _ => format!(
                "node {id} is {}; replicas: {replicas}, leaderships: {leaders}",
                self.state_text()
            ),
        }
    }

    fn has_replica_of_metadata(&self) -> bool {
        !matches!(self.state.as_str(), "joining" | "removed")
    }

    fn state_text(&self) -> String {
        let mut parts = vec![self.state.clone()];
        if !self.up && self.has_replica_of_metadata() {
            parts.push(if self.dead { "dead" } else { "down" }.to_owned());
        }
        parts.extend(self.replaced_by.map(|id| format!("replaced by {id}")));
        parts.join(", ")
    }
}

impl Show for Members {
    fn text(&self) -> String {
        let mut table = table([
            "NODE", "CLIENT", "PEER", "ZONE", "WEIGHT", "REPLICAS", "LEADS", "TRIPS", "METADATA",
            "STATE",
        ]);
        let or_dash = |text: &str| {
            if text.is_empty() { "-" } else { text.trim_start_matches("http://") }.to_owned()
        };
        for member in &self.members {
            let metadata = match member {
                _ if self.metadata_leader == Some(member.node) => "leader",
                Member { metadata_voter: true, .. } => "voter",
                _ if member.has_replica_of_metadata() => "learner",
                _ => "-",
            };
            table.add_row([
                member.node.to_string(),
                or_dash(&member.client),
                or_dash(&member.peer),
                or_dash(&member.zone),
                member.weight.to_string(),
                member.replicas.to_string(),
                member.leaders.to_string(),
                member.trips.to_string(),
                metadata.to_owned(),
                member.state_text(),
            ]);
        }
        let short = &self.under_replicated_shards;
        let warnings = [
            (!short.is_empty(), format!("under-replicated shards: {}", ids(short))),
            (self.metadata_leader.is_none(), "the metadata group has no leader".to_owned()),
            (self.paused, "rebalancing is paused; see `seatgrid cluster rebalance resume`".into()),
        ];
        let warnings = warnings.iter().filter(|it| it.0).map(|it| &it.1).chain(&self.warnings);
        let warnings = warnings.map(|it| format!("warning: {}", crate::base::escape::inline(it)));
        let title = format!("replication factor {}", self.replication_factor);
        Vec::from_iter([title, table_text(&table)].into_iter().chain(warnings)).join("\n\n")
    }
}
