//! Seatgrid as three node processes, with clients for each way to call it.

mod batch;
mod http;
mod launch;
mod leaders;
mod pipeline;
mod sdk;
mod unary;
mod upkeep;

use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb::pipeline_command::Command as Wire;
use client_sdk::pb::pipeline_reply::Reply;
use client_sdk::pb::{self, Code, ConfirmRequest, HoldRequest, Legs, ReleaseRequest};
use client_sdk::{Client, OpenTrip, Options, new_command_id};
use futures::{StreamExt as _, TryStreamExt as _};
use tempfile::TempDir;

use self::batch::BatchLane;
pub(crate) use self::http::HttpSession;
use self::http::{Edge, HttpLane};
pub(crate) use self::launch::Launch;
pub use self::pipeline::PipelineLane;
use self::sdk::{SdkLane, SdkSeller};
pub use self::unary::UnaryLane;
pub use self::upkeep::Upkeep;
use super::Missing;
use super::delay::Link;
use super::ports::Ports;
use super::server::{START_TIMEOUT, Server};
use crate::comparison::Setup;
use crate::lane::Answer;
use crate::workload::{SeatRequest, Step, Workload};

/// Port offset of the edge.
const HTTP_PORT: u16 = 3;

/// Client, HTTP, peer and admin port offsets.
const PORTS: [u16; 10] = [0, 1, 2, HTTP_PORT, 100, 101, 102, 200, 201, 202];

/// Concurrent `OpenTrip` calls.
const OPENING: usize = 256;

/// How long a command may wait for its answer before it counts as failed.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// Minimum pipeline window.
const MIN_WINDOW: usize = 64;

/// A running three-node cluster.
#[derive(Debug)]
pub struct Seatgrid {
    servers: Vec<Server>,
    endpoints: Vec<String>,
    admins: [SocketAddr; 3],
    client: Client,
    edge: Option<Edge>,
    /// Inventory generation, part of each trip id.
    epoch: u32,
    folder: TempDir,
    ports: Arc<Ports>,
    poll_for: Duration,
    _links: Vec<Link>,
}

impl Seatgrid {
    /// Starts a temporary cluster with the given shard, memory and eviction settings.
    ///
    /// # Errors
    /// When they do not start.
    pub async fn start(
        program: &Path,
        shards: u32,
        reserve_mib: u32,
        passivate_after_s: u32,
    ) -> Result<Self, Missing> {
        let setup = Setup::default();
        let launch = Launch { shards, reserve_mib, passivate_after_s, has_edge: false, setup };
        Self::start_with(program, launch).await
    }

    /// Like [`Self::start`], with all settings.
    pub(crate) async fn start_with(program: &Path, launch: Launch) -> Result<Self, Missing> {
        Self::try_start(program, launch)
            .await
            .map_err(|why| Missing::NotStarted { program: "seatgrid", why })
    }

    async fn try_start(program: &Path, launch: Launch) -> io::Result<Self> {
        Self::start_in(tempfile::tempdir()?, Arc::new(Ports::take(&PORTS)?), program, launch).await
    }

    /// Stops the servers, and starts them again on their data.
    pub(crate) async fn restart(self, program: &Path, launch: Launch) -> io::Result<Self> {
        let Self { servers, client, folder, ports, .. } = self;
        drop(client);
        // A node that stops waits for its clients, whose tasks must go on.
        tokio::task::spawn_blocking(move || drop(servers)).await?;
        Self::start_in(folder, ports, program, launch).await
    }

    async fn start_in(
        folder: TempDir,
        ports: Arc<Ports>,
        program: &Path,
        launch: Launch,
    ) -> io::Result<Self> {
        let first = ports.address(0).port();
        let http = ports.address(HTTP_PORT);
        let admins = [200, 201, 202].map(|offset| ports.address(offset));
        let (servers, _links) = launch.spawn(program, folder.path(), &ports)?;
        let endpoints: Vec<String> =
            (first..first + 3).map(|port| format!("http://127.0.0.1:{port}")).collect();
        // Check every node, since a quorum would serve without the third.
        for endpoint in &endpoints {
            leaders::known_by(endpoint).await?;
        }
        let options = Options::default().deadline(START_TIMEOUT);
        let client = Client::connect(&endpoints, options).await.map_err(io::Error::other)?;
        let edge = match launch.has_edge {
            true => Some(Edge::wait_for(http, &folder.path().join("data")).await?),
            false => None,
        };
        let poll_for = launch.setup.poll_for;
        Ok(Self {
            servers,
            endpoints,
            admins,
            client,
            edge,
            epoch: 0,
            folder,
            ports,
            poll_for,
            _links,
        })
    }

    /// A client whose deadline is long enough for a busy machine.
    pub(crate) fn client(&self) -> &Client {
        &self.client
    }

    /// Connects to the edge.
    pub(crate) async fn http_session(&self) -> io::Result<HttpSession> {
        self.edge()?.session().await
    }

    fn edge(&self) -> io::Result<&Edge> {
        self.edge.as_ref().ok_or_else(|| io::Error::other("no edge is running"))
    }

    pub(crate) fn endpoints(&self) -> &[String] {
        &self.endpoints
    }

    /// What precedes the number in the ids of the current trips.
    pub(crate) fn trip_prefix(&self) -> String {
        let mut prefix = String::new();
        put_trip_prefix(self.epoch, &mut prefix);
        prefix
    }

    /// The server process ids.
    #[must_use]
    pub fn processes(&self) -> Vec<u32> {
        self.servers.iter().map(Server::id).collect()
    }

    /// The data directories.
    #[must_use]
    pub fn folders(&self) -> Vec<PathBuf> {
        vec![self.folder.path().to_owned()]
    }

    /// Opens a fresh set of trips for subsequent lanes.
    ///
    /// # Errors
    /// If a trip cannot be opened.
    pub async fn fill(&mut self, workload: &Workload) -> io::Result<()> {
        self.epoch += 1;
        let layout = layout(workload.seats);
        let stops: Vec<String> = (0..=workload.legs).map(|stop| stop.to_string()).collect();
        let open = |number: u32| {
            let client = self.client.clone();
            let layout = layout.clone();
            let stops = stops.clone();
            let trip = trip(self.epoch, number);
            async move {
                let request = OpenTrip::with_wire_layout(&trip, layout).stop_names(stops);
                client.open_trip(request).await.map(drop).map_err(io::Error::other)
            }
        };
        let opened = futures::stream::iter((0..workload.trips).map(open));
        opened.buffer_unordered(OPENING).try_collect().await
    }

    /// Snapshots every node, which makes idle trips evictable.
    ///
    /// # Errors
    /// If a snapshot fails.
    pub async fn write_snapshots(&self) -> io::Result<()> {
        let written = (0..self.endpoints.len()).map(|node| self.write_snapshot(node));
        futures::future::try_join_all(written).await.map(drop)
    }

    /// Snapshots one of the three nodes.
    pub(crate) async fn write_snapshot(&self, node: usize) -> io::Result<()> {
        self.client.snapshot_now(&self.endpoints[node]).await.map(drop).map_err(io::Error::other)
    }

    /// Background work since startup.
    ///
    /// # Errors
    /// If a node's metrics cannot be read.
    pub async fn upkeep(&self) -> io::Result<Upkeep> {
        Upkeep::of_nodes(&self.admins).await
    }

    /// Creates `count` lanes that share a new client with default options.
    pub(crate) async fn sdk_lanes(&self, count: u32, depth: u32) -> io::Result<Vec<SdkLane>> {
        let SdkSeller { client, epoch } = self.seller().await?;
        Ok((0..count).map(|_| SdkLane::new(&client, epoch, depth)).collect())
    }

    /// Connects a new client with default options.
    pub(crate) async fn seller(&self) -> io::Result<SdkSeller> {
        let client = Client::connect(&self.endpoints, Options::default()).await;
        let client = client.map_err(io::Error::other)?.with_polling(self.poll_for);
        Ok(SdkSeller { client, epoch: self.epoch })
    }

    /// Like [`Self::seller`], with the ids of the first `count` trips.
    pub(crate) async fn client_and_trips(&self, count: usize) -> io::Result<(Client, Vec<TripId>)> {
        let trips = (0..).map(|number| trip(self.epoch, number)).take(count).collect();
        Ok((self.seller().await?.client, trips))
    }

    /// Connects a lane to the edge.
    pub(crate) async fn http_lane(&self, depth: u32) -> io::Result<HttpLane> {
        self.edge()?.lane(self.epoch, depth).await
    }

    /// Creates `count` pipeline lanes on a new client, each with `depth` requests in flight.
    ///
    /// # Errors
    /// When the cluster does not answer.
    pub async fn lanes(&self, count: u32, depth: u32) -> io::Result<Vec<PipelineLane>> {
        let client = self.client_for(count, depth).await?;
        Ok((0..count).map(|_| PipelineLane::new(&client, self.epoch, depth)).collect())
    }

    /// Like [`Self::lanes`], with batches of up to `size` requests on one trip.
    ///
    /// # Errors
    /// When the cluster does not answer.
    pub async fn batch_lanes(
        &self,
        count: u32,
        depth: u32,
        size: u16,
    ) -> io::Result<Vec<BatchLane>> {
        let client = self.client_for(count, depth).await?;
        Ok((0..count).map(|_| BatchLane::new(&client, self.epoch, depth, size)).collect())
    }

    /// A client whose pipelines all lanes share, as a service's callers do.
    async fn client_for(&self, count: u32, depth: u32) -> io::Result<Client> {
        let window = count as usize * depth as usize;
        let options = Options { window: window.max(MIN_WINDOW), ..Options::default() };
        Client::connect(&self.endpoints, options).await.map_err(io::Error::other)
    }

    /// Creates unary lanes, each with its own connection to every node.
    ///
    /// # Errors
    /// When the cluster does not answer.
    pub async fn unary_lanes(&self, count: u32) -> io::Result<Vec<UnaryLane>> {
        let mut lanes = Vec::new();
        for _ in 0..count {
            lanes.push(UnaryLane::connect(&self.client, &self.endpoints[0], self.epoch).await?);
        }
        Ok(lanes)
    }
}

/// A protobuf request.
#[derive(Clone, Debug)]
enum Request {
    Hold(HoldRequest),
    Confirm(ConfirmRequest),
    Release(ReleaseRequest),
}

impl Request {
    /// Converts to a pipeline command.
    fn into_wire(self) -> Wire {
        match self {
            Self::Hold(hold) => Wire::Hold(hold),
            Self::Confirm(confirm) => Wire::Confirm(confirm),
            Self::Release(release) => Wire::Release(release),
        }
    }
}

/// The final outcome, or `None` if the request should be retried.
fn settled(answer: &client_sdk::Answer) -> Option<Answer> {
    match answer {
        client_sdk::Answer::Taken(_) => Some(Answer::Taken),
        client_sdk::Answer::Reply(reply) => outcome_of(reply),
    }
}

/// Like [`settled`], for a protobuf reply.
fn outcome_of(reply: &Reply) -> Option<Answer> {
    match reply {
        Reply::Held(_) => Some(Answer::Held),
        Reply::Confirmed(_) | Reply::Released(_) => Some(Answer::Ended),
        Reply::Problem(problem) if problem.code() == Code::SeatTaken => Some(Answer::Taken),
        _ => None,
    }
}

/// Builds the protobuf request that creates or ends `hold`.
fn request(epoch: u32, ask: &SeatRequest, hold: HoldId) -> (TripId, Request) {
    let trip = trip(epoch, ask.trip);
    let trip_id = trip.as_str().to_owned();
    let hold_id = Bytes::copy_from_slice(hold.as_bytes());
    let command_id = || Bytes::copy_from_slice(new_command_id().as_bytes());
    let request = match ask.step {
        Step::Hold => Request::Hold(HoldRequest {
            trip_id,
            hold_id,
            buyer_id: ask.buyer.to_string(),
            seat_numbers: ask.seats().collect(),
            legs: ask.legs().map(|legs| Legs {
                from: u32::from(*legs.start()),
                to: u32::from(*legs.end()) + 1,
            }),
            ttl_ms: u64::from(ask.ttl_s) * 1_000,
            ..Default::default()
        }),
        Step::Confirm => Request::Confirm(ConfirmRequest {
            trip_id,
            hold_id,
            command_id: command_id(),
            ..Default::default()
        }),
        Step::Release => Request::Release(ReleaseRequest {
            trip_id,
            hold_id,
            command_id: command_id(),
            if_revision: 0,
        }),
    };
    (trip, request)
}

fn trip(epoch: u32, number: u32) -> TripId {
    let mut name = String::new();
    trip_name(epoch, number, &mut name);
    TripId::new(&name).expect("the generated trip id is valid")
}

fn trip_name(epoch: u32, number: u32, into: &mut String) {
    put_trip_prefix(epoch, into);
    into.push_str(itoa::Buffer::new().format(number));
}

fn put_trip_prefix(epoch: u32, into: &mut String) {
    into.push_str("bench-");
    into.push_str(itoa::Buffer::new().format(epoch));
    into.push('-');
}

fn seat_name(number: u32) -> String {
    (number + 1).to_string()
}

fn layout(seats: u32) -> pb::Layout {
    const ABREAST: u32 = 4;
    let place = |n: u32| pb::Place { seat: seat_name(n), ..Default::default() };
    let row = |first: u32| pb::Row {
        deck: 0,
        places: (first..seats.min(first + ABREAST)).map(place).collect(),
    };
    pb::Layout {
        name: "bench".to_owned(),
        zones: vec![pb::Zone { name: "seats".to_owned(), general_admission_capacity: None }],
        rows: (0..seats).step_by(ABREAST as usize).map(row).collect(),
        ..Default::default()
    }
}
