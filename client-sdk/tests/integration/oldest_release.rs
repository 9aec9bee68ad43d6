//! A client refuses a node that is older than the oldest release that works.

use std::sync::Arc;
use std::time::Duration;

use seatgrid_client_sdk::ids::TripId;
use seatgrid_client_sdk::{Client, Error, Hold, Options};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use crate::clock;
use crate::fake::{self, Node, topology, yes};

#[tokio::test(start_paused = true)]
async fn connecting_to_a_node_that_is_too_old_fails_at_once() {
    clock::start();
    let node = fake::single(Arc::new(yes)).await;
    node.set_too_old(true);
    let started = Instant::now();
    let Err(error) = Client::connect([&node.endpoint], Options::default()).await else {
        panic!("the client has connected");
    };
    assert!(matches!(error, Error::Invalid(_)), "{error:?}");
    let message = error.to_string();
    assert!(message.contains(&node.endpoint) && message.contains("0.5.0 or later"), "{message}");
    assert!(started.elapsed() < Options::default().deadline / 2, "the error is not retried");
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_is_too_old_gets_no_command_until_it_is_upgraded() {
    clock::start();
    let (view, receiver) = watch::channel(Default::default());
    let seed = Node::start(receiver.clone(), Arc::new(yes), None).await;
    let leader = Node::start(receiver, Arc::new(yes), None).await;
    view.send_replace(topology(&[leader.endpoint.clone(), seed.endpoint.clone()], &[1], 1));
    leader.set_too_old(true);
    let client = Client::connect([&seed.endpoint], Options::default()).await.unwrap();
    let trip = TripId::new("trip-1").unwrap();

    // A new client asks the advertised addresses for their topology in the background.
    sleep(Duration::from_secs(2)).await;
    client.hold(Hold::seats(&trip, ["1A"])).await.map(drop).unwrap();
    assert_eq!(leader.commands(), 0);

    leader.set_too_old(false);
    client.history().await.unwrap();
    client.hold(Hold::seats(&trip, ["1B"])).await.map(drop).unwrap();
    assert_eq!(leader.commands(), 1);
}
