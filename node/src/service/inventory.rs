//! `Inventory`: unary commands, the pipeline and reads.

use std::sync::Arc;
use std::time::Instant;

use actors::request::{CommandRequest, NEVER, Waiter};
use actors::telemetry::spans::is_followed;
use futures::StreamExt as _;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use proto::limits::MAX_PAGE_SIZE;
use proto::metadata::is_resent;
use proto::pb::inventory_server::Inventory;
use proto::pb::pipeline_command::Command as Wire;
use proto::pb::pipeline_reply::Reply;
use proto::pb::{self, Code, Problem};
use proto::pipeline::{Commands, Replies};
use tonic::{Request, Response, Status, Streaming};

use super::forward::{CallKind, Client, Forwarder};
use super::reply_sinks::{UnarySink, encode};
use super::{pipeline, spans};
use crate::faults::{self, Injection, LOST_REPLY_TIMEOUT};
use crate::net::connection::OpenCall;
use crate::state::NodeState;
use crate::wire::query::{self, Query, ReadFn};
use crate::wire::{self, TripParts};

/// Default page size of `ListTrips`.
const DEFAULT_PAGE_SIZE: u32 = 100;

/// Serves `seatgrid.v1.Inventory`.
pub(crate) struct InventoryService {
    node: NodeState,
    forwarder: Forwarder,
}

impl InventoryService {
    pub(crate) fn new(node: NodeState) -> Self {
        Self { forwarder: Forwarder::new(node.clone()), node }
    }

    /// Sends a command to its local shard and waits for the reply.
    async fn execute(&self, wire: Wire, resent: bool) -> Result<Reply, Problem> {
        let arrived_at = Instant::now();
        let routed = wire::route(wire)?;
        let hold = if is_followed() { spans::arrived(&routed) } else { None };
        let injection = self.node.faults.evaluate(&routed);
        if injection == Some(Injection::Overloaded) {
            return Err(faults::overloaded());
        }
        let shard = self.node.shards.of(&routed.trip);
        if let Some(hold) = hold {
            spans::routed(hold, &routed, shard.handle.shard());
        }
        let (sink, answer) = UnarySink::new();
        let waiter = Waiter { sink, tag: 0 };
        let (trip, command) = (routed.trip, routed.command);
        // The gRPC deadline is enforced by dropping this future.
        let wanted_until_ms = NEVER;
        shard.handle.admit(vec![CommandRequest { trip, command, waiter, resent, wanted_until_ms }]);
        let why = "the node stopped while the command was in flight; retry with the same id";
        let answer = answer.await.map_err(|_| Problem::new(Code::UnknownOutcome, why))?;
        match injection {
            Some(Injection::Late(by)) => tokio::time::sleep(by).await,
            Some(Injection::Lost) => return Err(super::faults::stall(LOST_REPLY_TIMEOUT).await),
            _ => {}
        }
        self.node.traffic.answered(arrived_at);
        if let Some(hold) = hold {
            spans::replied(hold, answer.code());
        }
        match encode(&self.node.shards, shard.handle.shard(), answer, true) {
            Reply::Problem(problem) => Err(*problem),
            reply => Ok(reply),
        }
    }

    /// Runs a query against a trip's seat map.
    async fn run_query<T: Send + 'static>(
        &self,
        query: Result<Query<impl ReadFn<T>>, Problem>,
    ) -> Result<T, Problem> {
        let Query { trip, stale, read } = query?;
        let handle = &self.node.shards.of(&trip).handle;
        let shard = handle.shard();
        let seen = handle.read(trip, stale, move |map| read(map, shard)).await;
        let hint = |leader| self.node.shards.hint(shard, leader);
        seen.unwrap_or_else(|failure| Err(wire::read_problem(failure, hint)))
    }
}

/// The internal error for a reply of the wrong type.
pub(super) fn reply_mismatch() -> Problem {
    Problem::new(Code::Internal, "the reply type does not match the command")
}

fn respond<T>(result: Result<T, Problem>) -> Result<Response<T>, Status> {
    result.map(Response::new).map_err(Problem::into_status)
}

fn read_kind(mode: pb::ReadMode) -> CallKind {
    if mode == pb::ReadMode::Stale { CallKind::StaleRead } else { CallKind::Read }
}

/// Generates the command handlers. `{ field }` names the response field that wraps the reply.
/// `async_trait` expands before this macro, so the signatures are written in their desugared form.
macro_rules! unary {
    ($(
        $method:ident $request:ident $wire:ident
            => $reply:ident $response:ident $({ $field:ident })?;
    )*) => {$(
        fn $method<'life0, 'async_trait>(
            &'life0 self,
            mut request: Request<pb::$request>,
        ) -> BoxFuture<'async_trait, Result<Response<pb::$response>, Status>>
        where
            'life0: 'async_trait,
            Self: 'async_trait,
        {
            Box::pin(async move {
                let open = OpenCall::of(&mut request);
                debug_assert!(open.is_some(), "every call arrives over a `Connection`");
                let trip = &request.get_ref().trip_id;
                let call = self.forwarder.call(CallKind::Command, trip, &request)?;
                let local = |body: pb::$request| async move {
                    let reply = self.execute(Wire::$wire(body.into()), call.resent).await?;
                    let Reply::$reply(response) = reply else { return Err(reply_mismatch()) };
                    $(let response = pb::$response { $field: Some(response) };)?
                    Ok(response)
                };
                let remote = |mut to: Client, request| async move { to.$method(request).await };
                respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
            })
        }
    )*};
}

#[tonic::async_trait]
impl Inventory for InventoryService {
    type PipelineStream = BoxStream<'static, Result<Replies, Status>>;

    unary! {
        open_trip OpenTripRequest OpenTrip => Opened OpenTripResponse;
        hold HoldRequest Hold => Held HoldResponse;
        hold_best HoldBestRequest HoldBest => Held HoldBestResponse { held };
        hold_quantity HoldQuantityRequest HoldQuantity => Held HoldQuantityResponse { held };
        extend ExtendRequest Extend => Extended ExtendResponse;
        begin_payment BeginPaymentRequest BeginPayment => PaymentBegun BeginPaymentResponse;
        confirm ConfirmRequest Confirm => Confirmed ConfirmResponse;
        release ReleaseRequest Release => Released ReleaseResponse;
        cancel CancelRequest Cancel => Cancelled CancelResponse;
        swap SwapRequest Swap => Swapped SwapResponse;
        block BlockRequest Block => Blocked BlockResponse;
        unblock UnblockRequest Unblock => Unblocked UnblockResponse;
        set_sale SetSaleRequest SetSale => SaleSet SetSaleResponse;
        batch BatchRequest Batch => Batch BatchResponse;
    }

    async fn open_trip_stream(
        &self,
        request: Request<Streaming<pb::OpenTripStreamRequest>>,
    ) -> Result<Response<pb::OpenTripStreamResponse>, Status> {
        let resent = is_resent(request.metadata());
        let trip = Wire::OpenTrip(gather_trip(request.into_inner()).await?.into());
        respond(self.execute(trip, resent).await.and_then(|reply| match reply {
            Reply::Opened(opened) => Ok(pb::OpenTripStreamResponse { opened: Some(opened) }),
            _ => Err(reply_mismatch()),
        }))
    }

    async fn pipeline(
        &self,
        request: Request<Streaming<Commands>>,
    ) -> Result<Response<Self::PipelineStream>, Status> {
        Ok(Response::new(pipeline::serve(&self.node, request.into_inner())))
    }

    async fn get_trip(
        &self,
        request: Request<pb::GetTripRequest>,
    ) -> Result<Response<pb::GetTripResponse>, Status> {
        let body = request.get_ref();
        let call = self.forwarder.call(read_kind(body.mode()), &body.trip_id, &request)?;
        let local = |body| self.run_query(query::get_trip(body));
        let remote = |mut to: Client, request| async move { to.get_trip(request).await };
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }

    async fn get_hold(
        &self,
        request: Request<pb::GetHoldRequest>,
    ) -> Result<Response<pb::GetHoldResponse>, Status> {
        let body = request.get_ref();
        let call = self.forwarder.call(read_kind(body.mode()), &body.trip_id, &request)?;
        let local = |body| self.run_query(query::get_hold(&body));
        let remote = |mut to: Client, request| async move { to.get_hold(request).await };
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }

    async fn list_trips(
        &self,
        request: Request<pb::ListTripsRequest>,
    ) -> Result<Response<pb::ListTripsResponse>, Status> {
        let request = request.into_inner();
        let size = match request.page_size {
            0 => DEFAULT_PAGE_SIZE,
            size => size.min(MAX_PAGE_SIZE),
        } as usize;
        let mut found: Vec<pb::TripSummary> = Vec::new();
        for shard in self.node.shards.iter() {
            let (after, prefix) = (request.page_token.clone(), request.prefix.clone());
            let page = shard.handle.list(after, prefix, size + 1).await;
            let hint = |leader| self.node.shards.hint(shard.handle.shard(), leader);
            let page = page.map_err(|failure| wire::read_problem(failure, hint).into_status())?;
            let number = shard.handle.shard().get();
            found.extend(page.trips.into_iter().map(|(id, active)| pb::TripSummary {
                trip_id: id.to_string(),
                shard: number,
                active,
            }));
        }
        found.sort_unstable_by(|a, b| a.trip_id.cmp(&b.trip_id));
        let more = found.len() > size;
        found.truncate(size);
        let last = found.last().filter(|_| more);
        let next_page_token = last.map_or_else(String::new, |trip| trip.trip_id.clone());
        Ok(Response::new(pb::ListTripsResponse { trips: found, next_page_token }))
    }

    async fn explain_seat(
        &self,
        request: Request<pb::ExplainSeatRequest>,
    ) -> Result<Response<pb::ExplainSeatResponse>, Status> {
        let body = request.get_ref();
        let call = self.forwarder.call(CallKind::Read, &body.trip_id, &request)?;
        let local = |body| self.run_query(query::explain_seat(body));
        let remote = |mut to: Client, request| async move { to.explain_seat(request).await };
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }
}

/// Reassembles a streamed trip.
async fn gather_trip(
    mut stream: Streaming<pb::OpenTripStreamRequest>,
) -> Result<pb::OpenTripRequest, Status> {
    let mut parts = TripParts::default();
    while let Some(part) = stream.next().await.transpose()? {
        parts.take(part).map_err(Problem::into_status)?;
    }
    parts.whole().map_err(Problem::into_status)
}

/// Builds the service with its message size limits.
pub(crate) fn server(node: NodeState) -> pb::inventory_server::InventoryServer<InventoryService> {
    use proto::limits::{MAX_REQUEST_BYTES, MAX_RESPONSE_BYTES};
    let service = Arc::new(InventoryService::new(node));
    pb::inventory_server::InventoryServer::from_arc(service)
        .max_decoding_message_size(MAX_REQUEST_BYTES)
        .max_encoding_message_size(MAX_RESPONSE_BYTES)
}
