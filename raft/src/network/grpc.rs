//! The transport over tonic.

use std::collections::HashMap;
use std::fmt;
use std::future::ready;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use parking_lot::Mutex;
use proto::limits::{CONNECTION_WINDOW_BYTES, MAX_PEER_MESSAGE_BYTES, STREAM_WINDOW_BYTES};
use proto::pb;
use proto::pb::install_snapshot_request::Part;
use proto::pb::peer_client::PeerClient;
use proto::pb::peer_server::{Peer, PeerServer};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::{Channel, Endpoint, Uri};
use tonic::{Request, Response, Status, Streaming};

use super::peer::PeerHandler;
use crate::machine::Machine;
use crate::transport::{Inbound, LinkError, Transport};

/// How long connecting to a peer may take.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);

/// Interval and timeout of HTTP/2 keep-alive pings.
const KEEP_ALIVE: Duration = Duration::from_secs(2);

/// Opens connections to peers, for example with TLS.
pub trait Dialer: Send + Sync + fmt::Debug + 'static {
    /// Returns a channel that connects on first use. A dialer that authenticates peers accepts only
    /// `node`, or sets `node` on the first connection if it is empty.
    fn dial(&self, endpoint: &Endpoint, node: Arc<OnceLock<u64>>) -> Channel;
}

/// Calls peers over tonic, two connections each: one for replication, one for everything else, so
/// that a snapshot does not delay entries and votes. Clones share the latter.
#[derive(Clone, Debug, Default)]
pub struct GrpcTransport {
    /// By address and node id.
    channels: Arc<Mutex<HashMap<(String, u64), Channel>>>,
    dialer: Option<Arc<dyn Dialer>>,
    origin: Uri,
}

impl GrpcTransport {
    /// A transport that connects through `dialer` instead of in plaintext.
    #[must_use]
    pub fn with_dialer(dialer: Arc<dyn Dialer>) -> Self {
        Self { dialer: Some(dialer), ..Self::default() }
    }

    /// Prepends `prefix`, which starts with a slash, to the path of every Raft RPC.
    #[must_use]
    pub fn with_path_prefix(self, prefix: &'static str) -> Self {
        Self { origin: Uri::from_static(prefix), ..self }
    }

    /// The shared connection to the peer port of `node`, or of any node if that is 0.
    ///
    /// # Errors
    /// If `addr` is not a URL.
    pub fn channel(&self, addr: &str, node: u64) -> Result<Channel, LinkError> {
        let key = (addr.to_owned(), node);
        if let Some(channel) = self.channels.lock().get(&key) {
            return Ok(channel.clone());
        }
        let channel =
            self.dial(addr, if node == 0 { Arc::default() } else { Arc::new(node.into()) })?;
        self.channels.lock().insert(key, channel.clone());
        Ok(channel)
    }

    fn dial(&self, addr: &str, node: Arc<OnceLock<u64>>) -> Result<Channel, LinkError> {
        let endpoint = endpoint(addr)?;
        Ok(match &self.dialer {
            Some(dialer) => dialer.dial(&endpoint, node),
            None => endpoint.connect_lazy(),
        })
    }

    /// A client for the receiver that `envelope` names.
    fn client(
        &self,
        addr: &str,
        envelope: Option<&pb::Envelope>,
    ) -> Result<PeerClient<Channel>, LinkError> {
        let channel = self.channel(addr, envelope.map_or(0, |envelope| envelope.to))?;
        Ok(self.sized(channel))
    }

    fn sized(&self, channel: Channel) -> PeerClient<Channel> {
        PeerClient::with_origin(channel, self.origin.clone())
            .max_decoding_message_size(MAX_PEER_MESSAGE_BYTES)
            .max_encoding_message_size(MAX_PEER_MESSAGE_BYTES)
    }
}

fn endpoint(addr: &str) -> Result<Endpoint, LinkError> {
    let endpoint = Endpoint::from_shared(addr.to_owned())
        .map_err(|e| LinkError(format!("invalid peer address {addr:?}: {e}")))?;
    Ok(endpoint
        .connect_timeout(CONNECT_TIMEOUT)
        .tcp_nodelay(true)
        .http2_keep_alive_interval(KEEP_ALIVE)
        .keep_alive_timeout(KEEP_ALIVE)
        .keep_alive_while_idle(true)
        // Late responses to cancelled calls count as errors, and the count never falls.
        .http2_max_local_error_reset_streams(None)
        .initial_stream_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES))
}

fn failed(status: &Status) -> LinkError {
    LinkError(format!("{:?}: {}", status.code(), status.message()))
}

impl Transport for GrpcTransport {
    fn replicate(
        &self,
        addr: &str,
        out: mpsc::Receiver<pb::ReplicateRequest>,
    ) -> BoxFuture<'static, Result<Inbound<pb::ReplicateResponse>, LinkError>> {
        let node = Arc::new(OnceLock::new());
        let client = self.dial(addr, Arc::clone(&node)).map(|channel| self.sized(channel));
        Box::pin(replicate(client, node, out))
    }

    fn vote(
        &self,
        addr: &str,
        request: pb::VoteRequest,
    ) -> BoxFuture<'static, Result<pb::VoteResponse, LinkError>> {
        let client = self.client(addr, request.envelope.as_ref());
        Box::pin(async move {
            let answer = client?.vote(request).await.map_err(|e| failed(&e))?;
            Ok(answer.into_inner())
        })
    }

    fn hand_over(
        &self,
        addr: &str,
        request: pb::HandOverRequest,
    ) -> BoxFuture<'static, Result<pb::HandOverResponse, LinkError>> {
        let client = self.client(addr, request.envelope.as_ref());
        Box::pin(async move {
            let answer = client?.hand_over(request).await.map_err(|e| failed(&e))?;
            Ok(answer.into_inner())
        })
    }

    fn recall(
        &self,
        addr: &str,
        request: pb::RecallRequest,
    ) -> BoxFuture<'static, Result<pb::RecallResponse, LinkError>> {
        let client = self.client(addr, request.envelope.as_ref());
        Box::pin(async move {
            let answer = client?.recall(request).await.map_err(|e| failed(&e))?;
            Ok(answer.into_inner())
        })
    }

    fn fetch_snapshot(
        &self,
        addr: &str,
        request: pb::FetchSnapshotRequest,
    ) -> BoxFuture<'static, Result<Inbound<pb::InstallSnapshotRequest>, LinkError>> {
        let client = self.client(addr, request.envelope.as_ref());
        Box::pin(async move {
            let parts = client?.fetch_snapshot(request).await.map_err(|e| failed(&e))?;
            Ok(inbound(parts.into_inner()))
        })
    }

    fn install_snapshot(
        &self,
        addr: &str,
        parts: mpsc::Receiver<pb::InstallSnapshotRequest>,
    ) -> BoxFuture<'static, Result<pb::InstallSnapshotResponse, LinkError>> {
        Box::pin(install_snapshot(self.clone(), addr.to_owned(), parts))
    }
}

/// The stream opens before its first frame names the receiver, so each frame is checked against
/// the `node` that the dialer has authenticated.
async fn replicate(
    client: Result<PeerClient<Channel>, LinkError>,
    node: Arc<OnceLock<u64>>,
    out: mpsc::Receiver<pb::ReplicateRequest>,
) -> Result<Inbound<pb::ReplicateResponse>, LinkError> {
    let frames = ReceiverStream::new(out).take_while(move |frame| {
        ready(frame.envelope.as_ref().zip(node.get()).is_none_or(|(it, node)| it.to == *node))
    });
    let answers = client?.replicate(frames).await.map_err(|e| failed(&e))?;
    Ok(inbound(answers.into_inner()))
}

async fn install_snapshot(
    transport: GrpcTransport,
    addr: String,
    mut parts: mpsc::Receiver<pb::InstallSnapshotRequest>,
) -> Result<pb::InstallSnapshotResponse, LinkError> {
    let first = parts.recv().await;
    let mut client = transport.client(&addr, first.as_ref().and_then(snapshot_envelope))?;
    let parts = futures::stream::iter(first).chain(ReceiverStream::new(parts));
    let answer = client.install_snapshot(parts).await.map_err(|e| failed(&e))?;
    Ok(answer.into_inner())
}

fn snapshot_envelope(part: &pb::InstallSnapshotRequest) -> Option<&pb::Envelope> {
    match &part.part {
        Some(Part::Header(header)) => header.envelope.as_ref(),
        _ => None,
    }
}

/// A request extension with the node id from the caller's certificate, if it has one.
#[derive(Clone, Copy, Debug, Default)]
pub struct Sender(Option<u64>);

impl Sender {
    /// `node` is `None` for a plaintext connection.
    #[must_use]
    pub fn new(node: Option<u64>) -> Self {
        Self(node)
    }

    /// The sender of a request.
    #[must_use]
    pub fn of<T>(request: &Request<T>) -> Self {
        request.extensions().get().copied().unwrap_or_default()
    }

    /// Checks the sender that a message names.
    ///
    /// # Errors
    /// If the certificate is for another node.
    pub fn check(self, from: u64) -> Result<(), Status> {
        match self.0 {
            Some(node) if node != from => Err(Status::permission_denied(format!(
                "the message is from node {from}, but the certificate is for node {node}"
            ))),
            _ => Ok(()),
        }
    }

    /// The handler rejects a message that lacks a required envelope.
    fn check_envelope(self, envelope: Option<&pb::Envelope>) -> Result<(), Status> {
        envelope.map_or(Ok(()), |envelope| self.check(envelope.from))
    }
}

/// The message of a request, if its envelope names the sender.
fn checked<T>(request: Request<T>, envelope: fn(&T) -> Option<&pb::Envelope>) -> Result<T, Status> {
    Sender::of(&request).check_envelope(envelope(request.get_ref()))?;
    Ok(request.into_inner())
}

/// Like [`checked`], for every message of a stream.
fn checked_stream<T: Send + 'static>(
    request: Request<Streaming<T>>,
    envelope: fn(&T) -> Option<&pb::Envelope>,
) -> Inbound<T> {
    let sender = Sender::of(&request);
    let check = move |message: T| sender.check_envelope(envelope(&message)).map(|()| message);
    request.into_inner().map(move |item| item.and_then(check).map_err(|e| failed(&e))).boxed()
}

/// The tonic service of a [`PeerHandler`].
pub struct PeerService<M: Machine>(Arc<PeerHandler<M>>);

impl<M: Machine> PeerService<M> {
    /// The service to mount on the node's peer port.
    pub fn server(handler: Arc<PeerHandler<M>>) -> PeerServer<Self> {
        PeerServer::new(Self(handler))
            .max_decoding_message_size(MAX_PEER_MESSAGE_BYTES)
            .max_encoding_message_size(MAX_PEER_MESSAGE_BYTES)
    }
}

fn inbound<T: Send + 'static>(stream: Streaming<T>) -> Inbound<T> {
    stream.map(|item| item.map_err(|e| failed(&e))).boxed()
}

fn refused(error: LinkError) -> Status {
    Status::failed_precondition(error.0)
}

#[tonic::async_trait]
impl<M: Machine> Peer for PeerService<M> {
    type ReplicateStream = BoxStream<'static, Result<pb::ReplicateResponse, Status>>;

    async fn replicate(
        &self,
        request: Request<Streaming<pb::ReplicateRequest>>,
    ) -> Result<Response<Self::ReplicateStream>, Status> {
        let answers = self.0.replicate(checked_stream(request, |it| it.envelope.as_ref()));
        Ok(Response::new(answers.map(Ok).boxed()))
    }

    async fn vote(
        &self,
        request: Request<pb::VoteRequest>,
    ) -> Result<Response<pb::VoteResponse>, Status> {
        let request = checked(request, |it| it.envelope.as_ref())?;
        self.0.vote(request).await.map(Response::new).map_err(refused)
    }

    async fn hand_over(
        &self,
        request: Request<pb::HandOverRequest>,
    ) -> Result<Response<pb::HandOverResponse>, Status> {
        let request = checked(request, |it| it.envelope.as_ref())?;
        self.0.hand_over(request).await.map(Response::new).map_err(refused)
    }

    async fn recall(
        &self,
        request: Request<pb::RecallRequest>,
    ) -> Result<Response<pb::RecallResponse>, Status> {
        let request = checked(request, |it| it.envelope.as_ref())?;
        self.0.recall(&request).map(Response::new).map_err(refused)
    }

    type FetchSnapshotStream = BoxStream<'static, Result<pb::InstallSnapshotRequest, Status>>;

    async fn fetch_snapshot(
        &self,
        request: Request<pb::FetchSnapshotRequest>,
    ) -> Result<Response<Self::FetchSnapshotStream>, Status> {
        let request = checked(request, |it| it.envelope.as_ref())?;
        let parts = self.0.fetch_snapshot(request).await.map_err(refused)?;
        Ok(Response::new(parts.map(Ok).boxed()))
    }

    async fn install_snapshot(
        &self,
        request: Request<Streaming<pb::InstallSnapshotRequest>>,
    ) -> Result<Response<pb::InstallSnapshotResponse>, Status> {
        let parts = checked_stream(request, snapshot_envelope);
        self.0.install_snapshot(parts).await.map(Response::new).map_err(refused)
    }
}
