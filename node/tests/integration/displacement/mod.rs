//! Bookings that outlive their seats, through the SDK.

mod followers;
mod guards;
mod recovery;
mod seating;

use futures::TryStreamExt as _;
use seatgrid_client_sdk::ids::{HoldId, Legs, TripId};
use seatgrid_client_sdk::{Cancel, Client, Hold, OpenTrip, Options, TripView, UpdateTrip, pb};
use testkit::DEADLINE;

use crate::calls::TRIP;
use crate::support::Cluster;

const STOPS: [&str; 4] = ["Ash", "Birch", "Cedar", "Dale"];

/// One row of seats that are named from `1` on, and a deck for standing passengers.
fn vehicle(seats: u32) -> pb::Layout {
    let place = |number: u32| pb::Place { seat: number.to_string(), ..Default::default() };
    pb::Layout {
        zones: vec![
            pb::Zone { name: "Standard".into(), general_admission_capacity: None },
            pb::Zone { name: "Deck".into(), general_admission_capacity: Some(5) },
        ],
        rows: vec![pb::Row { deck: 0, places: (1..=seats).map(place).collect() }],
        ..Default::default()
    }
}

fn swap_to(seats: u32) -> pb::TripUpdate {
    pb::TripUpdate { layout: Some(vehicle(seats)), ..Default::default() }
}

fn legs(from: u32, to: u32) -> Option<pb::Legs> {
    Some(pb::Legs { from, to })
}

/// A trip of three legs, and a client of its cluster.
struct Train {
    client: Client,
    id: TripId,
}

impl Train {
    async fn connect(cluster: &Cluster) -> Self {
        let endpoints = Vec::from_iter(cluster.ids().map(|id| cluster.endpoint(id)));
        let options = Options { deadline: DEADLINE, ..Options::default() };
        let client = Client::connect(endpoints, options).await.unwrap();
        Self { client, id: TripId::new(TRIP).unwrap() }
    }

    async fn open(cluster: &Cluster, seats: u32) -> Self {
        let train = Self::connect(cluster).await;
        let open = OpenTrip::with_wire_layout(&train.id, vehicle(seats)).stop_names(STOPS);
        train.client.open_trip(open).await.unwrap();
        train
    }

    /// Like [`Train::open`], once the cluster has its latest version.
    async fn open_latest(cluster: &Cluster, seats: u32) -> Self {
        let train = Self::open(cluster, seats).await;
        train.await_latest().await;
        train
    }

    async fn await_latest(&self) {
        testkit::until("version 8 is active", async || self.read().await.cluster_version >= 8)
            .await;
    }

    /// Two bookings of one seat each on a vehicle that has only one. Returns the seated one first.
    async fn overbooked(cluster: &Cluster) -> (Self, [HoldId; 2]) {
        let train = Self::open_latest(cluster, 2).await;
        let bookings = [train.book(&["1"], 0, 3).await, train.book(&["2"], 0, 3).await];
        train.displace(swap_to(1)).await;
        assert_eq!(train.displaced().await, [bookings[1]]);
        (train, bookings)
    }

    async fn book(&self, seats: &[&str], from: u16, to: u16) -> HoldId {
        let hold = Hold::seats(&self.id, seats.to_vec()).legs(Legs::new(from, to).unwrap());
        let held = self.client.hold(hold).await.unwrap();
        self.client.book(&held).await.unwrap();
        held.hold
    }

    async fn displace(&self, update: pb::TripUpdate) -> pb::Receipt {
        self.client.update_trip(UpdateTrip::new(&self.id, update).displace(true)).await.unwrap()
    }

    async fn cancel(&self, booking: HoldId) {
        self.client.cancel(Cancel::all(&self.id, booking)).await.unwrap();
    }

    async fn read(&self) -> pb::GetTripResponse {
        self.client.trip(&self.id, TripView::default()).await.unwrap()
    }

    async fn lookup(&self, booking: HoldId) -> pb::GetHoldResponse {
        self.client.get_hold(&self.id, booking).await.unwrap()
    }

    /// The displaced bookings, by a search of all trips.
    async fn displaced(&self) -> Vec<HoldId> {
        let request = pb::ListHoldsRequest { displaced: true, ..Default::default() };
        let found = self.client.list_holds(request);
        let ids = found.map_ok(|booking| HoldId::from_slice(&booking.hold_id).unwrap());
        ids.try_collect().await.unwrap()
    }

    async fn assert_seated(&self, booking: HoldId, seats: &[&str]) {
        let found = self.lookup(booking).await;
        assert_eq!((found.state(), &found.ride), (pb::HoldState::Confirmed, &None));
        assert_eq!(found.seats, seats);
    }
}
