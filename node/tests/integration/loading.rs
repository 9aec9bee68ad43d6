//! `LoadBookings`.

use proto::limits::MAX_LOADED_BOOKINGS;
use proto::pb::{self, Code, Problem};
use seatgrid_node::StartOptions;
use testkit::until;

use crate::calls::{Management, TRIP, id, names};
use crate::support::Cluster;

fn booking(number: u128, seat: &str) -> pb::BookingToLoad {
    pb::BookingToLoad { hold_id: id(number), seats: names(&[seat]), ..Default::default() }
}

fn code(result: &pb::LoadResult) -> Option<Code> {
    result.problem.as_ref().map(|problem| problem.code())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_forwards_the_call_and_each_booking_gets_its_result() {
    let cluster = Cluster::start().await.with_coach().await;
    cluster.book(1, &["1A"]).await;
    cluster.hold(TRIP, 2, "1B").await.unwrap();
    let leader = cluster.leader_of(TRIP).await;
    let follower = cluster.running().into_iter().find(|&node| node != leader).unwrap();

    let buyer_id = "ann".into();
    let reference = "order".into();
    let standing = pb::BookingToLoad {
        hold_id: id(4),
        zone: "standing".into(),
        quantity: 10,
        ..Default::default()
    };
    let (bookings, codes): (Vec<_>, Vec<_>) = [
        (booking(1, "1A"), None),
        (booking(2, "1B"), None),
        (pb::BookingToLoad { buyer_id, reference, ..booking(3, "1C") }, None),
        (standing.clone(), None),
        (pb::BookingToLoad { hold_id: id(5), ..standing }, Some(Code::InsufficientStock)),
        (booking(6, "1C"), Some(Code::SeatTaken)),
        (booking(7, "99Z"), Some(Code::UnknownSeat)),
        (booking(1, "2A"), Some(Code::IdReused)),
        (pb::BookingToLoad { quantity: 1, ..booking(8, "2B") }, Some(Code::InvalidArgument)),
        (booking(9, "2C"), None),
    ]
    .into_iter()
    .unzip();
    let request = request!(LoadBookingsRequest { bookings });
    let first = rpc!(cluster, Management.load_bookings, request, [follower]).unwrap().results;
    assert_eq!(Vec::from_iter(first.iter().map(code)), codes);
    assert!(first[0].existed);
    for (number, result) in (1..=4).zip(&first) {
        let found = cluster.lookup(number).await;
        assert_eq!((found.state(), found.fence), (pb::HoldState::Confirmed, result.fence));
    }
    let loaded = cluster.lookup(3).await;
    assert_eq!((loaded.buyer_id.as_str(), loaded.reference.as_str()), ("ann", "order"));

    let second = rpc!(cluster, Management.load_bookings, request, [follower]).unwrap().results;
    assert_eq!(Vec::from_iter(second.iter().map(code)), codes);
    for (first, second) in first.iter().zip(&second) {
        assert_eq!((second.fence, second.existed), (first.fence, first.problem.is_none()));
    }
    cluster.audit().await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_request_has_one_to_a_thousand_bookings() {
    let cluster = Cluster::start().await;
    cluster.open(TRIP, 1_004).await;
    let request_of = |count: usize| {
        let seat = |n: usize| format!("{}{}", n / 4 + 1, ["A", "B", "C", "D"][n % 4]);
        let bookings = (0..count).map(|n| booking(n as u128 + 1, &seat(n))).collect();
        request!(LoadBookingsRequest { bookings })
    };
    for count in [0, MAX_LOADED_BOOKINGS + 1] {
        let problem = rpc!(cluster, Management.load_bookings, request_of(count)).unwrap_err();
        assert_eq!(problem.code(), Code::InvalidArgument, "{problem:?}");
    }
    let unknown = rpc!(cluster, Inventory.get_hold, request!(GetHoldRequest { hold_id: id(1) }));
    assert_eq!(unknown.unwrap_err().code(), Code::UnknownHold);

    let full = rpc!(cluster, Management.load_bookings, request_of(MAX_LOADED_BOOKINGS)).unwrap();
    assert_eq!(Vec::from_iter(full.results.iter().map(code)), [None; MAX_LOADED_BOOKINGS]);
    cluster.audit().await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cluster_version_7_refuses_it() {
    let mut options = StartOptions::default();
    options.max_cluster_version = Some(7);
    let cluster = Cluster::with_options("", options).await.with_coach().await;
    let request = request!(LoadBookingsRequest { bookings: vec![booking(1, "1A")] });
    // An election can cause other errors first.
    until("the refusal names the version", async || {
        let mut node = Management::new(cluster.channel(1).await);
        let problem = Problem::from_status(&node.load_bookings(request.clone()).await.unwrap_err());
        problem.code() == Code::Unavailable && problem.message.contains("needs cluster version")
    })
    .await;
    cluster.hold(TRIP, 2, "1A").await.unwrap();
    cluster.stop().await;
}
