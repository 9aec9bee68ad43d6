//! What this node knows about the others: the newest cluster map it has seen, and their addresses.
//!
//! A peer's address comes from the configuration file if that lists it, otherwise from a recent
//! announcement, otherwise from the map. Announcements let nodes that have all moved find each
//! other before the metadata group has a quorum again.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use proto::limits::MAX_PEER_MESSAGE_BYTES;
use proto::metadata::ClusterName;
use proto::pb::control_client::ControlClient;
use proto::pb::{ClusterMap, Member, MemberState, NodeAddress};
use raft::network::Transport;
use raft::network::grpc::GrpcTransport;
use tokio::sync::watch;
use tonic::transport::Channel;
use tracing::warn;

use crate::config::{Config, NodeSpec, StartOptions};
use crate::data_dir::map_file;
use crate::history::Histories;
use crate::net::dial_overrides::DialOverrides;
use crate::placement::groups;
use crate::placement::map::{self, ShardCounts};
use crate::shards::Routing;

/// How long an announced address is used. A node repeats it until the map has it.
const ANNOUNCEMENT_TTL: Duration = Duration::from_secs(30);

/// Announcements that are kept: more than a cluster has members.
const MAX_ANNOUNCEMENTS: usize = 256;

pub(crate) struct Directory {
    pub(crate) id: u64,
    pub(crate) cluster_id: String,
    pub(crate) history: Arc<Histories>,
    pub(crate) shard_count: u32,
    /// The number of Raft groups until the cluster has a map.
    initial_groups: AtomicU32,
    pub(crate) configured: BTreeMap<u64, NodeSpec>,
    data_dir: PathBuf,
    transport: GrpcTransport,
    /// Has no placements until this node knows where the shards belong.
    map: watch::Sender<Arc<ClusterMap>>,
    announcements: Mutex<BTreeMap<u64, Announcement>>,
}

struct Announcement {
    peer: String,
    at: Instant,
    /// It came from the node itself. Only those are passed on, so that they expire.
    is_direct: bool,
}

impl Directory {
    /// Starts with the data directory's copy of the map. `configured` must contain `id`.
    pub(crate) fn open(
        config: &Config,
        options: &StartOptions,
        id: u64,
        configured: BTreeMap<u64, NodeSpec>,
        data_dir: &Path,
        transport: GrpcTransport,
    ) -> io::Result<Arc<Self>> {
        let stored = map_file::load(data_dir);
        let stored_groups = stored.as_ref().map(|map| groups::heads(map).count() as u32);
        let initial_groups = stored_groups
            .filter(|&count| count > 0)
            .unwrap_or_else(|| initial_groups(config, options, configured.len()));
        let directory = Self {
            id,
            cluster_id: config.cluster.id.clone(),
            history: Arc::new(Histories::open(data_dir)?),
            shard_count: *config.cluster.shards.get_ref(),
            initial_groups: AtomicU32::new(initial_groups),
            configured,
            data_dir: data_dir.to_owned(),
            transport,
            map: watch::Sender::default(),
            announcements: Mutex::default(),
        };
        match stored {
            Some(stored) if map::is_adopted(&stored) => {
                directory.map.send_replace(Arc::new(stored));
            }
            // The configuration may have been corrected since, so only the kind of placement stays.
            Some(stored) if is_everywhere(&stored) => directory.place_everywhere(),
            Some(stored) => directory.place_initially(stored.replication_factor),
            None => {}
        }
        Ok(Arc::new(directory))
    }

    /// The cluster id in requests between nodes, which includes the history.
    pub(crate) fn peer_cluster_id(&self) -> String {
        match self.history.peer_id() {
            0 => self.cluster_id.clone(),
            history => format!("{}@{history}", self.cluster_id),
        }
    }

    /// The name by which clients tell this cluster from others.
    pub(crate) fn cluster_name(&self) -> ClusterName {
        ClusterName::new(&self.cluster_id, uid_text(self.map.borrow().cluster_uid))
    }

    /// See `GetTopologyResponse.origin_uid`.
    pub(crate) fn origin_uid(&self) -> String {
        uid_text(self.history.own().origin_uid)
    }

    pub(crate) fn map(&self) -> Arc<ClusterMap> {
        self.map.borrow().clone()
    }

    /// Notifies of new maps and new addresses.
    pub(crate) fn watch(&self) -> watch::Receiver<Arc<ClusterMap>> {
        self.map.subscribe()
    }

    /// Takes a committed map unless it is older than the known one.
    pub(crate) fn offer(&self, offered: &ClusterMap) -> Result<(), String> {
        let known = self.map();
        if map::is_adopted(&known) && known.cluster_uid != offered.cluster_uid {
            return Err(format!(
                "it belongs to another cluster that is also named {:?}; to join that one, start \
                 with an empty data directory",
                self.cluster_id
            ));
        }
        if offered.placements.len() != self.shard_count as usize {
            let theirs = offered.placements.len();
            let ours = self.shard_count;
            return Err(format!("the cluster has {theirs} shards, but cluster.shards is {ours}"));
        }
        self.map.send_if_modified(|known| {
            let is_news = offered.revision >= known.revision && **known != *offered;
            if is_news {
                *known = Arc::new(offered.clone());
            }
            is_news
        });
        Ok(())
    }

    /// Until the cluster has a map, spreads the shards over the configured nodes.
    pub(crate) fn place_initially(&self, replication_factor: u32) {
        let initial = initial_map(
            &self.configured,
            ShardCounts { shards: self.shard_count, groups: self.initial_groups() },
            replication_factor,
        );
        self.map.send_if_modified(|known| {
            let is_first = known.placements.is_empty();
            if is_first {
                *known = Arc::new(initial);
            }
            is_first
        });
    }

    pub(crate) fn initial_groups(&self) -> u32 {
        self.initial_groups.load(Ordering::Relaxed)
    }

    /// Until the cluster has a map, the node that wants the most groups decides.
    pub(crate) fn require_groups(&self, count: u32) {
        let count = count.min(self.shard_count);
        let is_more = self.initial_groups.fetch_max(count, Ordering::Relaxed) < count;
        if is_more && !map::is_adopted(&self.map()) {
            warn!(
                groups = count,
                "using more Raft groups than configured, to match a peer or data"
            );
        }
        self.map.send_if_modified(|known| {
            let changes = is_more && !known.placements.is_empty() && !map::is_adopted(known);
            if changes {
                *known = Arc::new(initial_map(
                    &self.configured,
                    ShardCounts { shards: self.shard_count, groups: count },
                    known.replication_factor,
                ));
            }
            changes
        });
    }

    /// Places every shard on every node, as in releases without a metadata group.
    pub(crate) fn place_everywhere(&self) {
        self.place_initially(self.configured.len() as u32);
    }

    /// Writes the node's copy of the map.
    pub(crate) async fn save(&self, map: Arc<ClusterMap>) -> io::Result<()> {
        let data_dir = self.data_dir.clone();
        tokio::task::spawn_blocking(move || map_file::save(&data_dir, &map)).await?
    }

    /// This node as its configuration describes it.
    pub(crate) fn own_member(&self) -> Member {
        member_of(&self.configured[&self.id])
    }

    /// The nodes that must all be up to create the metadata group.
    pub(crate) fn founders(&self) -> BTreeSet<u64> {
        match self.map() {
            known if map::is_adopted(&known) => map::present(&known).map(|it| it.node_id).collect(),
            _ => self.configured.keys().copied().collect(),
        }
    }

    /// The peer addresses of all nodes that have not been removed, including this one.
    pub(crate) fn addresses(&self) -> BTreeMap<u64, String> {
        let known = self.map();
        let mut addresses: BTreeMap<u64, String> =
            map::present(&known).map(|member| (member.node_id, member.peer.clone())).collect();
        addresses.extend(self.announced(false).into_iter().map(|it| (it.node_id, it.peer)));
        addresses.extend(self.configured.iter().map(|(&id, node)| (id, node.peer.url())));
        addresses.retain(|&id, _| map::state_of(&known, id) != MemberState::Removed);
        addresses
    }

    /// The client port of `node` without its `client_via`. For a node that is not in this node's
    /// configuration, that is its peer host with this node's client port.
    pub(crate) fn own_client_url(&self, node: u64) -> Option<String> {
        if let Some(spec) = self.configured.get(&node) {
            return Some(spec.client.url());
        }
        let peer = self.addresses().remove(&node)?;
        let (host, _) = peer.rsplit_once(':')?;
        Some(format!("{host}:{}", self.configured.get(&self.id)?.client.port()))
    }

    pub(crate) fn addresses_of(&self, nodes: &BTreeSet<u64>) -> BTreeMap<u64, String> {
        self.addresses().into_iter().filter(|(id, _)| nodes.contains(id)).collect()
    }

    /// The unexpired announcements, or only the direct ones.
    pub(crate) fn announced(&self, only_direct: bool) -> Vec<NodeAddress> {
        let mut announcements = self.announcements.lock();
        announcements.retain(|_, announcement| announcement.at.elapsed() < ANNOUNCEMENT_TTL);
        let wanted = announcements.iter().filter(|(_, it)| it.is_direct || !only_direct);
        wanted.map(|(&node_id, it)| NodeAddress { node_id, peer: it.peer.clone() }).collect()
    }

    pub(crate) fn note_announcement(&self, address: NodeAddress, is_direct: bool) {
        let NodeAddress { node_id, peer } = address;
        let mut announcements = self.announcements.lock();
        let earlier = announcements.get(&node_id);
        let is_weaker = !is_direct && earlier.is_some_and(|earlier| earlier.is_direct);
        if is_weaker || earlier.is_none() && announcements.len() >= MAX_ANNOUNCEMENTS {
            return;
        }
        let is_news = earlier.is_none_or(|earlier| earlier.peer != peer);
        announcements.insert(node_id, Announcement { peer, at: Instant::now(), is_direct });
        drop(announcements);
        self.map.send_if_modified(|_| is_news);
    }

    /// What the services need to know to route calls.
    pub(crate) fn routing(&self) -> Routing {
        let known = self.map();
        let reachable = map::present(&known).filter(|member| !member.client.is_empty());
        let mut endpoints: BTreeMap<u64, String> =
            reachable.map(|member| (member.node_id, member.client.clone())).collect();
        endpoints.extend(self.configured.iter().map(|(&id, node)| (id, node.endpoint())));
        endpoints.retain(|&id, _| map::state_of(&known, id) != MemberState::Removed);
        if !map::is_adopted(&known) && is_everywhere(&known) {
            return Routing::everywhere(endpoints);
        }
        let is_outside = |id: &u64| !map::is_present(map::state_of(&known, *id));
        let non_members: BTreeSet<u64> = endpoints.keys().copied().filter(is_outside).collect();
        let possible = (map::wanted_voters(&known) + non_members.len()) as u32;
        let placement = known.placements.iter().map(|placement| {
            let arriving = placement.target.iter().filter(|id| !placement.voters.contains(id));
            placement.voters.iter().chain(arriving).copied().collect()
        });
        let replication_factor = known.replication_factor.min(possible);
        Routing { endpoints, placement: placement.collect(), replication_factor, non_members }
    }

    /// Maps peer addresses to the `peer_via` addresses that this node dials instead.
    fn dial_overrides(&self) -> BTreeMap<String, String> {
        let nodes = self.configured.values();
        nodes.filter_map(|node| Some((node.peer.url(), node.peer_via.as_ref()?.url()))).collect()
    }

    /// The transport for a Raft node whose RPCs are served below `path_prefix`.
    pub(crate) fn raft_transport(&self, path_prefix: Option<&'static str>) -> Arc<dyn Transport> {
        let transport = match path_prefix {
            Some(prefix) => self.transport.clone().with_path_prefix(prefix),
            None => self.transport.clone(),
        };
        Arc::new(DialOverrides::new(transport, self.dial_overrides()))
    }

    /// A client for `node` at `peer`. The id is 0 if it is not known.
    pub(crate) fn client(&self, node: u64, peer: &str) -> Result<ControlClient<Channel>, String> {
        let via = self.dial_overrides().remove(peer);
        control_client(&self.transport, node, via.as_deref().unwrap_or(peer))
    }

    pub(crate) fn client_of(&self, node: u64) -> Result<ControlClient<Channel>, String> {
        let peer = self.addresses().remove(&node);
        self.client(node, &peer.ok_or_else(|| format!("node {node} has no known address"))?)
    }
}

pub(crate) fn control_client(
    transport: &GrpcTransport,
    node: u64,
    peer: &str,
) -> Result<ControlClient<Channel>, String> {
    let channel = transport.channel(peer, node).map_err(|error| error.to_string())?;
    Ok(ControlClient::new(channel).max_decoding_message_size(MAX_PEER_MESSAGE_BYTES))
}

/// Whether every shard is on every member.
pub(crate) fn is_everywhere(map: &ClusterMap) -> bool {
    map.placements.iter().all(|placement| placement.voters.len() == map.members.len())
}

fn member_of(node: &NodeSpec) -> Member {
    Member {
        node_id: node.id,
        client: node.endpoint(),
        peer: node.peer.url(),
        zone: node.zone.clone(),
        weight: node.weight,
        state: MemberState::Active.into(),
        ..Member::default()
    }
}

/// The number of Raft groups in a new cluster of `nodes`.
fn initial_groups(config: &Config, options: &StartOptions, nodes: usize) -> u32 {
    let count = match options.membership.groups {
        0 => groups::automatic_count(nodes, options.membership.replication_factor),
        count => count,
    };
    count.min(*config.cluster.shards.get_ref())
}

fn initial_map(nodes: &BTreeMap<u64, NodeSpec>, counts: ShardCounts, factor: u32) -> ClusterMap {
    map::initial(nodes.values().map(member_of).collect(), counts, factor)
}

/// The voters of each shard in a new cluster with this configuration.
///
/// # Errors
/// See [`StartOptions::nodes`].
pub fn initial_voters(
    config: &Config,
    options: &StartOptions,
) -> Result<Vec<BTreeSet<u64>>, String> {
    let placements = new_cluster_map(config, options)?.placements;
    Ok(placements.into_iter().map(|placement| placement.voters.into_iter().collect()).collect())
}

pub(crate) fn new_cluster_map(
    config: &Config,
    options: &StartOptions,
) -> Result<ClusterMap, String> {
    let nodes = options.nodes(config)?;
    let counts = ShardCounts {
        shards: *config.cluster.shards.get_ref(),
        groups: initial_groups(config, options, nodes.len()),
    };
    Ok(initial_map(&nodes, counts, options.membership.replication_factor))
}

/// A cluster's uid as clients see it. Empty for 0, which stands for none.
fn uid_text(uid: u64) -> String {
    if uid == 0 { String::new() } else { format!("{uid:016x}") }
}
