//! A no-op gRPC server that grants every hold. It uses the same client and gRPC stack as Seatgrid's
//! unary calls, so it measures their transport overhead.

use std::convert::Infallible;
use std::future::{Ready, ready};
use std::io;
use std::marker::PhantomData;
use std::net::Ipv4Addr;
use std::path::Path;
use std::task::{Context, Poll};

use client_sdk::pb::{
    GetTopologyRequest, GetTopologyResponse, HoldRequest, HoldResponse, NodeInfo, ShardInfo,
};
use client_sdk::{Client, Options};
use prost::Message;
use tempfile::TempDir;
use tokio::net::TcpListener;
use tonic::body::Body;
use tonic::codegen::{BoxFuture, Service, http};
use tonic::server::{Grpc, NamedService, UnaryService};
use tonic::transport::server::TcpIncoming;
use tonic::{Request, Response, Status};
use tonic_prost::ProstCodec;

use super::Missing;
use super::null;
use super::seatgrid::UnaryLane;
use super::server::Server;

/// The only node, and leader of the only shard.
const NODE: u64 = 1;

/// Serves on a loopback port.
///
/// # Errors
/// When the port is not free.
pub fn serve_forever(port: u16) -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    runtime.block_on(async { serve(TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await?).await })
}

/// Serves connections from `listener`.
///
/// # Errors
/// If accepting fails.
pub async fn serve(listener: TcpListener) -> io::Result<()> {
    let endpoint = format!("http://{}", listener.local_addr()?);
    let topology = GetTopologyResponse {
        tenant_prefix: String::new(),
        cluster_id: "null".to_owned(),
        history: 0,
        drill: false,
        cluster_uid: "null".to_owned(),
        origin_uid: String::new(),
        closed: false,
        shard_count: 1,
        nodes: vec![NodeInfo { node_id: NODE, endpoint }],
        shards: vec![ShardInfo { shard: 0, leader: NODE, term: 1, voters: vec![NODE] }],
    };
    let held = HoldResponse { fence: 1, expires_at_ms: 1, ..Default::default() };
    tonic::transport::Server::builder()
        .add_service(ConstantReply::<HoldRequest, _>::new(held))
        .add_service(ConstantReply::<GetTopologyRequest, _>::new(topology))
        .serve_with_incoming(TcpIncoming::from(listener).with_nodelay(Some(true)))
        .await
        .map_err(io::Error::other)
}

/// A service that decodes each request and returns a constant reply.
struct ConstantReply<R, A> {
    answer: A,
    request: PhantomData<fn(R)>,
}

impl<R, A> ConstantReply<R, A> {
    fn new(answer: A) -> Self {
        Self { answer, request: PhantomData }
    }
}

impl<R, A: Clone> Clone for ConstantReply<R, A> {
    fn clone(&self) -> Self {
        Self::new(self.answer.clone())
    }
}

impl NamedService for ConstantReply<HoldRequest, HoldResponse> {
    const NAME: &'static str = "seatgrid.v1.Inventory";
}

impl NamedService for ConstantReply<GetTopologyRequest, GetTopologyResponse> {
    const NAME: &'static str = "seatgrid.v1.Cluster";
}

impl<R, A: Clone> UnaryService<R> for ConstantReply<R, A> {
    type Response = A;
    type Future = Ready<Result<Response<A>, Status>>;

    fn call(&mut self, _: Request<R>) -> Self::Future {
        ready(Ok(Response::new(self.answer.clone())))
    }
}

impl<R, A> Service<http::Request<Body>> for ConstantReply<R, A>
where
    R: Message + Default + 'static,
    A: Message + Clone + 'static,
{
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<Self::Response, Infallible>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        let service = self.clone();
        Box::pin(async move {
            Ok(Grpc::new(ProstCodec::<A, R>::default()).unary(service, request).await)
        })
    }
}

/// A running gRPC null server.
#[derive(Debug)]
pub struct NullCall {
    server: Server,
    endpoint: String,
    client: Client,
    _folder: TempDir,
}

impl NullCall {
    /// Starts the server of a program on a port of its own.
    ///
    /// # Errors
    /// When it does not start.
    pub async fn start(program: &Path) -> Result<Self, Missing> {
        let started = Self::try_start(program).await;
        started.map_err(|why| Missing::NotStarted { program: "null server", why })
    }

    async fn try_start(program: &Path) -> io::Result<Self> {
        let (server, address, folder) = null::start(program, &["--grpc"]).await?;
        let endpoint = format!("http://{address}");
        let client = Client::connect([&endpoint], Options::default()).await;
        let client = client.map_err(io::Error::other)?;
        Ok(Self { server, endpoint, client, _folder: folder })
    }

    /// The server process ids.
    #[must_use]
    pub fn processes(&self) -> Vec<u32> {
        vec![self.server.id()]
    }

    /// Opens a connection.
    ///
    /// # Errors
    /// When it does not answer.
    pub async fn lane(&self) -> io::Result<UnaryLane> {
        UnaryLane::connect(&self.client, &self.endpoint, 0).await
    }
}
