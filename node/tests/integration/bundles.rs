//! The `Bundles` service, on trips of different shards and groups.

use proto::ids::TripId;
use proto::pb::bundle_part::Hold;
use proto::pb::{self, Code, HoldState, Problem};
use proto::ring::shard_of;
use seatgrid_node::StartOptions;

use crate::calls::{coach, id, names};
use crate::support::{Cluster, hold_request};

/// A request for an existing bundle, through one of its trips.
macro_rules! on_bundle {
    ($name:ident, $trip:expr, $bundle:expr $(, $field:ident: $value:expr)*) => {{
        #[allow(clippy::needless_update)]
        let request = pb::$name {
            trip_id: $trip.to_string(),
            bundle_id: id($bundle),
            $($field: $value,)*
            ..Default::default()
        };
        request
    }};
}
pub(crate) use on_bundle;

/// Trip ids in ascending order, on the shards in turn. The last is the lead trip of a bundle.
pub(crate) fn spread_trips(prefix: &str, count: u32, shards: u32) -> Vec<String> {
    let on_shard = |index: u32| {
        let mut candidates = (0..).map(|suffix| format!("{prefix}{index:02}-{suffix}"));
        candidates
            .find(|trip| shard_of(&TripId::new(trip).unwrap(), shards).get() == index % shards)
    };
    (0..count).map(|index| on_shard(index).unwrap()).collect()
}

/// A request for one seat on each trip.
pub(crate) fn bundle_of(bundle: u128, trips: &[String], seat: &str) -> pb::HoldBundleRequest {
    let part = |trip: &String| pb::BundlePart {
        hold: Some(Hold::Seats(hold_request(trip, bundle, seat))),
    };
    pb::HoldBundleRequest { bundle_id: id(bundle), parts: trips.iter().map(part).collect() }
}

pub(crate) fn states(bundle: &pb::Bundle) -> Vec<HoldState> {
    bundle.parts.iter().map(pb::GetHoldResponse::state).collect()
}

impl Cluster {
    /// Starts a cluster with a group for each shard, and opens trips on all of them.
    pub(crate) async fn with_trips(count: u32) -> (Self, Vec<String>) {
        let mut options = StartOptions::default();
        options.membership.groups = 3;
        let cluster = Self::with_options("", options).await;
        let trips = spread_trips("t", count, 3);
        for trip in &trips {
            rpc!(cluster, Inventory.open_trip, coach(trip)).unwrap();
        }
        (cluster, trips)
    }

    pub(crate) async fn hold_bundle(
        &self,
        request: &pb::HoldBundleRequest,
    ) -> Result<pb::HoldBundleResponse, Problem> {
        rpc!(self, Bundles.hold_bundle, *request)
    }

    pub(crate) async fn bundle(&self, trip: &str, bundle: u128) -> pb::Bundle {
        let request = on_bundle!(GetBundleRequest, trip, bundle);
        rpc!(self, Bundles.get_bundle, request).unwrap().bundle.unwrap()
    }

    /// The places that are not free on each trip.
    pub(crate) async fn taken(&self, trips: &[String]) -> Vec<u32> {
        let mut taken = Vec::new();
        for trip in trips {
            let totals = self.trip(trip).await.totals.unwrap();
            taken.push(totals.capacity - totals.free);
        }
        taken
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bundle_is_all_or_nothing() {
    let (cluster, trips) = Cluster::with_trips(6).await;
    sells_and_cancels(&cluster, &trips[..3]).await;
    for (trips, first_id) in [(&trips[..3], 10), (&trips[..], 20)] {
        a_refusal_releases_the_rest(&cluster, trips, first_id).await;
    }
    a_refusal_by_a_later_lead_trip_is_final(&cluster, &trips[..3]).await;
    a_refused_payment_changes_no_hold(&cluster, &trips[..3]).await;
    one_of_two_in_opposite_order_wins(&cluster, &trips[..3]).await;
    bad_requests_hold_nothing(&cluster, &trips[3..]).await;
    cluster.audit().await;
    cluster.stop().await;
}

async fn sells_and_cancels(cluster: &Cluster, trips: &[String]) {
    let mut request = bundle_of(1, trips, "1A");
    let best = pb::HoldBestRequest { trip_id: trips[1].clone(), quantity: 2, ..Default::default() };
    let trip_id = trips[0].clone();
    let zone = "standing".to_owned();
    let standing = pb::HoldQuantityRequest { trip_id, zone, quantity: 3, ..Default::default() };
    request.parts[0].hold = Some(Hold::Quantity(standing));
    request.parts[1].hold = Some(Hold::Best(best));
    let held = cluster.hold_bundle(&request).await.unwrap().bundle.unwrap();
    assert_eq!((held.state(), &held.lead_trip_id), (HoldState::Held, &trips[2]));
    for node in 1..=3 {
        let again = rpc!(cluster, Bundles.hold_bundle, request, [node]).unwrap();
        assert!(again.replayed && !again.superseded);
        assert_eq!(again.bundle.unwrap().parts[1].seats, held.parts[1].seats);
    }
    let reused = cluster.hold_bundle(&bundle_of(1, trips, "1A")).await.unwrap_err();
    assert_eq!(reused.code(), Code::IdReused);
    assert_eq!(cluster.taken(trips).await, [3, 2, 1]);

    let extend = on_bundle!(ExtendBundleRequest, trips[0], 1, command_id: id(100), ttl_ms: 900_000);
    let extended = rpc!(cluster, Bundles.extend_bundle, extend).unwrap().bundle.unwrap();
    assert!(extended.expires_at_ms > held.expires_at_ms);
    let pay = on_bundle!(BeginBundlePaymentRequest, trips[1], 1);
    let paying = rpc!(cluster, Bundles.begin_bundle_payment, pay).unwrap().bundle.unwrap();
    assert_eq!(states(&paying), [HoldState::Paying; 3]);
    assert_eq!(cluster.confirm(&trips[0], 1).await.unwrap_err().code(), Code::NotSupported);
    let cancel = on_bundle!(CancelBundleRequest, trips[0], 1);
    let early = rpc!(cluster, Bundles.cancel_bundle, cancel).unwrap_err();
    assert_eq!(early.code(), Code::HoldNotConfirmed);

    for (node, trip) in (1..).zip(trips) {
        let confirm = on_bundle!(ConfirmBundleRequest, trip, 1);
        let confirmed = rpc!(cluster, Bundles.confirm_bundle, confirm, [node]).unwrap();
        assert_eq!(states(&confirmed.bundle.unwrap()), [HoldState::Confirmed; 3]);
    }
    let release = on_bundle!(ReleaseBundleRequest, trips[0], 1);
    let late = rpc!(cluster, Bundles.release_bundle, release).unwrap_err();
    assert_eq!(late.code(), Code::HoldConfirmed);
    for _ in 0..2 {
        let cancelled = rpc!(cluster, Bundles.cancel_bundle, cancel).unwrap().bundle.unwrap();
        assert_eq!(states(&cancelled), [HoldState::Cancelled; 3]);
    }
    assert_eq!(cluster.taken(trips).await, [0; 3]);
    assert!(cluster.hold_bundle(&request).await.unwrap().superseded);
}

async fn a_refusal_releases_the_rest(cluster: &Cluster, trips: &[String], first_id: u128) {
    let [single, refused, released] = [first_id, first_id + 1, first_id + 2];
    cluster.hold(&trips[0], single, "2A").await.unwrap();
    let request = bundle_of(refused, trips, "2A");
    let refusal = cluster.hold_bundle(&request).await.unwrap_err();
    assert_eq!((refusal.code(), &refusal.trip_id), (Code::SeatTaken, &trips[0]));
    assert_eq!(refusal.blocking[0].seat, "2A");
    let trip_id = trips[0].clone();
    let hold_id = id(single);
    rpc!(cluster, Inventory.release, pb::ReleaseRequest { trip_id, hold_id, ..Default::default() })
        .unwrap();
    let again = cluster.hold_bundle(&request).await.unwrap_err();
    assert_eq!((again.code(), again.replayed), (Code::SeatTaken, true));
    assert_eq!(cluster.taken(trips).await, vec![0; trips.len()]);

    cluster.hold_bundle(&bundle_of(released, trips, "2A")).await.unwrap();
    let release = on_bundle!(ReleaseBundleRequest, trips[1], released);
    let bundle = rpc!(cluster, Bundles.release_bundle, release).unwrap().bundle.unwrap();
    assert_eq!(states(&bundle), vec![HoldState::Released; trips.len()]);
    let confirm = on_bundle!(ConfirmBundleRequest, trips[1], released);
    let late = rpc!(cluster, Bundles.confirm_bundle, confirm).unwrap_err();
    assert_eq!(late.code(), Code::HoldReleased);
}

async fn a_refusal_by_a_later_lead_trip_is_final(cluster: &Cluster, trips: &[String]) {
    let lead = &trips[2];
    cluster.hold(lead, 30, "3A").await.unwrap();
    let request = bundle_of(31, trips, "3A");
    let refusal = cluster.hold_bundle(&request).await.unwrap_err();
    assert_eq!((refusal.code(), &refusal.trip_id), (Code::SeatTaken, lead));
    let trip_id = lead.clone();
    let hold_id = id(30);
    rpc!(cluster, Inventory.release, pb::ReleaseRequest { trip_id, hold_id, ..Default::default() })
        .unwrap();
    let again = cluster.hold_bundle(&request).await.unwrap_err();
    assert_eq!((again.code(), again.replayed, &again.trip_id), (Code::SeatTaken, true, lead));
    assert_eq!(cluster.taken(trips).await, [0; 3]);
}

async fn a_refused_payment_changes_no_hold(cluster: &Cluster, trips: &[String]) {
    let release = |trip: &String, hold| {
        let trip_id = trip.clone();
        let hold_id = id(hold);
        pb::ReleaseRequest { trip_id, hold_id, ..Default::default() }
    };
    cluster.hold_bundle(&bundle_of(40, trips, "4A")).await.unwrap();
    rpc!(cluster, Inventory.release, release(&trips[1], 40)).unwrap();
    let pay = on_bundle!(BeginBundlePaymentRequest, trips[0], 40);
    let refusal = rpc!(cluster, Bundles.begin_bundle_payment, pay).unwrap_err();
    assert_eq!((refusal.code(), &refusal.trip_id), (Code::HoldReleased, &trips[1]));
    let expected = [HoldState::Held, HoldState::Released, HoldState::Held];
    assert_eq!(states(&cluster.bundle(&trips[0], 40).await), expected);
    rpc!(cluster, Bundles.release_bundle, on_bundle!(ReleaseBundleRequest, trips[0], 40)).unwrap();

    // The refused bundle lists a trip on which another hold has its id.
    cluster.hold(&trips[0], 41, "4A").await.unwrap();
    let reused = cluster.hold_bundle(&bundle_of(41, trips, "4B")).await.unwrap_err();
    assert_eq!(reused.code(), Code::IdReused);
    let pay = on_bundle!(BeginBundlePaymentRequest, trips[2], 41);
    let refusal = rpc!(cluster, Bundles.begin_bundle_payment, pay).unwrap_err();
    assert_eq!(refusal.code(), Code::HoldReleased);
    let trip_id = trips[0].clone();
    let hold_id = id(41);
    let get = pb::GetHoldRequest { trip_id, hold_id, ..Default::default() };
    assert_eq!(rpc!(cluster, Inventory.get_hold, get).unwrap().state(), HoldState::Held);
    rpc!(cluster, Inventory.release, release(&trips[0], 41)).unwrap();
}

async fn one_of_two_in_opposite_order_wins(cluster: &Cluster, trips: &[String]) {
    for row in 1..=10 {
        let seat = format!("{row}D");
        let forward = bundle_of(200 + row, trips, &seat);
        let mut back = bundle_of(300 + row, trips, &seat);
        back.parts.reverse();
        let (first, second) =
            tokio::join!(async { rpc!(cluster, Bundles.hold_bundle, forward, [1]) }, async {
                rpc!(cluster, Bundles.hold_bundle, back, [2])
            },);
        let refusals = Vec::from_iter([first, second].into_iter().filter_map(Result::err));
        assert_eq!(Vec::from_iter(refusals.iter().map(Problem::code)), [Code::SeatTaken]);
    }
    assert_eq!(cluster.taken(trips).await, [10; 3]);
}

async fn bad_requests_hold_nothing(cluster: &Cluster, trips: &[String]) {
    let with_first = |bundle, hold| {
        let mut request = bundle_of(bundle, trips, "1A");
        request.parts[0].hold = hold;
        request
    };
    let seats = |trip: &str, seats| {
        Some(Hold::Seats(pb::HoldRequest { seats: names(seats), ..hold_request(trip, 1, "") }))
    };
    let trip_id = trips[0].clone();
    let split =
        pb::HoldBestRequest { trip_id, quantity: 1, split_seats: true, ..Default::default() };
    let too_many = spread_trips("t", 65, 1);
    for (request, code, field) in [
        (bundle_of(400, &[], "1A"), Code::InvalidArgument, "parts"),
        (bundle_of(401, &too_many, "1A"), Code::InvalidArgument, "parts"),
        (bundle_of(0, trips, "1A"), Code::InvalidArgument, "bundle_id"),
        (with_first(402, None), Code::InvalidArgument, "parts[0]"),
        (with_first(403, seats(&trips[1], &["1B"])), Code::InvalidArgument, "parts"),
        (with_first(404, seats(&trips[0], &[])), Code::InvalidArgument, "parts[0].seats"),
        (with_first(405, Some(Hold::Best(split))), Code::NotSupported, "parts[0].split_seats"),
        (with_first(406, seats(&trips[0], &["99Z"])), Code::UnknownSeat, "seats"),
        (with_first(407, seats("missing", &["1A"])), Code::TripNotFound, ""),
    ] {
        let problem = cluster.hold_bundle(&request).await.unwrap_err();
        assert_eq!((problem.code(), problem.field.as_str()), (code, field), "{problem:?}");
    }
    assert_eq!(cluster.taken(trips).await, [0; 3]);
}
