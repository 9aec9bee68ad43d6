//! Connects the node actors with ractor_cluster.
//!
//! Each session runs over a gRPC stream on the peer port, and so has that port's TLS. It is also
//! authenticated with the cookie in the metadata. ractor_cluster neither redials nor notices a
//! silent peer, so this module does both. Of two members, the one with the lower id dials.
//!
//! ractor's registry and process groups are shared by all nodes in a process. A peer's actor is
//! therefore looked up only among the remote actors of its session, by a name that is unique.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use parking_lot::Mutex;
use proto::pb::LinkFrame;
use ractor::rpc::CallResult;
use ractor::{Actor, ActorCell, ActorRef, SpawnErr};
use ractor_cluster::node::{NodeConnectionMode, NodeServerSessionInformation as Session};
use ractor_cluster::{
    BoxRead, BoxWrite, ClusterBidiStream, NodeEventSubscription, NodeServer, NodeServerMessage,
};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream};
use tokio::sync::{Notify, mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Streaming;
use tracing::{debug, info, warn};

use super::actor::NodeActor;
use super::message::{Body, Packet};
use super::{Control, PEER_TIMEOUT};
use crate::history::layer::PEER_KEY;
use crate::net::closed;
use crate::placement::map;
use crate::replication::host::HostHandle;
use crate::shards::ShardTable;

/// The request header with the id of the dialling node.
pub(super) const NODE_KEY: &str = "seatgrid-node";

const REDIAL_INTERVAL: Duration = Duration::from_millis(250);

/// How often a new session is checked for the peer's actor.
const HANDSHAKE_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Bytes buffered per direction, and the largest frame.
const BUFFER_BYTES: usize = 64 << 10;
const FRAMES_QUEUED: usize = 16;

/// Accepted streams that wait for this node to learn the cookie.
const STREAMS_QUEUED: usize = 32;

/// Begins the label of each session that this module opens.
const LABEL_PREFIX: &str = "link-";

/// The node actors that this node can reach, including its own.
pub(crate) struct Links {
    /// By node, with the label of the session.
    actors: Mutex<BTreeMap<u64, (String, ActorRef<Packet>)>>,
    /// Notified of each new link.
    pub(super) connected: Notify,
    accepted: mpsc::Sender<Stream>,
    /// Taken by [`run`].
    acceptor: Mutex<Option<mpsc::Receiver<Stream>>>,
}

/// Both directions of an `OpenLink` call.
struct Stream {
    peer: u64,
    inbound: Streaming<LinkFrame>,
    outbound: mpsc::Sender<LinkFrame>,
}

impl Links {
    pub(super) fn new() -> Self {
        let (accepted, acceptor) = mpsc::channel(STREAMS_QUEUED);
        let acceptor = Mutex::new(Some(acceptor));
        Self { actors: Mutex::default(), connected: Notify::new(), accepted, acceptor }
    }

    /// The number of other nodes with a link.
    pub(crate) fn count(&self) -> usize {
        self.actors.lock().len().saturating_sub(1)
    }

    /// Sends a message, or drops it if there is no link.
    pub(super) fn send(&self, node: u64, body: Body) {
        if let Some((_, actor)) = self.actors.lock().get(&node) {
            drop(actor.cast(Packet { body: Some(body) }));
        }
    }

    pub(super) fn broadcast(&self, body: &Body) {
        for (_, actor) in self.actors.lock().values() {
            drop(actor.cast(Packet { body: Some(body.clone()) }));
        }
    }

    /// Takes the stream of a peer that has dialled, and returns the frames to send back.
    pub(super) fn accept(
        &self,
        peer: u64,
        inbound: Streaming<LinkFrame>,
    ) -> Option<ReceiverStream<LinkFrame>> {
        let (outbound, frames) = mpsc::channel(FRAMES_QUEUED);
        self.accepted.try_send(Stream { peer, inbound, outbound }).ok()?;
        Some(ReceiverStream::new(frames))
    }

    fn insert(&self, node: u64, label: String, actor: ActorRef<Packet>) {
        self.actors.lock().insert(node, (label, actor));
        self.connected.notify_one();
    }
}

/// Runs the node actor and its links from the time the cookie is known until the node closes.
pub(crate) async fn run(
    control: Arc<Control>,
    shards: ShardTable,
    host: HostHandle,
    closing: watch::Receiver<bool>,
) {
    let Some(mut accepted) = control.links.acceptor.lock().take() else { return };
    let serve_forever = async {
        let mut states = control.metadata.watch();
        loop {
            let known = states.wait_for(|state| !state.cookie.is_empty());
            let Ok(cookie) = known.await.map(|state| state.cookie.clone()) else { return };
            // A metadata group that is created again has a new cookie.
            let replaced = async { states.wait_for(|it| it.cookie != cookie).await.is_ok() };
            let served = serve(&control, &shards, host.clone(), cookie.clone(), &mut accepted);
            tokio::select! {
                Err(error) = served => {
                    warn!(%error, "cannot start the control links; retrying");
                    sleep(PEER_TIMEOUT).await;
                }
                _ = replaced => {}
            }
            control.links.actors.lock().clear();
        }
    };
    // Open streams would delay the shutdown of the peer port.
    tokio::select! {
        () = serve_forever => {}
        () = closed(closing) => {}
    }
}

/// Stops an actor and its children when dropped.
struct Running(ActorCell);

impl Drop for Running {
    fn drop(&mut self) {
        self.0.stop(None);
    }
}

async fn serve(
    control: &Arc<Control>,
    shards: &ShardTable,
    host: HostHandle,
    cookie: String,
    accepted: &mut mpsc::Receiver<Stream>,
) -> Result<(), SpawnErr> {
    let name = format!("seatgrid-{:016x}", rand::random::<u64>());
    let actor = NodeActor { control: Arc::clone(control), shards: shards.clone(), host };
    let (actor, _) = Actor::spawn(Some(name.clone()), actor, ()).await?;
    let _actor = Running(actor.get_cell());
    control.links.insert(control.directory.id, String::new(), actor);

    // The server always binds a TCP port. It gets one on loopback, where nothing is served.
    let mode = Some(NodeConnectionMode::Isolated);
    let server = NodeServer::new(0, cookie, name, host_name(control.directory.id), None, mode);
    let (server, _) =
        Actor::spawn(None, server.with_listen_addr(Ipv4Addr::LOCALHOST.into()), ()).await?;
    let _server = Running(server.get_cell());
    let subscription = Box::new(OnlyLinks);
    drop(server.cast(NodeServerMessage::SubscribeToEvents { id: String::new(), subscription }));

    // A task that dials returns its peer's id.
    let mut tasks = JoinSet::<Option<u64>>::new();
    let mut dialled = BTreeSet::new();
    let mut maps = control.directory.watch();
    loop {
        let members = maps.borrow_and_update().clone();
        for peer in map::present(&members).map(|member| member.node_id) {
            if peer > control.directory.id && dialled.insert(peer) {
                tasks.spawn(dial(Arc::clone(control), server.clone(), peer));
            }
        }
        tokio::select! {
            Some(stream) = accepted.recv() => {
                let control = Arc::clone(control);
                let server = server.clone();
                tasks.spawn(async move {
                    run_session(&control, &server, stream, true).await;
                    None
                });
            }
            Some(ended) = tasks.join_next() => {
                if let Ok(Some(peer)) = ended {
                    dialled.remove(&peer);
                }
            }
            _ = maps.changed() => {}
        }
    }
}

fn host_name(node: u64) -> String {
    format!("node-{node}")
}

/// Makes one attempt to link to `peer`, and returns a while after it has failed or ended.
async fn dial(
    control: Arc<Control>,
    server: ActorRef<NodeServerMessage>,
    peer: u64,
) -> Option<u64> {
    let open = async {
        let (outbound, frames) = mpsc::channel(FRAMES_QUEUED);
        let mut request = tonic::Request::new(ReceiverStream::new(frames));
        request.metadata_mut().insert(NODE_KEY, control.directory.id.into());
        request.metadata_mut().insert(PEER_KEY, control.directory.history.peer_id().into());
        let response = control.directory.client_of(peer)?.open_link(request).await;
        let inbound = response.map_err(|status| status.message().to_owned())?.into_inner();
        Ok::<_, String>(Stream { peer, inbound, outbound })
    };
    match timeout(PEER_TIMEOUT, open).await {
        Ok(Ok(stream)) => run_session(&control, &server, stream, false).await,
        Ok(Err(why)) => debug!(peer, why, "cannot open a control link"),
        Err(_) => debug!(peer, "opening a control link timed out"),
    }
    sleep(REDIAL_INTERVAL).await;
    Some(peer)
}

/// Runs a ractor_cluster session over `stream` until either ends or the peer falls silent.
async fn run_session(
    control: &Control,
    server: &ActorRef<NodeServerMessage>,
    stream: Stream,
    is_server: bool,
) {
    let peer = stream.peer;
    let label = format!("{LABEL_PREFIX}{:016x}", rand::random::<u64>());
    let (ours, theirs) = tokio::io::duplex(BUFFER_BYTES);
    let transport = Box::new(Pipe { io: theirs, label: label.clone() });
    drop(server.cast(NodeServerMessage::ConnectionOpenedExternal { stream: transport, is_server }));
    let register = async {
        let Ok(actor) = timeout(PEER_TIMEOUT, peer_actor(server, &label, peer)).await else {
            return;
        };
        control.links.insert(peer, label.clone(), actor);
        info!(peer, "control link is up");
        std::future::pending().await
    };
    tokio::select! {
        () = relay(stream, ours) => {}
        () = register => {}
    }
    let mut actors = control.links.actors.lock();
    if actors.get(&peer).is_some_and(|(current, _)| *current == label) {
        actors.remove(&peer);
        control.reports.lock().remove(&peer);
        info!(peer, "control link is down");
    }
}

/// Waits until the session has authenticated as `peer` and has a proxy of its node actor.
async fn peer_actor(
    server: &ActorRef<NodeServerMessage>,
    label: &str,
    peer: u64,
) -> ActorRef<Packet> {
    let suffix = format!("@{}", host_name(peer));
    let find = |session: Session| {
        let node_name = session.peer_name.filter(|_| session.peer_addr == label)?.name;
        let name = node_name.strip_suffix(&suffix)?;
        let mut proxies = session.actor.get_children().into_iter();
        proxies.find(|proxy| proxy.get_name().as_deref() == Some(name))
    };
    loop {
        sleep(HANDSHAKE_POLL_INTERVAL).await;
        if let Ok(CallResult::Success(sessions)) =
            server.call(NodeServerMessage::GetSessions, None).await
            && let Some(actor) = sessions.into_values().find_map(find)
        {
            return actor.into();
        }
    }
}

/// Copies bytes between the gRPC stream and the session.
async fn relay(Stream { mut inbound, outbound, .. }: Stream, session: DuplexStream) {
    let (mut reader, mut writer) = tokio::io::split(session);
    let receive = async {
        while let Ok(Ok(Some(frame))) = timeout(PEER_TIMEOUT, inbound.message()).await
            && let Ok(Ok(())) = timeout(PEER_TIMEOUT, writer.write_all(&frame.data)).await
        {}
    };
    let send = async {
        let mut buffer = BytesMut::with_capacity(BUFFER_BYTES);
        while let Ok(1..) = reader.read_buf(&mut buffer).await {
            let frame = LinkFrame { data: buffer.split().freeze() };
            if outbound.send_timeout(frame, PEER_TIMEOUT).await.is_err() {
                return;
            }
            buffer.reserve(BUFFER_BYTES / 2);
        }
    };
    tokio::select! {
        () = receive => {}
        () = send => {}
    }
}

/// The session's end of a link.
struct Pipe {
    io: DuplexStream,
    label: String,
}

impl ClusterBidiStream for Pipe {
    fn split(self: Box<Self>) -> (BoxRead, BoxWrite) {
        let (reader, writer) = tokio::io::split(self.io);
        (Box::new(reader), Box::new(writer))
    }

    fn peer_label(&self) -> Option<String> {
        Some(self.label.clone())
    }
}

/// Closes the sessions that arrive on the server's own TCP port.
struct OnlyLinks;

impl NodeEventSubscription for OnlyLinks {
    fn node_session_opened(&self, session: Session) {
        if !session.peer_addr.starts_with(LABEL_PREFIX) {
            session.actor.stop(Some("links use the peer port".to_owned()));
        }
    }

    fn node_session_disconnected(&self, _: Session) {}

    fn node_session_authenticated(&self, _: Session) {}
}
