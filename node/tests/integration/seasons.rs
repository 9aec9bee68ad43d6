//! The `Seasons` service.

use std::time::Duration;

use proto::pb::bundle_part::Hold;
use proto::pb::{self, Code, HoldState, Problem};

use crate::bundles::{on_bundle, states};
use crate::calls::{id, names};
use crate::support::{Cluster, trip_of};

const NAME: &str = "league";

pub(crate) fn set(name: &str, trips: &[String]) -> pb::SetSeasonRequest {
    pb::SetSeasonRequest {
        season: Some(pb::Season { name: name.into(), trip_ids: trips.to_vec() }),
    }
}

fn get(name: &str) -> pb::GetSeasonRequest {
    pb::GetSeasonRequest { name: name.into(), seats: true, ..Default::default() }
}

pub(crate) fn best_ticket(name: &str, bundle: u128, quantity: u32) -> pb::HoldSeasonRequest {
    let hold = Some(Hold::Best(pb::HoldBestRequest { quantity, ..Default::default() }));
    let name = name.to_owned();
    let places = Some(pb::BundlePart { hold });
    pb::HoldSeasonRequest { name, bundle_id: id(bundle), places, trip_ids: Vec::new() }
}

impl Cluster {
    async fn hold_season(
        &self,
        request: &pb::HoldSeasonRequest,
    ) -> Result<pb::HoldBundleResponse, Problem> {
        rpc!(self, Seasons.hold_season, *request).map(|response| response.held.unwrap())
    }

    /// The free seats and standing places of the season.
    async fn free_in_season(&self) -> (Vec<String>, u32) {
        let found = rpc!(self, Seasons.get_season, get(NAME)).unwrap();
        assert_eq!(found.zones[0].free as usize, found.free_seats.len());
        (found.free_seats, found.zones[1].free)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_season_ticket_has_the_same_seats_on_every_date() {
    let (mut cluster, trips) = Cluster::with_trips(20).await;
    every_node_sees_a_change_at_once(&cluster, &trips).await;
    a_retry_outlives_changes_of_the_season(&cluster, &trips).await;
    // Each date but the last loses two other seats, which leaves 10C and 10D.
    let seats =
        Vec::from_iter((0..38).map(|n| format!("{}{}", n / 4 + 1, ["A", "B", "C", "D"][n % 4])));
    for (index, seat) in seats.iter().enumerate() {
        cluster.hold(&trips[index / 2], 100 + index as u128, seat).await.unwrap();
    }
    assert_eq!(cluster.free_in_season().await, (names(&["10C", "10D"]), 10));
    let too_many = cluster.hold_season(&best_ticket(NAME, 1, 3)).await.unwrap_err();
    assert_eq!(too_many.code(), Code::InsufficientStock);

    let ticket = best_ticket(NAME, 2, 2);
    for is_retry in [false, true] {
        let held = cluster.hold_season(&ticket).await.unwrap();
        assert!((held.replayed || !is_retry) && !held.superseded);
        let seats = held.bundle.unwrap().parts.into_iter().map(|part| part.seats);
        assert_eq!(Vec::from_iter(seats), vec![names(&["10C", "10D"]); 20]);
    }
    let reused = cluster.hold_season(&best_ticket(NAME, 2, 1)).await.unwrap_err();
    assert_eq!(reused.code(), Code::IdReused);
    rpc!(cluster, Bundles.confirm_bundle, on_bundle!(ConfirmBundleRequest, trips[0], 2)).unwrap();
    let zone = "standing".to_owned();
    let hold =
        Some(Hold::Quantity(pb::HoldQuantityRequest { zone, quantity: 4, ..Default::default() }));
    let places = Some(pb::BundlePart { hold });
    cluster
        .hold_season(&pb::HoldSeasonRequest { places, ..best_ticket(NAME, 3, 0) })
        .await
        .unwrap();

    let trip_id = trips[4].clone();
    let hold_id = id(2);
    rpc!(cluster, Inventory.cancel, pb::CancelRequest { trip_id, hold_id, ..Default::default() })
        .unwrap();
    cluster.hold(&trips[4], 4, "10C").await.unwrap();
    cluster.confirm(&trips[4], 4).await.unwrap();

    cluster.restart(Duration::ZERO).await;
    assert_eq!(cluster.free_in_season().await, (Vec::new(), 6));
    let bundle = cluster.bundle(&trips[4], 2).await;
    let mut expected = [HoldState::Confirmed; 20];
    expected[4] = HoldState::Cancelled;
    assert_eq!((bundle.state(), states(&bundle)), (HoldState::Confirmed, expected.to_vec()));
    dates_close_and_change(&cluster, &trips).await;
    let retried = cluster.hold_season(&ticket).await.unwrap();
    assert!(retried.replayed && retried.superseded);
    cluster.audit().await;
    cluster.stop().await;
}

async fn every_node_sees_a_change_at_once(cluster: &Cluster, trips: &[String]) {
    for count in [1, 2, 20] {
        rpc!(cluster, Seasons.set_season, set(NAME, &trips[..count]), [1]).unwrap();
        for node in [3, 2] {
            let found = rpc!(cluster, Seasons.get_season, get(NAME), [node]).unwrap();
            assert_eq!(found.counted_trip_ids, trips[..count]);
        }
    }
    rpc!(cluster, Seasons.set_season, set("cup", &trips[..1])).unwrap();
    let mut list = pb::ListSeasonsRequest { page_size: 1, ..Default::default() };
    for (name, token) in [("cup", "cup"), (NAME, "")] {
        let page = rpc!(cluster, Seasons.list_seasons, list, [2]).unwrap();
        assert_eq!((page.seasons[0].name.as_str(), page.next_page_token.as_str()), (name, token));
        list.page_token = page.next_page_token;
    }
    for _ in 0..2 {
        rpc!(cluster, Seasons.delete_season, pb::DeleteSeasonRequest { name: "cup".into() })
            .unwrap();
        let gone = rpc!(cluster, Seasons.get_season, get("cup"), [3]).unwrap_err();
        assert_eq!(gone.code(), Code::UnknownSeason);
    }

    cluster.open("small", 8).await;
    for (other, code) in [
        ("small", Code::NotSupported),
        ("missing", Code::TripNotFound),
        (&trips[0], Code::InvalidArgument),
    ] {
        let request = set("cup", &names(&[&trips[0], other]));
        assert_eq!(rpc!(cluster, Seasons.set_season, request).unwrap_err().code(), code);
    }
    let outside = pb::HoldSeasonRequest { trip_ids: names(&["small"]), ..best_ticket(NAME, 9, 1) };
    assert_eq!(cluster.hold_season(&outside).await.unwrap_err().field, "trip_ids");
}

async fn a_retry_outlives_changes_of_the_season(cluster: &Cluster, trips: &[String]) {
    rpc!(cluster, Seasons.set_season, set("cup", &trips[..2])).unwrap();
    let whole = best_ticket("cup", 60, 1);
    let named =
        pb::HoldSeasonRequest { trip_ids: trips[..2].to_vec(), ..best_ticket("cup", 61, 1) };
    let first = [cluster.hold_season(&whole).await, cluster.hold_season(&named).await];
    let grants = |held: pb::HoldBundleResponse| {
        let parts = held.bundle.unwrap().parts.into_iter();
        Vec::from_iter(parts.map(|part| (part.trip_id, part.fence, part.seats)))
    };
    let [of_whole, of_named] = first.map(|held| grants(held.unwrap()));
    for changed in [&trips[..3], &trips[..1], &trips[1..4]] {
        rpc!(cluster, Seasons.set_season, set("cup", changed)).unwrap();
        for (request, first) in [(&whole, &of_whole), (&named, &of_named)] {
            let again = cluster.hold_season(request).await.unwrap();
            assert_eq!((again.replayed, &grants(again)), (true, first));
        }
    }
    let other = pb::HoldSeasonRequest { trip_ids: trips[1..2].to_vec(), ..named.clone() };
    assert_eq!(cluster.hold_season(&other).await.unwrap_err().code(), Code::IdReused);
    rpc!(cluster, Seasons.delete_season, pb::DeleteSeasonRequest { name: "cup".into() }).unwrap();
    assert_eq!(grants(cluster.hold_season(&named).await.unwrap()), of_named);
    for bundle in [60, 61] {
        let release = on_bundle!(ReleaseBundleRequest, trips[0], bundle);
        rpc!(cluster, Bundles.release_bundle, release).unwrap();
    }
    assert_eq!(cluster.taken(&trips[..4]).await, [0; 4]);
}

async fn dates_close_and_change(cluster: &Cluster, trips: &[String]) {
    let trip_id = trips[0].clone();
    let action = pb::SaleAction::Close.into();
    rpc!(cluster, Inventory.set_sale, pb::SetSaleRequest { trip_id, command_id: id(50), action })
        .unwrap();
    let found = rpc!(cluster, Seasons.get_season, get(NAME)).unwrap();
    assert_eq!(
        (&found.counted_trip_ids[..], found.free_seats),
        (&trips[1..], names(&["1A", "1B"]))
    );
    let with_closed = pb::GetSeasonRequest { trip_ids: trips[..2].to_vec(), ..get(NAME) };
    let none = rpc!(cluster, Seasons.get_season, with_closed).unwrap();
    assert_eq!((none.zones[0].free, none.free_seats.len()), (0, 0));
    let closed = cluster.hold_season(&best_ticket(NAME, 5, 1)).await;
    assert!(closed.is_err(), "all dates are held by default");
    let rest =
        pb::HoldSeasonRequest { trip_ids: found.counted_trip_ids, ..best_ticket(NAME, 6, 2) };
    let held = cluster.hold_season(&rest).await.unwrap().bundle.unwrap();
    assert_eq!((held.parts.len(), &held.parts[0].seats), (19, &names(&["1A", "1B"])));

    let update = Some(pb::TripUpdate { layout: trip_of("any", 44).layout, ..Default::default() });
    let trip_id = trips[1].clone();
    let command_id = id(51);
    let larger =
        pb::UpdateTripRequest { trip_id, command_id, update, force: true, ..Default::default() };
    rpc!(cluster, Management.update_trip, larger).unwrap();
    let release = on_bundle!(ReleaseBundleRequest, trips[1], 6);
    rpc!(cluster, Bundles.release_bundle, release).unwrap();
    let found = rpc!(cluster, Seasons.get_season, get(NAME)).unwrap();
    assert_eq!(found.free_seats, names(&["1A", "1B"]));
    let shared = pb::HoldSeasonRequest { bundle_id: id(7), ..rest };
    let held = cluster.hold_season(&shared).await.unwrap().bundle.unwrap();
    assert_eq!((held.parts.len(), &held.parts[0].seats), (19, &names(&["1A", "1B"])));
    rpc!(cluster, Seasons.set_season, set(NAME, &trips[1..])).unwrap();
}
