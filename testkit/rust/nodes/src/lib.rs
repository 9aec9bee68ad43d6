//! Real nodes inside the test process, on loopback, with their data in a temporary directory.

use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use actors::clock::Clock;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use node::ports::Ports;
use node::{Config, Node, StartError, StartOptions};
use testkit::{DEADLINE, Poller, cluster_section};
use tokio::runtime::{Builder, Runtime};

/// Long timeouts, because several debug-build clusters share the machine and slow nodes must not
/// trigger elections.
const RAFT_TIMING: &str =
    "[raft]\nheartbeat_ms = 50\nelection_timeout_min_ms = 200\nelection_timeout_max_ms = 300\n";

/// The public fields apply to each node that is started from now on.
pub struct Nodes {
    pub config: Config,
    pub options: StartOptions,
    /// Replaces the system clock.
    pub clock: Option<Arc<dyn Clock>>,
    nodes: Vec<Option<Node>>,
    killable: Option<(u64, NodeRuntime)>,
    cluster_section: String,
    dir: tempfile::TempDir,
    _ports: Ports,
}

/// One node's runtime. Dropping it aborts all tasks, like killing a process.
struct NodeRuntime(Option<Runtime>);

impl Drop for NodeRuntime {
    fn drop(&mut self) {
        // A blocking shutdown panics inside another runtime.
        self.0.take().into_iter().for_each(Runtime::shutdown_background);
    }
}

impl Nodes {
    /// Prepares `count` nodes without starting them.
    pub fn new(count: u16, shards: u32) -> Self {
        let ports = Ports::claim(3 * count).expect("ports are free");
        let member = |n: u16| (n + 1, [0, 1, 2].map(|role| ports.all().start + 3 * n + role));
        let cluster_section = cluster_section("test", shards, (0..count).map(member));
        let dir = tempfile::tempdir().expect("the temporary directory is writable");
        let (config, options) = parse(dir.path(), &cluster_section);
        node::telemetry::start_logging(&config.telemetry);
        let nodes = (0..count).map(|_| None).collect();
        let clock = None;
        Self { config, options, clock, nodes, killable: None, cluster_section, dir, _ports: ports }
    }

    /// Replaces the configuration and options. Paths in `settings` start at [`Nodes::dir`].
    pub fn configure(&mut self, settings: &str) {
        let text = format!("{settings}\n{}", self.cluster_section);
        (self.config, self.options) = parse(self.dir(), &text);
    }

    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    pub fn data_dir(&self, id: u64) -> PathBuf {
        self.dir().join(format!("node-{id}"))
    }

    pub fn ids(&self) -> RangeInclusive<u64> {
        1..=self.nodes.len() as u64
    }

    pub fn running(&self) -> Vec<u64> {
        self.ids().filter(|&id| self.nodes[id as usize - 1].is_some()).collect()
    }

    pub fn node(&self, id: u64) -> &Node {
        self.nodes[id as usize - 1].as_ref().expect("the node runs")
    }

    /// The client, peer and admin addresses of a node.
    pub fn addresses(&self, id: u64) -> [String; 3] {
        let member = self.config.member(id).expect("the node is configured");
        [&member.client, &member.peer, &member.admin].map(|it| it.get_ref().to_string())
    }

    pub fn endpoint(&self, id: u64) -> String {
        format!("http://{}", self.addresses(id)[0])
    }

    /// Owns its inputs, so that it can run on another runtime.
    fn launch(&self, id: u64) -> BoxFuture<'static, Result<Node, StartError>> {
        let config = self.config.clone();
        let options = self.options.clone();
        let dir = self.data_dir(id);
        let clock = self.clock.clone();
        async move {
            match clock {
                Some(clock) => Node::start_with_clock(&config, id, &dir, options, clock).await,
                None => Node::start_with(&config, id, &dir, options).await,
            }
        }
        .boxed()
    }

    /// Starts a node, in one attempt.
    pub async fn try_start_node(&mut self, id: u64) -> Result<(), StartError> {
        let node = match &self.killable {
            Some((killable, NodeRuntime(Some(runtime)))) if *killable == id => {
                runtime.spawn(self.launch(id)).await.expect("startup does not panic")
            }
            _ => self.launch(id).await,
        };
        self.nodes[id as usize - 1] = Some(node?);
        Ok(())
    }

    /// Starts a node, retrying while its previous listeners and files are still closing.
    pub async fn start_node(&mut self, id: u64) {
        let poller = Poller::new(DEADLINE);
        while let Err(error) = self.try_start_node(id).await {
            poller.pause(format!("node {id}: {error}")).await;
        }
    }

    pub async fn start_all(&mut self) {
        for id in self.ids() {
            self.start_node(id).await;
        }
    }

    /// Starts a node for [`Nodes::kill_node`]. One at a time.
    pub async fn start_killable_node(&mut self, id: u64) {
        assert!(self.killable.is_none(), "another node can be killed");
        let runtime = Builder::new_multi_thread().worker_threads(2).enable_all().build();
        self.killable = Some((id, NodeRuntime(Some(runtime.expect("a runtime starts")))));
        self.start_node(id).await;
    }

    /// Stops a node without transferring leadership or finishing calls.
    pub fn kill_node(&mut self, id: u64) {
        assert_eq!(self.killable.take().map(|(id, _runtime)| id), Some(id));
        self.nodes[id as usize - 1] = None;
    }

    pub async fn stop_node(&mut self, id: u64) {
        self.nodes[id as usize - 1].take().expect("the node runs").drain_and_stop().await;
    }

    /// Stops the nodes together, so that no quorum keeps running while the first one closes.
    pub async fn stop_all(&mut self) {
        let nodes = self.nodes.iter_mut().filter_map(Option::take);
        futures::future::join_all(nodes.map(Node::drain_and_stop)).await;
    }
}

fn parse(dir: &Path, settings: &str) -> (Config, StartOptions) {
    let path = dir.join("cluster.toml");
    let text = format!("{settings}{RAFT_TIMING}");
    let mut config = Config::parse(&path, &text).expect("the settings are valid");
    if !settings.contains("segment_mib") {
        // With the default, each node would first fill 128 MiB of segments.
        *config.storage.segment_mib.get_mut() = 4;
    }
    // RUST_LOG overrides it.
    config.telemetry.log_filter = "off".into();
    (config, StartOptions::parse(&path, &text).expect("the settings are valid"))
}
