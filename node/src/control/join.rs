//! `--join`: makes a node with an empty data directory a member of a running cluster.

use std::path::Path;
use std::time::{Duration, Instant};

use proto::pb::control_client::ControlClient;
use proto::pb::membership_client::MembershipClient;
use proto::pb::{self, Code, Member, MemberState, Problem};
use raft::network::grpc::GrpcTransport;
use tonic::transport::Channel;
use tracing::{info, warn};

use super::discovery::{Answer, describe};
use crate::config::{HostPort, StartOptions};
use crate::data_dir::identity::Identity;
use crate::directory::{Directory, control_client};
use crate::error::StartError;
use crate::net::node_tls::NodeTls;
use crate::placement::{map, members};

/// How long the node keeps trying, so that it can be started together with the cluster.
const JOIN_TIMEOUT: Duration = Duration::from_secs(60);
const RETRY_DELAY: Duration = Duration::from_millis(250);

/// Longer than the responder's own limit for changing the map.
const REGISTER_TIMEOUT: Duration = Duration::from_secs(10);

/// Registers this node through one of `seeds` and gives `directory` the map.
pub(crate) async fn join(
    directory: &Directory,
    transport: &GrpcTransport,
    seeds: &[HostPort],
) -> Result<(), StartError> {
    let own = &directory.own_member();
    let attempt = |seed| async move {
        let (_, described) = contact(transport, seed, "").await?;
        if let Some(history) = described.history
            && described.cluster_id == directory.cluster_id
            && history.waits_for == 0
            && history.id > directory.history.id()
        {
            let failed = |error| Problem::invalid("", format!("cannot store the history: {error}"));
            directory.history.adopt(&history).map_err(failed)?;
        }
        let (peer, response) = contact(transport, seed, &directory.peer_cluster_id()).await?;
        let Some(found) = response.map else {
            return Err(unavailable(
                "its cluster has no metadata group yet; start all its configured nodes",
            ));
        };
        directory.offer(&found).map_err(|why| Problem::invalid("", why))?;
        match map::member(&found, own.node_id) {
            Some(it) if it.state() == MemberState::Removed => Err(members::was_removed(it.node_id)),
            // A member that lost its disk needs no quorum to come back.
            Some(member) if is_registered(member, own) => Ok(()),
            _ => register(directory, control_client(transport, 0, &peer), true).await,
        }
    };
    try_seeds(seeds, attempt).await?;
    info!(node = directory.id, cluster = directory.cluster_id, "joined the cluster");
    Ok(())
}

/// The cluster id and the shard count for a node that has no configuration file. They come from
/// its data directory if it has run before, and otherwise from [`StartOptions::join`].
///
/// # Errors
/// If the data directory is unreadable, or no node answers in time.
pub async fn identify_cluster(
    id: u64,
    data_dir: &Path,
    options: &StartOptions,
) -> Result<(String, u32), StartError> {
    if let Some(identity) = Identity::find(data_dir).map_err(StartError::Identity)? {
        return Ok((identity.cluster_id, identity.shards));
    }
    let transport = &NodeTls::open(options.tls.as_ref(), id)?.transport();
    let (_, response) = try_seeds(&options.join, |seed| contact(transport, seed, "")).await?;
    Ok((response.cluster_id, response.shard_count))
}

/// Repeats `attempt` on each seed in turn while they are unavailable.
async fn try_seeds<'a, T, F: Future<Output = Result<T, Problem>>>(
    seeds: &'a [HostPort],
    attempt: impl Fn(&'a HostPort) -> F,
) -> Result<T, StartError> {
    let deadline = Instant::now() + JOIN_TIMEOUT;
    for (number, seed) in seeds.iter().cycle().enumerate() {
        let problem = match attempt(seed).await {
            Ok(done) => return Ok(done),
            Err(problem) => problem,
        };
        let why = format!("cannot join through {seed}: {}", problem.sentence());
        if problem.code() != Code::Unavailable || Instant::now() >= deadline {
            return Err(StartError::Membership(why));
        }
        if number < seeds.len() {
            warn!("{why}; retrying for up to {} s", JOIN_TIMEOUT.as_secs());
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
    Err(StartError::Membership("there is no address to join through".to_owned()))
}

/// Describes the cluster at a peer or client address. Also returns the peer address that answered.
async fn contact(
    transport: &GrpcTransport,
    seed: &HostPort,
    cluster_id: &str,
) -> Result<(String, pb::DescribeClusterResponse), Problem> {
    let request =
        pb::DescribeClusterRequest { cluster_id: cluster_id.into(), ..Default::default() };
    let mut peer = seed.url();
    let mut answer = describe(control_client(transport, 0, &peer), request.clone()).await;
    if matches!(answer, Answer::Unimplemented)
        && let Some(found) = peer_behind_client_port(transport, &peer).await?
    {
        peer = found;
        answer = describe(control_client(transport, 0, &peer), request).await;
    }
    match answer {
        Answer::Described(response) => Ok((peer, response)),
        Answer::Unimplemented => Err(Problem::invalid("", "it is not the peer port of a node")),
        Answer::Failed(problem) if problem.code() == Code::MembershipRefused => Err(problem),
        Answer::Failed(problem) => Err(unavailable(&problem.sentence())),
    }
}

/// The peer address of a running member, if `url` is a client port that lists the members.
async fn peer_behind_client_port(
    transport: &GrpcTransport,
    url: &str,
) -> Result<Option<String>, Problem> {
    let mut client =
        MembershipClient::new(transport.channel(url, 0).map_err(|e| unavailable(&e.0))?);
    let listed =
        tokio::time::timeout(REGISTER_TIMEOUT, client.list_members(pb::ListMembersRequest {}));
    match listed.await.map_err(|_| unavailable("the request timed out"))? {
        Ok(listed) => {
            let up = listed.into_inner().members.into_iter().find(|status| status.up);
            let member = up.and_then(|status| status.member);
            member.map(|member| Some(member.peer)).ok_or_else(|| unavailable("no member is up yet"))
        }
        Err(status) if status.code() == tonic::Code::Unavailable => {
            Err(Problem::from_status(&status))
        }
        Err(_) => Ok(None),
    }
}

/// Whether `member` is an activated record of the node `own`, with its current addresses.
pub(super) fn is_registered(member: &Member, own: &Member) -> bool {
    map::is_present(member.state()) && member.peer == own.peer && member.client == own.client
}

/// Asks another node to register this one, and takes the resulting map.
pub(super) async fn register(
    directory: &Directory,
    client: Result<ControlClient<Channel>, String>,
    join: bool,
) -> Result<(), Problem> {
    let cluster_id = directory.peer_cluster_id();
    let member = Some(directory.own_member());
    let mut client = client.map_err(|why| unavailable(&why))?;
    let call = client.register_node(pb::RegisterNodeRequest {
        cluster_id,
        member,
        join,
        // Release 0.5.0 refuses a node that does not say so.
        supports_groups: true,
    });
    let response = tokio::time::timeout(REGISTER_TIMEOUT, call).await;
    let response = response.map_err(|_| unavailable("the request timed out"))?;
    let response = response.map_err(|status| match Problem::from_status(&status) {
        problem if problem.code() == Code::Internal => unavailable(&problem.sentence()),
        problem => problem,
    })?;
    let map = response.into_inner().map.unwrap_or_default();
    directory.offer(&map).map_err(|why| Problem::invalid("", why))
}

fn unavailable(why: &str) -> Problem {
    Problem::new(Code::Unavailable, why)
}
