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

fn restore_of(view: &mut GetTopologyResponse, origin_uid: &str, history: u64) {
    view.origin_uid = origin_uid.into();
    view.history = history;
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
    advertised_view.send_modify(|view| restore_of(view, "1", 7));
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
async fn a_restored_cluster_keeps_working_on_new_pipelines() {
    clock::start();
    let (seed, view) = node().await;
    belong(&view, "staging", "1", &seed);
    let client = connect(&seed).await;
    hold(&client).await.unwrap();

    // A restored node reports its history before it has a uid.
    for uid in ["", "2"] {
        view.send_modify(|view| {
            view.cluster_uid = uid.into();
            restore_of(view, "1", 7);
        });
        assert_eq!(client.topology().await.unwrap().cluster_uid, uid);
    }
    hold(&client).await.unwrap();
    assert_eq!((seed.commands(), seed.pipelines()), (2, 2));
}

#[tokio::test(start_paused = true)]
async fn a_client_follows_only_a_later_restore_of_its_cluster() {
    clock::start();
    // The client's cluster has the uid 1, the origin 0 and the history 5.
    for (case, origin, history, is_drill, starts_on_drill, is_followed) in [
        ("a restore of its backup", "1", 6, false, false, true),
        ("another restore of its origin", "0", 6, false, false, true),
        ("an earlier restore", "0", 4, false, false, false),
        ("a new cluster", "", 0, false, false, false),
        ("a backup without an identity", "", 6, false, false, false),
        ("a restore of another cluster", "9", 6, false, false, false),
        ("a drill", "0", 6, true, false, false),
        ("the live cluster after a drill", "0", 6, false, true, false),
    ] {
        let (seed, view) = node().await;
        belong(&view, "staging", "1", &seed);
        view.send_modify(|view| {
            restore_of(view, "0", 5);
            view.drill = starts_on_drill;
        });
        let client = connect(&seed).await;
        let clients = [client.in_history(5), client];
        view.send_modify(|view| {
            view.cluster_uid = "2".into();
            restore_of(view, origin, history);
            view.drill = is_drill;
        });
        for client in clients {
            assert_eq!(client.history().await.is_ok(), is_followed, "{case}");
            if let Err(error) = hold(&client).await {
                assert!(error.to_string().contains("create a new client"), "{case}: {error}");
            }
        }
        assert_eq!(seed.commands(), if is_followed { 2 } else { 0 }, "{case}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_client_returns_to_its_cluster_after_a_drill_has_started_at_its_endpoint() {
    clock::start();
    let (seed, view) = node().await;
    belong(&view, "staging", "1", &seed);
    let client = connect(&seed).await;
    belong(&view, "staging", "", &seed);
    view.send_modify(|view| {
        restore_of(view, "1", 7);
        view.drill = true;
    });
    client.topology().await.unwrap_err();

    belong(&view, "staging", "1", &seed);
    client.topology().await.unwrap();
    hold(&client).await.unwrap();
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
