//! The calls of `seatgrid trip restore`. Their payloads are opaque.

use bytes::Bytes;
use proto::ids::TripId;
use proto::limits::MAX_RESPONSE_BYTES;
use proto::methods::Method;
use proto::pb;
use proto::pb::trip_restore_client::TripRestoreClient;

use crate::client::Client;
use crate::credentials::Channel;
use crate::error::Error;
use crate::retry::call::Call;

fn service(channel: Channel) -> TripRestoreClient<Channel> {
    TripRestoreClient::new(channel).max_decoding_message_size(MAX_RESPONSE_BYTES)
}

#[doc(hidden)]
impl Client {
    /// Reads a page of a trip's present state.
    pub async fn export_trip(
        &self,
        trip: &TripId,
        page_token: Bytes,
    ) -> Result<pb::ExportTripResponse, Error> {
        let request = pb::ExportTripRequest { trip_id: trip.to_string(), page_token };
        let send = |channel, request| async move { service(channel).export_trip(request).await };
        self.shared.rpc(self.restore_call(Method::ExportTrip, trip), request, send).await
    }

    /// Reads the trip's changes in the part of its shard's feed that starts at `offset`.
    pub async fn export_trip_changes(
        &self,
        trip: &TripId,
        offset: u64,
    ) -> Result<pb::ExportTripChangesResponse, Error> {
        let request = pb::ExportTripChangesRequest { trip_id: trip.to_string(), offset };
        let send =
            |channel, request| async move { service(channel).export_trip_changes(request).await };
        self.shared.rpc(self.restore_call(Method::ExportTripChanges, trip), request, send).await
    }

    /// Applies one step of a restore. A step that is repeated has no effect.
    pub async fn restore_trip(&self, trip: &TripId, step: Bytes) -> Result<(), Error> {
        let request = pb::RestoreTripRequest { trip_id: trip.to_string(), step };
        let send = |channel, request| async move { service(channel).restore_trip(request).await };
        self.shared.rpc(self.restore_call(Method::RestoreTrip, trip), request, send).await.map(drop)
    }

    fn restore_call(&self, method: Method, trip: &TripId) -> Call {
        Call::to(method, self.shard_of(trip)).slow(self.long_attempt_timeout())
    }
}
