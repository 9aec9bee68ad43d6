//! `Inventory`: unary commands, the pipeline and reads.

use std::sync::Arc;

use futures::StreamExt as _;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use proto::ids::ShardId;
use proto::pb::inventory_server::Inventory;
use proto::pb::pipeline_command::Command as Wire;
use proto::pb::pipeline_reply::Reply;
use proto::pb::{self, Code, Problem};
use proto::pipeline::{Commands, Replies};
use proto::trip_stream::parts_of;
use tonic::{Request, Response, Status, Streaming};

use super::backend::Backend;
use super::forward::{Call, CallKind, Forwarder};
use super::listing::merge_trips;
use super::local::respond;
use super::pipeline;
use super::reply_sinks::encode;
use crate::net::connection::OpenCall;
use crate::peers::Client;
use crate::security::scope;
use crate::wire::query::{self, Freshness};
use crate::wire::{self, Routed, TripParts, layout_file};

/// Serves `seatgrid.v1.Inventory`.
pub(crate) struct InventoryService {
    node: Backend,
    forwarder: Forwarder,
}

impl InventoryService {
    pub(crate) fn new(node: Backend) -> Self {
        Self { forwarder: Forwarder::new(node.clone()), node }
    }

    async fn open(
        &self,
        request: pb::OpenTripRequest,
        resent: bool,
    ) -> Result<pb::OpenTripResponse, Problem> {
        let has_file = layout_file::is_file(request.layout.as_ref());
        let routed = self.node.layout_files.convert(has_file, || wire::route_open(request)).await?;
        match self.execute(routed, resent).await? {
            Reply::Opened(opened) => Ok(opened),
            _ => Err(reply_mismatch()),
        }
    }

    async fn execute(
        &self,
        routed: Result<Routed, Problem>,
        resent: bool,
    ) -> Result<Reply, Problem> {
        let routed = routed.map_err(wire::malformed)?;
        let (shard, answer) = self.node.execute(routed, resent).await?;
        match encode(&self.node.shards, shard, answer, true) {
            Reply::Problem(problem) => Err(*problem),
            reply => Ok(reply),
        }
    }
}

/// The internal error for a reply of the wrong type.
pub(super) fn reply_mismatch() -> Problem {
    Problem::new(Code::Internal, "the reply type does not match the command")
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
                    let routed = wire::route(Wire::$wire(body.into()));
                    let reply = self.execute(routed, call.resent).await?;
                    let Reply::$reply(response) = reply else { return Err(reply_mismatch()) };
                    $(let response = pb::$response { $field: Some(response) };)?
                    Ok(response)
                };
                let remote =
                    |to: Client, request| async move { to.inventory().$method(request).await };
                respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
            })
        }
    )*};
}

#[tonic::async_trait]
impl Inventory for InventoryService {
    type PipelineStream = BoxStream<'static, Result<Replies, Status>>;

    unary! {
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

    async fn open_trip(
        &self,
        mut request: Request<pb::OpenTripRequest>,
    ) -> Result<Response<pb::OpenTripResponse>, Status> {
        let _open = OpenCall::of(&mut request);
        let call = self.forwarder.call(CallKind::Command, &request.get_ref().trip_id, &request)?;
        let local = |trip| self.open(trip, call.resent);
        let remote = |to: Client, request| async move { to.inventory().open_trip(request).await };
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }

    async fn open_trip_stream(
        &self,
        request: Request<Streaming<pb::OpenTripStreamRequest>>,
    ) -> Result<Response<pb::OpenTripStreamResponse>, Status> {
        let (metadata, extensions, stream) = request.into_parts();
        let trip = gather_trip(stream).await?;
        let request = Request::from_parts(metadata, extensions, ());
        let call = self.forwarder.call(CallKind::Command, &trip.trip_id, &request)?;
        let local = |trip| async move {
            Ok(pb::OpenTripStreamResponse { opened: Some(self.open(trip, call.resent).await?) })
        };
        let remote = |to: Client, request: Request<pb::OpenTripRequest>| {
            let request = request.map(|trip| futures::stream::iter(parts_of(trip)));
            async move { to.inventory().open_trip_stream(request).await }
        };
        respond(self.forwarder.run(call, trip, local, remote).await)
    }

    async fn pipeline(
        &self,
        request: Request<Streaming<Commands>>,
    ) -> Result<Response<Self::PipelineStream>, Status> {
        Ok(Response::new(pipeline::serve(&self.node, request)))
    }

    async fn get_trip(
        &self,
        request: Request<pb::GetTripRequest>,
    ) -> Result<Response<pb::GetTripResponse>, Status> {
        let body = request.get_ref();
        let freshness = Freshness::of(body.mode(), body.min_position);
        let call = self.forwarder.call(freshness.into(), &body.trip_id, &request)?;
        let local = |body| self.node.get_trip(body);
        let remote = |to: Client, request| async move { to.inventory().get_trip(request).await };
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }

    async fn enquire(
        &self,
        request: Request<pb::EnquireRequest>,
    ) -> Result<Response<pb::EnquireResponse>, Status> {
        // No single shard routes this call.
        let deadline = Call::new(CallKind::Read, ShardId::new(0), &request).deadline;
        let request = request.into_inner();
        wire::enquiry::check_size(&request).map_err(Problem::into_status)?;
        if let Some(caller) = scope::caller() {
            // The call itself has been charged as one read.
            let further = request.items.len().saturating_sub(1);
            let checked = caller.grant().and_then(|grant| grant.check_enquiry(further));
            checked.map_err(Problem::into_status)?;
        }
        respond(self.forwarder.enquire(request, deadline).await)
    }

    async fn get_hold(
        &self,
        request: Request<pb::GetHoldRequest>,
    ) -> Result<Response<pb::GetHoldResponse>, Status> {
        let body = request.get_ref();
        let freshness = Freshness::of(body.mode(), body.min_position);
        let call = self.forwarder.call(freshness.into(), &body.trip_id, &request)?;
        let local = |body| self.node.run_query(query::get_hold(&body, self.node.now()));
        let remote = |to: Client, request| async move { to.inventory().get_hold(request).await };
        let mut hold = self.forwarder.run(call, request.into_inner(), local, remote).await;
        scope::reach().hide_other_trips(&mut hold);
        respond(hold)
    }

    async fn list_trips(
        &self,
        mut request: Request<pb::ListTripsRequest>,
    ) -> Result<Response<pb::ListTripsResponse>, Status> {
        scope::narrow(&mut request.get_mut().prefix).map_err(Problem::into_status)?;
        let size = query::page_size(request.get_ref().page_size);
        let local = |body, shards: Vec<_>| async move { self.node.list_trips(body, &shards).await };
        let remote = |to: Client, request| async move { to.inventory().list_trips(request).await };
        let pages = self.forwarder.fan_out(CallKind::Read, request, local, remote).await;
        respond(pages.map(|pages| merge_trips(pages, size)))
    }

    async fn list_departures(
        &self,
        mut request: Request<pb::ListDeparturesRequest>,
    ) -> Result<Response<pb::ListDeparturesResponse>, Status> {
        scope::narrow(&mut request.get_mut().prefix).map_err(Problem::into_status)?;
        respond(self.forwarder.list_departures(request).await)
    }

    async fn map_names(
        &self,
        request: Request<pb::MapNamesRequest>,
    ) -> Result<Response<pb::MapNamesResponse>, Status> {
        let call = self.forwarder.call(CallKind::Read, &request.get_ref().trip_id, &request)?;
        let local = |body| self.node.run_query(query::map_names(&body));
        let remote = |to: Client, request| async move { to.inventory().map_names(request).await };
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }

    async fn explain_seat(
        &self,
        request: Request<pb::ExplainSeatRequest>,
    ) -> Result<Response<pb::ExplainSeatResponse>, Status> {
        let body = request.get_ref();
        let call = self.forwarder.call(CallKind::Read, &body.trip_id, &request)?;
        let local = |body| self.node.explain_seat(body);
        let remote =
            |to: Client, request| async move { to.inventory().explain_seat(request).await };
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
    // tonic reports a cancelled stream as a normal end. Yielding lets hyper see the reset and drop
    // this call, which would otherwise open a trip with part of its layout.
    tokio::task::yield_now().await;
    parts.whole().map_err(Problem::into_status)
}

/// Builds the service with its message size limits.
pub(crate) fn server(node: Backend) -> pb::inventory_server::InventoryServer<InventoryService> {
    use proto::limits::{MAX_REQUEST_BYTES, MAX_RESPONSE_BYTES};
    let service = Arc::new(InventoryService::new(node));
    pb::inventory_server::InventoryServer::from_arc(service)
        .max_decoding_message_size(MAX_REQUEST_BYTES)
        .max_encoding_message_size(MAX_RESPONSE_BYTES)
}
