//! `Parts`: the calls between nodes for bundles, seasons and rebooking, and their transport.

use std::time::Duration;

use actors::ids::{HoldId, TripId};
use actors::request::Answer;
use actors::seat_map::SeatMap;
use proto::limits::{MAX_REQUEST_BYTES, MAX_RESPONSE_BYTES};
use proto::pb::parts_server::{Parts, PartsServer};
use proto::pb::{self, Code, Problem};
use tonic::{Request, Response, Status};

use super::backend::Backend;
use super::forward::{Call, CallKind, Forwarder};
use super::local::respond;
use crate::bundle::coordinator::{Call as PartCall, Trips};
use crate::metadata::Metadata;
use crate::peers::Client;
use crate::wire::query::{Freshness, Query};
use crate::wire::{self, Routed, availability, bundle, rebooking};

/// Time limit for one call to another node.
const CALL_TIMEOUT: Duration = Duration::from_secs(10);

/// Reaches the leaders of trips, on this node or another.
///
/// With `[auth]`, it must be used outside the task of a client's call, so that it calls as the
/// node.
pub(crate) struct Leaders {
    forwarder: Forwarder,
}

/// Serves `seatgrid.v1.Parts`.
pub(crate) struct PartsService {
    leaders: Leaders,
    metadata: Metadata,
}

pub(crate) fn server(node: Backend, metadata: Metadata) -> PartsServer<PartsService> {
    PartsServer::new(PartsService { leaders: Leaders::new(node), metadata })
        .max_decoding_message_size(MAX_REQUEST_BYTES)
        .max_encoding_message_size(MAX_RESPONSE_BYTES)
}

impl Leaders {
    pub(crate) fn new(node: Backend) -> Self {
        Self { forwarder: Forwarder::new(node) }
    }

    pub(super) fn node(&self) -> &Backend {
        &self.forwarder.node
    }

    pub(super) async fn availability(
        &self,
        request: pb::GetAvailabilityRequest,
    ) -> Result<pb::GetAvailabilityResponse, Problem> {
        let call = self.own_call(CallKind::Read, &wire::trip_id(&request.trip_id)?, false);
        self.route_availability(call, request).await
    }

    pub(super) async fn tickets(
        &self,
        request: pb::ListTicketsRequest,
    ) -> Result<pb::ListTicketsResponse, Problem> {
        let call = self.own_call(CallKind::Read, &wire::trip_id(&request.trip_id)?, false);
        self.route_tickets(call, request).await
    }

    pub(super) async fn parties(
        &self,
        request: pb::ListPartiesRequest,
    ) -> Result<pb::ListPartiesResponse, Problem> {
        let call = self.own_call(CallKind::Read, &wire::trip_id(&request.trip_id)?, false);
        self.route_parties(call, request).await
    }

    pub(super) async fn occupancy(
        &self,
        request: pb::GetOccupancyRequest,
    ) -> Result<pb::GetOccupancyResponse, Problem> {
        let call = self.own_call(CallKind::Read, &wire::trip_id(&request.trip_id)?, false);
        self.route_occupancy(call, request).await
    }

    pub(super) async fn set_sales_pause(
        &self,
        request: pb::SetSalesPauseRequest,
    ) -> Result<pb::SetSalesPauseResponse, Problem> {
        // As a retry it is shed last. The rush of buyers that it stops must not keep it out.
        let call = self.own_call(CallKind::Command, &wire::trip_id(&request.trip_id)?, true);
        self.route_sales_pause(call, request).await
    }

    pub(super) async fn departures(
        &self,
        request: pb::ListDeparturesRequest,
    ) -> Result<pb::ListDeparturesResponse, Problem> {
        self.forwarder.list_departures(Request::new(request)).await
    }

    fn own_call(&self, kind: CallKind, trip: &TripId, resent: bool) -> Call {
        Call::own(kind, self.node().shards.shard_of(trip), CALL_TIMEOUT, resent)
    }

    async fn route_availability(
        &self,
        call: Call,
        request: pb::GetAvailabilityRequest,
    ) -> Result<pb::GetAvailabilityResponse, Problem> {
        let local = |body| async move {
            let query = availability::query(&body, self.node().now())?;
            let found = self.node().run_own_query(query).await?;
            Ok(availability::response(&body, found))
        };
        let remote =
            |to: Client, request| async move { to.parts().get_availability(request).await };
        self.forwarder.run(call, request, local, remote).await
    }

    async fn route_tickets(
        &self,
        call: Call,
        request: pb::ListTicketsRequest,
    ) -> Result<pb::ListTicketsResponse, Problem> {
        let local =
            |body| async move { self.node().run_own_query(bundle::list_tickets(&body)?).await };
        let remote = |to: Client, request| async move { to.parts().list_tickets(request).await };
        self.forwarder.run(call, request, local, remote).await
    }

    async fn route_parties(
        &self,
        call: Call,
        request: pb::ListPartiesRequest,
    ) -> Result<pb::ListPartiesResponse, Problem> {
        let local = |body| async move {
            self.node().run_own_query(rebooking::list_parties(&body, self.node().now())?).await
        };
        let remote = |to: Client, request| async move { to.parts().list_parties(request).await };
        self.forwarder.run(call, request, local, remote).await
    }

    async fn route_occupancy(
        &self,
        call: Call,
        request: pb::GetOccupancyRequest,
    ) -> Result<pb::GetOccupancyResponse, Problem> {
        let local = |body| async move {
            let query = rebooking::get_occupancy(&body, self.node().now())?;
            let state = self.node().run_own_query(query).await?;
            Ok(pb::GetOccupancyResponse { state: state.encode(&body.known_layout).into() })
        };
        let remote = |to: Client, request| async move { to.parts().get_occupancy(request).await };
        self.forwarder.run(call, request, local, remote).await
    }

    async fn route_sales_pause(
        &self,
        call: Call,
        request: pb::SetSalesPauseRequest,
    ) -> Result<pb::SetSalesPauseResponse, Problem> {
        let local = |body| self.node().set_sales_pause(body, call.resent);
        let remote = |to: Client, request| async move { to.parts().set_sales_pause(request).await };
        self.forwarder.run(call, request, local, remote).await
    }

    async fn route_part(
        &self,
        call: Call,
        request: pb::RunPartRequest,
    ) -> Result<pb::RunPartResponse, Problem> {
        let local = |body| self.node().run_part(body, call.resent);
        let remote = |to: Client, request| async move { to.parts().run_part(request).await };
        self.forwarder.run(call, request, local, remote).await
    }
}

fn kind(request: &pb::RunPartRequest) -> CallKind {
    if request.command.is_empty() { CallKind::Read } else { CallKind::Command }
}

impl Trips for Leaders {
    async fn call(
        &self,
        trip: &TripId,
        id: HoldId,
        call: PartCall,
    ) -> Result<pb::RunPartResponse, Problem> {
        let resent = matches!(call, PartCall::Run { resent: true, .. });
        let request = bundle::part_request(trip, id, call);
        self.route_part(self.own_call(kind(&request), trip, resent), request).await
    }
}

impl Backend {
    async fn set_sales_pause(
        &self,
        request: pb::SetSalesPauseRequest,
        resent: bool,
    ) -> Result<pb::SetSalesPauseResponse, Problem> {
        // The call for the whole rebooking has been checked.
        let pause = self.execute(rebooking::set_sales_pause(&request)?, resent);
        let (shard, (answer, status)) = crate::history::closed::exempt(pause).await?;
        if let Answer::Failed(failure) = answer {
            return Err(self.shards.failure_problem(shard, failure));
        }
        bundle::executed(shard, &answer, status.as_deref())?;
        Ok(pb::SetSalesPauseResponse {})
    }

    async fn run_part(
        &self,
        request: pb::RunPartRequest,
        resent: bool,
    ) -> Result<pb::RunPartResponse, Problem> {
        let trip = wire::trip_id(&request.trip_id)?;
        let id = bundle::bundle_id(&request.bundle_id)?;
        let _running = self.bundle_pause.parts.read().await;
        let command = match bundle::part_call(id, &request, resent)? {
            PartCall::Run { command, .. } => command,
            read => return self.read_part(trip, id, read, None).await,
        };
        // The call for the whole bundle has been checked, and recovery only completes such calls.
        let step = self.execute(Routed { trip: trip.clone(), command }, resent);
        let (shard, (answer, status)) = crate::history::closed::exempt(step).await?;
        if let Answer::Failed(failure) = answer {
            return Err(self.shards.failure_problem(shard, failure));
        }
        let executed = bundle::executed(shard, &answer, status.as_deref())?;
        self.read_part(trip, id, PartCall::Read, Some(executed)).await.map_err(|why| {
            match why.code() {
                Code::UnknownHold | Code::TripNotFound => why,
                // Other errors would promise that the command was not executed.
                _ => Problem {
                    retry_after_ms: why.retry_after_ms,
                    ..Problem::new(Code::UnknownOutcome, why.message)
                },
            }
        })
    }

    /// After a command, the local replica is already as recent as a linearizable read.
    async fn read_part(
        &self,
        trip: TripId,
        id: HoldId,
        call: PartCall,
        executed: Option<pb::RunPartResponse>,
    ) -> Result<pb::RunPartResponse, Problem> {
        let name = trip.clone();
        let now = self.now();
        let freshness = if executed.is_some() { Freshness::Stale } else { Freshness::Linearizable };
        let read = move |map: &SeatMap, shard| {
            bundle::read_part(map, &name, shard, id, now, executed.unwrap_or_default())
                .map(|part| bundle::dry_run_response(map, &call, part))
        };
        self.run_own_query(Query { trip, freshness, read }).await
    }
}

#[tonic::async_trait]
impl Parts for PartsService {
    async fn run_part(
        &self,
        request: Request<pb::RunPartRequest>,
    ) -> Result<Response<pb::RunPartResponse>, Status> {
        let body = request.get_ref();
        let call = self.leaders.forwarder.call(kind(body), &body.trip_id, &request)?;
        respond(self.leaders.route_part(call, request.into_inner()).await)
    }

    async fn get_availability(
        &self,
        request: Request<pb::GetAvailabilityRequest>,
    ) -> Result<Response<pb::GetAvailabilityResponse>, Status> {
        let call =
            self.leaders.forwarder.call(CallKind::Read, &request.get_ref().trip_id, &request)?;
        respond(self.leaders.route_availability(call, request.into_inner()).await)
    }

    async fn list_tickets(
        &self,
        request: Request<pb::ListTicketsRequest>,
    ) -> Result<Response<pb::ListTicketsResponse>, Status> {
        let call =
            self.leaders.forwarder.call(CallKind::Read, &request.get_ref().trip_id, &request)?;
        respond(self.leaders.route_tickets(call, request.into_inner()).await)
    }

    async fn list_parties(
        &self,
        request: Request<pb::ListPartiesRequest>,
    ) -> Result<Response<pb::ListPartiesResponse>, Status> {
        let call =
            self.leaders.forwarder.call(CallKind::Read, &request.get_ref().trip_id, &request)?;
        respond(self.leaders.route_parties(call, request.into_inner()).await)
    }

    async fn get_occupancy(
        &self,
        request: Request<pb::GetOccupancyRequest>,
    ) -> Result<Response<pb::GetOccupancyResponse>, Status> {
        let call =
            self.leaders.forwarder.call(CallKind::Read, &request.get_ref().trip_id, &request)?;
        respond(self.leaders.route_occupancy(call, request.into_inner()).await)
    }

    async fn set_sales_pause(
        &self,
        request: Request<pb::SetSalesPauseRequest>,
    ) -> Result<Response<pb::SetSalesPauseResponse>, Status> {
        let call =
            self.leaders.forwarder.call(CallKind::Command, &request.get_ref().trip_id, &request)?;
        respond(self.leaders.route_sales_pause(call, request.into_inner()).await)
    }

    async fn step_cut(
        &self,
        request: Request<pb::StepCutRequest>,
    ) -> Result<Response<pb::StepCutResponse>, Status> {
        respond(self.leaders.node().bundle_pause.step_cut(request.into_inner()).await)
    }

    async fn await_metadata(
        &self,
        request: Request<pb::AwaitMetadataRequest>,
    ) -> Result<Response<pb::AwaitMetadataResponse>, Status> {
        self.metadata.await_applied(request.get_ref().index).await;
        Ok(Response::new(pb::AwaitMetadataResponse {}))
    }
}
