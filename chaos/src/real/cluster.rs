//! A cluster of processes, and the [`Network`] between them.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use client_sdk::ids::ShardId;
use client_sdk::{Client, Error, Faults, Options, pb};
use node::ports::Ports;
use tokio::sync::{Mutex, MutexGuard};
use tokio::time::Instant;

use super::fault::Fault;
use super::machine::Machine;
use super::network::{CLIENTS, Flow, Network, Party};
use super::plan::{Hardware, Plan};
use super::process::Process;
use crate::devices::rng::SeededRng;

/// Time allowed for electing leaders, at startup and after the faults.
pub(super) const SERVING_TIMEOUT: Duration = Duration::from_secs(30);

/// Timeout of a status request.
const STATUS_TIMEOUT: Duration = Duration::from_millis(400);

/// The same with long timeouts.
const LONG_STATUS_TIMEOUT: Duration = Duration::from_secs(5);

/// Slow heartbeats save CPU, and long election timeouts keep leaders on a loaded machine.
pub(crate) const SLOW_RAFT: &str = "raft = { heartbeat_ms = 300, election_timeout_min_ms = 1000, election_timeout_max_ms = 1500 }\n";

/// How long a fault waits for leaders to target.
const LEADERS_TIMEOUT: Duration = Duration::from_secs(1);

/// Polling interval.
pub(super) const POLL: Duration = Duration::from_millis(50);

/// Maximum lag of a replica that counts as caught up.
const LAG_ENTRIES: u64 = 32;

/// Log segment size; small, so that runs use several segments.
const SEGMENT_MIB: u64 = 1;

/// The cluster.
#[derive(Debug)]
pub struct Cluster {
    /// Port reservation for locally started nodes.
    _ports: Option<Ports>,
    processes: BTreeMap<u64, Mutex<Process>>,
    /// The network between nodes and clients.
    pub network: Arc<Network>,
    shards: u64,
    /// Where the harness reaches each node itself, without a proxy.
    direct: BTreeMap<u64, String>,
    /// Client with a short deadline, for status requests.
    inspector: Client,
    /// Client with a long deadline, for admin operations.
    operator: Client,
    /// Client of the fault injection API.
    pub(crate) faults: Faults,
}

/// The cluster that a run targets.
#[derive(Clone, Debug)]
pub enum Site {
    /// Nodes started by the harness.
    Own {
        /// A binary that implements `seatgrid node`.
        program: PathBuf,
        /// Another version of the binary, for `upgrade`.
        other: Option<PathBuf>,
    },
    /// A staging cluster.
    Staging {
        /// Addresses of some of its nodes.
        endpoints: Vec<String>,
        /// Token for the fault injection API.
        token: String,
    },
}

impl Cluster {
    /// Starts nodes with their files in `dir`, or attaches to a staging cluster, and waits until
    /// every shard has a leader.
    ///
    /// # Errors
    /// If a port, file or process is unavailable, startup times out, or the plan has faults that a
    /// staging cluster does not support.
    pub async fn start(plan: &Plan, site: &Site, dir: &Path) -> io::Result<Self> {
        Self::start_on(plan, Hardware::default(), site, dir).await
    }

    pub(crate) async fn start_on(
        plan: &Plan,
        hardware: Hardware,
        site: &Site,
        dir: &Path,
    ) -> io::Result<Self> {
        let cluster = match site {
            Site::Own { program, other } => {
                Self::spawn(plan, hardware, program, other.as_deref(), dir).await?
            }
            Site::Staging { .. } if hardware.fsync_delay_ms > 0 => {
                return Err(io::Error::other(
                    "cluster.fsync_delay_ms cannot be used with --attach",
                ));
            }
            Site::Staging { .. } if hardware.preferred_leader.is_some() => {
                return Err(io::Error::other(
                    "cluster.preferred_leader cannot be used with --attach",
                ));
            }
            Site::Staging { endpoints, token } => Self::attach(plan, endpoints, token).await?,
        };
        if let Err(why) = cluster.wait_until_led().await {
            let mut said = vec![why];
            for id in cluster.own() {
                said.extend(cluster.process(id).await.ended());
            }
            return Err(io::Error::other(said.join("; ")));
        }
        Ok(cluster)
    }

    async fn spawn(
        plan: &Plan,
        hardware: Hardware,
        program: &Path,
        other: Option<&Path>,
        dir: &Path,
    ) -> io::Result<Self> {
        if plan.faults().any(|fault| fault == Fault::Upgrade) && other.is_none() {
            let why = "upgrade requires a second version: pass --other-binary FILE";
            return Err(io::Error::new(io::ErrorKind::NotFound, why));
        }
        let ports = Ports::claim(3 * plan.nodes as u16)?;
        let mut addresses = ports.all().map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
        let mut address = || addresses.next().expect("three ports per node were claimed");
        let members: Vec<Member> = (1..=plan.nodes)
            .map(|id| Member { id, client: address(), peer: address(), admin: address() })
            .collect();
        let network = match plan.faults().any(Fault::bends_links) {
            true => Network::start(&routes(&members)).await?,
            false => Network::straight(routes(&members)),
        };
        let token =
            format!("{:032x}", SeededRng::new(std::process::id().into()).fork("token").draw());
        let token_file = dir.join("faults.token");
        std::fs::write(&token_file, &token)?;
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let (raft, status_timeout) = match hardware.long_timeouts {
            true => (SLOW_RAFT, LONG_STATUS_TIMEOUT),
            false => ("", STATUS_TIMEOUT),
        };
        let mut processes = BTreeMap::new();
        for member in &members {
            let config = dir.join(format!("node-{}.toml", member.id));
            let text = config_text(plan, hardware, &members, member.id, &network, &token_file)?;
            std::fs::write(&config, format!("{raft}{text}"))?;
            let name = format!("node-{}", member.id);
            let machine = Machine::create(&plan.needs(), plan.disk_mib, dir, &name)?;
            let workers = (cores / members.len()).max(1);
            let programs = (program.to_owned(), other.map(Path::to_owned));
            let mut process = Process::new(member.id, programs, config, machine, workers);
            process.delay_fsyncs(hardware.fsync_delay_ms)?;
            process.start()?;
            processes.insert(member.id, Mutex::new(process));
        }
        let direct: BTreeMap<u64, String> =
            members.iter().map(|member| (member.id, format!("http://{}", member.client))).collect();
        let operator = connect(direct.values(), SERVING_TIMEOUT).await?;
        let inspector = connect(direct.values(), status_timeout).await?;
        let faults = Faults::new(&inspector, &token).map_err(io::Error::other)?;
        let shards = plan.shards;
        Ok(Self {
            _ports: Some(ports),
            processes,
            network,
            shards,
            direct,
            inspector,
            operator,
            faults,
        })
    }

    async fn attach(plan: &Plan, endpoints: &[String], token: &str) -> io::Result<Self> {
        if let Some(fault) = plan.faults().find(|fault| !fault.is_asked_for()) {
            let allowed = Fault::ALL.iter().filter(|fault| fault.is_asked_for());
            let allowed: Vec<&str> = allowed.map(|fault| fault.name()).collect();
            return Err(io::Error::other(format!(
                "{fault} cannot be used with --attach; a staging cluster supports {}",
                allowed.join(", ")
            )));
        }
        let operator = connect(endpoints, SERVING_TIMEOUT).await?;
        let topology = operator.topology().await.map_err(io::Error::other)?;
        let nodes = topology.nodes.into_iter().map(|node| (node.node_id, node.endpoint));
        let direct: BTreeMap<u64, String> = nodes.collect();
        let inspector = connect(direct.values(), STATUS_TIMEOUT).await?;
        let faults = Faults::new(&inspector, token).map_err(io::Error::other)?;
        // Validate the token before starting the load.
        for endpoint in direct.values() {
            faults.list(endpoint).await.map_err(io::Error::other)?;
        }
        let processes = BTreeMap::new();
        let network = Network::straight(BTreeMap::new());
        let shards = topology.shard_count.into();
        Ok(Self { _ports: None, processes, network, shards, direct, inspector, operator, faults })
    }

    /// All node ids.
    pub fn ids(&self) -> impl Iterator<Item = u64> + '_ {
        self.direct.keys().copied()
    }

    /// Ids of the nodes started by this run.
    pub fn own(&self) -> impl Iterator<Item = u64> + '_ {
        self.processes.keys().copied()
    }

    /// A node's process.
    ///
    /// # Panics
    /// If there is no such node; plans are checked for that.
    pub async fn process(&self, id: u64) -> MutexGuard<'_, Process> {
        self.processes[&id].lock().await
    }

    /// A node's process, unless it is locked.
    #[must_use]
    pub fn process_if_free(&self, id: u64) -> Option<MutexGuard<'_, Process>> {
        self.processes.get(&id)?.try_lock().ok()
    }

    /// Where clients reach the nodes, through the network.
    #[must_use]
    pub fn endpoints(&self) -> Vec<String> {
        let proxied = |id| Some(format!("http://{}", self.network.address(CLIENTS, id)?));
        self.ids().map(|id| proxied(id).unwrap_or_else(|| self.direct(id).to_owned())).collect()
    }

    /// A node's endpoint that bypasses the proxies.
    ///
    /// # Panics
    /// If there is no such node.
    #[must_use]
    pub fn direct(&self, id: u64) -> &str {
        &self.direct[&id]
    }

    /// Status of each node that responds.
    pub async fn statuses(&self) -> BTreeMap<u64, pb::GetStatusResponse> {
        let ask = |(&id, endpoint): (&u64, &String)| {
            let inspector = self.inspector.clone();
            let endpoint = endpoint.clone();
            async move { (id, inspector.status(&endpoint).await) }
        };
        let answers = futures::future::join_all(self.direct.iter().map(ask)).await;
        answers.into_iter().filter_map(|(id, status)| Some((id, status.ok()?))).collect()
    }

    /// The leader of each shard that has one. If several nodes claim it, the highest term wins.
    pub async fn leaders(&self) -> BTreeMap<u32, u64> {
        let mut leaders: BTreeMap<u32, (u64, u64)> = BTreeMap::new();
        for (id, status) in self.statuses().await {
            for replica in status.replicas.iter().filter(|replica| replica.role == "leader") {
                let found = leaders.entry(replica.shard).or_default();
                *found = (*found).max((replica.term, id));
            }
        }
        leaders.into_iter().map(|(shard, (_, id))| (shard, id)).collect()
    }

    /// Like [`Self::leaders`], but retries briefly while any shard has no leader.
    pub async fn leaders_soon(&self) -> BTreeMap<u32, u64> {
        let deadline = Instant::now() + LEADERS_TIMEOUT;
        loop {
            let leaders = self.leaders().await;
            if leaders.len() as u64 == self.shards || Instant::now() >= deadline {
                return leaders;
            }
            tokio::time::sleep(POLL).await;
        }
    }

    /// Waits until every node responds and every shard has a leader.
    ///
    /// # Errors
    /// On timeout, with the counts reached.
    pub async fn wait_until_led(&self) -> Result<(), String> {
        let deadline = Instant::now() + SERVING_TIMEOUT;
        loop {
            let statuses = self.statuses().await;
            let leaders = self.leaders().await;
            if statuses.len() == self.direct.len() && leaders.len() as u64 == self.shards {
                return Ok(());
            }
            if Instant::now() >= deadline {
                let up = statuses.len();
                let led = leaders.len();
                let nodes = self.direct.len();
                let shards = self.shards;
                return Err(format!(
                    "timed out after {SERVING_TIMEOUT:?}: {up} of {nodes} nodes respond and \
                     {led} of {shards} shards have a leader"
                ));
            }
            tokio::time::sleep(POLL).await;
        }
    }

    /// Triggers snapshots on one node.
    ///
    /// # Errors
    /// If the request fails.
    pub async fn snapshot(&self, id: u64) -> Result<(), Error> {
        self.operator.snapshot_now(self.direct(id)).await.map(drop)
    }

    /// Transfers a shard's leadership.
    ///
    /// # Errors
    /// If the request fails.
    pub async fn hand_over(&self, shard: u32) -> Result<(), Error> {
        self.operator.transfer_leader(ShardId::new(shard), None).await
    }

    /// Whether all nodes respond and no replica lags significantly.
    pub async fn is_caught_up(&self) -> bool {
        let statuses = self.statuses().await;
        let mut applied: BTreeMap<u32, Vec<u64>> = BTreeMap::new();
        for replica in statuses.values().flat_map(|status| &status.replicas) {
            applied.entry(replica.shard).or_default().push(replica.applied_index);
        }
        let close = |at: &Vec<u64>| {
            at.iter().max().copied().unwrap_or(0) - at.iter().min().copied().unwrap_or(0)
                <= LAG_ENTRIES
        };
        statuses.len() == self.direct.len() && applied.values().all(close)
    }

    /// Kills every node.
    pub async fn kill(&self) {
        for id in self.own() {
            // The process may already have exited.
            let _ = self.process(id).await.kill().await;
        }
    }
}

/// One node's addresses.
struct Member {
    id: u64,
    client: SocketAddr,
    peer: SocketAddr,
    admin: SocketAddr,
}

/// A client whose calls have `deadline`. Connecting may take [`SERVING_TIMEOUT`] in any case.
async fn connect<A: AsRef<str>>(
    endpoints: impl IntoIterator<Item = A> + Clone,
    deadline: Duration,
) -> io::Result<Client> {
    let options = Options::default().deadline(deadline);
    let began = Instant::now();
    loop {
        match Client::connect(endpoints.clone(), options.clone()).await {
            Err(error) if error.is_retryable() && began.elapsed() + deadline < SERVING_TIMEOUT => {
                tokio::time::sleep(POLL).await;
            }
            result => return result.map_err(io::Error::other),
        }
    }
}

/// Routes from every node to its peers, and from clients to every node.
fn routes(members: &[Member]) -> BTreeMap<Flow, SocketAddr> {
    let mut routes = BTreeMap::new();
    for to in members {
        routes.insert((CLIENTS, to.id), to.client);
        for from in members.iter().filter(|from| from.id != to.id) {
            routes.insert((from.id, to.id), to.peer);
        }
    }
    routes
}

/// One node's configuration, with all connections routed through `network`.
fn config_text(
    plan: &Plan,
    hardware: Hardware,
    members: &[Member],
    me: u64,
    network: &Network,
    token_file: &Path,
) -> io::Result<String> {
    let way = |from: Party, to: Party| {
        network.address(from, to).ok_or_else(|| io::Error::other(format!("no route {from}→{to}")))
    };
    let mut text = format!(
        "[storage]\nsegment_mib = {SEGMENT_MIB}\nsnapshot_after_mib = {}\n[trips]\n\
         passivate_after_s = 2\n[faults]\nenabled = true\ntoken_file = {token_file:?}\n\
         [cluster]\nid = \"chaos\"\nshards = {}\n",
        plan.snapshot_after_mib, plan.shards
    );
    for Member { id, client, peer, admin } in members {
        let via = way(CLIENTS, *id)?;
        // Writing to a string does not fail.
        let _ = write!(
            text,
            "[[cluster.nodes]]\nid = {id}\nclient = \"{client}\"\npeer = \"{peer}\"\n\
             admin = \"{admin}\"\nclient_via = \"{via}\"\n"
        );
        if hardware.preferred_leader.is_some() {
            let _ = writeln!(text, "zone = \"zone-{id}\"");
        }
        if *id != me {
            let _ = writeln!(text, "peer_via = \"{}\"", way(me, *id)?);
        }
    }
    if let Some(node) = hardware.preferred_leader {
        let _ = writeln!(text, "[membership]\nleader_zone = \"zone-{node}\"");
    }
    Ok(text)
}
