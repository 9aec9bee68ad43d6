//! Holds that are read through the pipeline, and seats that are read as packed states.

use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;
use proto::pb::{self, Code};

use crate::calls::{TRIP, id};
use crate::support::{Cluster, hold_request, trip_of};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cheap_reads_agree_with_the_full_ones() {
    let cluster = Cluster::with_options("", Default::default()).await.with_coach().await;
    let read = request!(GetTripRequest { seat_states: true });
    let empty = rpc!(cluster, Inventory.get_trip, read).unwrap();
    cluster.book(1, &["1A", "2B"]).await;
    rpc!(cluster, Inventory.hold, hold_request(TRIP, 2, "10D")).unwrap();

    let packed = rpc!(cluster, Inventory.get_trip, read).unwrap();
    let full = rpc!(cluster, Inventory.get_trip, request!(GetTripRequest { seats: true })).unwrap();
    assert_eq!(packed.seat_states, Vec::from_iter(full.seats.iter().map(|it| it.state as u8)));
    assert_ne!(packed.seat_states, empty.seat_states);
    assert!(packed.seats.is_empty() && full.seat_states.is_empty());
    assert_eq!(packed.layout_id, empty.layout_id);
    rpc!(cluster, Inventory.open_trip, trip_of("other", 40)).unwrap();
    let other = pb::GetTripRequest { trip_id: "other".into(), ..read };
    assert_ne!(rpc!(cluster, Inventory.get_trip, other).unwrap().layout_id, packed.layout_id);

    let get = |hold| Command::GetHold(request!(GetHoldRequest { hold_id: id(hold) }));
    assert_eq!(cluster.pipelined(get(1)).await, Reply::Hold(cluster.lookup(1).await.into()));
    let commands = vec![pb::PipelineCommand { command: Some(get(1)), ..Default::default() }];
    let batch = Command::Batch(request!(BatchRequest { command_id: id(9), commands }));
    for (command, code) in [(get(3), Code::UnknownHold), (batch, Code::InvalidArgument)] {
        let reply = cluster.pipelined(command).await;
        assert!(matches!(&reply, Reply::Problem(it) if it.code() == code), "{reply:?}");
    }
    cluster.stop().await;
}
