//! Log time that is in the future, and the way back.

use std::fs;
use std::sync::Arc;

use actors::clock::Clock;
use futures::future::join_all;
use jiff::{SignedDuration, Timestamp};
use node::clock::SystemClock;
use node::{Config, Node, StartOptions};
use serde_json::{Value, json};
use testkit::blocking::retry;
use tokio::runtime::Runtime;

use super::{Site, column, time};

const HOUR: SignedDuration = SignedDuration::from_hours(1);
const JUMP_SECONDS: u64 = 30 * 86_400;

struct FastClock(SystemClock);

impl Clock for FastClock {
    fn wall_ms(&self) -> u64 {
        self.0.wall_ms() + JUMP_SECONDS * 1_000
    }

    fn monotonic_ms(&self) -> u64 {
        self.0.monotonic_ms()
    }
}

/// Runs the site's nodes in this process during `work`, all with a clock that is ahead.
fn with_fast_clocks(site: &Site, work: impl FnOnce()) {
    let runtime = Runtime::new().unwrap();
    let path = site.scratch.path("cluster.toml");
    let config = Config::parse(&path, &fs::read_to_string(&path).unwrap()).unwrap();
    let nodes = Vec::from_iter(site.ids.iter().map(|&id| {
        let dir = site.scratch.path(&id.to_string());
        let options = StartOptions::default();
        let clock = Arc::new(FastClock(SystemClock::start()));
        runtime.block_on(Node::start_with_clock(&config, id.into(), &dir, options, clock)).unwrap()
    }));
    work();
    runtime.block_on(join_all(nodes.into_iter().map(Node::drain_and_stop)));
}

/// Waits until `cluster health` has exactly these kinds of findings, and returns them.
fn wait_for_findings(site: &Site, code: i32, kinds: &[&str]) -> Value {
    retry("the findings", || {
        let line = "cluster health --max-fsync 1m --max-archive-age 0 -o json";
        let output = site.scratch.command(line).output().unwrap();
        let report: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        // Free disk space depends on the machine.
        let all = report["findings"].as_array().into_iter().flatten();
        let found = all.filter(|it| it["kind"] != "low_disk").cloned().collect();
        let matches = output.status.code() == Some(code) && column(&found, "kind") == json!(kinds);
        if matches { Ok(found) } else { Err(output) }
    })
}

#[test]
fn log_time_that_is_ahead_is_reported_and_set_back_with_all_bookings() {
    let (old, nodes) = Site::source(&[1, 2, 3]);
    let closes_at = Timestamp::now() + 3 * HOUR;
    old.run(&format!("trip open t --layout samples/layouts/coach-50.json --closes-at {closes_at}"));
    old.run("backup create before");
    old.book("t", "1A");
    old.run("backup archive entries --keep-log 100d");
    drop(nodes);
    with_fast_clocks(&old, || {
        old.book("a", "1A");
        old.run("season set first --trips a");
        old.run("backup archive entries");
    });

    let nodes = old.start_all();
    let booking = old.book("a", "2A");
    let held = old.run("hold a 3A --ttl 10m");
    old.refuse("hold t 2A", 4, "sale");
    // By the right time, the sale of this trip has closed, and it is still to depart.
    let departure = format!("--departure Ash={closes_at} --close-offset=-4h");
    old.run(&format!(
        "trip open late --layout samples/layouts/coach-50.json --stops Ash,Birch {departure}"
    ));
    old.run("trip update late --not-departed");
    old.run("backup create after");
    old.run("season set second --trips a");
    old.run("backup archive entries");
    let findings = wait_for_findings(&old, 5, &["log_time", "backup_age"]);
    assert!(findings[0].to_string().contains("4 weeks ahead of the clocks"), "{findings}");
    assert!((old.gauge("log_time_offset_seconds") - JUMP_SECONDS as f64).abs() < 600.0);
    assert!(old.gauge("clock_offset_seconds").abs() < 5.0);
    retry("the warning", || old.scratch.log().find("log time differs").ok_or("not logged"));
    drop(nodes);

    let now = Timestamp::now();
    let restore = |arguments: &str| format!("backup restore {arguments} --id 1 --data-dir other");
    let to_now = restore(&format!("before --archive entries --to {now}"));
    old.refuse(&to_now, 4, "--to latest --set-time-back");
    for wrong in [now + HOUR, now - 25 * HOUR] {
        old.refuse(&restore(&format!("after --set-time-back {wrong}")), 2, "last 24 hours");
    }
    old.refuse(
        &restore(&format!("before --to backup --set-time-back {}", now - HOUR)),
        4,
        "not ahead",
    );
    assert!(old.warnings(&restore("after")).contains("log time is ahead"));

    for (backup, ids) in [("before", &[7][..]), ("after", &[7, 8, 9])] {
        let new = Site::new("new", ids);
        let [copy, log] = [backup, "entries"].map(|it| old.location(it));
        for &id in ids {
            new.restore(id, &format!("{copy} --archive {log} --to latest --set-time-back {now}"));
        }
        let _nodes = new.start_all();
        new.reopen();
        assert!(new.is_taken("t", "1A") && new.is_taken("a", "1A") && new.is_taken("a", "2A"));
        assert_eq!(new.seasons(), json!(["first", "second"]));
        new.refuse("hold late 1A", 4, "sale");
        let hold = held["hold"].as_str().unwrap();
        assert!(time(&new.run(&format!("lookup a {hold}"))["expires_at_ms"]) < now + HOUR);
        new.run(&format!("confirm a {hold} --late refuse"));
        new.run(&format!("cancel a {}", booking["hold"].as_str().unwrap()));
        for trip in ["a", "t"] {
            assert!(time(&new.book(trip, "2A")["expires_at_ms"]) < now + HOUR);
        }
        assert!(new.feed("").contains("cancelled"));
        new.digests();
        new.run("backup create copy");
        wait_for_findings(&new, 0, &[]);
        assert!(new.gauge("log_time_offset_seconds").abs() < 5.0);
    }
}
