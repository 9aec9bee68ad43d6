//! How `load` treats the seats of a real cluster that has fewer seats than buyers.

use std::process::Output;

use crate::load_and_check::{counts, json, seatgrid};
use crate::support::Cluster;

const SEATS: u32 = 8;
const UNAVAILABLE: i32 = 5;

async fn small_cluster() -> Cluster {
    let cluster = Cluster::start().await;
    cluster.open("trip", SEATS).await;
    cluster
}

async fn run(cluster: &Cluster, line: &str, exit: i32) -> Output {
    let output = seatgrid(&cluster.endpoint(1), &line.split(' ').collect::<Vec<_>>()).await;
    assert_eq!(output.status.code(), Some(exit), "{line}: {output:?}");
    output
}

#[tokio::test(flavor = "multi_thread")]
async fn the_default_load_is_repeatable_and_leaves_every_seat_for_sale() {
    let cluster = small_cluster().await;
    for _ in 0..2 {
        let report = json(&run(&cluster, "load --duration 500ms", 0).await);
        assert!(counts(&report)["release"] > 0, "{report}");
        assert_eq!(report["sold_out"], false);
    }
    let book_all = "load --confirm 100 --release 0 --warmup 0s --duration 60s";
    let report = json(&run(&cluster, book_all, 0).await);
    assert_eq!(counts(&report)["confirm"], u64::from(SEATS));
    assert_eq!(report["sold_out"], true);
    run(&cluster, "check", 0).await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn selling_out_before_the_measurement_is_reported() {
    let cluster = small_cluster().await;
    for message in ["sold out during the warm-up, after 16 commands", "sold out before the run"] {
        let output =
            run(&cluster, "load --confirm 100 --release 0 --warmup 60s", UNAVAILABLE).await;
        assert!(String::from_utf8_lossy(&output.stderr).contains(message), "{output:?}");
        assert_eq!(json(&output)["sold_out"], true);
    }
    cluster.stop().await;
}
