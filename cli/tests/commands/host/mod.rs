//! Node processes on hosts that fail: their files, clocks, logs and descriptors.

mod balancer;
mod changed_bytes;
mod damage;
mod damaged_trips;
mod environment;
mod io_errors;
mod large_calls;
mod last_copy;
mod operator_commands;
mod other_copies;
mod pieces;
mod preload;
mod repair;
mod resolver;
mod trip_memory;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use client_sdk::ids::{HoldId, TripId};
use client_sdk::{Client, Error, HoldBest, Options, pb};
use node::ports::Ports;
use serde_json::Value;
use testkit::Process;
use testkit::blocking::{retry, until};
use tokio::runtime::Runtime;

use self::preload::Preload;
use crate::dev_process::BINARY;

/// Small files, quick starts, and timeouts for debug builds on a busy machine.
const SETTINGS: &str = "[storage]\nsegment_mib = 1\n[memory]\nreserve_mib = 0\n[raft]\n\
                        heartbeat_ms = 100\nelection_timeout_min_ms = 500\n\
                        election_timeout_max_ms = 800\n";

const SECURE: &str = "[tls]\nca_file = 'certs/ca.crt'\ncert_file = 'certs/node-{id}.crt'\n\
                      key_file = 'certs/node-{id}.key'\n[auth]\nenabled = true\n";

const SHARDS: u32 = 2;

const LAYOUT: &str = include_str!("../../../../samples/layouts/coach-50.json");

/// One trip for each shard.
const TRIPS: [&str; 2] = ["d", "a"];

/// An acknowledged booking.
type Booking = (TripId, HoldId);

/// The nodes of one cluster. Node 1 is subject to the faults of `preload`.
struct Hosts {
    nodes: BTreeMap<u16, Process>,
    count: u16,
    preload: Preload,
    runtime: Runtime,
    dir: tempfile::TempDir,
    ports: Ports,
}

impl Hosts {
    /// `settings` are added to the configuration file.
    fn new(count: u16, settings: &str) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let ports = Ports::claim(3 * count).unwrap();
        let runtime =
            tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
        let nodes = BTreeMap::new();
        let preload = Preload::new(dir.path());
        let hosts = Self { nodes, count, preload, runtime: runtime.unwrap(), dir, ports };
        let members = (1..=count).map(|id| (id, [0, 1, 2].map(|n| hosts.port(id) + n)));
        let cluster = testkit::cluster_section("test", SHARDS, members);
        fs::write(hosts.path("cluster.toml"), format!("{cluster}{SETTINGS}{settings}")).unwrap();
        hosts
    }

    /// A running cluster with [`TRIPS`] and a metadata group.
    fn running(count: u16, settings: &str) -> Self {
        let mut hosts = Self::new(count, settings);
        hosts.start_all();
        hosts.open_trips("");
        hosts
    }

    fn open_trips(&self, flags: &str) {
        fs::write(self.path("coach.json"), LAYOUT).unwrap();
        for trip in TRIPS {
            self.json(&format!("trip open {trip} --layout coach.json {flags}"), 0);
        }
        self.wait_until_healthy(flags);
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn data_dir(&self, id: u16) -> PathBuf {
        self.path(&format!("data-{id}"))
    }

    /// The client port. The peer port and the admin port follow it.
    fn port(&self, id: u16) -> u16 {
        self.ports.all().start + 3 * (id - 1)
    }

    fn endpoint(&self, id: u16) -> String {
        format!("127.0.0.1:{}", self.port(id))
    }

    fn command(&self, line: &str) -> Command {
        let endpoints = Vec::from_iter((1..=self.count).map(|id| self.endpoint(id)));
        // A long run can use an optimised build.
        let binary = std::env::var_os("SEATGRID_NODE").unwrap_or_else(|| BINARY.into());
        let mut command = Command::new(binary);
        command.env_remove("RUST_LOG").env("SEATGRID_ENDPOINTS", endpoints.join(","));
        command.current_dir(&self.dir).args(line.split_whitespace());
        command
    }

    /// A command that works on the data directory of node `id`.
    fn command_of(&self, id: u16, line: &str) -> Command {
        let mut command = self.command(&format!("{line} --id {id} --data-dir"));
        command.arg(self.data_dir(id));
        if id == 1 {
            self.preload.apply(&mut command, &self.data_dir(id));
        }
        command
    }

    /// Kills the node first, if it is running.
    fn start(&mut self, id: u16) {
        self.nodes.remove(&id);
        let mut command = self.command_of(id, "node --workers 1");
        self.nodes.insert(id, Process::logged(&mut command, &self.path(&format!("{id}.log"))));
    }

    fn start_all(&mut self) {
        (1..=self.count).for_each(|id| self.start(id));
    }

    fn log(&self, id: u16) -> String {
        fs::read_to_string(self.path(&format!("{id}.log"))).unwrap_or_default()
    }

    /// Runs a command that must exit with `code`, and returns what it printed.
    fn text(&self, line: &str, code: i32) -> String {
        let output = self.command(&format!("{line} --timeout 60s")).output().unwrap();
        assert_eq!(output.status.code(), Some(code), "{line}: {output:?}");
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    }

    /// The first JSON value that a command prints.
    fn json(&self, line: &str, code: i32) -> Value {
        let text = self.text(&format!("{line} -o json"), code);
        serde_json::Deserializer::from_str(&text).into_iter().next().unwrap().unwrap()
    }

    /// The report of `cluster health`, whatever its exit code.
    fn health(&self, flags: &str) -> String {
        let output = self.command(&format!("cluster health -o json {flags}")).output().unwrap();
        String::from_utf8(output.stdout).unwrap()
    }

    /// Lets a restored or recovered cluster sell.
    fn reopen(&self) {
        self.text("cluster reopen", 0);
    }

    fn wait_until_healthy(&self, flags: &str) {
        let line = format!("cluster health {flags}");
        until("the cluster is healthy", || self.command(&line).output().unwrap().status.success());
    }

    /// Makes node `id` the leader of all shards.
    fn elect(&self, id: u16, flags: &str) {
        until("the node leads", || {
            for shard in 0..SHARDS {
                let line = format!("cluster transfer-leader {shard} --to {id} {flags}");
                self.command(&line).output().unwrap();
            }
            let shards = self.json(&format!("cluster shards {flags}"), 0);
            shards["shards"].as_array().unwrap().iter().all(|shard| shard["leader"] == id)
        });
    }

    async fn connect(&self, deadline: Duration) -> Result<Client, Error> {
        let endpoints = (1..=self.count).map(|id| self.endpoint(id));
        Client::connect(endpoints, Options::default().deadline(deadline)).await
    }

    fn client(&self) -> Client {
        retry("a node answers", || self.runtime.block_on(self.connect(testkit::DEADLINE)))
    }

    /// Books a seat on each trip.
    fn book(&self, bookings: &mut Vec<Booking>) {
        self.runtime.block_on(book(&self.client(), bookings)).unwrap();
    }

    /// Books before each of three snapshots and after them. No log is whole any more.
    fn book_with_snapshots(&self) -> Vec<Booking> {
        let mut bookings = Vec::new();
        for _ in 0..3 {
            self.book(&mut bookings);
            self.wait_for_replicas();
            self.json("cluster snapshot", 0);
        }
        self.book(&mut bookings);
        self.wait_for_replicas();
        bookings
    }

    /// Waits until all replicas have the same state.
    fn wait_for_replicas(&self) {
        if self.count > 1 {
            until("equal replicas", || self.command("check").output().unwrap().status.success());
        }
    }

    /// The bookings that the cluster does not have.
    fn missing(&self, bookings: &[Booking]) -> Vec<Booking> {
        self.runtime.block_on(missing(&self.client(), bookings))
    }

    /// The value of a metric of node `id`.
    fn metric(&self, id: u16, name: &str) -> f64 {
        let url = format!("http://127.0.0.1:{}/metrics", self.port(id) + 2);
        let text = self.runtime.block_on(async { reqwest::get(url).await?.text().await }).unwrap();
        text.lines()
            .find_map(|line| line.strip_prefix(&format!("{name} ")))
            .unwrap()
            .parse()
            .unwrap()
    }
}

impl Drop for Hosts {
    fn drop(&mut self) {
        for id in (1..=self.count).filter(|_| std::thread::panicking()) {
            let log = self.log(id);
            println!(
                "== node {id}\n{}",
                &log[log.floor_char_boundary(log.len().saturating_sub(20_000))..]
            );
        }
    }
}

fn trips() -> [TripId; 2] {
    TRIPS.map(|trip| TripId::new(trip).unwrap())
}

/// Books a seat on each trip, and adds those that are acknowledged to `bookings`.
async fn book(client: &Client, bookings: &mut Vec<Booking>) -> Result<(), Error> {
    for trip in trips() {
        let held = client.hold_best(HoldBest::new(&trip, 1)).await?;
        client.book(&held).await?;
        bookings.push((trip, held.hold));
    }
    Ok(())
}

async fn missing(client: &Client, bookings: &[Booking]) -> Vec<Booking> {
    let mut missing = Vec::new();
    for (trip, hold) in bookings {
        let found = client.get_hold(trip, *hold).await;
        if !found.is_ok_and(|found| found.state() == pb::HoldState::Confirmed) {
            missing.push((trip.clone(), *hold));
        }
    }
    missing
}

/// Replaces `to` with a copy of `from`, or removes it if there is no `from`.
fn copy_dir(from: &Path, to: &Path) {
    let _ = fs::remove_dir_all(to);
    for entry in fs::read_dir(from).into_iter().flatten().map(Result::unwrap) {
        fs::create_dir_all(to).unwrap();
        match entry.file_type().unwrap().is_dir() {
            true => copy_dir(&entry.path(), &to.join(entry.file_name())),
            false => drop(fs::copy(entry.path(), to.join(entry.file_name())).unwrap()),
        }
    }
}

/// Every file below `dir`, with its content.
fn contents(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    for path in fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()) {
        match path.is_dir() {
            true => found.extend(contents(&path)),
            false => drop(found.insert(path.clone(), fs::read(path).unwrap())),
        }
    }
    found
}

#[test]
fn the_trips_cover_all_shards() {
    assert_eq!(trips().map(|trip| proto::ring::shard_of(&trip, SHARDS).get()), [0, 1]);
}
