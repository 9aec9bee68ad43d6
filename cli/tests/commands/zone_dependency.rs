//! A change that leaves a group dependent on one zone warns first, and then is a finding.

use std::fs;

use testkit::blocking::until;

use crate::health_findings::{wait_for_finding, wait_for_metric};
use crate::processes::Processes;

fn wait_until_independent(cluster: &Processes) {
    until("a healthy cluster without the finding", || {
        fs::write(cluster.path("health.log"), "").unwrap();
        let code = cluster.spawn("cluster health -o json", "health").exit_code("health");
        code == Some(0) && !cluster.log("health").contains("zone_dependency")
    });
}

#[test]
fn the_removal_of_the_last_node_of_a_third_zone_warns_and_is_reported() {
    let mut cluster = Processes::start(4, 1, "");
    for (id, zone) in [(4, "c"), (3, "b"), (1, "a"), (2, "a")] {
        let text = cluster.text(&format!("member set {id} --zone {zone}"), 0);
        assert!(!text.contains("after this change"), "{text}");
    }
    wait_until_independent(&cluster);

    let loss = r#"the loss of zone "a" stops shard 0 and the metadata group"#;
    let text = cluster.text("member remove 4", 0);
    assert!(text.starts_with(&format!("warning: after this change, {loss}")), "{text}");
    cluster.wait_for_exit(4);
    wait_for_finding(&cluster, &format!("warning: {loss}"));
    let name = loss.replace('"', "\\\"");
    let series = format!(r#"health_warning{{kind="zone_dependency",name="{name}"}}"#);
    wait_for_metric(&cluster, &series, 3);

    cluster.text("member set 2 --zone c", 0);
    wait_until_independent(&cluster);
    let text = cluster.text("cluster rebalance --replication-factor 2 --dry-run", 0);
    assert!(text.contains("after this change, shards keep 2 of their 3 replicas"), "{text}");
}

#[test]
fn new_members_in_one_zone_and_the_loss_of_the_second_zone_warn() {
    let cluster = Processes::start(3, 1, "");
    for (id, zone) in [(3, "c"), (2, "b"), (1, "a")] {
        cluster.text(&format!("member set {id} --zone {zone}"), 0);
    }
    let text = cluster.text("member add 4 --zone a", 0);
    assert!(!text.contains("after this change"), "{text}");
    let metadata = r#"warning: after this change, the loss of zone "a" stops the metadata group"#;
    let text = cluster.text("member add 5 --zone a", 0);
    assert!(text.starts_with(metadata), "{text}");
    cluster.text("member set 5 --zone b", 0);
    let text = cluster.text("member set 5 --zone a", 0);
    assert!(text.starts_with(metadata), "{text}");

    cluster.text("member set 2 --zone a", 0);
    let text = cluster.text("member set 3 --zone a", 0);
    assert!(text.contains(r#"after this change, all replicas are in zone "a""#), "{text}");
}
