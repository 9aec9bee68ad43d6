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
    let book_all = "load --confirm 100 --leave-seats-taken --warmup 0s --duration 60s";
    let report = json(&run(&cluster, book_all, 0).await);
    assert_eq!(counts(&report)["confirm"], u64::from(SEATS));
    assert_eq!(report["sold_out"], true);
    run(&cluster, "check", 0).await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_load_leaves_no_seat_taken_without_consent() {
    let cluster = small_cluster().await;
    for flags in ["--trips trip", "--workload life", "--workload hot"] {
        let line = format!("load {flags} --duration 500ms --warmup 0s");
        let report = json(&run(&cluster, &line, 0).await);
        assert!(counts(&report)["release"] > 0, "{report}");
    }
    for flags in ["--confirm 1", "--release 99", "--workload hold-only", "--workload refusal"] {
        let output = run(&cluster, &format!("load --trips trip {flags}"), 2).await;
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(error.contains("--leave-seats-taken"), "{flags}: {error}");
    }
    assert_eq!(json(&run(&cluster, "holds trip", 0).await)["holds"], serde_json::json!([]));
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn selling_out_before_the_measurement_is_reported() {
    let cluster = small_cluster().await;
    for message in ["sold out during the warm-up, after 16 commands", "sold out before the run"] {
        let output =
            run(&cluster, "load --confirm 100 --leave-seats-taken --warmup 60s", UNAVAILABLE).await;
        assert!(String::from_utf8_lossy(&output.stderr).contains(message), "{output:?}");
        assert_eq!(json(&output)["sold_out"], true);
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn enquiries_run_alone_and_beside_buyers() {
    let cluster = small_cluster().await;
    let alone = "load --workload enquiry --trips-per-call 3 --party 2 --duration 500ms --warmup 0s";
    let beside = "load --buyers 2 --enquiry-rate 200 --max-staleness 1s --duration 1s --warmup 0s";
    for line in [alone, beside] {
        let report = json(&run(&cluster, line, 0).await);
        assert!(report["enquiries"]["trips"].as_u64() > Some(0), "{report}");
        assert_eq!(report["enquiries"]["failed"], serde_json::json!({}));
        assert_eq!(report["commands"].is_array(), line == beside);
    }
    run(&cluster, "load --party 2", 2).await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn enquire_prints_every_trip_and_exits_like_the_first_that_failed() {
    let cluster = small_cluster().await;
    run(&cluster, "hold trip 1A", 0).await;
    let results = json(&run(&cluster, "enquire trip missing --party 2", 3).await);
    assert_eq!((&results[0]["trip"], &results[0]["sale"]), (&"trip".into(), &"open".into()));
    assert_eq!(results[0]["zones"][0]["available"], SEATS - 1);
    assert_eq!(results[0]["zones"][0]["together"], true);
    assert_eq!(results[1]["error"]["code"], "TRIP_NOT_FOUND");
    let names_id = results[0]["names_id"].as_str().expect("the answer has a names id");
    run(&cluster, &format!("hold trip 1B --if-names {names_id}"), 0).await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lone_node_answers_an_enquiry_within_its_maximum_staleness() {
    let mut cluster = small_cluster().await;
    let stale = "enquire trip --max-staleness 1h";
    let request = client_sdk::pb::EnquireRequest {
        items: vec![client_sdk::pb::Enquiry { trip_id: "trip".into(), ..Default::default() }],
        max_staleness_ms: 3_600_000,
        local_only: true,
    };
    let knows_age = async || cluster.inventory(1).await.enquire(request.clone()).await.is_ok();
    testkit::until("the replica knows its age", knows_age).await;
    cluster.audit().await;
    cluster.stop_node(2).await;
    cluster.stop_node(3).await;
    let too_recent = ["enquire", "trip", "--max-staleness", "1ms", "--timeout", "500ms"];
    let is_refused = async || {
        seatgrid(&cluster.endpoint(1), &too_recent).await.status.code() == Some(UNAVAILABLE)
    };
    testkit::until("the lease is over", is_refused).await;
    let answers = json(&run(&cluster, stale, 0).await);
    assert_eq!(answers[0]["zones"][0]["available"], SEATS, "{answers}");
    cluster.stop().await;
}
