//! Holds that restore a booking after its sale was closed.

use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;
use proto::pb::{self, Code};

use crate::calls::{TRIP, id};
use crate::support::{Cluster, hold_request};

fn late(hold: u128, seat: &str) -> pb::HoldRequest {
    pb::HoldRequest { after_close: true, ..hold_request(TRIP, hold, seat) }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_closed_sale_grants_them_until_the_trip_is_cancelled() {
    let cluster = Cluster::start().await.with_coach().await;
    let action = pb::SaleAction::Close.into();
    rpc!(cluster, Inventory.set_sale, request!(SetSaleRequest { command_id: id(100), action }))
        .unwrap();

    let first = rpc!(cluster, Inventory.hold, late(1, "1A")).unwrap();
    let retried = rpc!(cluster, Inventory.hold, late(1, "1A")).unwrap();
    assert_eq!(retried, pb::HoldResponse { replayed: true, ..first });
    cluster.confirm(TRIP, 1).await.unwrap();
    let quantity = 1;
    let after_close = true;
    let zone = "standing".into();
    let best = request!(HoldBestRequest { hold_id: id(2), quantity, after_close });
    let standing = request!(HoldQuantityRequest { hold_id: id(3), zone, quantity, after_close });
    // A pipeline has a separate decoder for plain holds by seat number.
    let numbered = pb::HoldRequest { seats: Vec::new(), seat_numbers: vec![39], ..late(4, "") };
    let reply = cluster.pipelined(Command::Hold(numbered)).await;
    assert!(matches!(reply, Reply::Held(_)), "{reply:?}");
    rpc!(cluster, Inventory.hold_best, best).unwrap();
    rpc!(cluster, Inventory.hold_quantity, standing).unwrap();
    assert_eq!(cluster.hold(TRIP, 5, "9A").await.unwrap_err().code(), Code::SaleClosed);

    rpc!(cluster, Management.cancel_trip, request!(CancelTripRequest { command_id: id(101) }))
        .unwrap();
    assert_eq!(rpc!(cluster, Inventory.hold, late(6, "9A")).unwrap_err().code(), Code::SaleClosed);
    cluster.audit().await;
    cluster.stop().await;
}
