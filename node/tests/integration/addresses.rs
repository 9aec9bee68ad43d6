//! DNS names, wildcards and listen addresses in the configuration.

use std::path::Path;

use proto::ids::TripId;
use seatgrid_client_sdk::layout::Layout;
use seatgrid_client_sdk::{Client, Hold, OpenTrip, Options};
use seatgrid_node::ports::Ports;
use seatgrid_node::{Config, Node, StartOptions};
use testkit::DEADLINE;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_forms_by_name_and_advertises_no_wildcard() {
    let claimed = Ports::claim(6).unwrap();
    let dir = tempfile::tempdir().unwrap();
    let [c1, p1, a1, c2, p2, a2] = claimed.all().collect::<Vec<u16>>()[..] else { unreachable!() };
    let text = format!(
        "[storage]\nsegment_mib = 1\n[cluster]\nid = 'names'\nshards = 1\n\
         [[cluster.nodes]]\nid = 1\nclient = 'localhost:{c1}'\nclient_listen = '127.0.0.1:{c1}'\n\
         peer = 'localhost:{p1}'\nadmin = 'localhost:{a1}'\n\
         [[cluster.nodes]]\nid = 2\nclient = '0.0.0.0:{c2}'\n\
         peer = 'localhost:{p2}'\nadmin = '127.0.0.1:{a2}'\n"
    );
    let path = Path::new("cluster.toml");
    let config = Config::parse(path, &text).unwrap();
    let mut nodes = Vec::new();
    for id in 1..=2 {
        let data = dir.path().join(id.to_string());
        let mut options = StartOptions::parse(path, &text).unwrap();
        // Only node 2 listens on a wildcard.
        options.allow_unauthenticated = id == 2;
        nodes.push(Node::start_with(&config, id, &data, options).await.unwrap());
    }

    let options = Options::default().deadline(DEADLINE);
    let client = Client::connect([format!("127.0.0.1:{c2}")], options).await.unwrap();
    let advertised = client.topology().await.unwrap().nodes.into_iter().map(|node| node.endpoint);
    assert_eq!(Vec::from_iter(advertised), [c1, c2].map(|port| format!("http://localhost:{port}")));
    let trip = TripId::new("trip").unwrap();
    let layout = include_str!("../../../samples/layouts/coach-50.json");
    let layout = Layout::parse("coach-50.json", layout).unwrap();
    client.open_trip(OpenTrip::new(&trip, &layout)).await.unwrap();
    assert_eq!(client.hold(Hold::seats(&trip, ["1A"])).await.unwrap().seats, ["1A"]);
    for node in nodes {
        node.drain_and_stop().await;
    }
}
