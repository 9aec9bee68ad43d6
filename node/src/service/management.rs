//! `Management`: changing trips and listing their bookings.

use actors::request::Answer;
use actors::seat_map::Reply;
use prost::Message as _;
use proto::limits::{MAX_REQUEST_BYTES, MAX_RESPONSE_BYTES};
use proto::pb::management_server::{Management, ManagementServer};
use proto::pb::{self, Code, Problem, pipeline_reply};
use tonic::{Request, Response, Status};

use super::forward::{Call, CallKind, Client, Forwarder};
use super::inventory::reply_mismatch;
use super::local::respond;
use super::reply_sinks::encode;
use crate::state::NodeState;
use crate::wire::{self, Origin, Routed, holds, manage, query};

/// Trips that one call searches for holds.
const MAX_SEARCHED_TRIPS: usize = 1_000;

/// Serves `seatgrid.v1.Management`.
pub(crate) struct ManagementService {
    node: NodeState,
    forwarder: Forwarder,
}

pub(crate) fn server(node: NodeState) -> ManagementServer<ManagementService> {
    ManagementServer::new(ManagementService { forwarder: Forwarder::new(node.clone()), node })
        .max_decoding_message_size(MAX_REQUEST_BYTES)
        .max_encoding_message_size(MAX_RESPONSE_BYTES)
}

impl ManagementService {
    /// Returns the widest response. Other commands use only its receipt.
    async fn execute(&self, routed: Routed, call: Call) -> Result<pb::TransferResponse, Problem> {
        match self.node.execute(routed, call.resent).await? {
            (
                shard,
                (Answer::Decided { outcome: Ok(Reply::Managed(receipt)), position, .. }, status),
            ) => Ok(manage::response(
                receipt,
                Origin { shard, position },
                &status.unwrap_or_default(),
            )),
            (shard, answer) => match encode(&self.node.shards, shard, answer, true) {
                pipeline_reply::Reply::Problem(problem) => Err(*problem),
                _ => Err(reply_mismatch()),
            },
        }
    }

    /// Lists holds of many trips. A page token is the last finished trip, a space, and the token within
    /// the next trip.
    async fn search(
        &self,
        request: pb::ListHoldsRequest,
    ) -> Result<pb::ListHoldsResponse, Problem> {
        let (mut finished, token) =
            request.page_token.split_once(' ').unwrap_or(("", &request.page_token));
        let filter =
            holds::filter(&pb::ListHoldsRequest { page_token: token.into(), ..request.clone() })?;
        let wants_ended = filter.states.iter().any(|state| state.class().is_none());
        let (trips, more) =
            self.node.list_trips(finished, &request.trip_prefix, MAX_SEARCHED_TRIPS).await?;
        let (mut page, mut bytes) = (pb::ListHoldsResponse::default(), 0);
        for summary in &trips {
            let room = query::page_size(request.page_size) - page.holds.len();
            if room == 0 || bytes > holds::PAGE_BYTES {
                return Ok(pb::ListHoldsResponse {
                    next_page_token: format!("{finished} "),
                    ..page
                });
            }
            let one = pb::ListHoldsRequest {
                trip_id: summary.trip_id.clone(),
                page_size: room as u32,
                page_token: token.into(),
                mode: pb::ReadMode::Stale.into(),
                ..request.clone()
            };
            let found = self.search_trip(&one, wants_ended).await?;
            bytes += found.encoded_len();
            page.holds.extend(found.holds);
            if !found.next_page_token.is_empty() {
                return Ok(pb::ListHoldsResponse {
                    next_page_token: format!("{finished} {}", found.next_page_token),
                    ..page
                });
            }
            finished = &summary.trip_id;
        }
        if more {
            page.next_page_token = format!("{finished} ");
        }
        Ok(page)
    }

    /// Skips a passive trip without bookings, and a trip that has just been removed.
    async fn search_trip(
        &self,
        request: &pb::ListHoldsRequest,
        wants_ended: bool,
    ) -> Result<pb::ListHoldsResponse, Problem> {
        let trip = wire::trip_id(&request.trip_id)?;
        if !wants_ended && self.node.shards.of(&trip).handle.may_have_holds(trip).await == Ok(false)
        {
            return Ok(Default::default());
        }
        match self.node.run_query(holds::list(request)).await {
            Err(problem) if problem.code() == Code::TripNotFound => Ok(Default::default()),
            result => result,
        }
    }
}

#[tonic::async_trait]
impl Management for ManagementService {
    async fn update_trip(
        &self,
        request: Request<pb::UpdateTripRequest>,
    ) -> Result<Response<pb::UpdateTripResponse>, Status> {
        let call = self.forwarder.call(CallKind::Command, &request.get_ref().trip_id, &request)?;
        let local = |body| async move {
            Ok(pb::UpdateTripResponse {
                receipt: self.execute(manage::update_trip(body)?, call).await?.receipt,
            })
        };
        let remote =
            |to: Client, request| async move { to.management().update_trip(request).await };
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }

    async fn cancel_trip(
        &self,
        request: Request<pb::CancelTripRequest>,
    ) -> Result<Response<pb::CancelTripResponse>, Status> {
        let call = self.forwarder.call(CallKind::Command, &request.get_ref().trip_id, &request)?;
        let local = |body| async move {
            Ok(pb::CancelTripResponse {
                receipt: self.execute(manage::cancel_trip(body)?, call).await?.receipt,
            })
        };
        let remote =
            |to: Client, request| async move { to.management().cancel_trip(request).await };
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }

    async fn delete_trip(
        &self,
        request: Request<pb::DeleteTripRequest>,
    ) -> Result<Response<pb::DeleteTripResponse>, Status> {
        let call = self.forwarder.call(CallKind::Command, &request.get_ref().trip_id, &request)?;
        let local = |body| async move {
            Ok(pb::DeleteTripResponse {
                receipt: self.execute(manage::delete_trip(body)?, call).await?.receipt,
            })
        };
        let remote =
            |to: Client, request| async move { to.management().delete_trip(request).await };
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }

    async fn set_channel(
        &self,
        request: Request<pb::SetChannelRequest>,
    ) -> Result<Response<pb::SetChannelResponse>, Status> {
        let call = self.forwarder.call(CallKind::Command, &request.get_ref().trip_id, &request)?;
        let local = |body| async move {
            Ok(pb::SetChannelResponse {
                receipt: self.execute(manage::set_channel(body)?, call).await?.receipt,
            })
        };
        let remote =
            |to: Client, request| async move { to.management().set_channel(request).await };
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }

    async fn transfer(
        &self,
        request: Request<pb::TransferRequest>,
    ) -> Result<Response<pb::TransferResponse>, Status> {
        let call = self.forwarder.call(CallKind::Command, &request.get_ref().trip_id, &request)?;
        let local = |body| async move { self.execute(manage::transfer(body)?, call).await };
        let remote = |to: Client, request| async move { to.management().transfer(request).await };
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }

    async fn preview_update(
        &self,
        request: Request<pb::PreviewUpdateRequest>,
    ) -> Result<Response<pb::PreviewUpdateResponse>, Status> {
        let call = self.forwarder.call(CallKind::Read, &request.get_ref().trip_id, &request)?;
        let local = |body| self.node.run_query(manage::preview(body));
        let remote =
            |to: Client, request| async move { to.management().preview_update(request).await };
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }

    async fn list_holds(
        &self,
        request: Request<pb::ListHoldsRequest>,
    ) -> Result<Response<pb::ListHoldsResponse>, Status> {
        let body = request.get_ref();
        if body.trip_id.is_empty() {
            return respond(self.search(request.into_inner()).await);
        }
        let call = self.forwarder.call(body.mode().into(), &body.trip_id, &request)?;
        let local = |body| self.node.run_query(holds::list(&body));
        let remote = |to: Client, request| async move { to.management().list_holds(request).await };
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }
}
