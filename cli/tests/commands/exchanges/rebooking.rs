//! `seatgrid trip rebook` and `trip departures`.

use client_sdk::ids::{BuyerId, TripId};
use client_sdk::{Event, HoldBest};
use futures::future::try_join_all;
use serde_json::{Value, json};
use testkit::{DEADLINE, Process};

use super::{book, id, live};
use crate::operator::Operator;

/// Opens a trip that leaves Ash at `hour`, and takes an hour to Birch and another to Cedar.
fn open(operator: &Operator, trip: &str, layout: &str, hour: u8) {
    let [ash, birch, cedar] = [0, 1, 2].map(|hours| format!("2090-01-01T{:02}:00Z", hour + hours));
    operator.script(&format!(
        "trip open {trip} --layout {layout} --stops Ash,Birch,Cedar --departure Ash={ash} \
         --arrival Birch={birch} --departure Birch={birch} --arrival Cedar={cedar}"
    ));
}

#[tokio::test(flavor = "multi_thread")]
async fn departures_are_listed_by_stop_and_time() {
    let operator = Operator::start().await;
    for (trip, hour) in [("late", 12), ("early", 8), ("next", 10), ("off", 9)] {
        open(&operator, trip, "~/two-seats.txt", hour);
    }
    operator.script(
        "trip cancel off
        trip departures --from Birch | 0 | early Birch 2090-01-01T09:00:00Z Cedar 2090-01-01T10:00:00Z 1..2
        trip departures --from Ash --limit 2 | 0 | next | !late | showing the first 2
        trip departures --from Ash --after 2090-01-02T00:00Z --before 2090-01-01T00:00Z | 2",
    );
    let trips = |options: &str| {
        let listing = operator.json(&format!("trip departures {options}")).remove(0);
        assert_eq!(listing["truncated"], false);
        Value::from_iter(
            listing["departures"].as_array().unwrap().iter().map(|it| it["trip"].clone()),
        )
    };
    assert_eq!(trips("--from Ash --to Birch"), json!(["early", "next", "late"]));
    let window = "--after 2090-01-01T10:00Z --before 2090-01-01T12:00Z";
    assert_eq!(trips(&format!("--from Ash {window}")), json!(["next"]));
    assert_eq!(trips("--from Birch --to Ash"), json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plan_says_who_goes_where_and_who_is_left() {
    let operator = Operator::start().await;
    open(&operator, "t", "~/first-class.txt", 8);
    open(&operator, "small", "~/two-seats.txt", 10);
    book(&operator, "t", 1, "F1 F2 --buyer ann --reference order-1");
    book(&operator, "t", 2, "1A 1B 1C --buyer bob");
    operator.script(
        "trip rebook t --to small | 0 | moved 0 booking(s)
        trip rebook t --all | 0 | seatgrid trip rebook t --to small --all --dry-run
        trip cancel t --displace | 0 | seatgrid trip rebook t
        trip rebook t | 0 | small Ash 2090-01-01T10:00:00Z | seatgrid trip rebook t --to small --dry-run
        trip rebook t --to nowhere | 3 | error: trip nowhere: the trip
        trip rebook t --to small --dry-run | 4 | ann Ash Cedar small 1A 1B 2090-01-01T10:00:00Z 2h00m in another zone: Standard | bob Ash Cedar 3 none of the trips has room | would move 1 booking(s) with 2 passenger(s), and leave 1 booking(s) with 3",
    );
    assert_eq!(live(&operator), ["t confirmed ann", "t confirmed bob"]);

    let report = operator.text("trip rebook t --to small -o json", 4);
    let report: Value = serde_json::from_str(&report).unwrap();
    let moved = &report["moved"][0];
    assert_eq!((&moved["hold"], &moved["later_by_ms"]), (&json!(id(1)), &json!(7_200_000)));
    assert_eq!(report["left"][0]["reason"], "no-room");
    let new = moved["new_hold"].as_str().unwrap();
    open(&operator, "large", "~/first-class.txt", 11);
    operator.script(&format!(
        "lookup t #1 | 0 | rebooked as {new} on small
        lookup small {new} | 0 | reference order-1 | rebooked from
        trip rebook t --to small,large | 0 | bob Ash Cedar large | 3h00m | !ann | left 0 booking(s)
        trip rebook t --to small,large | 0 | moved 0 booking(s)
        holds t | 0 | !confirmed"
    ));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_connection_that_the_new_trip_misses_is_listed() {
    let operator = Operator::start().await;
    open(&operator, "t", "~/four-seats.txt", 8);
    open(&operator, "later", "~/four-seats.txt", 10);
    book(&operator, "t", 2, "2A --buyer bob");
    operator.script(
        "trip open ferry --layout ~/two-seats.txt --stops Cedar,Isle \
             --departure Cedar=2090-01-01T10:30Z --arrival Isle=2090-01-01T11:00Z
        bundle hold --trips t,ferry 1A --buyer ann --id #1
        bundle confirm t #1
        trip rebook t --to later --only #1 | 0 | misses the connection with ferry | !bob
        holds t | 0 | bob | !ann",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rebooking_that_is_killed_and_repeated_moves_everybody_once() {
    const PASSENGERS: usize = 40;
    let operator = Operator::start().await;
    let client = &operator.client;
    for (trip, hour) in [("t", 8), ("later", 10), ("last", 12)] {
        open(&operator, trip, "coach-50.json", hour);
    }
    let [trip, later] = ["t", "later"].map(|name| TripId::new(name).unwrap());
    let buyers = Vec::from_iter((0..PASSENGERS).map(|number| format!("buyer-{number:02}")));
    let purchase = async |buyer: &String| {
        let hold = HoldBest::new(&trip, 1).buyer(BuyerId::new(buyer).unwrap());
        client.book(&client.hold(hold).await?).await
    };
    try_join_all(buyers.iter().map(purchase)).await.unwrap();
    operator.script("trip cancel t --displace");

    let line = "trip rebook t --to later,last";
    let mut watch = client.watch(&later, 0);
    assert!(matches!(watch.next().await, Ok(Event::Snapshot(_))));
    let first_run = Process::spawn(&mut operator.command(line));
    let first_change = tokio::time::timeout(DEADLINE, watch.next()).await;
    assert!(matches!(first_change, Ok(Ok(Event::Change(_)))), "{first_change:?}");
    // Sends SIGKILL.
    drop(first_run);
    operator.script(&format!("{line} | 0 | left 0 booking(s)"));

    // The node may still be completing what the first run has decided.
    let expected = Vec::from_iter(buyers.iter().map(|buyer| format!("confirmed {buyer}")));
    testkit::blocking::retry("each passenger has one seat on a later trip", || {
        let live = live(&operator);
        let moved = live.iter().map(|line| match Vec::from_iter(line.split(' '))[..] {
            ["later" | "last", state, buyer, _seat] => format!("{state} {buyer}"),
            _ => line.clone(),
        });
        let mut found = Vec::from_iter(moved);
        found.sort();
        if found == expected { Ok(()) } else { Err(found) }
    });
    operator.script("hold last --best 1\nbundle check --since 2020-01-01T00:00:00Z");
}
