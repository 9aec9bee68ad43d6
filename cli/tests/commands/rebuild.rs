//! The feed and a watch each suffice to rebuild a seat map.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;
use std::time::Duration;

use client_sdk::ids::{Legs, TripId};
use client_sdk::{Client, FeedStart, ReplicaError, SeatMapView, TripReplica, TripView, pb};
use serde_json::{Value, json};

use crate::operator::Operator;

const SEAT_SOLD_TWICE: &str = "trip open t --layout coach-50.json --stops A,B
    hold t 1A --legs 0..1 --id #1
    confirm t #1
    trip update t --stops X,A,B
    hold t 1A --from X --to A --id #2
    confirm t #2";

const LATER_CHANGES: &str = "cancel t #2
    transfer t #1 --to bo
    hold t 9A 9B --from A --id #3
    pay t #3
    swap t #3 --give 9A --take 9C
    block t 4A 4B --legs 0..1 --reason crew --if-names NAMES --id #4
    unblock t #4 4A
    channel set t box 8A
    trip swap-vehicle t --layout minibus.txt
    channel remove t box
    trip swap-vehicle t --layout ~/two-seats.txt --displace
    block t 1A --legs 1..2 --displace --if-names NAMES
    trip swap-vehicle t --layout minibus.txt
    trip swap-vehicle t --layout hall-1000.json --force
    hold t --zone Standing --quantity 4 --to A --id #5
    hold t --zone Standing --quantity 2
    confirm t #5
    cancel t #5 --quantity 1
    trip update t --capacity Standing=20
    trip update t --stops X,A --force
    trip cancel t";

fn trip() -> TripId {
    TripId::new("t").unwrap()
}

async fn feed(client: &Client) -> Vec<pb::FeedChange> {
    let read = client.read_feed(client.shard_of(&trip()), FeedStart::Oldest, 0, Duration::ZERO);
    read.await.unwrap().changes
}

async fn assert_equals_the_trip(client: &Client, replica: &TripReplica) {
    let single = (1..replica.stops().len() as u16).map(|to| Legs::new(to - 1, to).ok());
    for legs in single.chain([None]) {
        let read = client.trip(&trip(), TripView { legs, ..TripView::with_seats() }).await.unwrap();
        assert_eq!((replica.version(), replica.stops()), (read.version, &read.stops[..]));
        assert!(replica.channels().eq(&read.channels));
        assert!(legs.is_some() || replica.seats().eq(&read.seats));
        for seat in &read.seats {
            assert_eq!(replica.seat_state(seat.number, legs), Some(seat.state()));
        }
        for zone in &read.zones {
            assert_eq!(replica.free(&zone.zone, legs), zone.totals.map(|totals| totals.free));
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn json_output_places_each_booking_after_a_stop_is_inserted() {
    let operator = Operator::start().await;
    operator.script(SEAT_SOLD_TWICE);
    let changes = operator.json("feed tail --no-follow");
    let [opened, held, first, updated, _, second] = &changes[..] else { panic!("{changes:?}") };
    assert_eq!(opened["definition"]["layout"]["seats"][0]["name"], "1A");
    assert!(held["expires_at_ms"].is_u64() && held["fence"].is_u64());
    assert_eq!(updated["definition"]["stop_mapping"], json!([1, 2]));
    assert_eq!(updated["definition"]["timetable"][0]["stop"], "X");
    let places = |one: &Value| json!([one["names"], one["legs"], one["state"]]);
    let sold = |legs| json!([["1A"], legs, "sold"]);
    assert_eq!([first, second].map(places), ["0..1", "0..1"].map(sold));

    let mut watch =
        operator.command("trip watch t -o json").stdout(Stdio::piped()).spawn().unwrap();
    let line = BufReader::new(watch.stdout.take().unwrap()).lines().next();
    watch.kill().unwrap();
    watch.wait().unwrap();
    let snapshot: Value = serde_json::from_str(&line.unwrap().unwrap()).unwrap();
    let owners = snapshot["owners"].as_array().unwrap();
    let owner = |change: &Value| owners.iter().find(|one| one["hold"] == change["hold"]).unwrap();
    assert_eq!([first, second].map(owner).map(places), ["1..2", "0..1"].map(sold));
}

#[tokio::test(flavor = "multi_thread")]
async fn replicas_equal_the_trip_on_every_leg_after_every_command() {
    let operator = Operator::start().await;
    operator.script(SEAT_SOLD_TWICE);
    let client = &operator.client;
    let mut watch = client.watch(&trip(), 0).with_owners();
    let mut replica = TripReplica::default();
    let mut view = SeatMapView::default();
    view.apply(&watch.next().await.unwrap()).unwrap();
    for line in LATER_CHANGES.lines() {
        let names_id = client.trip(&trip(), TripView::default()).await.unwrap().names_id;
        operator.script(&line.replace("NAMES", &format!("{names_id:016x}")));
        feed(client).await.iter().for_each(|change| replica.apply_feed(change).unwrap());
        while view.version() < replica.version() {
            view.apply(&watch.next().await.unwrap()).unwrap();
        }
        assert_equals_the_trip(client, &replica).await;
        assert_equals_the_trip(client, view.replica()).await;
        assert_eq!(Vec::from_iter(replica.owners()), Vec::from_iter(view.replica().owners()));
        assert!(
            view.seats().map(|(_, seat)| seat.state).eq(replica.seats().map(|seat| seat.state()))
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replica_restarts_with_a_reopened_trip_and_reports_gaps() {
    let operator = Operator::start().await;
    operator.script(SEAT_SOLD_TWICE);
    operator.script(
        "trip archive t --force
        trip open t --layout minibus.txt
        hold t 2A",
    );
    let changes = feed(&operator.client).await;
    let [old @ .., opened, held] = &changes[..] else { panic!("{changes:?}") };
    let mut replica = TripReplica::default();
    old.iter().for_each(|change| replica.apply_feed(change).unwrap());
    assert_eq!((replica.is_removed(), replica.owners().count()), (true, 2));

    let before = replica.clone();
    assert!(matches!(replica.apply_feed(held), Err(ReplicaError::Gap(_))));
    let undefined = pb::FeedChange { definition: None, ..opened.clone() };
    assert!(matches!(replica.apply_feed(&undefined), Err(ReplicaError::Incomplete(_))));
    assert_eq!(replica, before);

    changes.iter().chain(old).for_each(|change| replica.apply_feed(change).unwrap());
    assert_equals_the_trip(&operator.client, &replica).await;
}
