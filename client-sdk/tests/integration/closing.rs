//! `close` waits for open guards.

use std::sync::Arc;
use std::time::Duration;

use seatgrid_client_sdk::ids::TripId;
use seatgrid_client_sdk::{Client, Hold, HoldGuard, Options};
use tokio::time::{Instant, sleep};

use crate::clock;
use crate::fake::{self, Node};

const SECOND: Duration = Duration::from_secs(1);

async fn open_guard() -> (Node, Client, HoldGuard) {
    clock::start();
    let node = fake::single(Arc::new(fake::yes)).await;
    let client = Client::connect([&node.endpoint], Options::default()).await.unwrap();
    let hold = Hold::seats(&TripId::new("trip-1").unwrap(), ["1A"]);
    let guard = client.hold_guarded(hold).await.unwrap();
    (node, client, guard)
}

#[tokio::test(start_paused = true)]
async fn close_waits_for_the_confirm_of_a_guard_in_another_task() {
    let (node, client, mut guard) = open_guard().await;
    let (paying, is_paying) = tokio::sync::oneshot::channel();
    tokio::spawn(async move {
        guard.begin_payment().await.unwrap();
        paying.send(()).unwrap();
        sleep(SECOND).await;
        guard.confirm().await.unwrap();
    });
    is_paying.await.unwrap();
    client.close().await;
    assert_eq!(node.commands(), 3, "the hold, the payment and the confirm");
}

#[tokio::test(start_paused = true)]
async fn close_waits_for_the_release_of_a_guard_that_is_dropped_meanwhile() {
    let (node, client, guard) = open_guard().await;
    let closing = tokio::spawn(client.close());
    sleep(SECOND).await;
    assert!(!closing.is_finished());
    drop(guard);
    closing.await.unwrap();
    assert_eq!(node.commands(), 3, "the hold, the read of its state and the release");
}

#[tokio::test(start_paused = true)]
async fn close_waits_no_longer_than_its_timeout_and_not_for_its_callers_own_guard() {
    let (_node, client, _guard) = open_guard().await;
    let started = Instant::now();
    client.clone().close().await;
    assert_eq!(started.elapsed().as_secs(), 0);
    tokio::spawn(client.with_close_timeout(SECOND).close()).await.unwrap();
    assert_eq!(started.elapsed().as_secs(), 1);
}
