//! Requests that are refused before anything moves.

use proto::pb::{self, Code, Problem};
use seatgrid_node::StartOptions;

use super::{Railway, onto, seats, singles};
use crate::calls::{Bundles, id};
use crate::support::Cluster;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bad_request_names_its_cause() {
    let railway = Railway::start().await;
    railway.strand("a", seats(1), singles(1)).await;
    railway.strand("cancelled", seats(1), singles(1)).await;
    railway.open("b", 60, seats(1)).await;
    let many = pb::RebookRequest {
        to_trip_ids: (0..17).map(|number| format!("t{number}")).collect(),
        ..onto("a", &[])
    };
    let only = |hold_ids| pb::RebookRequest { hold_ids, ..onto("a", &["b"]) };
    let invalid = Code::InvalidArgument;
    for (request, code, text) in [
        (onto("a", &["b", "a"]), invalid, "trip a cannot be rebooked onto itself"),
        (onto("a", &["b", "b"]), invalid, "trip b is named twice"),
        (onto("a", &["b", "cancelled"]), invalid, "trip cancelled is cancelled"),
        (onto("a", &["b", "missing"]), Code::TripNotFound, "trip missing"),
        (onto("missing", &["b"]), Code::TripNotFound, "trip missing"),
        (many, invalid, "at most 16 targets, not 17"),
        (only(vec![id(1); 5_001]), invalid, "at most 5000 bookings"),
        (only(vec![id(1), id(2)]), Code::UnknownHold, "trip a has no booking"),
    ] {
        let why = railway.try_rebook(request).await.unwrap_err();
        assert!(why.code() == code && why.message.contains(text), "{text}: {why:?}");
    }
    for (request, field) in [(onto("a", &[""]), "to_trip_ids"), (only(vec![id(0)]), "hold_ids")] {
        assert_eq!(railway.try_rebook(request).await.unwrap_err().field, field);
    }
    assert_eq!(railway.holds("a").await.len(), 1);
    railway.cluster.hold("b", 2, "S1").await.unwrap();
    railway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn it_needs_cluster_version_8() {
    let mut options = StartOptions::default();
    options.max_cluster_version = Some(7);
    let cluster = Cluster::with_options("", options).await;
    for trip in ["a", "b"] {
        cluster.open(trip, 4).await;
    }
    let bundles = Bundles::new(cluster.channel(1).await);
    testkit::until("the call is refused", async || {
        let request = pb::RebookRequest { all: true, ..onto("a", &["b"]) };
        let why = Problem::from_status(&bundles.clone().rebook(request).await.unwrap_err());
        why.code() == Code::Unavailable && why.message.contains("needs cluster version 8")
    })
    .await;
    cluster.stop().await;
}
