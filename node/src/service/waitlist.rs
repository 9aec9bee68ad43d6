//! `Waitlist`: joining, leaving and reading the waitlists of trips.

use proto::limits::{MAX_REQUEST_BYTES, MAX_RESPONSE_BYTES};
use proto::pb;
use proto::pb::get_waitlist_entry_response::Status as Entry;
use proto::pb::waitlist_server::{Waitlist, WaitlistServer};
use tonic::{Request, Response, Status};

use super::backend::Backend;
use super::forward::{CallKind, Forwarder};
use super::local::respond;
use crate::peers::Client;
use crate::security::scope;
use crate::wire::{manage, waitlist};

/// Serves `seatgrid.v1.Waitlist`.
pub(crate) struct WaitlistService {
    node: Backend,
    forwarder: Forwarder,
}

pub(crate) fn server(node: Backend) -> WaitlistServer<WaitlistService> {
    WaitlistServer::new(WaitlistService { forwarder: Forwarder::new(node.clone()), node })
        .max_decoding_message_size(MAX_REQUEST_BYTES)
        .max_encoding_message_size(MAX_RESPONSE_BYTES)
}

#[tonic::async_trait]
impl Waitlist for WaitlistService {
    async fn join_waitlist(
        &self,
        request: Request<pb::JoinWaitlistRequest>,
    ) -> Result<Response<pb::JoinWaitlistResponse>, Status> {
        let call = self.forwarder.call(CallKind::Command, &request.get_ref().trip_id, &request)?;
        let local = |body| async move {
            self.node.manage(waitlist::join(body), call.resent, waitlist::joined).await
        };
        let remote =
            |to: Client, request| async move { to.waitlist().join_waitlist(request).await };
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }

    async fn leave_waitlist(
        &self,
        request: Request<pb::LeaveWaitlistRequest>,
    ) -> Result<Response<pb::LeaveWaitlistResponse>, Status> {
        let call = self.forwarder.call(CallKind::Command, &request.get_ref().trip_id, &request)?;
        let local = |body| async move {
            let routed = waitlist::leave(&body);
            let receipt = self.node.manage(routed, call.resent, manage::receipt).await?;
            Ok(pb::LeaveWaitlistResponse { receipt: Some(receipt) })
        };
        let remote =
            |to: Client, request| async move { to.waitlist().leave_waitlist(request).await };
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }

    async fn get_waitlist_entry(
        &self,
        request: Request<pb::GetWaitlistEntryRequest>,
    ) -> Result<Response<pb::GetWaitlistEntryResponse>, Status> {
        let body = request.get_ref();
        let call = self.forwarder.call(body.mode().into(), &body.trip_id, &request)?;
        let local = |body| self.node.run_query(waitlist::get(&body, self.node.now()));
        let remote =
            |to: Client, request| async move { to.waitlist().get_waitlist_entry(request).await };
        let mut found = self.forwarder.run(call, request.into_inner(), local, remote).await;
        if let Ok(pb::GetWaitlistEntryResponse { status: Some(Entry::Offer(hold)), .. }) =
            &mut found
        {
            scope::reach().hide_other_trips([hold]);
        }
        respond(found)
    }

    async fn list_waitlist(
        &self,
        request: Request<pb::ListWaitlistRequest>,
    ) -> Result<Response<pb::ListWaitlistResponse>, Status> {
        let body = request.get_ref();
        let call = self.forwarder.call(body.mode().into(), &body.trip_id, &request)?;
        let local = |body| self.node.run_query(waitlist::list(&body));
        let remote =
            |to: Client, request| async move { to.waitlist().list_waitlist(request).await };
        respond(self.forwarder.run(call, request.into_inner(), local, remote).await)
    }
}
