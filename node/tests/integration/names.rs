//! `if_names` and `MapNames` on real nodes.

use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;
use proto::pb::{self, Code};

use crate::calls::{TRIP, id};
use crate::support::{Cluster, hold_request};

async fn names_id(cluster: &Cluster) -> u64 {
    rpc!(cluster, Inventory.get_trip, request!(GetTripRequest {})).unwrap().names_id
}

async fn add_first_stop(cluster: &Cluster) {
    let stop = |name: &str| pb::Stop { name: name.into(), ..Default::default() };
    let stops = ["Essen", "A", "B", "C"].map(stop).into();
    let update = Some(pb::TripUpdate { stops, ..Default::default() });
    let request = request!(UpdateTripRequest { command_id: id(100), update });
    rpc!(cluster, Management.update_trip, request).unwrap();
}

fn ride(hold: u128, seat: &str, from: u32, if_names: u64) -> pb::HoldRequest {
    let legs = Some(pb::Legs { from, to: from + 1 });
    pb::HoldRequest { legs, if_names, ..hold_request(TRIP, hold, seat) }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_ride_whose_stops_were_renumbered_is_refused() {
    let cluster = Cluster::start().await.with_coach().await;
    let seen = names_id(&cluster).await;
    let first = rpc!(cluster, Inventory.hold, ride(1, "1A", 1, seen)).unwrap();
    add_first_stop(&cluster).await;
    let retried = rpc!(cluster, Inventory.hold, ride(1, "1A", 1, seen)).unwrap();
    assert_eq!((retried.replayed, retried.fence), (true, first.fence));
    // A pipeline has a decoder of its own for holds.
    let reply = cluster.pipelined(Command::Hold(ride(2, "1B", 1, seen))).await;
    assert!(matches!(&reply, Reply::Problem(it) if it.code() == Code::NamesChanged), "{reply:?}");

    for node in 1..=3 {
        let request = request!(MapNamesRequest { names_id: seen });
        let mapped = rpc!(cluster, Inventory.map_names, request, [node]).unwrap();
        assert_eq!((mapped.stops, mapped.names_id), (vec![1, 2, 3], names_id(&cluster).await));
    }
    rpc!(cluster, Inventory.hold, ride(2, "1B", 2, names_id(&cluster).await)).unwrap();
    for (names_id, code) in [(0, Code::InvalidArgument), (7, Code::NamesChanged)] {
        let refused = rpc!(cluster, Inventory.map_names, request!(MapNamesRequest { names_id }));
        assert_eq!(refused.unwrap_err().code(), code);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bundle_is_replayed_after_an_update_and_a_new_one_is_refused() {
    let cluster = Cluster::start().await.with_coach().await;
    let seen = names_id(&cluster).await;
    let bundle = |number, seat, if_names| {
        let hold = Some(pb::bundle_part::Hold::Seats(ride(number, seat, 0, if_names)));
        pb::HoldBundleRequest { bundle_id: id(number), parts: vec![pb::BundlePart { hold }] }
    };
    rpc!(cluster, Bundles.hold_bundle, bundle(1, "1A", seen)).unwrap();
    add_first_stop(&cluster).await;
    for if_names in [seen, names_id(&cluster).await] {
        assert!(rpc!(cluster, Bundles.hold_bundle, bundle(1, "1A", if_names)).unwrap().replayed);
    }
    let refused = rpc!(cluster, Bundles.hold_bundle, bundle(2, "1B", seen)).unwrap_err();
    assert_eq!((refused.code(), &*refused.trip_id), (Code::NamesChanged, TRIP));
}
