//! Asks other nodes about the cluster while the metadata group cannot tell this node: before the
//! group exists, on an empty disk, after a change of addresses, and after a removal.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use actors::machine::ShardMachine;
use futures::future::join_all;
use proto::pb::control_client::ControlClient;
use proto::pb::{self, MemberState, NodeAddress, Problem};
use raft::RaftNode;
use tonic::transport::Channel;
use tracing::{error, info, warn};

use super::Control;
use crate::config::{HostPort, StartOptions};
use crate::metadata::group::MetadataGroup;
use crate::placement::map;

const CALL_TIMEOUT: Duration = Duration::from_secs(1);

/// Time between rounds. They are more frequent during [`STARTUP_PERIOD`].
const INTERVAL: Duration = Duration::from_millis(500);
const STARTUP_INTERVAL: Duration = Duration::from_millis(100);
const STARTUP_PERIOD: Duration = Duration::from_secs(5);

/// How long a node that lists only itself and is not node 1 waits to be contacted before it creates
/// a cluster. It may be a member that has lost its disk and was started without `--join`.
const LONE_NODE_WAIT: Duration = Duration::from_secs(5);

/// A node's answer to `DescribeCluster`.
pub(crate) enum Answer {
    Described(pb::DescribeClusterResponse),
    /// The address is not a peer port.
    Unimplemented,
    Failed(Problem),
}

pub(crate) async fn describe(
    client: Result<ControlClient<Channel>, String>,
    request: pb::DescribeClusterRequest,
) -> Answer {
    let unavailable = |why: &str| Answer::Failed(Problem::new(pb::Code::Unavailable, why));
    let mut client = match client {
        Ok(client) => client,
        Err(why) => return unavailable(&why),
    };
    match tokio::time::timeout(CALL_TIMEOUT, client.describe_cluster(request)).await {
        Ok(Ok(response)) => Answer::Described(response.into_inner()),
        Ok(Err(status)) if status.code() == tonic::Code::Unimplemented => Answer::Unimplemented,
        Ok(Err(status)) => Answer::Failed(Problem::from_status(&status)),
        Err(_) => unavailable("the request timed out"),
    }
}

/// The responses of one round.
#[derive(Default)]
struct Round {
    described: Vec<(u64, pb::DescribeClusterResponse)>,
}

impl Round {
    fn any(&self, test: impl Fn(&pb::DescribeClusterResponse) -> bool) -> bool {
        self.described.iter().any(|(_, response)| test(response))
    }

    /// Whether each of `nodes` is ready for the metadata group.
    fn all_support_metadata(&self, mut nodes: impl Iterator<Item = u64>) -> bool {
        nodes.all(|node| self.described.iter().any(|(id, it)| *id == node && it.supports_metadata))
    }
}

pub(crate) struct Discovery {
    control: Arc<Control>,
    group: MetadataGroup,
    /// The addresses of `--join`.
    seeds: Vec<HostPort>,
    /// Whether the node becomes a member without `member add`.
    may_join: bool,
    /// Shards that were on disk at startup.
    stored: usize,
    started: Instant,
    /// Warnings that have been logged, since each round would repeat them.
    logged: BTreeSet<String>,
}

impl Discovery {
    /// Finds the initial placement if that takes at most one round.
    pub(crate) async fn start(
        control: Arc<Control>,
        group: MetadataGroup,
        options: &StartOptions,
        raft: &RaftNode<ShardMachine>,
    ) -> Self {
        let stored = raft.stored_groups().len();
        // Data without a copy of the map, as the first release left it.
        if stored > 0 && control.directory.map().placements.is_empty() {
            control.directory.require_groups(raft.local_groups().len() as u32);
        }
        let started = Instant::now();
        let logged = BTreeSet::new();
        let seeds = options.join.clone();
        let may_join = options.auto_join || !seeds.is_empty();
        let mut discovery = Self { control, group, seeds, may_join, stored, started, logged };
        let directory = Arc::clone(&discovery.control.directory);
        if directory.map().placements.is_empty() {
            // A node that has every shard must not wait for its peers.
            let is_complete = stored == directory.shard_count as usize;
            let round = if is_complete { Round::default() } else { discovery.ask(true).await };
            discovery.choose_placement(&round);
        }
        discovery
    }

    pub(crate) async fn run(mut self) {
        let mut history = self.control.directory.history.watch();
        // The directory owns the sender, so the channel cannot close.
        let _ = history.wait_for(|history| history.waits_for == 0).await;
        let mut is_first = true;
        loop {
            let is_connected = self.control.metadata.live_leader().is_some();
            let round = self.ask(is_first || !is_connected || self.needs_registration()).await;
            is_first = false;
            self.choose_placement(&round);
            self.register(&round).await;
            if let Some(exists) = self.metadata_group_exists(&round)
                && let Err(error) = self.group.start(exists).await
            {
                return error!(%error, "cannot start the metadata replica; restart this node");
            }
            self.compare_configuration();
            let is_starting = !is_connected && self.started.elapsed() < STARTUP_PERIOD;
            tokio::time::sleep(if is_starting { STARTUP_INTERVAL } else { INTERVAL }).await;
        }
    }

    /// Asks every known node, or else only the members that are down. Those learn this node's
    /// address from the request.
    async fn ask(&mut self, all: bool) -> Round {
        let directory = Arc::clone(&self.control.directory);
        let survey = self.control.survey();
        let known = directory.map();
        let is_member = |id| map::is_adopted(&known) && map::is_present(map::state_of(&known, id));
        let mut nodes: Vec<(u64, String)> = directory.addresses().into_iter().collect();
        nodes.retain(|&(id, _)| id != directory.id && (all || is_member(id) && !survey.is_up(id)));
        nodes.extend(self.seeds.iter().filter(|_| all).map(|seed| (0, seed.url())));
        let sender = NodeAddress { node_id: directory.id, peer: directory.own_member().peer };
        let request = pb::DescribeClusterRequest {
            cluster_id: directory.peer_cluster_id(),
            sender: is_member(directory.id).then_some(sender),
            cluster_uid: known.cluster_uid,
            revision: known.revision,
            history: None,
        };
        let calls =
            nodes.iter().map(|(id, at)| describe(directory.client(*id, at), request.clone()));
        let mut round = Round::default();
        for (answer, (_, peer)) in join_all(calls).await.into_iter().zip(&nodes) {
            match answer {
                // The answer belongs to the history that this node has left meanwhile.
                _ if request.cluster_id != directory.peer_cluster_id() => {}
                Answer::Described(response) => self.learn(response, peer, &mut round),
                Answer::Failed(problem) if problem.code() == pb::Code::MembershipRefused => {
                    self.warn_once(format!("ignoring {peer}: {}", problem.message));
                }
                Answer::Unimplemented | Answer::Failed(_) => {}
            }
        }
        round
    }

    fn learn(&mut self, mut response: pb::DescribeClusterResponse, peer: &str, round: &mut Round) {
        let directory = Arc::clone(&self.control.directory);
        if let Some(Err(why)) = response.map.take().map(|map| directory.offer(&map)) {
            return self.warn_once(format!("ignoring {peer}: {why}"));
        }
        let Some(responder) = response.addresses.first().map(|address| address.node_id) else {
            return;
        };
        let known = directory.map();
        for address in std::mem::take(&mut response.addresses) {
            let id = address.node_id;
            let member = map::member(&known, id).filter(|it| map::is_present(it.state()));
            if map::is_adopted(&known) && member.is_some_and(|it| it.peer != address.peer) {
                directory.note_announcement(address, id == responder);
            }
        }
        directory.require_groups(response.groups);
        round.described.push((responder, response));
    }

    /// Decides where the shards belong until the cluster has a map.
    fn choose_placement(&self, round: &Round) {
        let directory = &self.control.directory;
        // A node that joins must never create shards.
        if !self.seeds.is_empty() || !directory.map().placements.is_empty() {
            return;
        }
        let nodes = directory.configured.len();
        let factor = self.control.options.replication_factor;
        let is_complete = self.stored == directory.shard_count as usize;
        let may_be_member = self.stored > 0
            || !directory.announced(true).is_empty()
            || directory.id != 1 && self.started.elapsed() < LONE_NODE_WAIT;
        if nodes == 1 && !is_complete && may_be_member {
            return;
        }
        let others = directory.configured.keys().copied().filter(|&id| id != directory.id);
        if is_complete
            || nodes <= factor as usize
            || round.any(|response| response.replicates_everywhere)
        {
            directory.place_everywhere();
        } else if round.all_support_metadata(others) {
            directory.place_initially(factor);
        }
    }

    /// `Some` if the metadata replica should start now, with whether its group exists.
    fn metadata_group_exists(&self, round: &Round) -> Option<bool> {
        let directory = &self.control.directory;
        let known = directory.map();
        let founders = directory.founders();
        if self.control.metadata.replica().is_some() || !founders.contains(&directory.id) {
            return None;
        }
        if map::is_adopted(&known) && round.any(|response| response.has_metadata_group) {
            return Some(true);
        }
        let others = founders.into_iter().filter(|&id| id != directory.id);
        let is_founder = self.stored > 0 && directory.configured.len() > 1;
        ((is_founder || !known.placements.is_empty()) && round.all_support_metadata(others))
            .then_some(false)
    }

    /// Whether the map lacks this node or its current addresses, and the node can correct that.
    fn needs_registration(&self) -> bool {
        let known = self.control.directory.map();
        let own = self.control.directory.own_member();
        map::is_adopted(&known)
            && map::member(&known, own.node_id).map_or(self.may_join, |member| {
                member.state() != MemberState::Removed && !super::join::is_registered(member, &own)
            })
    }

    async fn register(&mut self, round: &Round) {
        if !self.needs_registration() {
            return;
        }
        let directory = &self.control.directory;
        let join = self.may_join;
        let helpers = round.described.iter().filter(|(_, it)| it.has_metadata_group);
        let helper = helpers.map(|(id, _)| *id).max_by_key(|_| rand::random::<u32>());
        let registered = match helper.filter(|_| self.control.metadata.live_leader().is_none()) {
            Some(id) => super::join::register(directory, directory.client_of(id), join).await,
            None => self.control.register(&directory.own_member(), join).await.map(drop),
        };
        match registered {
            Ok(()) => info!("the cluster map has this node's addresses"),
            Err(problem) if problem.code() == pb::Code::Unavailable => {}
            Err(problem) => self.warn_once(format!("cannot register: {}", problem.message)),
        }
    }

    /// Logs where the configuration file and a current map disagree.
    fn compare_configuration(&mut self) {
        let directory = Arc::clone(&self.control.directory);
        let known = directory.map();
        let survey = self.control.survey();
        if !map::is_adopted(&known) || self.started.elapsed() < STARTUP_PERIOD {
            return;
        }
        for (&id, node) in &directory.configured {
            let Some(member) = map::present(&known).find(|it| it.node_id == id) else { continue };
            if id != directory.id && member.peer != node.peer.url() && !survey.is_up(id) {
                self.warn_once(format!(
                    "node {id} is unreachable at its configured address {}, and last registered {}",
                    node.peer, member.peer
                ));
            }
            let is_set = !node.zone.is_empty() || node.weight != 1;
            if id == directory.id
                && is_set
                && (&member.zone, member.weight) != (&node.zone, node.weight)
            {
                self.warn_once(format!(
                    "the configured zone and weight apply only when a node joins; change them with \
                     `seatgrid member set {id}`"
                ));
            }
        }
    }

    fn warn_once(&mut self, message: String) {
        if !self.logged.contains(&message) {
            warn!("{message}");
            self.logged.insert(message);
        }
    }
}
