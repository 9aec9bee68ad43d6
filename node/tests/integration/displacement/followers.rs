//! Consumers that know nothing of rides still rebuild the right occupancy.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use futures::TryStreamExt as _;
use seatgrid_client_sdk::pb::{self, ChangeKind, SeatState};
use seatgrid_client_sdk::{Cancel, CancelTrip, Event, FeedStart, TripReplica, Watch};

use super::{Train, legs, swap_to};
use crate::support::Cluster;

/// The places of one owner.
#[derive(Clone, Debug, Default, PartialEq)]
struct Places {
    seats: BTreeSet<String>,
    zone: String,
    quantity: u32,
    legs: pb::Legs,
}

/// Applies the rules of the manual of release 0.5.0, and reads no field that it lacked.
#[derive(Default)]
struct Consumer {
    owners: BTreeMap<Bytes, Places>,
    cancelled: BTreeSet<Bytes>,
}

impl Consumer {
    fn apply(&mut self, record: &pb::FeedChange) {
        let change = record.change.as_ref().unwrap();
        if change.kind() == ChangeKind::Cancelled {
            self.cancelled.insert(change.hold_id.clone());
        }
        if let Some(new) = record.definition.as_ref().filter(|it| !it.stop_mapping.is_empty()) {
            let stop = |old: u32| u32::try_from(new.stop_mapping[old as usize]).unwrap();
            for Places { legs, .. } in self.owners.values_mut() {
                *legs = pb::Legs { from: stop(legs.from), to: stop(legs.to) };
            }
        }
        if record.seat_names.is_empty() && change.quantity == 0 {
            return;
        }
        let places = self.owners.entry(change.hold_id.clone()).or_default();
        if change.state() == SeatState::Free {
            assert!(record.seat_names.iter().all(|seat| places.seats.remove(seat)), "{record:?}");
            places.quantity -= change.quantity;
        } else {
            if change.kind() != ChangeKind::SwappedIn {
                *places = Places::default();
            }
            places.seats.extend(record.seat_names.clone());
            places.quantity += change.quantity;
            places.zone.clone_from(&change.zone);
            places.legs = change.legs.unwrap();
        }
        self.owners.retain(|_, places| !places.seats.is_empty() || places.quantity > 0);
        self.assert_no_seat_is_shared();
    }

    fn assert_no_seat_is_shared(&self) {
        let mut taken = BTreeSet::new();
        for Places { seats, legs, .. } in self.owners.values() {
            for leg in legs.from..legs.to {
                assert!(seats.iter().all(|seat| taken.insert((seat, leg))), "{:?}", self.owners);
            }
        }
    }
}

/// Follows one trip in three ways.
struct Followers {
    consumer: Consumer,
    offset: u64,
    of_feed: TripReplica,
    watch: Watch,
    of_watch: TripReplica,
    /// The changes of the feed and of the watch, by version.
    fed: BTreeMap<u64, pb::Change>,
    watched: BTreeMap<u64, pb::Change>,
}

impl Followers {
    fn new(train: &Train) -> Self {
        Self {
            consumer: Consumer::default(),
            offset: 0,
            of_feed: TripReplica::default(),
            watch: train.client.watch(&train.id, 0).with_owners(),
            of_watch: TripReplica::default(),
            fed: BTreeMap::new(),
            watched: BTreeMap::new(),
        }
    }

    /// Catches up, and compares each follower with the lists of the trip.
    async fn check(&mut self, train: &Train) {
        let Train { client, id } = train;
        let version = train.read().await.version;
        while self.of_feed.version() < version {
            let from = FeedStart::Offset(self.offset);
            let wait = Duration::from_secs(1);
            let batch = client.read_feed(client.shard_of(id), from, 100, wait).await.unwrap();
            self.offset = batch.next_offset;
            for record in batch.changes {
                self.consumer.apply(&record);
                self.of_feed.apply_feed(&record).unwrap();
                self.fed.extend(record.change.map(|change| (change.version, change)));
            }
        }
        while self.of_watch.version() < version {
            let event = self.watch.next().await.unwrap();
            self.of_watch.apply(&event).unwrap();
            if let Event::Change(change) = event {
                assert_eq!(change.ride, self.fed[&change.version].ride);
                self.watched.insert(change.version, change);
            }
        }
        let listed = listed_places(train).await;
        assert_eq!(self.consumer.owners, listed);
        assert_eq!(places_of(&self.of_feed), listed);
        assert_eq!(places_of(&self.of_watch), listed);
    }
}

async fn listed_places(Train { client, id }: &Train) -> BTreeMap<Bytes, Places> {
    let request = pb::ListHoldsRequest { trip_id: id.to_string(), ..Default::default() };
    let holds: Vec<_> = client.list_holds(request).try_collect().await.unwrap();
    let blocks = client.list_blocks(id).await.unwrap();
    let holds = holds.into_iter().map(|it| (it.hold_id, it.seats, it.zone, it.quantity, it.legs));
    let blocks =
        blocks.into_iter().map(|it| (it.block_id, it.seats, it.zone, it.quantity, it.legs));
    let mut all = BTreeMap::new();
    for (id, seats, zone, quantity, legs) in holds.chain(blocks) {
        if !seats.is_empty() || quantity > 0 {
            let seats = BTreeSet::from_iter(seats);
            all.insert(id, Places { seats, zone, quantity, legs: legs.unwrap() });
        }
    }
    all
}

fn places_of(replica: &TripReplica) -> BTreeMap<Bytes, Places> {
    let places = |owner: &pb::Owner| Places {
        seats: owner.seats.iter().map(|&seat| replica.seat(seat).unwrap().name.clone()).collect(),
        zone: owner.zone.clone(),
        quantity: owner.quantity,
        legs: owner.legs.unwrap(),
    };
    replica.owners().map(|owner| (owner.hold_id.clone(), places(owner))).collect()
}

fn stops(names: &[&str]) -> pb::TripUpdate {
    let stop = |name: &&str| pb::Stop { name: (*name).into(), ..Default::default() };
    pb::TripUpdate { stops: names.iter().map(stop).collect(), ..Default::default() }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_feed_and_a_watch_give_the_occupancy_through_every_kind_of_disruption() {
    let cluster = Cluster::start().await;
    let train = Train::open_latest(&cluster, 5).await;
    let Train { client, id } = &train;
    let early = train.book(&["1"], 0, 1).await;
    let late = train.book(&["1"], 2, 3).await;
    let whole = train.book(&["2"], 0, 3).await;
    let party = train.book(&["3", "4"], 0, 3).await;
    let last = train.book(&["5"], 0, 3).await;
    let mut followers = Followers::new(&train);
    followers.check(&train).await;

    train.displace(swap_to(2)).await;
    followers.check(&train).await;
    for booking in [early, whole] {
        train.cancel(booking).await;
        followers.check(&train).await;
    }
    let block = pb::NewBlock { legs: legs(1, 2), ..pb::NewBlock::of_seats(["2"]) };
    let block = train.displace(pb::TripUpdate::default().with_block(block)).await.block_id;
    followers.check(&train).await;
    client.cancel(Cancel::quantity(id, party, 1)).await.unwrap();
    followers.check(&train).await;
    for update in [
        pb::TripUpdate::default().with_other_zone("Standard", "Deck"),
        stops(&["Ash", "Birch", "Cedar"]),
        stops(&["Acre", "Ash", "Birch", "Cedar", "Dale"]),
        swap_to(5).with_unblock(block.unwrap()),
    ] {
        train.displace(update).await;
        followers.check(&train).await;
    }
    assert_eq!(train.displaced().await, []);
    client.cancel_trip(CancelTrip::new(id).displace(true)).await.unwrap();
    followers.check(&train).await;

    assert_eq!(followers.consumer.owners, BTreeMap::new());
    assert_eq!(BTreeSet::from_iter(train.displaced().await), [late, party, last].into());
    for kept in [late, last] {
        assert!(!followers.consumer.cancelled.contains(&kept.as_bytes()[..]));
    }
    let is_seating = |it: &pb::Change| it.kind() == ChangeKind::SwappedIn && it.ride.is_some();
    assert!(followers.watched.values().any(is_seating));
    let tells_of_no_place = |it: &pb::Change| {
        let is_displaced = it.ride.as_ref().is_some_and(|ride| ride.displaced);
        it.kind() == ChangeKind::SwappedOut
            && it.seats.is_empty()
            && it.quantity == 0
            && is_displaced
    };
    assert!(followers.fed.values().any(tells_of_no_place));
    cluster.audit().await;
    cluster.stop().await;
}
