//! `Problem.is_final`: a final refusal holds for a delayed attempt too. No other one claims to.

use proto::metadata::{declare_release, mark_resent};
use proto::pb::{self, Code};
use tonic::Request;

use crate::bundles::{bundle_of, on_bundle};
use crate::calls::{Bundles, Inventory, Seasons, TRIP, coach, id};
use crate::support::{Cluster, hold_request};

fn marked<T>(message: T) -> Request<T> {
    let mut request = Request::new(message);
    declare_release(request.metadata_mut());
    mark_resent(request.metadata_mut());
    request
}

/// The refusal of a marked attempt. With several nodes, the first one may have to forward it.
macro_rules! refusal {
    ($cluster:ident, $service:ident.$method:ident, $request:expr) => {{
        let request = &$request;
        let call = |to| async { $service::new(to).$method(marked(request.clone())).await };
        let problem = $cluster.call_service(&$cluster.running(), call).await.unwrap_err();
        (problem.code(), problem.is_final || problem.replayed)
    }};
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_refusal_is_final_if_it_is_stored_or_permanent() {
    let cluster = Cluster::start().await.with_coach().await;
    cluster.hold(TRIP, 1, "1A").await.unwrap();
    let cancel = request!(CancelRequest { hold_id: id(1) });
    let cancel_with_id = pb::CancelRequest { command_id: id(11), ..cancel.clone() };
    let confirm = request!(ConfirmRequest { hold_id: id(2) });
    let taken = hold_request(TRIP, 3, "1A");
    let nowhere = hold_request("nowhere", 4, "1A");
    let malformed = pb::HoldRequest { hold_id: vec![1].into(), ..taken.clone() };

    assert_eq!(refusal!(cluster, Inventory.cancel, cancel), (Code::HoldNotConfirmed, false));
    assert_eq!(refusal!(cluster, Inventory.confirm, confirm), (Code::UnknownHold, false));
    assert_eq!(refusal!(cluster, Inventory.hold, nowhere), (Code::TripNotFound, false));
    assert_eq!(refusal!(cluster, Inventory.cancel, cancel_with_id), (Code::HoldNotConfirmed, true));
    assert_eq!(refusal!(cluster, Inventory.hold, taken), (Code::SeatTaken, true));
    assert_eq!(refusal!(cluster, Inventory.hold, malformed), (Code::InvalidArgument, true));

    let open = pb::OpenTripRequest { command_id: id(12), ..coach(TRIP) };
    for _ in 0..2 {
        assert_eq!(refusal!(cluster, Inventory.open_trip, open), (Code::TripExists, false));
    }

    // The state changes, and the delayed attempts arrive.
    cluster.confirm(TRIP, 1).await.unwrap();
    let release = request!(ReleaseRequest { hold_id: id(1) });
    assert_eq!(refusal!(cluster, Inventory.release, release), (Code::HoldConfirmed, true));
    let fence = cluster.lookup(1).await.fence;
    let again = request!(ConfirmRequest { hold_id: id(1), fence });
    assert_eq!(refusal!(cluster, Inventory.confirm, again), (Code::HoldConfirmed, true));
    for (fence, is_final) in [(fence - 1, true), (fence + 1, false)] {
        let fenced = pb::CancelRequest { fence, ..cancel.clone() };
        assert_eq!(refusal!(cluster, Inventory.cancel, fenced), (Code::HoldFenced, is_final));
    }
    let delayed = rpc!(cluster, Inventory.cancel, cancel_with_id).unwrap_err();
    assert_eq!((delayed.code(), delayed.replayed), (Code::HoldNotConfirmed, true));
    rpc!(cluster, Inventory.cancel, cancel).unwrap();
    assert_eq!(rpc!(cluster, Inventory.hold, taken).unwrap_err().code(), Code::SeatTaken);

    cluster.hold(TRIP, 2, "1B").await.unwrap();
    rpc!(cluster, Inventory.release, request!(ReleaseRequest { hold_id: id(2) })).unwrap();
    assert_eq!(refusal!(cluster, Inventory.confirm, confirm), (Code::HoldReleased, true));
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_state_of_a_bundle_decides_whether_its_refusal_is_final() {
    let (cluster, trips) = Cluster::with_trips(2).await;
    let cancel = |bundle| on_bundle!(CancelBundleRequest, trips[0], bundle);
    let confirm = |bundle| on_bundle!(ConfirmBundleRequest, trips[0], bundle);
    let release = |bundle| on_bundle!(ReleaseBundleRequest, trips[0], bundle);
    assert_eq!(refusal!(cluster, Bundles.confirm_bundle, confirm(1)), (Code::UnknownHold, false));

    cluster.hold_bundle(&bundle_of(1, &trips, "1A")).await.unwrap();
    assert_eq!(
        refusal!(cluster, Bundles.cancel_bundle, cancel(1)),
        (Code::HoldNotConfirmed, false)
    );
    rpc!(cluster, Bundles.confirm_bundle, confirm(1)).unwrap();
    assert_eq!(refusal!(cluster, Bundles.release_bundle, release(1)), (Code::HoldConfirmed, true));

    cluster.hold_bundle(&bundle_of(2, &trips, "1B")).await.unwrap();
    rpc!(cluster, Bundles.release_bundle, release(2)).unwrap();
    assert_eq!(refusal!(cluster, Bundles.confirm_bundle, confirm(2)), (Code::HoldReleased, true));
    assert_eq!(refusal!(cluster, Bundles.cancel_bundle, cancel(2)), (Code::HoldNotConfirmed, true));

    // The first seat is taken on the lead trip, and the second only on the other one.
    cluster.hold(&trips[0], 9, "1C").await.unwrap();
    let holds = [bundle_of(3, &trips, "1A"), bundle_of(4, &trips, "1C")];
    for hold in &holds {
        assert_eq!(refusal!(cluster, Bundles.hold_bundle, *hold), (Code::SeatTaken, true));
    }
    rpc!(cluster, Bundles.cancel_bundle, cancel(1)).unwrap();
    let trip_id = trips[0].clone();
    let free = pb::ReleaseRequest { trip_id, hold_id: id(9), ..Default::default() };
    rpc!(cluster, Inventory.release, free).unwrap();
    for delayed in &holds {
        assert_eq!(cluster.hold_bundle(delayed).await.unwrap_err().code(), Code::SeatTaken);
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_refusal_is_not_final_if_what_keeps_it_can_be_removed() {
    let (cluster, trips) = Cluster::with_trips(2).await;
    let cluster = cluster.with_coach().await;
    cluster.book_standing(1, 10).await;
    let join =
        request!(JoinWaitlistRequest { hold_id: id(2), quantity: 1, zone: "standing".into() });
    rpc!(cluster, Waitlist.join_waitlist, join).unwrap();
    let reserved = hold_request(TRIP, 2, "1A");
    assert_eq!(refusal!(cluster, Inventory.hold, reserved), (Code::IdReused, false));

    let season = Some(pb::Season { name: "season".into(), trip_ids: trips.clone() });
    rpc!(cluster, Seasons.set_season, pb::SetSeasonRequest { season }).unwrap();
    cluster.hold(&trips[1], 3, "1A").await.unwrap();
    let seat = pb::HoldRequest { seats: vec!["1A".into()], ..Default::default() };
    let ticket = pb::HoldSeasonRequest {
        name: "season".into(),
        bundle_id: id(4),
        places: Some(pb::BundlePart { hold: Some(pb::bundle_part::Hold::Seats(seat)) }),
        trip_ids: Vec::new(),
    };
    for _ in 0..2 {
        assert_eq!(refusal!(cluster, Seasons.hold_season, ticket), (Code::SeatTaken, false));
    }
    let named = pb::HoldSeasonRequest { bundle_id: id(5), trip_ids: trips, ..ticket };
    assert_eq!(refusal!(cluster, Seasons.hold_season, named), (Code::SeatTaken, true));
    cluster.stop().await;
}
