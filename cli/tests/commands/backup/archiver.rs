//! A running archiver across restores, snapshots and permanent errors.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::PathBuf;

use rustix::process::Signal;
use serde_json::json;
use testkit::Process;
use testkit::blocking::until;

use super::{Site, files};

/// A background command whose output and exit code are checked.
struct Running {
    process: Process,
    log: PathBuf,
}

impl Running {
    fn start(site: &Site, name: &str, line: &str) -> Self {
        let log = site.scratch.path(&format!("{name}.log"));
        fs::write(&log, "").unwrap();
        Self { process: Process::logged(&mut site.scratch.command(line), &log), log }
    }

    /// Returns after the first round.
    fn archiver(site: &Site, dest: &str, flags: &str) -> Self {
        let archiver = Self::start(site, dest, &format!("backup archive {dest} --follow {flags}"));
        until("the first round", || archiver.output().contains("the archive reaches"));
        archiver
    }

    fn output(&self) -> String {
        fs::read_to_string(&self.log).unwrap()
    }

    fn freeze(&self) {
        self.process.pause();
    }

    fn resume(&self) {
        self.process.signal(Signal::CONT);
    }

    fn expect_exit(mut self, code: i32, expected: &str) {
        let found = self.process.exit_code(expected);
        let output = self.output();
        assert!(found == Some(code) && output.contains(expected), "{found:?}: {output}");
        assert!(!output.contains("retry with the same id"), "{output}");
    }
}

const FAST: &str = "--interval 100ms";

/// A `backup create mixed` that is frozen before it has asked for the last shard.
fn frozen_backup(site: &Site) -> Running {
    loop {
        let mut backup = Running::start(site, "mixed", "backup create mixed --max-rate 0");
        while !site.scratch.path("mixed/started.json").exists() {
            assert!(backup.process.child.try_wait().unwrap().is_none_or(|status| status.success()));
            std::thread::yield_now();
        }
        backup.freeze();
        if !site.scratch.path("mixed/data/shard-0").exists() {
            return backup;
        }
        drop(backup);
        fs::remove_dir_all(site.scratch.path("mixed")).unwrap();
    }
}

/// Purges the log, unless it is kept for an archiver.
fn snapshot_twice(site: &Site, row: u32) {
    for seat in ["A", "B"] {
        site.book("a", &format!("{row}{seat}"));
        site.run("cluster snapshot");
    }
}

#[test]
fn backups_and_archives_that_run_over_a_restore_do_not_mix_histories() {
    let (site, nodes) = Site::source(&[1]);
    assert_eq!(site.run("backup create copy")["history"], 0);
    site.run("trip open later --layout samples/layouts/minibus.txt");
    let plain = Running::archiver(&site, "plain", FAST);
    let _supervised = Running::archiver(&site, "all", &format!("{FAST} --per-history"));
    let backup = frozen_backup(&site);
    drop(nodes);
    fs::remove_dir_all(site.scratch.path("1")).unwrap();
    site.restore(1, "copy --to backup");
    let _nodes = site.start_all();
    site.reopen();
    site.book("a", "1A");

    plain.expect_exit(4, "archive to a new destination");
    backup.resume();
    backup.expect_exit(4, "mixed is incomplete");
    let before = files(site.scratch.path("plain"));
    site.refuse("backup archive plain", 4, "is of history 0, not of history");
    assert_eq!(files(site.scratch.path("plain")), before);
    for archive in ["plain", "all"] {
        let to = format!("--archive {archive} --to latest --data-dir from-{archive}");
        let shards = &site.run(&format!("backup restore copy --id 1 {to}"))["shards"];
        assert_eq!(shards[0]["trips"].as_u64().unwrap() + shards[1]["trips"].as_u64().unwrap(), 5);
    }

    until("the new archive", || site.gauge("last_archive_timestamp_seconds") > 0.0);
    assert_eq!(site.gauge("archive_needs_backup"), 1.0);
    let history = site.run("backup create new")["history"].clone();
    assert_eq!(site.gauge("archive_needs_backup"), 0.0);
    assert_eq!(site.run("backup list all")["archives"][1]["history"], history);
    site.run("backup verify new --archive all");
    let restore = "backup restore --to latest --id 1 --data-dir none";
    site.refuse(&format!("{restore} new --archive plain"), 4, "is of history 0");
    fs::remove_dir_all(site.scratch.path("all/history-0")).unwrap();
    site.refuse(&format!("{restore} copy --archive all"), 4, "not of history 0");
}

#[test]
fn the_log_is_kept_across_a_leader_change_and_an_unsafe_recovery_ends_the_archiver() {
    let (site, mut nodes) = Site::source(&[1, 2, 3]);
    let time_ms = site.run("backup create copy")["time_ms"].as_u64().unwrap();
    let _slow = Running::archiver(&site, "slow", "--interval 1h");
    snapshot_twice(&site, 1);
    // Every shard elects a leader, and no node remembers the archiver's calls.
    nodes.clear();
    nodes = site.start_all();
    snapshot_twice(&site, 2);
    assert_eq!(site.run("backup archive slow")["gaps"], json!([]));
    site.run("backup verify copy --archive slow");
    assert_eq!(site.gauge("last_backup_timestamp_seconds"), (time_ms / 1_000) as f64);

    // The first node lags behind the archive, and is the only survivor.
    let archiver = Running::archiver(&site, "fast", FAST);
    // The entries after the first backup may be purged by now, since the other archive has them.
    site.run("backup create later");
    drop(nodes.remove(0));
    site.run(&format!(
        "backup archive fast --endpoints http://127.0.0.1:{}",
        site.scratch.ports.first + 1
    ));
    nodes.clear();
    site.run("cluster unsafe-recover --data-dir 1 --lost 2,3 --confirm old");
    let _survivor = site.start(1);
    archiver.expect_exit(4, "archive to a new destination");
    site.run("backup verify later --archive fast");
}

#[test]
fn the_log_is_not_kept_beyond_its_limit() {
    let (site, nodes) = Site::source(&[1]);
    site.run("backup create copy");
    site.run("backup archive entries --keep-log 1h");
    drop(nodes);
    let mut config = File::options().append(true).open(site.scratch.path("cluster.toml")).unwrap();
    writeln!(config, "[retention]\narchive_mib = 0").unwrap();
    let _nodes = site.start_all();
    snapshot_twice(&site, 1);
    site.refuse("backup archive entries", 1, "the nodes had purged them");
    assert_eq!(site.gauge("archive_needs_backup"), 1.0);
    site.run("backup forget-archives");
    assert_eq!(site.gauge("last_archive_timestamp_seconds"), 0.0);
}

#[test]
fn an_archiver_exits_if_its_archive_or_its_cluster_is_gone() {
    let (site, nodes) = Site::source(&[1]);
    let deleted = Running::archiver(&site, "deleted", FAST);
    fs::remove_file(site.scratch.path("deleted/archive.json")).unwrap();
    deleted.expect_exit(1, "archive.json is missing");

    let patient = Running::archiver(&site, "patient", FAST);
    let limited =
        Running::archiver(&site, "limited", &format!("{FAST} --timeout 2s --give-up-after 1s"));
    drop(nodes);
    limited.expect_exit(5, "--give-up-after");
    // A recreated cluster has the same id, and history 0 again.
    fs::remove_dir_all(site.scratch.path("1")).unwrap();
    let _nodes = site.start_all();
    patient.expect_exit(4, "another cluster with the same id");
}

#[test]
fn an_archiver_exits_if_its_token_is_no_longer_valid() {
    let site = Site::new("replaced", &[1]);
    fs::remove_file(site.scratch.path("cluster.toml")).unwrap();
    site.run(&format!("cluster init 127.0.0.1 --shards 1 --port {}", site.scratch.ports.first));
    let _node = site.start(1);
    let admin = "--tls-ca certs/ca.crt --tls-cert certs/admin.crt";
    let token = site.run(&format!("token create archiver --role ops {admin}"));
    fs::write(site.scratch.path("token"), token["token"].as_str().unwrap()).unwrap();
    let flags = format!("{FAST} --tls-ca certs/ca.crt --auth-token-file token");
    let archiver = Running::archiver(&site, "entries", &flags);
    site.run(&format!("token revoke {} {admin}", token["id"].as_str().unwrap()));
    archiver.expect_exit(2, "with a valid token");
}

#[test]
fn an_archive_that_stops_is_reported_while_another_one_continues() {
    let (site, _nodes) = Site::source(&[1]);
    site.run("backup archive all/stopped");
    let stopped = site.run("backup list all")["archives"][0]["id"].as_str().unwrap().to_owned();
    let _running = Running::archiver(&site, "running", "");
    let lagging = || {
        let line = "cluster health --max-archive-age 1s -o json";
        let output = site.scratch.command(line).output().unwrap();
        let report: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
        let mut findings = report["findings"].as_array().unwrap().iter();
        findings.find(|it| it["kind"] == "archive_lag").map(|it| it["message"].to_string())
    };
    until("the finding", || lagging().is_some_and(|message| message.contains(&stopped)));
    let [oldest, last] =
        ["oldest", "last"].map(|it| site.gauge(&format!("{it}_archive_timestamp_seconds")));
    assert!(0.0 < oldest && oldest < last);
    site.run("backup forget-archives");
    until("the finding ends", || lagging().is_none());
}
