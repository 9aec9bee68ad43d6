//! `[clients] legacy_codes`. The tests in `selection` cover its default.

use proto::metadata::{disable_forwarding, request_exact_codes};
use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;
use proto::pb::{self, Code, Problem};
use seatgrid_node::StartOptions;

use crate::calls::{TRIP, id};
use crate::support::{Cluster, trip_of};

/// Would leave the first seat alone.
fn hold(number: u128) -> pb::HoldRequest {
    request!(HoldRequest { hold_id: id(number), seat_numbers: vec![1] })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_sdks_that_do_not_ask_for_exact_codes_get_the_old_ones() {
    let mut options = StartOptions::default();
    options.clients.legacy_codes = true;
    let cluster = Cluster::with_options("", options).await;
    let rules = Some(pb::SaleRules { no_single_gaps: true, ..Default::default() });
    rpc!(cluster, Inventory.open_trip, pb::OpenTripRequest { rules, ..trip_of(TRIP, 4) }).unwrap();

    let reply = cluster.pipelined(Command::Hold(hold(1))).await;
    let Reply::Problem(refusal) = reply else { panic!("{reply:?}") };
    assert_eq!((refusal.code(), refusal.alternatives.len()), (Code::NotAdjacent, 1));
    assert_eq!(rpc!(cluster, Inventory.hold, hold(2)).unwrap_err().code(), Code::SelectionRule);
    for (exact, code) in [(false, Code::NotAdjacent), (true, Code::SelectionRule)] {
        testkit::until("the leader refuses with the expected code", async || {
            let mut request = tonic::Request::new(hold(3));
            disable_forwarding(request.metadata_mut());
            if exact {
                request_exact_codes(request.metadata_mut());
            }
            let mut client = cluster.inventory(cluster.leader_of(TRIP).await).await;
            Problem::from_status(&client.hold(request).await.unwrap_err()).code() == code
        })
        .await;
    }
    cluster.stop().await;
}
