//! The probe that a rolling update waits for.

use testkit::until;

use crate::support::Cluster;

const PROBE: &str = "/readyz/caught-up";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restarted_node_passes_once_it_has_the_entries_that_it_missed() {
    let mut cluster = Cluster::start().await.with_coach().await;
    for loses_disk in [false, true] {
        cluster.audit().await;
        cluster.stop_node(3).await;
        if loses_disk {
            std::fs::remove_dir_all(cluster.data_dir(3)).unwrap();
        }
        cluster.churn().await;
        cluster.audit().await;
        let missed = cluster.status(1).await.replicas;
        cluster.start_node(3).await;
        until(PROBE, async || cluster.passes_probe(3, PROBE).await).await;
        let replicas = cluster.status(3).await.replicas;
        assert_eq!(replicas.len(), missed.len());
        for (own, other) in replicas.iter().zip(missed) {
            assert!(own.applied_index >= other.applied_index && !own.catching_up, "{own:?}");
        }
    }

    // After a full restart, a majority is necessary and sufficient.
    cluster.stop_all().await;
    cluster.start_node(1).await;
    let response = cluster.admin_get(1, PROBE).await;
    assert!(response.starts_with("HTTP/1.1 503") && response.contains("catching up"), "{response}");
    cluster.start_node(2).await;
    until(PROBE, async || cluster.passes_probe(1, PROBE).await).await;
    cluster.stop().await;
}
