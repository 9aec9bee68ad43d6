//! The SDK's guards, batches and plans while trips change.

use client_sdk::ids::{BuyerId, TripId};
use client_sdk::{Batch, Confirm, Hold, HoldBest, HoldQuantity, UpdateTrip, new_command_id, pb};
use futures::future::try_join_all;

use crate::operator::Operator;

async fn open(options: &str) -> (Operator, TripId) {
    let operator = Operator::start().await;
    operator.script(&format!("trip open t {options}"));
    (operator, TripId::new("t").unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reseated_hold_is_booked_and_cancelled_with_its_present_seats() {
    let (operator, trip) = open("--layout coach-50.json").await;
    let client = &operator.client;
    let hold = Hold::new(&trip, ["9A"]).reference("order-1").buyer(BuyerId::new("ann").unwrap());
    let moved = client.hold(hold).await.unwrap();
    let kept = client.hold(Hold::seats(&trip, ["4A"])).await.unwrap();
    operator.script("trip swap-vehicle t --layout minibus.txt | 0 | ann 9A");
    for (held, has_moved) in [(&moved, true), (&kept, false)] {
        let booked = client.book(held).await.unwrap();
        let present = client.get_hold(&trip, held.hold).await.unwrap();
        assert_eq!((booked.seats, booked.moved), (present.seats, has_moved));
        assert_eq!(client.cancel(held).await.unwrap().left, 0);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_guard_follows_reseating_and_its_own_swap() {
    let (operator, trip) = open("--layout coach-50.json").await;
    let mut guard = operator.client.hold_guarded(HoldBest::new(&trip, 1)).await.unwrap();
    operator.script("trip swap-vehicle t --layout ~/renamed.txt");
    guard.begin_payment().await.unwrap();
    assert_eq!(guard.held().seats, ["S1"]);
    guard.swap(["S1"], ["S4"]).await.unwrap();
    assert_eq!(guard.book().await.unwrap().seats, ["S4"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_that_is_built_again_with_derived_ids_is_replayed() {
    let (operator, trip) = open("--layout coach-50.json").await;
    let id = new_command_id();
    for replayed in [false, true] {
        let hold = HoldBest::new(&trip, 2);
        let confirm = Confirm::new(&trip, hold.id);
        let batch = Batch::new(&trip).hold(hold).confirm(confirm).derive_ids(id);
        assert_eq!(operator.client.send(batch).await.unwrap().replayed, replayed);
    }
    operator.script(&format!("lookup t {} | 0 | confirmed", Batch::derived_id(id, 0)));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_preview_lists_the_retimings_of_all_pages() {
    let (operator, trip) =
        open("--layout hall-1000.json --stops A,B --departure A=2090-01-01T08:00Z").await;
    operator.script("trip update t --capacity Standing=20000");
    let client = &operator.client;
    let stop = |name: &str| pb::Stop { name: name.into(), departure_ms: 1, ..Default::default() };
    let update = pb::TripUpdate { stops: vec![stop("A"), stop("B")], ..Default::default() };
    let first = pb::PreviewUpdateRequest {
        trip_id: "t".into(),
        update: Some(update.clone()),
        ..Default::default()
    };
    let mut holds = 0;
    while client.preview_update_page(first.clone()).await.unwrap().next_page_token.is_empty() {
        let hold = || HoldQuantity::new(&trip, "Standing", 1).reference("x".repeat(128));
        holds += try_join_all((0..1000).map(|_| client.hold(hold()))).await.unwrap().len();
    }
    let plan = client.preview_update(&trip, &update).await.unwrap();
    assert_eq!((plan.retimings.len(), plan.retimed as usize), (holds, holds));
    client.update_trip(UpdateTrip::new(&trip, update).as_previewed(&plan)).await.unwrap();
}
