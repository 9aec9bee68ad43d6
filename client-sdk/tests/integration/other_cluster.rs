//! A client stays with its cluster. The fake node ignores the cluster's name.

use std::sync::Arc;
use std::time::Duration;

use seatgrid_client_sdk::ids::TripId;
use seatgrid_client_sdk::pb::GetTopologyResponse;
use seatgrid_client_sdk::{Client, Error, Hold, Options};
use tokio::sync::watch;
use tokio::time::sleep;

use crate::clock;
use crate::fake::{Node, topology, yes};

type View = watch::Sender<GetTopologyResponse>;

async fn node() -> (Node, View) {
    let (view, receiver) = watch::channel(GetTopologyResponse::default());
    (Node::start(receiver, Arc::new(yes), None).await, view)
}

/// Makes a node say that it belongs to this cluster, whose leader is at the address of `leader`.
fn belong(view: &View, id: &str, uid: &str, leader: &Node) {
    let known = topology(std::slice::from_ref(&leader.endpoint), &[1], 1);
    view.send_replace(GetTopologyResponse {
        cluster_id: id.into(),
        cluster_uid: uid.into(),
        ..known
    });
}

/// Connects, and waits until every known address has answered a topology request.
async fn connect(seed: &Node) -> Client {
    let client = Client::connect([&seed.endpoint], Options::default()).await.unwrap();
    client.history().await.unwrap();
    client
}

async fn hold(client: &Client) -> Result<(), Error> {
    client.hold(Hold::seats(&TripId::new("trip-1").unwrap(), ["1A"])).await.map(drop)
}

#[tokio::test(start_paused = true)]
async fn an_advertised_address_of_another_cluster_gets_no_command_until_it_is_back() {
    clock::start();
    for (other_id, other_uid) in [("production", ""), ("staging", "2")] {
        let (seed, seed_view) = node().await;
        let (advertised, advertised_view) = node().await;
        belong(&seed_view, "staging", "1", &advertised);
        belong(&advertised_view, other_id, other_uid, &advertised);
        let client = connect(&seed).await;
        hold(&client).await.unwrap();
        hold(&client.in_history(0)).await.unwrap();
        assert_eq!((seed.commands(), advertised.commands()), (2, 0));

        belong(&advertised_view, "staging", "1", &advertised);
        client.history().await.unwrap();
        hold(&client).await.unwrap();
        assert_eq!((seed.commands(), advertised.commands()), (2, 1));
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_configured_endpoint_can_name_a_successor() {
    clock::start();
    let (seed, seed_view) = node().await;
    let (advertised, advertised_view) = node().await;
    belong(&seed_view, "staging", "1", &advertised);
    belong(&advertised_view, "staging", "2", &advertised);
    let client = connect(&seed).await;
    belong(&seed_view, "production", "3", &seed);
    client.history().await.unwrap_err();

    let Err(Error::Unavailable { message }) = hold(&client).await else { panic!("it was served") };
    for part in ["`staging`", &seed.address.to_string(), "`production`"] {
        assert!(message.contains(part), "{message}");
    }
    assert_eq!((seed.commands(), advertised.commands()), (0, 0));
}

#[tokio::test(start_paused = true)]
async fn a_cluster_that_is_created_again_keeps_working_on_new_pipelines() {
    clock::start();
    let (seed, view) = node().await;
    belong(&view, "staging", "1", &seed);
    view.send_modify(|view| view.history = 7);
    let client = connect(&seed).await;
    hold(&client).await.unwrap();

    belong(&view, "staging", "2", &seed);
    assert_eq!(client.topology().await.unwrap().cluster_uid, "2");
    hold(&client).await.unwrap();
    assert_eq!((seed.commands(), seed.pipelines()), (2, 2));
}

#[tokio::test(start_paused = true)]
async fn a_cluster_that_has_answered_beside_the_own_is_adopted_only_if_it_is_a_restore() {
    clock::start();
    for (history, drill, is_adopted) in [(5, false, false), (6, true, false), (6, false, true)] {
        let (own, own_view) = node().await;
        let (other, other_view) = node().await;
        for view in [&own_view, &other_view] {
            belong(view, "staging", "1", &own);
            view.send_modify(|view| view.history = 5);
        }
        let endpoints = [&other.endpoint, &own.endpoint];
        let client = Client::connect(endpoints, Options::default()).await.unwrap();
        other_view.send_modify(|view| {
            view.cluster_uid = "2".into();
            view.history = history;
            view.drill = drill;
        });
        assert_eq!(client.newest_topology().await.unwrap().cluster_uid, "1");

        // No address answers for the client's cluster any more.
        belong(&own_view, "production", "3", &own);
        for client in [client.in_history(5), client] {
            let uid = client.newest_topology().await.ok().map(|view| view.cluster_uid);
            let expected = if is_adopted { Some("2") } else { None };
            assert_eq!(uid.as_deref(), expected, "history {history}, drill {drill}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_uid_of_a_starting_cluster_is_learned_before_the_periodic_refresh() {
    clock::start();
    let (seed, seed_view) = node().await;
    let (advertised, advertised_view) = node().await;
    belong(&seed_view, "staging", "", &advertised);
    belong(&advertised_view, "staging", "2", &advertised);
    let client = connect(&seed).await;
    sleep(Duration::from_millis(200)).await;
    belong(&seed_view, "staging", "1", &advertised);
    sleep(Duration::from_secs(2)).await;
    hold(&client).await.unwrap();
    assert_eq!((seed.commands(), advertised.commands()), (1, 0));
}
