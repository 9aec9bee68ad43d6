//! `Management`: changing trips and listing their bookings.

use actors::request::Answer;
use actors::seat_map::{Receipt, Reply, ReplyStatus};
use futures::future::BoxFuture;
use proto::limits::{MAX_REQUEST_BYTES, MAX_RESPONSE_BYTES};
use proto::pb::management_server::{Management, ManagementServer};
use proto::pb::{self, Problem, pipeline_reply};
use tonic::{Request, Response, Status, Streaming};

use super::backend::Backend;
use super::forward::{Call, CallKind, Forwarder};
use super::inventory::reply_mismatch;
use super::listing::merge_holds;
use super::local::respond;
use super::reply_sinks::encode;
use crate::peers::Client;
use crate::security::scope;
use crate::wire::{Origin, Routed, holds, layout_file, malformed, manage, preview, query};

/// Serves `seatgrid.v1.Management`.
pub(crate) struct ManagementService {
    node: Backend,
    forwarder: Forwarder,
}

pub(crate) fn server(node: Backend) -> ManagementServer<ManagementService> {
    ManagementServer::new(ManagementService { forwarder: Forwarder::new(node.clone()), node })
        .max_decoding_message_size(MAX_REQUEST_BYTES)
        .max_encoding_message_size(MAX_RESPONSE_BYTES)
}

impl Backend {
    /// Runs a management command, and builds the response from its receipt.
    pub(super) async fn manage<T>(
        &self,
        routed: Result<Routed, Problem>,
        resent: bool,
        respond: fn(Receipt, Origin, &ReplyStatus) -> T,
    ) -> Result<T, Problem> {
        match self.execute(routed.map_err(malformed)?, resent).await? {
            (
                shard,
                (Answer::Decided { outcome: Ok(Reply::Managed(receipt)), position, .. }, status),
            ) => Ok(respond(receipt, Origin { shard, position }, &status.unwrap_or_default())),
            (shard, answer) => match encode(&self.shards, shard, answer, true) {
                pipeline_reply::Reply::Problem(problem) => Err(*problem),
                _ => Err(reply_mismatch()),
            },
        }
    }
}

impl ManagementService {
    async fn execute(
        &self,
        routed: Result<Routed, Problem>,
        call: Call,
    ) -> Result<Option<pb::Receipt>, Problem> {
        self.node.manage(routed, call.resent, manage::receipt).await.map(Some)
    }
}

fn has_file(update: Option<&pb::TripUpdate>) -> bool {
    layout_file::is_file(update.and_then(|update| update.layout.as_ref()))
}

fn holds_of_plan(
    plan: &mut pb::PreviewUpdateResponse,
) -> impl Iterator<Item = &mut pb::GetHoldResponse> {
    let moved = plan.moves.iter_mut().filter_map(|it| it.hold.as_mut());
    let retimed = plan.retimings.iter_mut().filter_map(|it| it.hold.as_mut());
    let in_units = plan.units.iter_mut().filter_map(|it| it.hold.as_mut());
    moved.chain(retimed).chain(in_units)
}

fn within_reach(mut page: pb::ListHoldsResponse) -> pb::ListHoldsResponse {
    scope::reach().hide_other_trips(&mut page.holds);
    page
}

/// Generates the handler of a command that returns only a receipt. `wire::manage::$method` converts
/// the request. `async_trait` expands before this macro, so the signature is in its desugared form.
macro_rules! handler {
    ($(#[$doc:meta])* $name:ident: $method:ident($request:ident) -> $response:ident) => {
        fn $method<'life0, 'async_trait>(
            &'life0 self,
            request: Request<pb::$request>,
        ) -> BoxFuture<'async_trait, Result<Response<pb::$response>, Status>>
        where
            'life0: 'async_trait,
            Self: 'async_trait,
        {
            Box::pin(async move {
                let trip = &request.get_ref().trip_id;
                let call = self.forwarder.call(CallKind::Command, trip, &request)?;
                let local = |body| async move {
                    Ok(pb::$response { receipt: self.execute(manage::$method(body), call).await? })
                };
                let remote =
                    |to: Client, request| async move { to.management().$method(request).await };
                respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
            })
        }
    };
}

#[tonic::async_trait]
impl Management for ManagementService {
    proto::receipt_commands!(handler);
    // Their options have no `receipt`, because the SDK does more than send them.
    handler! { CancelTrip: cancel_trip(CancelTripRequest) -> CancelTripResponse }
    handler! { DisplaceTrip: displace_trip(CancelTripRequest) -> CancelTripResponse }
    handler! { SetClass: set_class(SetClassRequest) -> SetClassResponse }

    async fn update_trip(
        &self,
        request: Request<pb::UpdateTripRequest>,
    ) -> Result<Response<pb::UpdateTripResponse>, Status> {
        let call = self.forwarder.call(CallKind::Command, &request.get_ref().trip_id, &request)?;
        let has_file = has_file(request.get_ref().update.as_ref());
        let local = |body| async move {
            let routed = self.node.layout_files.convert(has_file, || manage::update_trip(body));
            Ok(pb::UpdateTripResponse { receipt: self.execute(routed.await?, call).await? })
        };
        let remote =
            |to: Client, request| async move { to.management().update_trip(request).await };
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }

    async fn transfer(
        &self,
        request: Request<pb::TransferRequest>,
    ) -> Result<Response<pb::TransferResponse>, Status> {
        let call = self.forwarder.call(CallKind::Command, &request.get_ref().trip_id, &request)?;
        let local = |body| async move {
            self.node.manage(manage::transfer(body), call.resent, manage::transferred).await
        };
        let remote = |to: Client, request| async move { to.management().transfer(request).await };
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }

    async fn preview_update(
        &self,
        request: Request<pb::PreviewUpdateRequest>,
    ) -> Result<Response<pb::PreviewUpdateResponse>, Status> {
        let call = self.forwarder.call(CallKind::Read, &request.get_ref().trip_id, &request)?;
        let has_file = has_file(request.get_ref().update.as_ref());
        let local = |body| async move {
            let now = self.node.now();
            let query = self.node.layout_files.convert(has_file, move || preview::query(body, now));
            self.node.run_query(query.await?).await
        };
        let remote =
            |to: Client, request| async move { to.management().preview_update(request).await };
        let mut plan = self.forwarder.run(call, request.into_inner(), local, remote).await;
        scope::reach().hide_other_trips(plan.iter_mut().flat_map(holds_of_plan));
        respond(plan)
    }

    async fn load_bookings(
        &self,
        request: Request<pb::LoadBookingsRequest>,
    ) -> Result<Response<pb::LoadBookingsResponse>, Status> {
        let call = self.forwarder.call(CallKind::Command, &request.get_ref().trip_id, &request)?;
        let local = |body| self.node.load_bookings(body);
        let remote =
            |to: Client, request| async move { to.management().load_bookings(request).await };
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }

    async fn read_layout(
        &self,
        request: Request<Streaming<pb::ReadLayoutRequest>>,
    ) -> Result<Response<pb::ReadLayoutResponse>, Status> {
        self.node.layout_files.read_layout(request.into_inner()).await.map(Response::new)
    }

    async fn list_blocks(
        &self,
        request: Request<pb::ListBlocksRequest>,
    ) -> Result<Response<pb::ListBlocksResponse>, Status> {
        let body = request.get_ref();
        let call = self.forwarder.call(body.mode().into(), &body.trip_id, &request)?;
        let local = |body| self.node.run_query(holds::list_blocks(&body));
        let remote =
            |to: Client, request| async move { to.management().list_blocks(request).await };
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }

    async fn list_holds(
        &self,
        mut request: Request<pb::ListHoldsRequest>,
    ) -> Result<Response<pb::ListHoldsResponse>, Status> {
        scope::narrow(&mut request.get_mut().trip_prefix).map_err(Problem::into_status)?;
        let body = request.get_ref();
        let remote = |to: Client, request| async move { to.management().list_holds(request).await };
        if body.trip_id.is_empty() {
            let size = query::page_size(body.page_size);
            let local =
                |body, shards: Vec<_>| async move { self.node.search_holds(body, &shards).await };
            let kind = CallKind::from(body.mode());
            let pages = self.forwarder.fan_out(kind, request, local, remote).await;
            return respond(pages.and_then(|pages| merge_holds(pages, size)).map(within_reach));
        }
        let call = self.forwarder.call(body.mode().into(), &body.trip_id, &request)?;
        let local = |body| self.node.run_query(holds::list(&body, self.node.now()));
        let page = self.forwarder.run(call, request.into_inner(), local, remote).await;
        respond(page.map(within_reach))
    }
}
