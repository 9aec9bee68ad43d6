//! Node processes that can be added, killed and moved, with the command line pointed at them.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::process::Command;

use node::ports::Ports;
use serde_json::Value;
use testkit::Process;
use testkit::blocking::until;

use crate::dev_process::BINARY;

/// Slow timing, so that starved debug nodes keep their leaders and send few heartbeats.
const SETTINGS: &str = "[raft]\nheartbeat_ms = 300\nelection_timeout_min_ms = 1000\n\
                        election_timeout_max_ms = 1500\n[storage]\nsegment_mib = 1\n\
                        [memory]\nreserve_mib = 0\n";

pub(crate) struct Processes {
    pub(crate) nodes: BTreeMap<u16, Process>,
    /// Added to every port.
    pub(crate) port_offset: u16,
    /// The `[membership]` keys.
    pub(crate) membership: &'static str,
    shards: u32,
    dir: tempfile::TempDir,
    ports: Ports,
}

impl Processes {
    /// Starts a cluster of `count` nodes and waits for its metadata group.
    pub(crate) fn start(count: u16, shards: u32, membership: &'static str) -> Self {
        let cluster = Self::start_with(count, shards, membership, "");
        cluster.wait_until_up(count.into());
        cluster
    }

    pub(crate) fn start_with(
        count: u16,
        shards: u32,
        membership: &'static str,
        flags: &str,
    ) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let ports = Ports::claim(30).unwrap();
        let layout = concat!(env!("CARGO_MANIFEST_DIR"), "/../samples/layouts/coach-50.json");
        fs::copy(layout, dir.path().join("coach.json")).unwrap();
        let nodes = BTreeMap::new();
        let mut cluster = Self { nodes, port_offset: 0, membership, shards, dir, ports };
        fs::write(cluster.path("settings.toml"), cluster.settings()).unwrap();
        (1..=count).for_each(|id| cluster.start_node(id, &Vec::from_iter(1..=count), flags));
        cluster
    }

    /// Starts some of the three nodes that the first release has recorded, without a metadata group.
    pub(crate) fn start_first_release(ids: &[u16]) -> Self {
        let mut cluster = Self::start_with(0, 3, "", "");
        let archive = concat!(env!("CARGO_MANIFEST_DIR"), "/../compat/data/1e68afa/cluster.tar.xz");
        let mut unpack = Command::new("tar");
        assert!(
            unpack.args(["-xf", archive, "-C"]).arg(cluster.path("")).status().unwrap().success()
        );
        let members = (1..=3).map(|id| (id, cluster.ports(id)));
        let text = cluster.settings() + &testkit::cluster_section("compat", 3, members);
        fs::write(cluster.path("recorded.toml"), text).unwrap();
        for &id in ids {
            let [from, to] = ["node", "data"].map(|name| cluster.path(&format!("{name}-{id}")));
            fs::rename(from, to).unwrap();
            cluster.spawn_node(id, "--config recorded.toml");
        }
        cluster
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn settings(&self) -> String {
        format!("{SETTINGS}[membership]\n{}\n", self.membership)
    }

    /// The client, peer and admin ports of a node. Ids go up to 10, or 5 with an offset.
    fn ports(&self, id: u16) -> [u16; 3] {
        [0, 1, 2].map(|n| self.ports.all().start + self.port_offset + 3 * (id - 1) + n)
    }

    pub(crate) fn addresses(&self, id: u16) -> [String; 3] {
        self.ports(id).map(|port| format!("127.0.0.1:{port}"))
    }

    /// Starts a node with a configuration file that lists the nodes in `listed`.
    pub(crate) fn start_node(&mut self, id: u16, listed: &[u16], flags: &str) {
        let members = listed.iter().map(|&id| (id, self.ports(id)));
        let text = self.settings() + &testkit::cluster_section("test", self.shards, members);
        fs::write(self.path(&format!("{id}.toml")), text).unwrap();
        self.spawn_node(id, &format!("--config {id}.toml {flags}"));
    }

    /// The options with which a node joins through `seed`, without a `[cluster]` section.
    pub(crate) fn join_flags(&self, id: u16, seed: &str) -> String {
        let [client, peer, admin] = self.addresses(id);
        format!(
            "--config settings.toml --join {seed} --client {client} --peer {peer} --admin {admin}"
        )
    }

    /// Starts a node that joins through the peer port of node 1.
    pub(crate) fn join(&mut self, id: u16) {
        self.spawn_node(id, &self.join_flags(id, &self.addresses(1)[1]));
    }

    pub(crate) fn spawn_node(&mut self, id: u16, flags: &str) {
        let line = format!("node --id {id} --data-dir data-{id} --workers 1 {flags}");
        self.nodes.insert(id, self.spawn(&line, &format!("node-{id}")));
    }

    /// Sends SIGKILL.
    pub(crate) fn kill(&mut self, id: u16) {
        self.nodes.remove(&id).unwrap();
    }

    pub(crate) fn wipe(&mut self, id: u16) {
        self.kill(id);
        fs::remove_dir_all(self.path(&format!("data-{id}"))).unwrap();
    }

    fn command(&self, line: &str) -> Command {
        let endpoints = Vec::from_iter(self.nodes.keys().map(|&id| self.addresses(id)[0].clone()));
        let mut command = Command::new(BINARY);
        command.env_remove("RUST_LOG").current_dir(&self.dir).args(["--timeout", "60s"]);
        if !endpoints.is_empty() {
            command.env("SEATGRID_ENDPOINTS", endpoints.join(","));
        }
        command.args(line.split_whitespace());
        command
    }

    /// Starts a command whose output is appended to `NAME.log`.
    pub(crate) fn spawn(&self, line: &str, name: &str) -> Process {
        Process::logged(&mut self.command(line), &self.path(&format!("{name}.log")))
    }

    pub(crate) fn log(&self, name: &str) -> String {
        fs::read_to_string(self.path(&format!("{name}.log"))).unwrap_or_default()
    }

    /// All that a command printed, after checking its exit code.
    pub(crate) fn text(&self, line: &str, code: i32) -> String {
        let found = self.spawn(line, "command").exit_code(line);
        let text = self.log("command");
        fs::remove_file(self.path("command.log")).unwrap();
        assert_eq!(found, Some(code), "{line}: {text}");
        text
    }

    pub(crate) fn json(&self, line: &str) -> Value {
        let text = self.text(&format!("{line} -o json"), 0);
        serde_json::from_str(&text).unwrap_or_else(|error| panic!("{line}: {error}: {text}"))
    }

    /// Lets a restored or recovered cluster sell.
    pub(crate) fn reopen(&self) {
        self.text("cluster reopen", 0);
    }

    /// One field of every member that has not been removed.
    pub(crate) fn column(&self, field: &str) -> Vec<Value> {
        let listed = self.json("member list");
        listed["members"].as_array().unwrap().iter().map(|member| member[field].clone()).collect()
    }

    pub(crate) fn counts(&self, field: &str) -> Vec<u64> {
        self.column(field).iter().map(|count| count.as_u64().unwrap()).collect()
    }

    /// Waits until this many members are up, and no shard lacks a working replica.
    pub(crate) fn wait_until_up(&self, count: usize) {
        until(&format!("{count} members are up"), || {
            let listed = self.json("member list");
            let members = listed["members"].as_array().unwrap().iter();
            members.filter(|member| member["up"] == true).count() == count
                && listed["under_replicated_shards"].as_array().unwrap().is_empty()
        });
    }

    /// Waits for a node to stop by itself, and returns its exit code.
    pub(crate) fn wait_for_exit(&mut self, id: u16) -> Option<i32> {
        self.nodes.remove(&id).unwrap().exit_code(&format!("node {id}"))
    }
}

impl Drop for Processes {
    fn drop(&mut self) {
        for name in ["node-1", "node-2", "node-3", "node-4", "node-5", "load", "command"] {
            if std::thread::panicking() {
                println!("== {name}\n{}", self.log(name));
            }
        }
    }
}
