//! Calls about members, while the leader of shard 0 is cut off from the metadata group's leader.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use client_sdk::{Client, Options, pb};
use testkit::blocking::{retry, until};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;

use crate::health_findings::wait_for_finding;
use crate::proxied::Proxied;

/// A cut link between the two leaders of a cluster of three nodes.
struct Cut {
    id: u64,
    shard_leader: u16,
    metadata_leader: u16,
}

impl Cut {
    fn begin(site: &Proxied) -> Self {
        site.cluster.text("member ok-to-stop 1 --wait", 0);
        let members = site.cluster.json("member list");
        let metadata_leader = members["metadata_leader"].as_u64().unwrap() as u16;
        let shard_leader = metadata_leader % 3 + 1;
        if site.cluster.json("cluster shards")["shards"][0]["leader"] != shard_leader {
            site.cluster.text(&format!("cluster transfer-leader 0 --to {shard_leader}"), 0);
        }
        let id = site.cut(shard_leader, metadata_leader);
        wait_for_finding(&site.cluster, "cannot reach each other");
        Self { id, shard_leader, metadata_leader }
    }

    /// Waits until the node that answers this client has lost the metadata group's leader.
    fn wait_until_noticed(&self, site: &Proxied, client: &Client) {
        until("the cut is noticed", || {
            let members = site.runtime.block_on(client.members());
            members.is_ok_and(|it| it.metadata_leader != u64::from(self.metadata_leader))
        });
    }
}

/// A TCP load balancer. Connections stay with their node when the backend changes.
struct Balancer {
    address: SocketAddr,
    backend: Arc<Mutex<String>>,
    _runtime: Runtime,
}

impl Balancer {
    fn start() -> Self {
        let runtime = Runtime::new().unwrap();
        let backend = Arc::<Mutex<String>>::default();
        let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).unwrap();
        let address = listener.local_addr().unwrap();
        let current = Arc::clone(&backend);
        runtime.spawn(async move {
            while let Ok((mut client, _)) = listener.accept().await {
                let backend = current.lock().unwrap().clone();
                tokio::spawn(async move {
                    let mut node = TcpStream::connect(backend).await?;
                    tokio::io::copy_bidirectional(&mut client, &mut node).await
                });
            }
        });
        Self { address, backend, _runtime: runtime }
    }

    fn route_to(&self, client_address: &str) {
        client_address.clone_into(&mut self.backend.lock().unwrap());
    }
}

fn connect(site: &Proxied, endpoint: &str) -> Client {
    retry(endpoint, || site.runtime.block_on(Client::connect([endpoint], Options::default())))
}

/// Whether the node that answers this client is in contact with the metadata group's leader.
fn is_in_contact(site: &Proxied, client: &Client) -> bool {
    site.runtime.block_on(client.members()).is_ok_and(|members| members.metadata_leader != 0)
}

/// The client that member commands use.
fn rerouted(site: &Proxied, client: &Client) -> Client {
    retry("a node in contact with the metadata leader", || {
        let client = site.runtime.block_on(client.clone().near_metadata_leader());
        if is_in_contact(site, &client) { Ok(client) } else { Err("none was found") }
    })
}

#[test]
fn members_change_and_the_client_outlives_the_node_that_it_chose() {
    let mut site = Proxied::start(3, 1);
    let cut = Cut::begin(&site);
    let client = connect(&site, &site.cluster.addresses(cut.shard_leader)[0]);
    cut.wait_until_noticed(&site, &client);
    site.succeeds("member set 1 --zone east --no-wait", "the cut");
    until("the zone", || site.cluster.json("member list")["members"][0]["zone"] == "east");

    let client = rerouted(&site, &client);
    site.network.end(cut.id);
    // The client has chosen one of these two.
    for id in (1..=3).filter(|&id| id != cut.shard_leader) {
        site.cluster.kill(id);
        until(&format!("an answer without node {id}"), || is_in_contact(&site, &client));
        site.cluster.spawn_node(id, &format!("--config {id}.toml"));
    }
}

#[test]
fn a_client_behind_a_load_balancer_finds_another_node() {
    let balancer = Balancer::start();
    let site = Proxied::start_with(3, 1, |cluster| {
        balancer.route_to(&cluster.addresses(1)[0]);
        format!("client_via = '{}'\n", balancer.address)
    });
    let cut = Cut::begin(&site);
    balancer.route_to(&site.cluster.addresses(cut.shard_leader)[0]);
    let client = connect(&site, &balancer.address.to_string());
    cut.wait_until_noticed(&site, &client);

    balancer.route_to(&site.cluster.addresses(cut.metadata_leader)[0]);
    let client = rerouted(&site, &client);
    let change = || client.rebalance(pb::RebalanceRequest::default());
    retry("a change", || site.runtime.block_on(change()));
}
