//! The hold guard, watching, and opening large trips.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::StreamExt as _;
use seatgrid_client_sdk::ids::TripId;
use seatgrid_client_sdk::pb::pipeline_command::Command;
use seatgrid_client_sdk::pb::pipeline_reply::Reply;
use seatgrid_client_sdk::pb::watch_response::Event as Wire;
use seatgrid_client_sdk::pb::{self, PipelineCommand};
use seatgrid_client_sdk::{CancelWith, Client, Error, Event, Hold, OpenTrip, Options};
use testkit::until;
use tokio::sync::watch;

use crate::clock;
use crate::fake;
use crate::fake::{Events, Node, topology, yes};

fn trip() -> TripId {
    TripId::new("trip-1").unwrap()
}

/// A node that records the types of the commands it receives.
async fn recording() -> (Node, Arc<Mutex<Vec<&'static str>>>) {
    let seen: Arc<Mutex<Vec<&'static str>>> = Arc::default();
    let log = seen.clone();
    let node = fake::single(Arc::new(move |command: &PipelineCommand| {
        log.lock().unwrap().push(match command.command.as_ref().unwrap() {
            Command::Hold(_) => "hold",
            Command::Confirm(_) => "confirm",
            Command::Release(_) => "release",
            Command::Extend(_) => "extend",
            Command::BeginPayment(_) => "begin_payment",
            Command::GetHold(_) => "get_hold",
            Command::OpenTrip(_) => "open_trip",
            _ => "other",
        });
        yes(command)
    }))
    .await;
    (node, seen)
}

#[tokio::test(start_paused = true)]
async fn a_guard_that_is_dropped_releases_its_hold() {
    clock::start();
    let (node, seen) = recording().await;
    let client = Client::connect([&node.endpoint], Options::default()).await.unwrap();
    drop(client.hold_guarded(Hold::seats(&trip(), ["1A"])).await.unwrap());
    until("the release", async || *seen.lock().unwrap() == ["hold", "get_hold", "release"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_guarded_call_that_is_dropped_releases_what_it_may_have_held() {
    clock::start();
    let (node, seen) = recording().await;
    let client = Client::connect([&node.endpoint], Options::default()).await.unwrap();
    node.set_silent(true);
    let hold = Hold::seats(&trip(), ["1A"]);
    let call = tokio::spawn({
        let client = client.clone();
        async move { client.hold_guarded(hold).await.map(drop) }
    });
    until("the hold", async || node.commands() == 1).await;
    node.set_silent(false);
    call.abort();
    // The release must follow the hold, or it would have no effect.
    until("the release", async || *seen.lock().unwrap() == ["hold", "get_hold", "release"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_guard_releases_nothing_once_its_client_has_begun_the_payment() {
    clock::start();
    let (node, seen) = recording().await;
    let client = Client::connect([&node.endpoint], Options::default()).await.unwrap();
    let guard = client.hold_guarded(Hold::seats(&trip(), ["1A"])).await.unwrap();
    client.begin_payment(guard.held()).await.unwrap();
    drop(guard);
    // This waits for the guard's background work.
    client.close().await;
    assert_eq!(*seen.lock().unwrap(), ["hold", "begin_payment"]);
}

#[tokio::test(start_paused = true)]
async fn a_guard_releases_nothing_after_a_payment_with_an_unknown_outcome() {
    clock::start();
    let (node, seen) = recording().await;
    let client = Client::connect([&node.endpoint], Options::default()).await.unwrap();
    let mut guard = client.hold_guarded(Hold::seats(&trip(), ["1A"])).await.unwrap();
    node.set_silent(true);
    assert!(matches!(guard.begin_payment().await, Err(Error::Unknown { .. })));
    node.set_silent(false);
    drop(guard);
    client.close().await;
    assert!(!seen.lock().unwrap().contains(&"release"));
}

#[tokio::test(start_paused = true)]
async fn a_cancel_of_a_hold_carries_its_fence() {
    clock::start();
    let (node, _) = recording().await;
    let client = Client::connect([&node.endpoint], Options::default()).await.unwrap();
    let held = client.hold(Hold::seats(&trip(), ["1A"])).await.unwrap();
    assert_eq!(CancelWith::from(&held).fence, Some(held.fence));
}

/// A node that is unavailable for releases until the hold is sent again. By then, the hold is in
/// `later_state`. Records the type of each command, without the repeats of a call's retries.
async fn failing_one_release(later_state: pb::HoldState) -> (Node, Arc<Mutex<Vec<&'static str>>>) {
    let seen: Arc<Mutex<Vec<&'static str>>> = Arc::default();
    let log = seen.clone();
    let node = fake::single(Arc::new(move |command: &PipelineCommand| {
        let is_hold = matches!(command.command, Some(Command::Hold(_)));
        let mut log = log.lock().unwrap();
        log.push(if is_hold { "hold" } else { "release" });
        log.dedup();
        let is_first_round = log.len() <= 2;
        if is_hold {
            let state = if is_first_round { pb::HoldState::Held } else { later_state };
            let held =
                pb::HoldResponse { replayed: true, state: state.into(), ..Default::default() };
            vec![pb::PipelineReply { tag: command.tag, reply: Some(Reply::Held(held)) }]
        } else if is_first_round {
            fake::problem(command, pb::Problem::new(pb::Code::Unavailable, "no quorum"))
        } else {
            yes(command)
        }
    }))
    .await;
    (node, seen)
}

#[tokio::test(start_paused = true)]
async fn a_hold_with_an_unknown_outcome_is_checked_again_before_each_release() {
    clock::start();
    for (later_state, expected) in [
        (pb::HoldState::Paying, vec!["hold", "release", "hold"]),
        (pb::HoldState::Held, vec!["hold", "release", "hold", "release"]),
    ] {
        let (node, seen) = failing_one_release(later_state).await;
        let options = Options { deadline: Duration::from_secs(1), ..Options::default() };
        let client = Client::connect([&node.endpoint], options).await.unwrap();
        node.set_silent(true);
        let guarded = client.hold_guarded(Hold::seats(&trip(), ["1A"])).await;
        assert!(matches!(guarded, Err(Error::Unknown { .. })));
        node.set_silent(false);
        until("the second check", async || seen.lock().unwrap().len() >= 3).await;
        // This waits for the guard's background work.
        client.close().await;
        assert_eq!(*seen.lock().unwrap(), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn a_confirm_that_is_dropped_releases_nothing() {
    clock::start();
    let (node, seen) = recording().await;
    let client = Client::connect([&node.endpoint], Options::default()).await.unwrap();
    let guard = client.hold_guarded(Hold::seats(&trip(), ["1A"])).await.unwrap();
    node.set_silent(true);
    let confirm = tokio::spawn(guard.confirm());
    until("the confirm", async || node.commands() == 2).await;
    confirm.abort();
    assert!(confirm.await.unwrap_err().is_cancelled());
    node.set_silent(false);
    // Any release from the guard would arrive before these finish.
    for _ in 0..3 {
        let _held = client.hold(Hold::seats(&trip(), ["1B"])).await.unwrap();
    }
    assert_eq!(*seen.lock().unwrap(), ["hold"; 4]);
}

#[tokio::test(start_paused = true)]
async fn a_guard_that_is_confirmed_or_kept_releases_nothing() {
    clock::start();
    let (node, seen) = recording().await;
    let client = Client::connect([&node.endpoint], Options::default()).await.unwrap();
    let guard = client.hold_guarded(Hold::seats(&trip(), ["1A"])).await.unwrap();
    guard.confirm().await.unwrap();
    let guard = client.hold_guarded(Hold::seats(&trip(), ["1B"])).await.unwrap();
    let held = guard.into_held();
    client.confirm(&held).await.unwrap();
    assert_eq!(*seen.lock().unwrap(), ["hold", "confirm", "hold", "confirm"]);
}

#[tokio::test(start_paused = true)]
async fn only_the_last_guard_of_a_hold_releases_it() {
    clock::start();
    let (node, seen) = recording().await;
    let client = Client::connect([&node.endpoint], Options::default()).await.unwrap();
    let first = client.hold_guarded(Hold::seats(&trip(), ["1A"])).await.unwrap();
    let mut second = client.guard(first.held().clone());
    drop(first);
    // A release from the first guard would arrive before these finish.
    for _ in 0..2 {
        second.extend(Duration::from_secs(60)).await.unwrap();
    }
    drop(second);
    let expected = ["hold", "extend", "extend", "get_hold", "release"];
    until("the release", async || *seen.lock().unwrap() == expected).await;
}

#[tokio::test(start_paused = true)]
async fn the_guard_of_a_duplicate_request_leaves_the_hold_alone() {
    clock::start();
    let node = fake::single(Arc::new(|command: &PipelineCommand| {
        let state = pb::HoldState::Held.into();
        let held = pb::HoldResponse { replayed: true, state, ..Default::default() };
        vec![pb::PipelineReply { tag: command.tag, reply: Some(Reply::Held(held)) }]
    }))
    .await;
    let client = Client::connect([&node.endpoint], Options::default()).await.unwrap();
    for _ in 0..3 {
        drop(client.hold_guarded(Hold::seats(&trip(), ["1A"])).await.unwrap());
    }
    assert_eq!(node.commands(), 3, "only the holds were sent");
}

#[tokio::test(start_paused = true)]
async fn a_guard_extends_itself_until_it_ends() {
    clock::start();
    let (node, seen) = recording().await;
    let client = Client::connect([&node.endpoint], Options::default()).await.unwrap();
    let guard = client.hold_guarded(Hold::seats(&trip(), ["1A"])).await.unwrap();
    let guard = guard.auto_extend(Duration::from_millis(30));
    let extended = || seen.lock().unwrap().iter().filter(|&&what| what == "extend").count() >= 3;
    until("the third extension", async || extended()).await;
    guard.release().await.unwrap();
    assert_eq!(seen.lock().unwrap().last(), Some(&"release"));
}

#[tokio::test(start_paused = true)]
async fn a_trip_too_large_for_one_message_is_streamed() {
    clock::start();
    let (node, seen) = recording().await;
    let client = Client::connect([&node.endpoint], Options::default()).await.unwrap();
    let row = |n: u32| pb::Row {
        deck: 0,
        places: (0..100)
            .map(|p| pb::Place { seat: format!("{n}-{p}"), ..Default::default() })
            .collect(),
    };
    let layout =
        |rows: u32| pb::Layout { rows: (0..rows).map(row).collect(), ..Default::default() };
    let small = OpenTrip::with_wire_layout(&trip(), layout(10));
    client.open_trip(small).await.unwrap();
    assert_eq!(*seen.lock().unwrap(), ["open_trip"]);
    let large = OpenTrip::with_wire_layout(&trip(), layout(1_000));
    let parts = client.open_trip(large).await.unwrap().places;
    assert!(parts > 3, "{parts} parts");
}

fn change(version: u64) -> pb::WatchResponse {
    let change = pb::Change { version, ..Default::default() };
    pb::WatchResponse { event: Some(Wire::Change(change)), progress: false }
}

fn snapshot(version: u64) -> pb::WatchResponse {
    let trip = pb::GetTripResponse { version, ..Default::default() };
    pb::WatchResponse { event: Some(Wire::Snapshot(trip)), progress: false }
}

#[tokio::test(start_paused = true)]
async fn a_watch_resumes_after_a_break_and_repairs_gaps() {
    clock::start();
    let asked: Arc<Mutex<Vec<u64>>> = Arc::default();
    let log = asked.clone();
    let feed = move |from: u64| -> Events {
        log.lock().unwrap().push(from);
        let events = match from {
            // Ends after two changes.
            0 => vec![snapshot(4), change(5), change(6)],
            // Leaves 8 out.
            6 => vec![change(6), change(7), change(9)],
            // The intermediate changes are no longer retained.
            7 => vec![snapshot(20), change(21)],
            _ => return futures::stream::pending().boxed(),
        };
        futures::stream::iter(events.into_iter().map(Ok)).boxed()
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let endpoint = format!("http://{}", listener.local_addr().unwrap());
    let (_tx, rx) = watch::channel(topology(std::slice::from_ref(&endpoint), &[1], 1));
    let _node = Node::serve(listener, rx, Arc::new(yes), Some(Arc::new(feed)));
    let client = Client::connect([endpoint], Options::default()).await.unwrap();
    let mut watch = client.watch(&trip(), 0);
    let mut versions = Vec::new();
    while versions.len() < 6 {
        versions.push(match watch.next().await.unwrap() {
            Event::Snapshot(trip) => (true, trip.version),
            Event::Change(change) => (false, change.version),
        });
    }
    let expected = [(true, 4), (false, 5), (false, 6), (false, 7), (true, 20), (false, 21)];
    assert_eq!(versions, expected);
    assert_eq!(*asked.lock().unwrap(), [0, 6, 7]);
}
