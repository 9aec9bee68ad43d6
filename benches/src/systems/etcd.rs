//! etcd with three members. A hold is a transaction that puts one leased key per seat and leg.
//!
//! Requests are concurrent calls on one HTTP/2 connection, as in etcd's own clients. Lanes connect
//! to the leader to avoid forwarding.

use std::error::Error as _;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt as _, StreamExt as _, TryStreamExt as _};
use tempfile::TempDir;
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Request, Status};
use tonic_prost::ProstCodec;

use super::delay::Link;
use super::ports::Ports;
use super::server::{POLL, START_TIMEOUT, Server};
use super::{Missing, installed, version};
use crate::lane::{Answer, Lane};
use crate::workload::{SeatRequest, Step, TTL_S};

/// Members of the cluster.
const MEMBERS: usize = 3;

/// A member's client and peer port offsets.
const PORTS: [u16; 2] = [0, 1];

/// Call timeout, above etcd's own limit of seven seconds.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// Concurrent lease revocations.
const REVOKING: usize = 64;

/// Maximum response size, enough to list all leases at about 12 bytes each.
const MAX_ANSWER_BYTES: usize = 64 << 20;

/// Backend quota. The 2 GiB default is too small for long runs, as history keeps deleted keys.
pub(crate) const QUOTA_BYTES: u64 = 8 << 30;

/// Time to wait for a backend commit, which etcd runs every 100 ms.
const BACKEND_COMMIT_WAIT: Duration = Duration::from_millis(250);

/// Prefix of all seat keys.
const PREFIX: &str = "h/";

/// Exclusive end of the seat key range.
const PREFIX_END: &str = "h0";

/// How holds are assigned to leases.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Leases {
    /// One lease granted in advance. This is etcd's cheapest option, but all holds expire together.
    Shared,
    /// One lease per hold, granted before the transaction. A refused hold leaves it unused.
    PerHold,
}

/// A running etcd cluster. At least two members fsync before a reply.
#[derive(Debug)]
pub struct Etcd {
    servers: Vec<Server>,
    /// The members' client addresses.
    addresses: Vec<SocketAddr>,
    /// The leader at the last reset.
    leader: SocketAddr,
    /// The lease that holds may share.
    lease: i64,
    folders: Vec<TempDir>,
    version: String,
    _links: Vec<Link>,
}

impl Etcd {
    /// Starts three members on ports and in folders of their own.
    ///
    /// # Errors
    /// When etcd is not installed, or does not start.
    pub async fn start() -> Result<Self, Missing> {
        Self::start_with(Duration::ZERO).await
    }

    /// Like [`Self::start`], with `round_trip` added between the members.
    pub(crate) async fn start_with(round_trip: Duration) -> Result<Self, Missing> {
        let program = installed("etcd", "etcd-server")?;
        let failed = |why| Missing::NotStarted { program: "etcd", why };
        let ports = (0..MEMBERS).map(|_| Ports::take(&PORTS)).collect::<io::Result<Vec<_>>>();
        let ports = ports.map_err(failed)?;
        let of_all = |offset| ports.iter().map(move |ports| ports.address(offset));
        let addresses: Vec<_> = of_all(PORTS[0]).collect();
        let peers: Vec<_> = of_all(PORTS[1]).collect();
        let links = peers.iter().map(|peer| Link::to(*peer, round_trip));
        let links = links.collect::<io::Result<Vec<_>>>().map_err(failed)?;
        let named = links.iter().map(Link::address).enumerate();
        let cluster: Vec<String> =
            named.map(|(number, peer)| format!("m{number}=http://{peer}")).collect();
        let mut servers = Vec::new();
        let mut folders = Vec::new();
        for (number, ports) in ports.into_iter().enumerate() {
            let folder = tempfile::tempdir().map_err(failed)?;
            let address = addresses[number];
            let peer = peers[number];
            let client_url = format!("http://{address}");
            let peer_url = format!("http://{peer}");
            let mut command = Command::new(&program);
            command.args(["--name", &format!("m{number}"), "--data-dir", "data"]);
            command.args(["--listen-client-urls", &client_url]);
            command.args(["--advertise-client-urls", &client_url]);
            command.args(["--listen-peer-urls", &peer_url]);
            let advertised = format!("http://{}", links[number].address());
            command.args(["--initial-advertise-peer-urls", &advertised]);
            command.args(["--initial-cluster", &cluster.join(",")]);
            command.args(["--quota-backend-bytes", &QUOTA_BYTES.to_string()]);
            command.args(["--logger", "zap", "--log-level", "error"]);
            servers.push(Server::start(&mut command, folder.path(), ports).map_err(failed)?);
            folders.push(folder);
        }
        // Members listen only once a quorum is running.
        for (server, address) in servers.iter_mut().zip(&addresses) {
            server.wait_until_listening(*address).await.map_err(failed)?;
        }
        let leader = addresses[0];
        let version = version(&program);
        let mut started =
            Self { servers, addresses, leader, lease: 0, folders, version, _links: links };
        started.empty().await.map_err(failed)?;
        Ok(started)
    }

    /// The server's version string.
    #[must_use]
    pub fn version(&self) -> &str {
        &self.version
    }

    /// The server process ids.
    #[must_use]
    pub fn processes(&self) -> Vec<u32> {
        self.servers.iter().map(Server::id).collect()
    }

    /// The data directories.
    #[must_use]
    pub fn folders(&self) -> Vec<PathBuf> {
        self.folders.iter().map(|folder| folder.path().to_owned()).collect()
    }

    /// Deletes all holds and leases, then grants a new shared lease.
    ///
    /// # Errors
    /// If no leader completes the reset before the timeout.
    pub async fn empty(&mut self) -> io::Result<()> {
        let end = Instant::now() + START_TIMEOUT;
        loop {
            // Leadership can change during startup or under load.
            match self.try_empty().await {
                Err(_) if Instant::now() < end => tokio::time::sleep(POLL).await,
                emptied => return emptied,
            }
        }
    }

    async fn try_empty(&mut self) -> io::Result<()> {
        let (leader, channel) = self.find_leader().await?;
        let all = DeleteRangeRequest { key: PREFIX.into(), range_end: PREFIX_END.into() };
        let _: Empty = call(&channel, DELETE_RANGE, all).await.map_err(io::Error::other)?;
        let granted: LeaseList =
            call(&channel, LEASES, Empty {}).await.map_err(io::Error::other)?;
        // etcd copies its uncommitted-write buffer for every transaction. The bulk delete enlarges
        // that buffer until a commit finds it empty.
        tokio::time::sleep(BACKEND_COMMIT_WAIT).await;
        // Revoke old leases now so that they do not expire during a measurement.
        let revoked = granted.leases.into_iter().map(|lease| revoke(&channel, lease));
        let revoked = futures::stream::iter(revoked).buffer_unordered(REVOKING);
        revoked.try_collect::<()>().await.map_err(io::Error::other)?;
        self.lease = grant(&channel, TTL_S).await.map_err(io::Error::other)?;
        tokio::time::sleep(BACKEND_COMMIT_WAIT).await;
        self.leader = leader;
        Ok(())
    }

    async fn find_leader(&self) -> io::Result<(SocketAddr, Channel)> {
        for address in &self.addresses {
            let channel = connect(*address).await?;
            let status: StatusResponse =
                call(&channel, STATUS, Empty {}).await.map_err(io::Error::other)?;
            let member = status.header.map_or(0, |header| header.member_id);
            if member != 0 && member == status.leader {
                return Ok((*address, channel));
            }
        }
        Err(io::Error::other("etcd has no leader"))
    }

    /// Opens a connection.
    ///
    /// # Errors
    /// If connecting fails.
    pub async fn lane(&self, leases: Leases) -> io::Result<EtcdLane> {
        let lease = match leases {
            Leases::Shared => Some(self.lease),
            Leases::PerHold => None,
        };
        let channel = connect(self.leader).await?;
        Ok(EtcdLane { channel, lease, in_flight: FuturesUnordered::new() })
    }
}

async fn connect(address: SocketAddr) -> io::Result<Channel> {
    let endpoint = Endpoint::from_shared(format!("http://{address}")).map_err(io::Error::other)?;
    endpoint.connect_timeout(START_TIMEOUT).connect().await.map_err(io::Error::other)
}

/// A connection that keeps requests in flight.
pub struct EtcdLane {
    channel: Channel,
    /// The shared lease, or `None` for one lease per hold.
    lease: Option<i64>,
    in_flight: FuturesUnordered<BoxFuture<'static, io::Result<(u32, Answer)>>>,
}

impl Lane for EtcdLane {
    fn ask(&mut self, ask: &SeatRequest, token: u32) {
        let channel = self.channel.clone();
        let lease = self.lease;
        let ask = *ask;
        self.in_flight.push(Box::pin(async move {
            let answer = match ask.step {
                Step::Hold => hold(&channel, lease, &ask).await,
                Step::Confirm | Step::Release => end(&channel, &ask).await,
            };
            match answer {
                Ok(answer) => Ok((token, answer)),
                // Only transport errors have a source.
                Err(status) if status.source().is_none() => Ok((token, Answer::Failed)),
                Err(status) => Err(io::Error::other(status)),
            }
        }));
    }

    async fn answers(&mut self, into: &mut Vec<(u32, Answer)>) -> io::Result<()> {
        if let Some(first) = self.in_flight.next().await {
            into.push(first?);
        }
        while let Some(Some(more)) = self.in_flight.next().now_or_never() {
            into.push(more?);
        }
        Ok(())
    }
}

async fn hold(channel: &Channel, shared: Option<i64>, ask: &SeatRequest) -> Result<Answer, Status> {
    let lease = match shared {
        Some(lease) => lease,
        None => grant(channel, ask.ttl_s).await?,
    };
    let mut transaction = TxnRequest::default();
    for key in keys(ask) {
        transaction.compare.push(Compare {
            target: COMPARE_CREATE_REVISION,
            key: key.clone(),
            create_revision: Some(0),
            ..Compare::default()
        });
        let put = PutRequest { key, value: buyer(ask), lease };
        transaction.success.push(RequestOp { request_put: Some(put), ..RequestOp::default() });
    }
    let done: TxnResponse = call(channel, TXN, transaction).await?;
    Ok(if done.succeeded { Answer::Held } else { Answer::Taken })
}

/// Confirms (removes the lease) or releases (deletes the keys) if the buyer still owns them all.
async fn end(channel: &Channel, ask: &SeatRequest) -> Result<Answer, Status> {
    let mut transaction = TxnRequest::default();
    for key in keys(ask) {
        transaction.compare.push(Compare {
            target: COMPARE_VALUE,
            key: key.clone(),
            value: Some(buyer(ask)),
            ..Compare::default()
        });
        transaction.success.push(match ask.step {
            Step::Release => {
                let delete = DeleteRangeRequest { key, range_end: Vec::new() };
                RequestOp { request_delete_range: Some(delete), ..RequestOp::default() }
            }
            Step::Hold | Step::Confirm => {
                let put = PutRequest { key, value: buyer(ask), lease: 0 };
                RequestOp { request_put: Some(put), ..RequestOp::default() }
            }
        });
    }
    let done: TxnResponse = call(channel, TXN, transaction).await?;
    Ok(if done.succeeded { Answer::Ended } else { Answer::Failed })
}

fn keys(ask: &SeatRequest) -> Vec<Vec<u8>> {
    let trip = ask.trip;
    match ask.legs() {
        None => ask.seats().map(|seat| format!("{PREFIX}{trip}/{seat}").into_bytes()).collect(),
        Some(legs) => {
            let keys = |seat| {
                legs.clone().map(move |leg| format!("{PREFIX}{trip}/{seat}/{leg}").into_bytes())
            };
            ask.seats().flat_map(keys).collect()
        }
    }
}

fn buyer(ask: &SeatRequest) -> Vec<u8> {
    ask.buyer.to_string().into_bytes()
}

async fn grant(channel: &Channel, ttl_s: u32) -> Result<i64, Status> {
    let granted: LeaseGrantResponse =
        call(channel, LEASE_GRANT, LeaseGrantRequest { ttl: ttl_s.into() }).await?;
    Ok(granted.id)
}

async fn revoke(channel: &Channel, lease: LeaseId) -> Result<(), Status> {
    match call::<_, Empty>(channel, LEASE_REVOKE, lease).await {
        Ok(_) => Ok(()),
        Err(ended) if ended.code() == Code::NotFound => Ok(()),
        Err(status) => Err(status),
    }
}

async fn call<Q, A>(channel: &Channel, method: &'static str, request: Q) -> Result<A, Status>
where
    Q: prost::Message + 'static,
    A: prost::Message + Default + 'static,
{
    let answered = async {
        let grpc = Grpc::new(channel.clone());
        let mut grpc = grpc.max_decoding_message_size(MAX_ANSWER_BYTES);
        grpc.ready().await.map_err(|error| Status::from_error(error.into()))?;
        let method = PathAndQuery::from_static(method);
        let codec = ProstCodec::<Q, A>::default();
        Ok(grpc.unary(Request::new(request), method, codec).await?.into_inner())
    };
    let timely = tokio::time::timeout(REQUEST_TIMEOUT, answered).await;
    timely.unwrap_or_else(|_| Err(Status::deadline_exceeded("etcd call timed out")))
}

// The required subset of `etcdserverpb/rpc.proto`.

const TXN: &str = "/etcdserverpb.KV/Txn";
const DELETE_RANGE: &str = "/etcdserverpb.KV/DeleteRange";
const LEASE_GRANT: &str = "/etcdserverpb.Lease/LeaseGrant";
const LEASE_REVOKE: &str = "/etcdserverpb.Lease/LeaseRevoke";
const LEASES: &str = "/etcdserverpb.Lease/LeaseLeases";
const STATUS: &str = "/etcdserverpb.Maintenance/Status";

/// `Compare.CompareTarget`: the revision that created a key, 0 for one that is not there.
const COMPARE_CREATE_REVISION: i32 = 1;

/// `Compare.CompareTarget`: the value of a key.
const COMPARE_VALUE: i32 = 3;

/// An empty request, or a response whose fields are ignored.
#[derive(Clone, PartialEq, prost::Message)]
struct Empty {}

#[derive(Clone, PartialEq, prost::Message)]
struct Compare {
    /// 0 is `EQUAL`.
    #[prost(int32, tag = "1")]
    result: i32,
    #[prost(int32, tag = "2")]
    target: i32,
    #[prost(bytes = "vec", tag = "3")]
    key: Vec<u8>,
    #[prost(int64, optional, tag = "5")]
    create_revision: Option<i64>,
    #[prost(bytes = "vec", optional, tag = "7")]
    value: Option<Vec<u8>>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct PutRequest {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
    #[prost(int64, tag = "3")]
    lease: i64,
}

#[derive(Clone, PartialEq, prost::Message)]
struct RequestOp {
    #[prost(message, optional, tag = "2")]
    request_put: Option<PutRequest>,
    #[prost(message, optional, tag = "3")]
    request_delete_range: Option<DeleteRangeRequest>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct TxnRequest {
    #[prost(message, repeated, tag = "1")]
    compare: Vec<Compare>,
    #[prost(message, repeated, tag = "2")]
    success: Vec<RequestOp>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct TxnResponse {
    #[prost(bool, tag = "2")]
    succeeded: bool,
}

#[derive(Clone, PartialEq, prost::Message)]
struct DeleteRangeRequest {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    range_end: Vec<u8>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct LeaseGrantRequest {
    /// In seconds.
    #[prost(int64, tag = "1")]
    ttl: i64,
}

#[derive(Clone, PartialEq, prost::Message)]
struct LeaseGrantResponse {
    #[prost(int64, tag = "2")]
    id: i64,
}

/// `LeaseRevokeRequest`, and `LeaseStatus` in a list.
#[derive(Clone, PartialEq, prost::Message)]
struct LeaseId {
    #[prost(int64, tag = "1")]
    id: i64,
}

/// `LeaseLeasesResponse`.
#[derive(Clone, PartialEq, prost::Message)]
struct LeaseList {
    #[prost(message, repeated, tag = "2")]
    leases: Vec<LeaseId>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct ResponseHeader {
    #[prost(uint64, tag = "2")]
    member_id: u64,
}

#[derive(Clone, PartialEq, prost::Message)]
struct StatusResponse {
    #[prost(message, optional, tag = "1")]
    header: Option<ResponseHeader>,
    /// The leader's member id, or 0.
    #[prost(uint64, tag = "4")]
    leader: u64,
}
