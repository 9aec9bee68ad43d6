//! The exported metrics match `docs/reference/metrics.md` and have the right values.

#![allow(clippy::unwrap_used)]

mod support;

use std::collections::BTreeMap;
use std::time::Instant;

use proto::ids::TripId;
use seatgrid_client_sdk::{Client, Confirm, Hold, Options};
use support::Cluster;
use testkit::{DEADLINE, Poller};

/// Scrapes a node's `/metrics`.
async fn scrape(cluster: &Cluster, id: u64) -> String {
    let answer = cluster.admin_get(id, "/metrics").await;
    assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
    answer
}

/// The types of all metrics by their names.
fn types(metrics: &str) -> BTreeMap<String, String> {
    let lines = metrics.lines().filter_map(|line| line.strip_prefix("# TYPE "));
    lines.map(|line| line.split_once(' ').unwrap()).map(|(n, t)| (n.into(), t.into())).collect()
}

/// Metric types by name, from the documentation table.
fn documented() -> BTreeMap<String, String> {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/metrics.md");
    let text = std::fs::read_to_string(path).unwrap();
    let rows = text.lines().filter(|line| line.starts_with("| `seatgrid_"));
    // The tests of secure clusters cover the metrics that only those export. The page also has the
    // edge's metrics.
    let others =
        ["| `seatgrid_tls_", "| `seatgrid_auth_", "| `seatgrid_tenant_", "| `seatgrid_edge_"];
    let rows = rows.filter(|row| !others.iter().any(|prefix| row.starts_with(prefix)));
    rows.map(|row| {
        let cells: Vec<&str> = row.split('|').map(|cell| cell.trim().trim_matches('`')).collect();
        (cells[1].to_owned(), cells[2].to_owned())
    })
    .collect()
}

/// Sums a series over all nodes.
async fn sum(cluster: &Cluster, series: &str) -> f64 {
    let mut sum = 0.0;
    for id in cluster.running() {
        let metrics = scrape(cluster, id).await;
        let values = metrics.lines().filter_map(|line| line.strip_prefix(series));
        sum += values.map(|v| v.rsplit(' ').next().unwrap().parse::<f64>().unwrap()).sum::<f64>();
    }
    sum
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_metric_is_documented_and_counts_what_happened() {
    let cluster = Cluster::start().await;
    cluster.open("trip", 8).await;
    let client = Client::connect([cluster.endpoint(1)], Options::default()).await.unwrap();
    let trip = TripId::new("trip").unwrap();
    let held = client.hold(Hold::seats(&trip, ["1A"])).await.unwrap();
    assert!(client.hold(Hold::seats(&trip, ["1B"])).await.is_ok());
    assert!(client.hold(Hold::seats(&trip, ["1A"])).await.is_err());
    client.confirm(Confirm::from(&held)).await.unwrap();

    let answered = |command: &str, outcome: &str| {
        format!("seatgrid_commands_total{{command=\"{command}\",outcome=\"{outcome}\"}}")
    };
    // The client may retry on a slow machine. The shard tests check exact counts.
    assert!(sum(&cluster, &answered("hold", "OK")).await >= 2.0);
    assert!(sum(&cluster, &answered("hold", "SEAT_TAKEN")).await >= 1.0);
    assert!(sum(&cluster, &answered("confirm", "OK")).await >= 1.0);
    assert!(sum(&cluster, &answered("open", "OK")).await >= 1.0);
    let through_log = sum(&cluster, "seatgrid_answers_total{way=\"through_log\"}").await;
    let before_log = sum(&cluster, "seatgrid_answers_total{way=\"before_log\"}").await;
    assert!(through_log + before_log >= 5.0);
    assert!(through_log >= 4.0, "two holds, a confirm and an open change something");
    // Every one of these commands was the only one of its entry.
    assert_eq!(sum(&cluster, "seatgrid_entry_commands_count").await, through_log);
    assert!(sum(&cluster, "seatgrid_commit_seconds_count").await >= through_log);
    assert!(sum(&cluster, "seatgrid_answer_seconds_count").await >= 5.0);
    // On a slow machine, the client can have replaced its connection. A command opens a new stream.
    let poller = Poller::new(DEADLINE);
    while sum(&cluster, "seatgrid_pipelines_open").await < 1.0 {
        assert!(client.hold(Hold::seats(&trip, ["1A"])).await.is_err());
        poller.pause("no pipeline is open").await;
    }
    followers_count(&cluster).await;

    // A node that has answered no command has no series for it.
    let mut told = BTreeMap::new();
    for id in cluster.running() {
        told.extend(types(&scrape(&cluster, id).await));
    }
    assert_eq!(told, documented());
    cluster.stop().await;
}

/// Waits until all three replicas report one live hold.
async fn followers_count(cluster: &Cluster) {
    let poller = Poller::new(DEADLINE);
    while sum(cluster, "seatgrid_shard_live_holds").await != 3.0 {
        poller.pause("a replica counts other live holds").await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn snapshots_and_purged_segments_are_counted() {
    let cluster = Cluster::with_settings("[storage]\nsegment_mib = 1").await;
    let written = async || sum(&cluster, "seatgrid_snapshots_written_total").await;
    let purged = async || sum(&cluster, "seatgrid_wal_purged_segments_total").await;
    let deadline = Instant::now() + DEADLINE;
    let mut trips = 0;
    let mut open = async |seats: u32| {
        assert!(Instant::now() < deadline, "{trips} trips, and no segment is purged");
        trips += 1;
        cluster.open(&format!("trip-{trips}"), seats + 4 * trips).await;
    };
    // Each has a layout of its own, which goes into the log.
    while sum(&cluster, "seatgrid_wal_segments").await < 4.0 {
        open(8_000).await;
    }
    assert_eq!((written().await, purged().await), (0.0, 0.0));

    cluster.snapshot(&[1, 2, 3]).await;
    assert_eq!((written().await, purged().await), (9.0, 0.0), "three shards on three nodes");
    // The log is purged up to the second newest snapshot, and an unchanged shard writes none.
    while purged().await == 0.0 {
        open(0).await;
        cluster.snapshot(&[1, 2, 3]).await;
    }
    cluster.stop().await;
}
