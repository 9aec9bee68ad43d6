//! Commands whose attempts are delayed or lost, or are led to another cluster.

use std::net::SocketAddr;
use std::process::{Output, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb::{Code, HoldState};
use client_sdk::{Client, Confirm, Options};
use testkit::{DEADLINE, until};
use testkit_nodes::Nodes;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::process::{Child, Command};
use tokio::sync::Notify;

use crate::dev_process::BINARY;

const HOLD: &str = "0190f3a2-7b1c-7fff-bfff-aaaaaaaaaaaa";

/// What becomes of the first request that has the proxy's marker.
#[derive(Clone, Copy, Debug)]
enum Fate {
    /// It waits for [`Proxy::release`].
    Delayed,
    /// Its connection breaks before the node has it.
    RequestLost,
    /// Its connection breaks once the node has it.
    ReplyLost,
}

struct Proxy {
    marker: Vec<u8>,
    fate: Fate,
    /// The requests that had the marker.
    attempts: AtomicUsize,
    release: Notify,
}

impl Proxy {
    fn attempts(&self) -> usize {
        self.attempts.load(Ordering::SeqCst)
    }

    async fn relay(self: Arc<Self>, client: TcpStream, node: SocketAddr) -> std::io::Result<()> {
        let (mut requests, mut to_client) = client.into_split();
        let (mut replies, mut to_node) = TcpStream::connect(node).await?.into_split();
        let replying =
            tokio::spawn(async move { tokio::io::copy(&mut replies, &mut to_client).await });
        let mut buffer = vec![0; 1 << 16];
        loop {
            let length = requests.read(&mut buffer).await?;
            let bytes = &buffer[..length];
            if bytes.is_empty() {
                return Ok(());
            }
            if self.is_first_attempt(bytes) {
                match self.fate {
                    Fate::Delayed => self.release.notified().await,
                    Fate::RequestLost => {
                        replying.abort();
                        return Ok(());
                    }
                    Fate::ReplyLost => {
                        replying.abort();
                        drop(replying.await);
                        to_node.write_all(bytes).await?;
                        // The node would cancel the call of a closed connection.
                        self.release.notified().await;
                        return Ok(());
                    }
                }
            }
            to_node.write_all(bytes).await?;
        }
    }

    /// Counts `bytes` if they have the marker.
    fn is_first_attempt(&self, bytes: &[u8]) -> bool {
        if find(bytes, &self.marker).is_none() {
            return false;
        }
        self.attempts.fetch_add(1, Ordering::SeqCst) == 0
    }
}

fn find(bytes: &[u8], part: &[u8]) -> Option<usize> {
    bytes.windows(part.len()).position(|window| window == part)
}

/// One node, which may advertise another address than its own.
async fn node_behind(advertised: Option<SocketAddr>) -> Nodes {
    let mut nodes = Nodes::new(1, 1);
    nodes.config.cluster.nodes[0].client_via = advertised;
    nodes.start_all().await;
    nodes
}

fn address(nodes: &Nodes) -> SocketAddr {
    nodes.addresses(1)[0].parse().unwrap()
}

/// A node that advertises a proxy, and the address of that proxy.
async fn proxied(marker: &[u8], fate: Fate) -> (Nodes, Arc<Proxy>, SocketAddr) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let entrance = listener.local_addr().unwrap();
    let nodes = node_behind(Some(entrance)).await;
    let node = address(&nodes);
    let marker = marker.to_vec();
    let proxy = Arc::new(Proxy { marker, fate, attempts: 0.into(), release: Notify::new() });
    let shared = proxy.clone();
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            tokio::spawn(shared.clone().relay(client, node));
        }
    });
    (nodes, proxy, entrance)
}

fn spawn(endpoint: SocketAddr, line: &str) -> Child {
    let mut command = Command::new(BINARY);
    command.current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../samples/layouts"));
    command.args(["--timeout", "30s", "--endpoints", &endpoint.to_string()]);
    command.args(line.split_whitespace()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command.kill_on_drop(true).spawn().unwrap()
}

/// Returns all that the command has printed, after checking its exit code.
async fn finish(child: Child, code: i32) -> String {
    let Output { status, stdout, stderr } = child.wait_with_output().await.unwrap();
    let text = String::from_utf8([stdout, stderr].concat()).unwrap();
    assert_eq!(status.code(), Some(code), "{text}");
    text
}

async fn run(endpoint: SocketAddr, line: &str, code: i32) -> String {
    finish(spawn(endpoint, line), code).await
}

async fn connect(endpoint: SocketAddr) -> Client {
    Client::connect([endpoint.to_string()], Options::default().deadline(DEADLINE)).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cancel_is_not_reported_as_refused_while_its_first_attempt_can_still_run() {
    let hold: HoldId = HOLD.parse().unwrap();
    let (_nodes, proxy, entrance) = proxied(hold.as_bytes(), Fate::Delayed).await;
    // The hold itself has the marker too, and must not be delayed.
    proxy.attempts.store(1, Ordering::SeqCst);
    run(entrance, "trip open t --layout minibus.txt", 0).await;
    run(entrance, &format!("hold t 5B --id {HOLD}"), 0).await;
    proxy.attempts.store(0, Ordering::SeqCst);

    let mut cancel = spawn(entrance, &format!("cancel t {HOLD}"));
    until("the follow-up of the refused attempt", async || {
        assert_eq!(cancel.try_wait().unwrap(), None, "the first attempt is still open");
        proxy.attempts() >= 3
    })
    .await;
    let client = connect(entrance).await;
    let trip = TripId::new("t").unwrap();
    client.confirm(Confirm::new(&trip, hold)).await.unwrap();
    proxy.release.notify_one();

    finish(cancel, 0).await;
    assert_eq!(client.get_hold(&trip, hold).await.unwrap().state(), HoldState::Cancelled);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_final_refusal_keeps_its_id_from_succeeding_later() {
    let nodes = node_behind(None).await;
    let node = address(&nodes);
    run(node, "trip open t --layout minibus.txt", 0).await;
    let taken = HOLD.replace('a', "b");
    run(node, &format!("hold t 1A --id {taken}"), 0).await;
    let hold = format!("hold t 1A --id {HOLD} -o json");
    assert!(!run(node, &hold, 4).await.contains("is_final"));
    assert!(run(node, &format!("{hold} --final-refusal"), 4).await.contains("is_final"));
    run(node, &format!("release t {taken}"), 0).await;
    assert!(run(node, &hold, 4).await.contains("SEAT_TAKEN"));
    assert!(run(node, "hold t 1A --final-refusal", 2).await.contains("--id"));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_operators_change_is_sent_again_only_if_it_was_not_made() {
    for (fate, sends) in [(Fate::RequestLost, 2), (Fate::ReplyLost, 1)] {
        // From the length prefix on, because the preview of the change also has the zone.
        let (_nodes, proxy, entrance) = proxied(b"\0\x0c\x08\x01\x12\x08far-away", fate).await;
        let client = connect(entrance).await;
        let has_zone = async || {
            let listed = client.members().await.unwrap().members;
            listed.iter().flat_map(|it| &it.member).any(|member| member.zone == "far-away")
        };
        until("the metadata group's leader", async || {
            client.members().await.is_ok_and(|listed| listed.metadata_leader != 0)
        })
        .await;
        let set = spawn(entrance, "member set 1 --zone far-away --no-wait");
        until("the change", has_zone).await;
        proxy.release.notify_one();
        finish(set, 0).await;
        assert_eq!(proxy.attempts(), sends, "{fate:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_seat_is_held_in_the_cluster_to_which_an_advertised_address_leads() {
    // Both clusters have the id `test`.
    let production = node_behind(None).await;
    let staging = node_behind(Some(address(&production))).await;
    for cluster in [&production, &staging] {
        // Only a node with a cluster map has a uid.
        let client = connect(address(cluster)).await;
        until("the uid", async || {
            client.topology().await.is_ok_and(|it| !it.cluster_uid.is_empty())
        })
        .await;
        run(address(cluster), "trip open t --layout minibus.txt", 0).await;
    }
    run(address(&staging), &format!("hold t 1A --id {HOLD}"), 0).await;

    let trip = TripId::new("t").unwrap();
    let hold: HoldId = HOLD.parse().unwrap();
    connect(address(&staging)).await.get_hold(&trip, hold).await.unwrap();
    let missing = connect(address(&production)).await.get_hold(&trip, hold).await.unwrap_err();
    assert_eq!(missing.code(), Code::UnknownHold);
}
