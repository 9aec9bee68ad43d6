//! The exchanges of the Rust SDK.

use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb::{self, Code, HoldState};
use client_sdk::{
    Cancel, ConfirmBundle, Error, Exchange, Held, Hold, ReplacedBooking, Swap, Transfer,
};

use crate::operator::Operator;

/// A booking of 1A and 1B on the trip `a`, and the empty trip `b`.
async fn booked() -> (Operator, Held, TripId) {
    let operator = Operator::start().await;
    for trip in ["a", "b"] {
        operator.script(&format!(
            "trip open {trip} --layout minibus.txt --stops Ash,Birch \
             --departure Ash=2090-01-01T08:00Z"
        ));
    }
    let [a, b] = ["a", "b"].map(|trip| TripId::new(trip).unwrap());
    let held = operator.client.hold(Hold::seats(&a, ["1A", "1B"])).await.unwrap();
    operator.client.book(&held).await.unwrap();
    (operator, held, b)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_exchange_is_held_confirmed_and_replayed() {
    let (operator, held, b) = booked().await;
    let client = &operator.client;
    let old = async || client.get_hold(&held.trip, held.hold).await.unwrap();
    let one_seat = ReplacedBooking::from(&held).seats(["1A"]);
    let first = Exchange::new([one_seat], [Hold::seats(&b, ["4A"])]);
    assert_eq!(client.hold_exchange(first.clone()).await.unwrap().state(), HoldState::Held);
    assert_eq!(old().await.seats, ["1A", "1B"]);
    client.confirm_bundle(ConfirmBundle::new(&b, first.id)).await.unwrap();
    assert_eq!(old().await.seats, ["1B"]);

    let rest = Exchange::new([&old().await], [Hold::seats(&b, ["4B"])]);
    let bundle = client.exchange(rest.clone()).await.unwrap();
    assert_eq!(bundle.state(), HoldState::Confirmed);
    assert_eq!(HoldId::from_slice(&bundle.replaces[0].hold_id).unwrap(), held.hold);
    assert_eq!(old().await.exchange.unwrap().replaced_by[0].hold_id, bundle.bundle_id);
    assert!(client.send(rest.clone().confirm(true)).await.unwrap().replayed);

    client.cancel(Cancel::all(&b, rest.id)).await.unwrap();
    assert_eq!(client.exchange(rest).await.unwrap_err().code(), Code::HoldCancelled);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_exchange_sends_the_guards_that_it_has() {
    let (operator, held, b) = booked().await;
    let client = &operator.client;
    let refusal = async |old: ReplacedBooking| {
        client.exchange(Exchange::new([old], [Hold::seats(&b, ["4A"])])).await.unwrap_err()
    };
    let whole = ReplacedBooking::new(&held.trip, held.hold);
    for none in [whole.clone().seats([""; 0]), whole.quantity(0)] {
        assert!(matches!(refusal(none).await, Error::Invalid(_)));
    }

    let lookup = client.get_hold(&held.trip, held.hold).await.unwrap();
    client.cancel(Cancel::seats(&held.trip, held.hold, ["1B"])).await.unwrap();
    assert_eq!(refusal((&lookup).into()).await.code(), Code::VersionMismatch);
    client.transfer(Transfer::new(&held.trip, held.hold, "bob".parse().unwrap())).await.unwrap();
    assert_eq!(refusal((&held).into()).await.code(), Code::HoldFenced);
    assert_eq!(super::live(&operator), ["a confirmed bob 1A"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repeated_exchange_says_that_its_booking_stands_on_other_seats() {
    let (operator, held, b) = booked().await;
    let client = &operator.client;
    let request = Exchange::new([&held], [Hold::seats(&b, ["4A"])]);
    client.exchange(request.clone()).await.unwrap();
    client.swap(Swap::new(&b, request.id, ["4A"], ["4B"])).await.unwrap();
    assert_eq!(client.exchange(request).await.unwrap_err().code(), Code::HoldConfirmed);
}

#[tokio::test(flavor = "multi_thread")]
async fn departures_are_listed_over_all_pages() {
    let (operator, ..) = booked().await;
    let request =
        pb::ListDeparturesRequest { from_stop: "Ash".into(), page_size: 1, ..Default::default() };
    let departures = operator.client.list_departures(request).await.unwrap();
    assert_eq!(Vec::from_iter(departures.iter().map(|it| it.trip_id.as_str())), ["a", "b"]);
}
