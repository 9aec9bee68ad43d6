//! A restored cluster sells nothing until it is reopened.

use std::fs;

use serde_json::json;
use testkit::blocking::until;

use super::Site;

const WARNING: &str = r#"health_warning{kind="cluster_closed"}"#;

#[test]
fn a_restored_cluster_takes_lost_bookings_back_and_sells_only_once_it_is_reopened() {
    let (site, mut nodes) = Site::source(&[1]);
    assert_eq!(site.reopen()["was_closed"], false);
    site.book("a", "2A");
    site.run("backup create copy");
    let lost = site.book("a", "1A")["hold"].as_str().unwrap().to_owned();
    nodes.clear();
    fs::remove_dir_all(site.scratch.path("1")).unwrap();
    let report = site.restore(1, "copy");
    assert!(report["next_steps"].to_string().contains("seatgrid cluster reopen"), "{report}");

    // From the log, and then from a snapshot.
    for _ in 0..2 {
        nodes = site.start_all();
        let error = site.scratch.error("hold a 1A", 4);
        assert!(error.contains("CLUSTER_CLOSED") && error.contains("cluster reopen"), "{error}");
        assert!(site.is_taken("a", "2A") && !site.is_taken("a", "1A"));
        site.run("cluster snapshot");
        nodes.clear();
    }
    nodes = site.start_all();
    site.refuse("hold a 1A", 4, "cluster reopen");
    assert_eq!(site.run("cluster status")["closed"], true);
    let health = site.scratch.command("cluster health -o json --timeout 30s").output().unwrap();
    assert!(String::from_utf8(health.stdout).unwrap().contains("cluster_closed"));
    until("the metric", || site.gauge(WARNING) == 1.0);

    let line = json!({ "trip": "a", "id": lost, "seats": ["1A"], "buyer": "b", "reference": "r" });
    fs::write(site.scratch.path("lost.jsonl"), format!("{line}\n")).unwrap();
    site.run("booking load lost.jsonl");
    assert_eq!(site.run(&format!("lookup a {lost}"))["state"], "confirmed");
    assert!(site.scratch.error("hold a 3A", 4).contains("CLUSTER_CLOSED"));

    assert_eq!(site.reopen()["was_closed"], true);
    for seat in ["3A", "4A", "5A"] {
        assert!(site.scratch.error("hold a 1A", 4).contains("SEAT_TAKEN"));
        site.book("a", seat);
        assert_eq!(site.run("cluster status")["closed"], false);
        // The first restart replays the reopening from the log, and the second has a snapshot.
        if seat == "4A" {
            site.run("cluster snapshot");
        }
        nodes.clear();
        nodes = site.start_all();
    }
    assert_eq!(site.reopen()["was_closed"], false);
    drop(nodes);
}

#[test]
fn reopening_waits_for_a_known_edge_unless_it_is_forced() {
    let (old, _nodes) = Site::source(&[1]);
    // The record needs the metadata group, and so does this command.
    old.run("member list");
    let report = async { old.client().await.report_edge("shop", 0).await.unwrap() };
    tokio::runtime::Runtime::new().unwrap().block_on(report);
    old.run("backup create copy");

    let new = Site::new("new", &[1]);
    new.restore(1, &old.location("copy"));
    let _node = new.start(1);
    new.refuse("cluster reopen", 4, "back yet: shop");
    assert!(new.scratch.error("hold a 1A", 4).contains("CLUSTER_CLOSED"));
    assert_eq!(new.run("cluster reopen --force")["forgotten_edges"], json!(["shop"]));
    new.book("a", "1A");
}
