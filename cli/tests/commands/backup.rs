//! Backups, archives and restores between real nodes, through directories.

mod archiver;
mod bundles;
mod closed;
mod completeness;
mod cut;
mod different_ends;
mod drill;
mod found_archives;
mod log_time;
mod metadata;
mod moves;
mod prune;
mod restored;
mod trip_restore;
mod trip_restore_limits;
mod undo_under_load;

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::{Path, PathBuf};

use client_sdk::{Client, Options};
use serde_json::Value;
use testkit::blocking::until;
use testkit::{DEADLINE, Process};

use crate::scratch::Scratch;

const SHARDS: u32 = 2;

/// Small files, and timeouts for debug builds on a busy machine.
const SETTINGS: &str = "[storage]\nsegment_mib = 2\n[raft]\nheartbeat_ms = 100\n\
                        election_timeout_min_ms = 500\nelection_timeout_max_ms = 1000\n";

const TRIPS: [&str; 4] = ["a", "load-1", "load-2", "load-3"];

/// The configuration and the data directories of one cluster.
struct Site {
    scratch: Scratch,
    ids: Vec<u16>,
}

impl Site {
    fn new(name: &str, ids: &[u16]) -> Self {
        let scratch = Scratch::new();
        let text = scratch.cluster_section(name, SHARDS, ids.to_vec()) + SETTINGS;
        fs::write(scratch.path("cluster.toml"), text).unwrap();
        Self { scratch, ids: ids.to_vec() }
    }

    /// A running cluster with [`TRIPS`].
    fn source(ids: &[u16]) -> (Self, Vec<Process>) {
        let site = Self::new("old", ids);
        let nodes = site.start_all();
        for trip in TRIPS {
            site.run(&format!("trip open {trip} --layout samples/layouts/coach-50.json"));
        }
        (site, nodes)
    }

    fn start(&self, id: u16) -> Process {
        self.scratch.start(&format!("node --id {id} --data-dir {id} --reserve-mib 0"))
    }

    fn start_all(&self) -> Vec<Process> {
        self.ids.iter().map(|&id| self.start(id)).collect()
    }

    fn run(&self, line: &str) -> Value {
        self.scratch.json(line, 0)
    }

    /// Runs a command that must fail with `code` and a message that contains `expected`.
    fn refuse(&self, line: &str, code: i32, expected: &str) -> String {
        let output = self.scratch.command(&format!("{line} --timeout 30s")).output().unwrap();
        let text = String::from_utf8(output.stderr).unwrap();
        assert!(output.status.code() == Some(code) && text.contains(expected), "{line}: {text}");
        text
    }

    /// The standard error of a command that must succeed.
    fn warnings(&self, line: &str) -> String {
        self.refuse(line, 0, "")
    }

    async fn client(&self) -> Client {
        let endpoint = format!("http://127.0.0.1:{}", self.scratch.ports.first);
        Client::connect([endpoint], Options::default().deadline(DEADLINE)).await.unwrap()
    }

    /// A gauge of the first node.
    fn gauge(&self, name: &str) -> f64 {
        let mut admin = TcpStream::connect(("127.0.0.1", self.scratch.ports.first + 200)).unwrap();
        admin.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").unwrap();
        let mut text = String::new();
        let prefix = format!("seatgrid_{name} ");
        admin.read_to_string(&mut text).unwrap();
        text.lines().find_map(|line| line.strip_prefix(&prefix)).unwrap().parse().unwrap()
    }

    fn restore(&self, id: u16, arguments: &str) -> Value {
        self.run(&format!("backup restore {arguments} --id {id} --data-dir {id}"))
    }

    /// Lets a restored or recovered cluster sell.
    fn reopen(&self) -> Value {
        self.run("cluster reopen")
    }

    /// Books a seat and returns the hold.
    fn book(&self, trip: &str, seat: &str) -> Value {
        let hold = self.run(&format!("hold {trip} {seat}"));
        self.run(&format!("confirm {trip} {}", hold["hold"].as_str().unwrap()));
        hold
    }

    fn is_taken(&self, trip: &str, seat: &str) -> bool {
        !self.run(&format!("seat explain {trip} {seat}"))["owners"].as_array().unwrap().is_empty()
    }

    fn seasons(&self) -> Value {
        column(&self.run("season list")["seasons"], "season")
    }

    /// Reads the feed to its end.
    fn feed(&self, flags: &str) -> String {
        let line = format!("feed tail --no-follow --timeout 30s {flags}");
        let log = tempfile::NamedTempFile::new().unwrap();
        let code = Process::logged(&mut self.scratch.command(&line), log.path()).exit_code(&line);
        let text = fs::read_to_string(log.path()).unwrap();
        assert_eq!(code, Some(0), "{text}");
        text
    }

    /// Compares the replicas and returns the digest of each shard.
    fn digests(&self) -> Vec<Value> {
        let mut found = Vec::new();
        until("equal replicas", || {
            let output = self.scratch.command("check -o json --timeout 30s").output().unwrap();
            found = serde_json::from_slice(&output.stdout).map_or(Vec::new(), |it| digests(&it));
            output.status.success()
        });
        found
    }

    /// An absolute path, which other sites can use too.
    fn location(&self, name: &str) -> String {
        self.scratch.path(name).display().to_string()
    }
}

fn column(entries: &Value, field: &str) -> Value {
    entries.as_array().unwrap().iter().map(|entry| entry[field].clone()).collect()
}

fn digests(report: &Value) -> Vec<Value> {
    report["shards"].as_array().unwrap().iter().map(|shard| shard["digest"].clone()).collect()
}

fn time(unix_ms: &Value) -> jiff::Timestamp {
    jiff::Timestamp::from_millisecond(unix_ms.as_i64().unwrap()).unwrap()
}

fn files(dir: impl AsRef<Path>) -> Vec<PathBuf> {
    let paths = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    paths.flat_map(|path| if path.is_dir() { files(path) } else { vec![path] }).collect()
}

#[test]
fn a_backup_under_load_restores_into_another_cluster() {
    let (old, old_nodes) = Site::source(&[1, 2, 3]);
    let load = old
        .scratch
        .spawn("load --trips load- --duration 1h --buyers 4 --release 99 --leave-seats-taken");
    until("the load", || old.run("holds load-1")["holds"] != serde_json::json!([]));
    old.book("a", "1A");
    old.run("cluster snapshot");
    old.book("a", "2A");
    let held = old.run("hold a 3A --ttl 10m");
    let copy = old.location("copy");
    let backup = old.run(&format!("backup create {copy}"));
    let lost = old.book("a", "4A");
    drop((load, old_nodes));
    assert_eq!(backup["trips"], TRIPS.len());
    assert!(backup["shards"][0]["record_objects"] == 1 && backup["shards"][0]["log_objects"] == 2);
    assert_eq!(old.run("backup verify copy")["id"], backup["id"]);

    let new = Site::new("new", &[7, 8, 9]);
    for id in [7, 8, 9] {
        assert_eq!(digests(&new.restore(id, &copy)), digests(&backup));
    }
    let mut nodes = new.start_all();
    assert!(new.is_taken("a", "1A") && new.is_taken("a", "2A"));
    new.reopen();
    new.run(&format!("confirm a {} --fence {}", held["hold"].as_str().unwrap(), held["fence"]));
    assert!(new.book("a", "4A")["fence"].as_u64() > lost["fence"].as_u64());

    // A node with an empty disk is rebuilt from its peers, as in any cluster.
    new.digests();
    drop(nodes.pop());
    fs::remove_dir_all(new.scratch.path("9")).unwrap();
    nodes.push(new.start(9));
    new.book("a", "5A");
    new.digests();
}

#[test]
fn an_archive_restores_to_a_point_in_time() {
    let (old, old_nodes) = Site::source(&[1]);
    let copy = old.location("copy");
    let log = old.location("entries");
    let too_early = jiff::Timestamp::now();
    old.run("backup create copy");
    old.book("a", "1A");
    let expected = old.digests();
    let point = time(&old.run("backup archive entries --keep-log 0s")["until_ms"]);
    // The archiver resumes after a crash, and outlives a restart of the leader.
    let follower =
        old.scratch.spawn("backup archive entries --follow --interval 50ms --keep-log 0s");
    old.book("a", "2A");
    drop(old_nodes);
    let _old_nodes = old.start_all();
    old.book("a", "3A");
    let end = jiff::Timestamp::now();
    until("the archive", || {
        old.digests();
        time(&old.run("backup verify copy --archive entries")["until_ms"]) > end
    });
    drop(follower);

    let new = Site::new("new", &[1, 2]);
    let to = |time: &dyn std::fmt::Display| format!("{copy} --archive {log} --to {time}");
    let restore = |arguments: String| format!("backup restore {arguments} --id 1 --data-dir 1");
    new.refuse(&restore(to(&too_early)), 4, "the backup is from");
    new.refuse(&restore(to(&"2999-01-01T00:00:00Z")), 4, "the archive ends before it");
    new.refuse(&restore(format!("{copy} --archive samples")), 3, "no log archive");
    assert!(!new.scratch.path("1").exists());

    // Nodes with different states, or with none, do not form a cluster.
    new.restore(1, &to(&point));
    new.restore(2, &to(&"latest"));
    let _first = new.start(1);
    let mut second = new.start(2);
    for expected in ["restored from another backup or time", "was not restored"] {
        until(expected, || new.scratch.log().contains(expected));
        let hold = new.scratch.command("hold a 9A --timeout 1s").output().unwrap();
        assert_eq!(hold.status.code(), Some(5), "{hold:?}");
        drop(second);
        fs::remove_dir_all(new.scratch.path("2")).unwrap();
        if expected == "was not restored" {
            new.restore(2, &to(&point));
        }
        second = new.start(2);
    }
    assert!(new.is_taken("a", "1A") && !new.is_taken("a", "2A"));
    assert_eq!(new.digests(), expected);
    new.refuse(&format!("backup archive {log}"), 4, "is of cluster \"old\"");

    let latest = Site::new("latest", &[5]);
    latest.restore(5, &to(&"latest"));
    let _node = latest.start(5);
    assert_eq!(latest.digests(), old.digests());

    // Two snapshots purge entries that were never archived.
    for seat in ["4A", "5A"] {
        old.book("a", seat);
        old.run("cluster snapshot");
    }
    old.refuse("backup archive entries", 1, "the archive lacks entries");
    let report = old.scratch.json("backup verify copy --archive entries", 1);
    assert!(!report["gaps"].as_array().unwrap().is_empty());
    new.refuse(&restore(to(&"latest")), 4, "the archive lacks entries");
    old.run("backup create later");
    old.run("backup archive entries");
    assert_eq!(old.run("backup verify later --archive entries")["gaps"], serde_json::json!([]));
}

#[test]
fn bad_backups_and_destinations_are_refused() {
    let (site, _nodes) = Site::source(&[1]);
    site.run("cluster snapshot");
    site.run("backup create copy");
    site.refuse("backup create copy", 4, "already has a backup");
    site.refuse("backup restore copy --id 1 --data-dir 1", 4, "is not empty");
    site.refuse("backup restore copy --id 2 --data-dir new", 2, "no node 2");
    site.refuse("backup restore copy --to latest --id 1 --data-dir new", 3, "no log archive");
    site.refuse("backup verify samples", 3, "there is no backup");
    let config = fs::read_to_string(site.scratch.path("cluster.toml")).unwrap();
    fs::write(site.scratch.path("3.toml"), config.replace("shards = 2", "shards = 3")).unwrap();
    site.refuse("backup restore copy --config 3.toml --id 1 --data-dir new", 4, "has 2 shards");

    let restore = "backup restore copy --id 1 --data-dir new";
    let damage = |name: &str, change: &dyn Fn(&Path, Vec<u8>), expected: &str| {
        let path = site.scratch.path(&format!("copy/{name}"));
        let intact = fs::read(&path).unwrap();
        change(&path, intact.clone());
        site.refuse("backup verify copy", 1, expected);
        site.refuse(restore, 1, expected);
        fs::write(&path, intact).unwrap();
    };
    let remove = |path: &Path, _: Vec<u8>| fs::remove_file(path).unwrap();
    let replace = |from: &'static str, to: &'static str| {
        move |path: &Path, text: Vec<u8>| {
            fs::write(path, String::from_utf8(text).unwrap().replace(from, to)).unwrap();
        }
    };
    damage("manifest.json", &remove, "is incomplete");
    damage("manifest.json", &replace("\"format\": 1", "\"format\": 2"), "has format 2");
    damage("manifest.json", &replace("\"log_objects\": 2", "\"log_objects\": 0"), "is damaged");
    assert!(!site.scratch.path("new").exists());
    let flip = |path: &Path, mut bytes: Vec<u8>| {
        bytes[10] ^= 1;
        fs::write(path, bytes).unwrap();
    };
    damage("data/shard-1/1-records-000000", &flip, "1-records-000000 in copy is damaged");
    damage("data/shard-1/1-log-000000", &remove, "1-log-000000 is missing");
    site.refuse("node --id 1 --data-dir new --reserve-mib 0", 1, "has not finished");
    site.run(restore);

    fs::remove_file(site.scratch.path("copy/manifest.json")).unwrap();
    site.refuse("backup create copy", 4, "already has an incomplete backup");
}

#[test]
fn an_encrypted_backup_needs_its_key_and_reveals_no_buyer() {
    let (old, _nodes) = Site::source(&[1]);
    old.run("hold a 1A --buyer ann@example.com");
    for file in ["key", "other"] {
        old.run(&format!("backup keygen {file}"));
    }
    old.refuse("backup keygen key", 1, "cannot create key");
    let key = fs::read_to_string(old.scratch.path("key")).unwrap();
    for (name, option) in [("plain", ""), ("secret", "--key-file key")] {
        old.run(&format!("backup create {name} {option}"));
        old.run(&format!("backup archive {name} {option}"));
        let has_buyer = |path: &PathBuf| {
            String::from_utf8_lossy(&fs::read(path).unwrap()).contains("ann@example.com")
        };
        let revealing = files(old.scratch.path(name)).into_iter().filter(has_buyer).count();
        assert_eq!(revealing, if option.is_empty() { 2 } else { 0 });
    }
    old.refuse("backup verify secret", 4, "is encrypted");
    old.refuse("backup verify secret --key-file other", 4, "another key");
    old.refuse("backup archive secret", 4, "is encrypted");
    old.refuse("backup verify plain --key-file key", 4, "is not encrypted");
    fs::write(old.scratch.path("short"), &key[..60]).unwrap();
    let error = old.refuse("backup verify secret --key-file short", 2, "64 hexadecimal digits");
    assert!(!error.contains(&key[..8]));

    let new = Site::new("new", &[1]);
    let secret = old.location("secret");
    let key_file = old.location("key");
    new.restore(1, &format!("{secret} --to latest --key-file {key_file}"));
    let _node = new.start(1);
    assert!(new.is_taken("a", "1A"));
}

#[test]
fn with_more_nodes_than_replicas_a_missed_node_does_not_start_its_shard_empty() {
    let (old, old_nodes) = Site::source(&[1]);
    let expected = old.digests();
    let copy = old.location("copy");
    old.run("backup create copy");
    drop(old_nodes);

    let new = Site::new("new", &[1, 2]);
    let path = new.scratch.path("cluster.toml");
    let config = fs::read_to_string(&path).unwrap() + "[membership]\nreplication_factor = 1\n";
    fs::write(&path, &config).unwrap();
    new.refuse(&format!("backup restore {copy} --id 1 --data-dir 1"), 2, "create_shards = false");
    fs::write(&path, config + "create_shards = false\n").unwrap();
    assert_eq!(digests(&new.restore(1, &copy)).len(), 1);
    let mut nodes = new.start_all();
    until("the restored shard", || {
        let status = new.scratch.command("cluster status -o json").output().unwrap().stdout;
        let status: Value = serde_json::from_slice(&status).unwrap_or_default();
        status["leaderless_shards"].as_array().is_some_and(|shards| shards.len() == 1)
    });
    assert!(!new.scratch.command("check --timeout 2s").output().unwrap().status.success());

    drop(nodes.pop());
    fs::remove_dir_all(new.scratch.path("2")).unwrap();
    new.restore(2, &copy);
    nodes.push(new.start(2));
    assert_eq!(new.digests(), expected);
}
