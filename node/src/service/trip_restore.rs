//! `TripRestore`: the reads and the steps of `seatgrid trip restore`.

use actors::feed::{Cursor, export_changes};
use actors::request::Answer;
use actors::seat_map::restore::export_page;
use actors::seat_map::{Manage, SeatMap};
use actors::shard::ShardHandle;
use bytes::Bytes;
use proto::ids::{HoldId, TripId};
use proto::limits::{MAX_RESPONSE_BYTES, MAX_RESTORE_STEP_BYTES};
use proto::pb::trip_restore_server::{TripRestore, TripRestoreServer};
use proto::pb::{self, Problem, pipeline_reply};
use tonic::{Request, Response, Status};

use super::backend::Backend;
use super::forward::{CallKind, Forwarder};
use super::inventory::reply_mismatch;
use super::local::respond;
use super::reply_sinks::encode;
use crate::peers::Client;
use crate::wire::query::{Freshness, Query};
use crate::wire::{Routed, trip_id};

/// The changes of all trips that one call reads, as in the largest `ReadFeed`.
const MAX_SCANNED_CHANGES: usize = 10_000;

/// Serves `seatgrid.v1.TripRestore`.
pub(crate) struct TripRestoreService {
    node: Backend,
    forwarder: Forwarder,
}

pub(crate) fn server(node: Backend) -> TripRestoreServer<TripRestoreService> {
    TripRestoreServer::new(TripRestoreService { forwarder: Forwarder::new(node.clone()), node })
        .max_decoding_message_size(MAX_RESTORE_STEP_BYTES)
        .max_encoding_message_size(MAX_RESPONSE_BYTES)
}

impl TripRestoreService {
    async fn export(
        &self,
        request: pb::ExportTripRequest,
    ) -> Result<pb::ExportTripResponse, Problem> {
        let trip = trip_id(&request.trip_id)?;
        let token = &request.page_token;
        let after = (!token.is_empty()).then(|| HoldId::from_slice(token)).transpose();
        let after =
            after.map_err(|_| Problem::invalid("page_token", "it is not from this call"))?;
        let read = move |map: &SeatMap, _| {
            let page = export_page(map, after);
            let next = page.next.map(|id| Bytes::copy_from_slice(id.as_bytes()));
            let page = page.bytes.into();
            let next_page_token = next.unwrap_or_default();
            Ok(pb::ExportTripResponse { page, next_page_token })
        };
        self.node.run_query(Ok(Query { trip, freshness: Freshness::Linearizable, read })).await
    }

    async fn changes(
        &self,
        request: pb::ExportTripChangesRequest,
    ) -> Result<pb::ExportTripChangesResponse, Problem> {
        let trip = trip_id(&request.trip_id)?;
        let shard = self.shard(&trip)?;
        let cursor = Cursor::Offset(request.offset);
        let read = shard.read_feed_for(trip.clone(), cursor, MAX_SCANNED_CHANGES).await;
        let (batch, lacks_changes) =
            read.map_err(|error| self.node.feed_problem(shard.shard(), error))?;
        let own = batch.changes.into_iter().filter(|change| change.trip == trip);
        Ok(pb::ExportTripChangesResponse {
            changes: export_changes(own).into(),
            next_offset: batch.next_offset,
            end_offset: batch.end_offset,
            lacks_changes,
        })
    }

    async fn restore(
        &self,
        request: pb::RestoreTripRequest,
        resent: bool,
    ) -> Result<pb::RestoreTripResponse, Problem> {
        let trip = trip_id(&request.trip_id)?;
        let shard = self.shard(&trip)?;
        let command = shard.decode_command(&request.step).await;
        let command = command
            .map_err(|why| self.node.shards.read_problem(shard.shard(), why))?
            .map_err(|error| Problem::invalid("step", error.to_string()))?;
        if !matches!(command.body.manage(), Some(Manage::Restore(_))) {
            return Err(Problem::invalid("step", "it is not a step of a restore"));
        }
        match self.node.execute(Routed { trip, command }, resent).await? {
            (_, (Answer::Decided { outcome: Ok(_), .. }, _)) => Ok(pb::RestoreTripResponse {}),
            (shard, answer) => match encode(&self.node.shards, shard, answer, true) {
                pipeline_reply::Reply::Problem(problem) => Err(*problem),
                _ => Err(reply_mismatch()),
            },
        }
    }

    fn shard(&self, trip: &TripId) -> Result<ShardHandle, Problem> {
        let shards = &self.node.shards;
        Ok(shards.readable(shards.shard_of(trip))?.handle.clone())
    }
}

#[tonic::async_trait]
impl TripRestore for TripRestoreService {
    async fn export_trip(
        &self,
        request: Request<pb::ExportTripRequest>,
    ) -> Result<Response<pb::ExportTripResponse>, Status> {
        let call = self.forwarder.call(CallKind::Read, &request.get_ref().trip_id, &request)?;
        let remote =
            |to: Client, request| async move { to.trip_restore().export_trip(request).await };
        let local = |body| self.export(body);
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }

    async fn export_trip_changes(
        &self,
        request: Request<pb::ExportTripChangesRequest>,
    ) -> Result<Response<pb::ExportTripChangesResponse>, Status> {
        let call = self.forwarder.call(CallKind::Read, &request.get_ref().trip_id, &request)?;
        let remote = |to: Client, request| async move {
            to.trip_restore().export_trip_changes(request).await
        };
        let local = |body| self.changes(body);
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }

    async fn restore_trip(
        &self,
        request: Request<pb::RestoreTripRequest>,
    ) -> Result<Response<pb::RestoreTripResponse>, Status> {
        let call = self.forwarder.call(CallKind::Command, &request.get_ref().trip_id, &request)?;
        let remote =
            |to: Client, request| async move { to.trip_restore().restore_trip(request).await };
        let local = |body| self.restore(body, call.resent);
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }
}
