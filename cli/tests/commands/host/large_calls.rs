//! The largest calls of each kind, from many callers at once, while sales go on.
//!
//! With `SEATGRID_LARGEST_CALLS` set, 64 callers send what the limits allow to three nodes. These
//! have the memory settings of a limit of 1 GiB, and must never be larger than that. By default a
//! few callers send smaller calls to one node with a smaller budget. For the large run, set
//! `SEATGRID_NODE` to an optimised binary.

use std::fs;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use bytes::{Buf as _, BufMut as _, Bytes};
use client_sdk::ids::TripId;
use client_sdk::pb::pipeline_command::Command;
use client_sdk::pb::pipeline_reply::Reply;
use client_sdk::pb::{self, Code, Problem};
use client_sdk::{Client, HoldBest};
use futures::StreamExt as _;
use futures::future::join_all;
use futures::stream::{self, BoxStream};
use node::MemoryOptions;
use node::memory::{call_budget_bytes, trip_budget_bytes};
use prost::Message;
use proto::code::{Retry, meaning};
use proto::limits::{MAX_ENQUIRY_ITEMS, MAX_LOADED_BOOKINGS, MAX_REQUEST_BYTES};
use proto::problem::PROBLEM_KEY;
use proto::ring::shard_of;
use proto::trip_stream::parts_of;
use testkit::blocking::{retry, until};
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::transport::{Channel, Endpoint};
use tonic::{Status, Streaming};

use super::{Hosts, LAYOUT, SHARDS, trips};

const PIPELINE: &str = "Inventory/Pipeline";
const LIMIT_BYTES: u64 = 1 << 30;
const USED: &str = "seatgrid_call_memory_bytes";
const SHED: &str = "seatgrid_call_memory_shed_calls_total";

/// The trip that the reads and updates are about.
const ARENA: &str = "arena";

#[derive(Clone, Copy)]
struct Size {
    nodes: u16,
    callers: usize,
    seats: usize,
    zones: usize,
    request_bytes: usize,
    file_bytes: usize,
    calls_mib: u64,
}

impl Size {
    fn of_this_run() -> Self {
        if std::env::var_os("SEATGRID_LARGEST_CALLS").is_none() {
            return Self {
                nodes: 1,
                callers: 4,
                seats: 4_000,
                zones: 32,
                request_bytes: 96 << 10,
                file_bytes: 1 << 20,
                calls_mib: 4,
            };
        }
        Self {
            nodes: 3,
            callers: 64,
            seats: 200_000,
            zones: 1_024,
            request_bytes: MAX_REQUEST_BYTES - 1_024,
            file_bytes: 64 << 20,
            calls_mib: call_budget_bytes(&MemoryOptions::default(), LIMIT_BYTES) >> 20,
        }
    }

    fn start(self) -> Hosts {
        let mut hosts = Hosts::new(self.nodes, "");
        let trips_mib = trip_budget_bytes(&MemoryOptions::default(), LIMIT_BYTES) >> 20;
        let calls_mib = self.calls_mib;
        let memory =
            format!("trips_mib = {trips_mib}\ncalls_mib = {calls_mib}\nremember_mib = 256");
        let text = fs::read_to_string(hosts.path("cluster.toml")).unwrap();
        let text = text.replace("reserve_mib = 0", &memory);
        let text = text.replace("segment_mib = 1", "segment_mib = 33");
        fs::write(hosts.path("cluster.toml"), text).unwrap();
        hosts.start_all();
        hosts.open_trips("");
        hosts
    }

    /// The most seats, with names of this length.
    fn layout(self, name_bytes: usize) -> pb::Layout {
        let zone = |n| pb::Zone { name: format!("{n:064}"), ..Default::default() };
        let place = |n: usize| pb::Place {
            seat: format!("{n:0name_bytes$}"),
            zone: (n * self.zones / self.seats) as u32,
            ..Default::default()
        };
        let row =
            |first: usize| pb::Row { deck: 0, places: (first..first + 100).map(place).collect() };
        let rows = (0..self.seats).step_by(100).map(row).collect();
        pb::Layout { zones: (0..self.zones).map(zone).collect(), rows, ..Default::default() }
    }
}

#[derive(Clone, Copy, Debug)]
enum Kind {
    Open,
    OpenStream,
    OpenFile,
    Pipeline,
    Preview,
    Update,
    Block,
    LoadBookings,
    /// The most elements. The node refuses it once it is decoded.
    InvalidBatch,
    Seats,
    EarlierSeats,
    Holds,
    Enquire,
    Feed,
    Watch,
}

const KINDS: [Kind; 15] = [
    Kind::Open,
    Kind::OpenStream,
    Kind::OpenFile,
    Kind::Pipeline,
    Kind::Preview,
    Kind::Update,
    Kind::Block,
    Kind::LoadBookings,
    Kind::InvalidBatch,
    Kind::Seats,
    Kind::EarlierSeats,
    Kind::Holds,
    Kind::Enquire,
    Kind::Feed,
    Kind::Watch,
];

fn opening(trip_id: &str, layout: pb::Layout) -> pb::OpenTripRequest {
    pb::OpenTripRequest { trip_id: trip_id.into(), layout: Some(layout), ..Default::default() }
}

fn id(kind: Kind, caller: usize, number: usize) -> Bytes {
    let id = ((kind as u128 + 1) << 64) | ((caller as u128) << 32) | number as u128;
    id.to_be_bytes().to_vec().into()
}

/// An encoded call. Callers that encoded and decoded their own would be too slow to send at once.
#[derive(Clone)]
struct Call {
    method: &'static str,
    messages: Vec<Bytes>,
}

impl Call {
    fn new(method: &'static str, messages: impl IntoIterator<Item = impl Message>) -> Self {
        let messages = messages.into_iter().map(|it| it.encode_to_vec().into()).collect();
        Self { method, messages }
    }

    /// Returns after the first reply. The request ends when `rest` does.
    async fn send_until(
        &self,
        channel: Channel,
        rest: BoxStream<'static, Bytes>,
    ) -> Result<(Bytes, Streaming<Bytes>), Status> {
        let mut grpc = tonic::client::Grpc::new(channel).max_decoding_message_size(usize::MAX);
        grpc.ready().await.unwrap();
        let request = tonic::Request::new(stream::iter(self.messages.clone()).chain(rest));
        let path = format!("/seatgrid.v1.{}", self.method).parse().unwrap();
        let mut replies = grpc.streaming(request, path, Encoded).await?.into_inner();
        Ok((replies.message().await?.unwrap(), replies))
    }

    /// A pipeline or a watch stays open for as long as the result exists.
    async fn send(&self, channel: Channel) -> Result<Streaming<Bytes>, Status> {
        if self.method != PIPELINE {
            return Ok(self.send_until(channel, stream::empty().boxed()).await?.1);
        }
        let (first, replies) = self.send_until(channel, stream::pending().boxed()).await?;
        match pb::PipelineResponse::decode(first).unwrap().replies.remove(0).reply.unwrap() {
            // A pipeline is not forwarded.
            Reply::Problem(problem) if problem.code() != Code::NotLeader => {
                Err((*problem).into_status())
            }
            _ => Ok(replies),
        }
    }
}

struct Encoded;

impl Codec for Encoded {
    type Encode = Bytes;
    type Decode = Bytes;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for Encoded {
    type Item = Bytes;
    type Error = Status;

    fn encode(&mut self, message: Bytes, into: &mut EncodeBuf<'_>) -> Result<(), Status> {
        into.put(message);
        Ok(())
    }
}

impl Decoder for Encoded {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, from: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(from.copy_to_bytes(from.remaining())))
    }
}

fn upload(trip: &str, bytes: usize) -> Call {
    let mut content = LAYOUT.as_bytes().to_vec();
    content.resize(bytes, b' ');
    let file = pb::LayoutFile { content: content.into(), ..Default::default() };
    let layout = pb::Layout { file: Some(file.into()), ..Default::default() };
    Call::new("Inventory/OpenTripStream", parts_of(opening(trip, layout)))
}

/// The calls of a kind, which the callers take in turn. `arena` fills one request.
fn calls(kind: Kind, size: Size, arena: &pb::Layout) -> Vec<Call> {
    let trip_id = || ARENA.to_owned();
    let new_trips = (0..).map(|number| TripId::new(&format!("{kind:?}-{number}")).unwrap());
    let on_shard = |shard| new_trips.clone().find(|it| shard_of(it, SHARDS).get() == shard);
    let new_trips = (0..SHARDS).map(|shard| on_shard(shard).unwrap().to_string());
    let update = || Some(pb::TripUpdate { layout: Some(arena.clone()), ..Default::default() });
    let seats = pb::GetTripRequest { trip_id: trip_id(), seats: true, ..Default::default() };
    let one = match kind {
        Kind::Open => {
            let open =
                |trip: String| Call::new("Inventory/OpenTrip", [opening(&trip, arena.clone())]);
            return new_trips.map(open).collect();
        }
        Kind::OpenStream => {
            let parts = |trip: String| parts_of(opening(&trip, size.layout(32)));
            return new_trips.map(|it| Call::new("Inventory/OpenTripStream", parts(it))).collect();
        }
        Kind::OpenFile => return new_trips.map(|trip| upload(&trip, size.file_bytes)).collect(),
        Kind::Pipeline => {
            let open = |trip: String| {
                let command = Some(Command::OpenTrip(opening(&trip, arena.clone()).into()));
                let commands = vec![pb::PipelineCommand { command, ..Default::default() }];
                Call::new(PIPELINE, [pb::PipelineRequest { commands }])
            };
            return new_trips.map(open).collect();
        }
        Kind::Block | Kind::LoadBookings => {
            return (0..size.callers).map(|caller| take_seats(kind, size, arena, caller)).collect();
        }
        Kind::Feed => {
            let read = |shard| pb::ReadFeedRequest {
                shard,
                max_changes: 10_000,
                large_layouts: true,
                ..Default::default()
            };
            return (0..SHARDS).map(|shard| Call::new("Feed/ReadFeed", [read(shard)])).collect();
        }
        Kind::Preview => {
            let request = pb::PreviewUpdateRequest {
                trip_id: trip_id(),
                update: update(),
                ..Default::default()
            };
            Call::new("Management/PreviewUpdate", [request])
        }
        Kind::Update => {
            let request = pb::UpdateTripRequest {
                trip_id: trip_id(),
                command_id: id(kind, 0, 0),
                update: update(),
                ..Default::default()
            };
            Call::new("Management/UpdateTrip", [request])
        }
        Kind::InvalidBatch => {
            let commands = vec![pb::PipelineCommand::default(); size.request_bytes / 64];
            let request =
                pb::BatchRequest { trip_id: trip_id(), command_id: id(kind, 0, 0), commands };
            Call::new("Inventory/Batch", [request])
        }
        Kind::Seats => Call::new("Inventory/GetTrip", [seats]),
        Kind::EarlierSeats => {
            let as_of_ms = jiff::Timestamp::now().as_millisecond() as u64;
            Call::new("Inventory/GetTrip", [pb::GetTripRequest { as_of_ms, ..seats }])
        }
        Kind::Holds => {
            let request = pb::ListHoldsRequest { page_size: 1_000, ..Default::default() };
            Call::new("Management/ListHolds", [request])
        }
        Kind::Enquire => {
            let items =
                vec![pb::Enquiry { trip_id: trip_id(), ..Default::default() }; MAX_ENQUIRY_ITEMS];
            Call::new("Inventory/Enquire", [pb::EnquireRequest { items, ..Default::default() }])
        }
        Kind::Watch => {
            let request =
                pb::WatchRequest { trip_id: trip_id(), owners: true, ..Default::default() };
            Call::new("Changes/Watch", [request])
        }
    };
    vec![one]
}

/// Books the first half of a caller's own part of the arena, or blocks the second half.
fn take_seats(kind: Kind, size: Size, arena: &pb::Layout, caller: usize) -> Call {
    let each = size.seats / size.callers;
    let places = arena.rows.iter().flat_map(|row| &row.places).skip(caller * each).take(each);
    let seats = places.map(|place| place.seat.clone());
    let trip_id = ARENA.to_owned();
    if matches!(kind, Kind::Block) {
        let seats = seats.skip(each / 2).collect();
        let command_id = id(kind, caller, 0);
        let request = pb::BlockRequest { trip_id, command_id, seats, ..Default::default() };
        return Call::new("Inventory/Block", [request]);
    }
    let booking = |(number, seat)| pb::BookingToLoad {
        hold_id: id(kind, caller, number),
        reference: format!("{number:064}"),
        seats: vec![seat],
        ..Default::default()
    };
    let bookings = seats.enumerate().take(MAX_LOADED_BOOKINGS.min(each / 2)).map(booking).collect();
    Call::new(
        "Management/LoadBookings",
        [pb::LoadBookingsRequest { trip_id, bookings, if_names: 0 }],
    )
}

/// A connection of its own, to one node after the other.
fn channel(hosts: &Hosts, caller: usize) -> Channel {
    let node = 1 + caller as u16 % hosts.count;
    let _runtime = hosts.runtime.enter();
    Endpoint::from_shared(format!("http://{}", hosts.endpoint(node))).unwrap().connect_lazy()
}

/// Holds and releases a seat on each shard, at least once. Returns the sales and the slowest one.
async fn sell(client: &Client, is_over: &AtomicBool) -> (usize, Duration) {
    let (mut sales, mut slowest) = (0, Duration::ZERO);
    loop {
        for trip in trips() {
            let started = Instant::now();
            let held = client.hold_best(HoldBest::new(&trip, 1)).await.unwrap();
            client.release(&held).await.unwrap();
            slowest = slowest.max(started.elapsed());
            sales += 1;
        }
        if is_over.load(Ordering::Relaxed) {
            return (sales, slowest);
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

fn peak_resident_bytes(hosts: &Hosts, node: u16) -> u64 {
    let status = fs::read_to_string(format!("/proc/{}/status", hosts.nodes[&node].child.id()));
    let status = status.unwrap();
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    peak.expect("the node runs").trim().trim_end_matches(" kB").parse::<u64>().unwrap() << 10
}

/// Sets the flag also if the callers' thread panics.
struct SetOnDrop<'a>(&'a AtomicBool);

impl Drop for SetOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

#[test]
fn the_largest_calls_of_many_callers_fit_the_memory_and_sales_go_on() {
    let size = Size::of_this_run();
    let mut layouts = (6..=32).rev().map(|name_bytes| size.layout(name_bytes));
    let arena = layouts.find(|it| it.encoded_len() <= size.request_bytes).unwrap();
    let hosts = size.start();
    let channels = Vec::from_iter((0..size.callers).map(|caller| channel(&hosts, caller)));
    let open = Call::new("Inventory/OpenTrip", [opening(ARENA, arena.clone())]);
    retry("the arena opens", || hosts.runtime.block_on(open.send(channels[0].clone())));
    // The seller must not wait for the callers' runtime.
    let selling = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let client = selling.block_on(hosts.connect(Duration::from_secs(120))).unwrap();
    let mut open_streams = Vec::new();
    for kind in KINDS {
        let calls = calls(kind, size, &arena);
        let send = async |caller: usize| match calls[caller % calls.len()]
            .send(channels[caller].clone())
            .await
        {
            Err(status) if status.code() == tonic::Code::InvalidArgument => {
                assert!(matches!(kind, Kind::InvalidBatch), "{kind:?}: {status:?}");
                Ok(None)
            }
            result => result.map(Some),
        };
        let is_over = AtomicBool::new(false);
        let (results, (sales, slowest)) = std::thread::scope(|scope| {
            let seller = scope.spawn(|| selling.block_on(sell(&client, &is_over)));
            let ends_sales = SetOnDrop(&is_over);
            let results = hosts.runtime.block_on(join_all((0..size.callers).map(&send)));
            drop(ends_sales);
            (results, seller.join().unwrap())
        });
        let mut refused = Vec::new();
        for (caller, result) in results.into_iter().enumerate() {
            match result {
                Ok(open) => open_streams.extend(open),
                Err(status) => {
                    // A leader can also change on a machine that these calls saturate.
                    let advice = meaning(Problem::from_status(&status).code()).retry;
                    assert!(advice == Retry::SameId, "{kind:?}: {status:?}");
                    assert!(status.metadata().contains_key(PROBLEM_KEY), "{kind:?}: {status:?}");
                    refused.push(caller);
                }
            }
        }
        if let Some(&caller) = refused.first() {
            let again = || hosts.runtime.block_on(send(caller));
            open_streams.extend(retry("a refused call succeeds on its own", again));
        }
        let peaks =
            Vec::from_iter((1..=size.nodes).map(|id| peak_resident_bytes(&hosts, id) >> 20));
        println!(
            "{kind:?}: {} refused, {sales} sales within {slowest:.1?} each, peaks {peaks:?} MiB",
            refused.len()
        );
        assert!(peaks.iter().all(|&mib| mib < LIMIT_BYTES >> 20), "{kind:?}: {peaks:?} MiB");
    }
    for id in 1..=size.nodes {
        until("open streams keep no memory of past messages", || hosts.metric(id, USED) == 0.0);
    }
}

#[test]
fn uploads_that_fill_the_budget_shed_only_other_large_calls_and_health_says_so() {
    let hosts = Size { nodes: 1, calls_mib: 4, ..Size::of_this_run() }.start();
    let call = upload("large", 1 << 20);
    let stalled = [0, 1].map(|caller| {
        let (call, channel) = (call.clone(), channel(&hosts, caller));
        let (rest, more) = futures::channel::mpsc::unbounded();
        hosts.runtime.spawn(async move { call.send_until(channel, more.boxed()).await.is_ok() });
        rest
    });
    until("both uploads are charged", || hosts.metric(1, USED) == f64::from(3 << 20));
    assert!(!hosts.health("").contains("call_memory"));

    let upload = || hosts.runtime.block_on(call.send(channel(&hosts, 2)));
    let problem = Problem::from_status(&upload().unwrap_err());
    assert_eq!(problem.code(), Code::Overloaded);
    assert!(problem.message.contains("memory.calls_mib of node 1"), "{problem:?}");
    assert!(problem.retry_after_ms > 0 && !problem.is_final);
    assert_eq!(hosts.metric(1, SHED), 1.0);
    assert!(hosts.health("").contains("call_memory"));
    hosts.book(&mut Vec::new());
    hosts.json("trip open small --layout coach.json", 0);

    drop(stalled);
    until("the finished uploads return their memory", || hosts.metric(1, USED) == 0.0);
    upload().unwrap();
}
