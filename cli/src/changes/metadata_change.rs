//! Confirms that every node has applied a change of tokens, revocations, tenants or seasons.
//!
//! A majority commits the change, but each node checks calls against its own copy.

use std::io::ErrorKind;
use std::time::Duration;

use client_sdk::ids::TripId;
use client_sdk::{Client, Error, pb};
use futures::future::join_all;
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::base::failure::Failure;
use crate::base::node_problem;
use crate::base::node_problem::{NodeProblem, poll};
use crate::context::Context;

/// How long a new token or tenant is awaited. A node that lacks it only refuses calls.
const GRANT_TIMEOUT: Duration = Duration::from_secs(2);

/// A port without a listener refuses a connection within a round trip.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Debug, clap::Args)]
pub(crate) struct Wait {
    /// Return once a majority has stored the change, although other nodes may not enforce it yet.
    #[arg(long)]
    no_wait: bool,
}

/// What a node's copy must have.
pub(crate) enum Change<'a> {
    NewToken { id: &'a str },
    RevokedToken { id: &'a str },
    RevokedCertificate { serial: &'a str },
    Tenant(&'a pb::Tenant),
    DeletedTenant { name: &'a str },
    Season { name: &'a str, trips: &'a [TripId] },
    SeasonTrip { name: &'a str, trip: &'a TripId },
    DeletedSeason { name: &'a str },
}

/// The nodes that have a copy.
pub(crate) struct Members<'a> {
    context: &'a Context,
    client: &'a Client,
    nodes: Vec<pb::NodeInfo>,
    /// The other members, which seem to have stopped.
    stopped: Vec<pb::NodeInfo>,
}

impl<'a> Members<'a> {
    /// Must precede the change, which may revoke the caller's own credential.
    pub(crate) async fn read(context: &'a Context, client: &'a Client) -> Result<Self, Failure> {
        use pb::MemberState::{Joining, Removed};
        let listed = match client.members().await {
            // The role that changes seasons cannot list the members.
            Err(error) if error.code() == pb::Code::PermissionDenied => None,
            listed => Some(listed?.members),
        };
        let known = node_problem::topology(client).await?.nodes;
        let assume = |node: &pb::NodeInfo| {
            let member = pb::Member { node_id: node.node_id, ..Default::default() };
            pb::MemberStatus { member: Some(member), ..Default::default() }
        };
        let listed = listed.unwrap_or_else(|| known.iter().map(assume).collect());
        let mut members = Self { context, client, nodes: Vec::new(), stopped: Vec::new() };
        for pb::MemberStatus { member, up, .. } in listed {
            let Some(member) = member.filter(|it| !matches!(it.state(), Joining | Removed)) else {
                continue;
            };
            let node_id = member.node_id;
            let endpoint = member.client;
            let node = known.iter().find(|node| node.node_id == node_id).cloned();
            let node = node.unwrap_or(pb::NodeInfo { node_id, endpoint });
            // Either sign alone may come from the network.
            match !up && refuses_connections(&node.endpoint).await {
                true => members.stopped.push(node),
                false => members.nodes.push(node),
            }
        }
        Ok(members)
    }

    /// Fails if a node may still allow what `change` forbids.
    pub(crate) async fn enforce(&self, change: Change<'_>, wait: &Wait) -> Result<(), Failure> {
        if wait.no_wait {
            let pending = "a majority has stored the change; other nodes may not enforce it yet";
            self.context.output.status(pending);
            return Ok(());
        }
        for pb::NodeInfo { node_id, endpoint } in &self.stopped {
            self.context.output.warn(&format!(
                "node {node_id} counts as stopped, because {endpoint} refuses connections; it \
                 enforces the change once it has caught up"
            ));
        }
        let problems = self.lagging(&change, self.context.timeout).await;
        if problems.is_empty() {
            return Ok(());
        }
        let outcome = "the change is stored, but not every node has confirmed that it enforces it";
        Err(node_problem::failure(outcome, &problems).with_field("stored", &true).hint(
            "keep clients away from such a node until it has caught up, which `seatgrid audit \
             verify` confirms",
        ))
    }

    /// Warns if a node may still refuse what `change` allows.
    pub(crate) async fn announce(&self, change: Change<'_>) {
        for problem in self.lagging(&change, GRANT_TIMEOUT.min(self.context.timeout)).await {
            self.context.output.warn(&format!("not yet usable on {problem}"));
        }
    }

    async fn lagging(&self, change: &Change<'_>, limit: Duration) -> Vec<NodeProblem> {
        let checks = self.nodes.iter().map(|node| async move {
            let confirm = || async move {
                match self.has_applied(&node.endpoint, change).await {
                    Ok(true) => Ok(()),
                    Ok(false) => Err("it has not applied the change".to_owned()),
                    // A relay that refuses the credential has not asked the node.
                    Err(error)
                        if change.revokes_caller(&error)
                            && Client::split_relayed(&node.endpoint).is_none() =>
                    {
                        Ok(())
                    }
                    Err(error) => Err(node_problem::cause(&error)),
                }
            };
            let symptom = poll(limit, confirm).await.err()?;
            Some(NodeProblem::explained(self.client, node, symptom).await)
        });
        join_all(checks).await.into_iter().flatten().collect()
    }

    async fn has_applied(&self, endpoint: &str, change: &Change<'_>) -> Result<bool, Error> {
        let client = self.client;
        Ok(match *change {
            Change::NewToken { id } => {
                client.node_tokens(endpoint).await?.iter().any(|token| token.id == id)
            }
            Change::RevokedToken { id } => {
                let tokens = client.node_tokens(endpoint).await?;
                tokens.iter().any(|token| token.id == id && token.revoked_at_ms > 0)
            }
            Change::RevokedCertificate { serial } => {
                let revoked = client.node_revoked_certificates(endpoint).await?;
                revoked.iter().any(|certificate| certificate.serial == serial)
            }
            Change::Tenant(tenant) => client.node_tenants(endpoint).await?.contains(tenant),
            Change::DeletedTenant { name } => {
                client.node_tenants(endpoint).await?.iter().all(|tenant| tenant.name != name)
            }
            Change::Season { name, trips } => {
                let season = client.node_season(endpoint, name).await?.unwrap_or_default();
                season.trip_ids.iter().eq(trips.iter().map(TripId::as_str))
            }
            Change::SeasonTrip { name, trip } => {
                let season = client.node_season(endpoint, name).await?.unwrap_or_default();
                season.trip_ids.iter().any(|id| id == trip.as_str())
            }
            Change::DeletedSeason { name } => client.node_season(endpoint, name).await?.is_none(),
        })
    }
}

async fn refuses_connections(endpoint: &str) -> bool {
    let address = endpoint.split_once("://").map_or(endpoint, |(_, address)| address);
    let connected = timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await;
    matches!(connected, Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused)
}

impl Change<'_> {
    /// [`Members::enforce`] for a change that can be repeated, and revokes no credential.
    pub(crate) async fn confirm(
        self,
        context: &Context,
        client: &Client,
        wait: &Wait,
    ) -> Result<(), Failure> {
        let enforced = Members::read(context, client).await?.enforce(self, wait).await;
        enforced.map_err(|failure| failure.hint("repeat the command when every node works"))
    }

    /// Whether the node refuses the credential that has just made this revocation.
    fn revokes_caller(&self, error: &Error) -> bool {
        matches!(self, Self::RevokedToken { .. } | Self::RevokedCertificate { .. })
            && error.code() == pb::Code::Unauthenticated
            && error.to_string().contains("has been revoked")
    }
}
