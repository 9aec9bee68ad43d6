//! The audit that runs by itself.

use proto::ids::TripId;
use proto::pb;
use seatgrid_node::StartOptions;
use testkit::until;

use crate::support::Cluster;

async fn alarms(cluster: &Cluster) -> Vec<pb::AuditAlarm> {
    let mut alarms = Vec::new();
    for id in cluster.running() {
        let status = cluster.cluster_client(id).await.get_status(pb::GetStatusRequest {}).await;
        alarms.extend(status.unwrap().into_inner().audit_alarms);
    }
    alarms
}

/// The values of a metric's series on all nodes.
async fn series(cluster: &Cluster, name: &str) -> Vec<f64> {
    let mut values = Vec::new();
    for id in cluster.running() {
        let text = cluster.admin_get(id, "/metrics").await;
        let lines = text.lines().filter(|line| line.starts_with(name));
        values.extend(lines.map(|line| line.rsplit(' ').next().unwrap().parse::<f64>().unwrap()));
    }
    values
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_diverged_replica_raises_an_alarm_until_it_is_rebuilt() {
    let mut options = StartOptions::default();
    options.audit.interval_s = 1;
    let mut cluster = Cluster::with_options("", options).await;
    cluster.open("trip", 4).await;
    cluster.audit().await;
    until("every shard has passed an audit", async || {
        let passed = series(&cluster, "seatgrid_audit_last_success_timestamp_seconds").await;
        passed.iter().filter(|&&at| at > 0.0).count() >= 3
    })
    .await;
    assert_eq!(alarms(&cluster).await, []);

    // Only this follower loses the next command.
    let follower = cluster.leader_of("trip").await % 3 + 1;
    assert!(cluster.node(follower).inject_panic(&TripId::new("trip").unwrap()).await);
    cluster.hold("trip", 1, "1A").await.unwrap();
    until("the alarm is raised", async || !alarms(&cluster).await.is_empty()).await;
    let violations = alarms(&cluster).await.remove(0).violations.join("\n");
    assert!(violations.contains(&format!("node {follower} has digest")), "{violations}");
    assert!(series(&cluster, "seatgrid_audit_alarm").await.contains(&1.0));

    cluster.wipe(follower).await;
    until("the alarm is cleared", async || alarms(&cluster).await.is_empty()).await;
    assert!(!series(&cluster, "seatgrid_audit_alarm").await.contains(&1.0));
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_alarm_survives_a_restart_until_an_audit_passes() {
    let mut options = StartOptions::default();
    options.audit.interval_s = 1;
    let mut cluster = Cluster::with_options("", options).await;
    cluster.open("trip", 4).await;
    cluster.audit().await;
    cluster.make_leader(1).await;
    assert!(cluster.node(3).inject_panic(&TripId::new("trip").unwrap()).await);
    cluster.hold("trip", 1, "1A").await.unwrap();
    until("node 1 raises the alarm", async || {
        cluster.make_leader(1).await;
        !cluster.status(1).await.audit_alarms.is_empty()
    })
    .await;

    // Alone, the node cannot audit again.
    cluster.stop_all().await;
    cluster.start_node(1).await;
    let violations = alarms(&cluster).await.remove(0).violations.join("\n");
    assert!(violations.contains("node 3 has digest"), "{violations}");
    assert!(series(&cluster, "seatgrid_audit_alarm").await.contains(&1.0));

    std::fs::remove_dir_all(cluster.data_dir(3)).unwrap();
    for id in [2, 3] {
        cluster.start_node(id).await;
    }
    until("the alarm is cleared", async || alarms(&cluster).await.is_empty()).await;
    cluster.stop_all().await;
    cluster.start_node(1).await;
    assert_eq!(alarms(&cluster).await, []);
    cluster.stop().await;
}
