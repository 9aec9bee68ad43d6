//! Routes that end a trip, set its channels or transfer a booking.

use std::sync::Arc;

use axum::extract::{FromRequestParts, State};
use axum::http::request::Parts;
use base::error::{Error, Result};
use base::http::{Data, IdempotencyKey, Json, NoBody, NoQuery, Path, Query};
use base::tenant;
use base::time::Time;
use client_sdk::ids::{CommandId, Fence, TripId};
use client_sdk::{CancelTrip, Client, DeleteTrip, SetChannel, Transfer, new_command_id, pb};
use identity::audit::{self, Actor};
use identity::auth::api_keys::ApiKey;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::access::{Booker, Manager};
use super::names::NamesId;
use super::receipt::{Outcome, Receipt};
use super::views::Entitlement;
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(cancel_trip))
        .routes(routes!(delete_trip))
        .routes(routes!(archive_trip))
        .routes(routes!(set_channel, remove_channel))
        .routes(routes!(transfer_booking))
}

/// An authorised management command for the trip in the path.
pub(super) struct Management {
    pub(super) app: App,
    pub(super) trip: TripId,
    pub(super) id: CommandId,
    pub(super) api_key: Arc<ApiKey>,
}

#[derive(Deserialize)]
struct TripPath {
    trip: String,
}

impl FromRequestParts<App> for Management {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Self> {
        let Manager(api_key) = Manager::from_request_parts(parts, app).await?;
        let Path(TripPath { trip }) = Path::from_request_parts(parts, app).await?;
        let id = IdempotencyKey::from_request_parts(parts, app).await?.command_id(&api_key.id);
        let id = id.unwrap_or_else(new_command_id);
        Ok(Self { app: app.clone(), trip: trip.parse()?, id, api_key })
    }
}

impl Management {
    pub(super) async fn run<'a, F>(
        &'a self,
        action: &str,
        command: impl FnOnce(&'a Client) -> F,
    ) -> Result<Outcome<TripReceipt>>
    where
        F: Future<Output = Result<pb::Receipt, client_sdk::Error>>,
    {
        self.run_with_details(action, json!({}), command).await
    }

    /// Adds the fields of `details` to the audit entry.
    pub(super) async fn run_with_details<'a, F>(
        &'a self,
        action: &str,
        mut details: Value,
        command: impl FnOnce(&'a Client) -> F,
    ) -> Result<Outcome<TripReceipt>>
    where
        F: Future<Output = Result<pb::Receipt, client_sdk::Error>>,
    {
        let receipt = TripReceipt::from(self.app.cluster.call(&self.trip, command).await?);
        self.app.trips.record_update(&self.trip).await;
        if !receipt.replayed {
            details["moved"] = receipt.moved.into();
            details["ended"] = receipt.ended.into();
            if receipt.displaced > 0 {
                details["displaced"] = receipt.displaced.into();
            }
            record(&self.app, &self.api_key, action, &self.trip, details).await;
        }
        Ok(Outcome::new(receipt.replayed, receipt))
    }
}

/// Writes to the audit log of the organisation that `subject`, a trip or season, belongs to.
pub(crate) async fn record(
    app: &App,
    key: &ApiKey,
    action: &str,
    subject: &TripId,
    details: Value,
) {
    let actor = Actor::user(tenant::of_trip(subject), &key.id);
    // The command has run, and the inventory API works without the database.
    if let Err(error) = audit::submit(&app.store, actor, action, subject.as_str(), details).await {
        tracing::error!(action, trip = %subject, %error, "cannot write the audit log");
    }
}

#[derive(Serialize, ToSchema)]
pub(super) struct TripReceipt {
    replayed: bool,
    /// The trip's version after the command.
    version: u64,
    /// Holds, bookings and blocks that got other places.
    moved: u32,
    /// Holds, bookings and blocks that were ended or archived.
    ended: u32,
    /// The part of `moved` whose ride was shortened.
    shortened: u32,
    /// For an update: the part of `moved` whose ride is over, and that got no new places. For a
    /// cancellation: the bookings of `ended` whose ride was over.
    rides_over: u32,
    /// The trip's displaced bookings after an update or a cancellation, including earlier ones.
    displaced: u32,
    /// The bookings that were displaced before an update, and now have all their places.
    seated: u32,
    /// The block that an update has made.
    #[serde(skip_serializing_if = "Option::is_none")]
    block_id: Option<String>,
    /// Present if the positions and labels of the layout were not stored.
    /// Also names the parts of a seat list that were not used.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) warning: Option<String>,
}

impl From<pb::Receipt> for TripReceipt {
    fn from(receipt: pb::Receipt) -> Self {
        Self {
            replayed: receipt.replayed,
            version: receipt.version,
            moved: receipt.moved,
            ended: receipt.ended,
            shortened: receipt.shortened,
            rides_over: receipt.rides_over,
            displaced: receipt.displaced,
            seated: receipt.seated,
            block_id: receipt.block_id.map(|id| id.to_string()),
            warning: None,
        }
    }
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct TripGuard {
    /// The version that the trip must have, so that only the owners in that snapshot end.
    if_version: Option<u64>,
    if_incarnation: Option<u64>,
    /// The trip never left its first stop, whatever its times say, so no ride is over. It also
    /// applies to a trip that is cancelled already.
    #[serde(default)]
    not_departed: bool,
    /// The trip has run, so the rides that are over by its times were taken. Once all its times
    /// have passed, a trip with bookings needs this or `not_departed`.
    #[serde(default)]
    ran: bool,
    /// Keeps the bookings and payments, without places, until each is cancelled.
    #[serde(default)]
    displace: bool,
}

/// Cancel a trip with all its holds and bookings
#[utoipa::path(post, path = "/api/v1/trips/{trip}/cancel",
    security(("api_key" = ["manage"])), responses((status = 200, body = Data<TripReceipt>)))]
async fn cancel_trip(
    call: Management,
    _: NoQuery,
    Json(body): Json<TripGuard>,
) -> Result<Outcome<TripReceipt>> {
    let cancel = CancelTrip::new(&call.trip)
        .id(call.id)
        .if_version(body.if_version.unwrap_or(0))
        .if_incarnation(body.if_incarnation.unwrap_or(0))
        .not_departed(body.not_departed)
        .ran(body.ran)
        .displace(body.displace);
    let choices =
        [("not_departed", body.not_departed), ("ran", body.ran), ("displace", body.displace)];
    let details = choices.into_iter().filter(|&(_, is_set)| is_set).collect();
    call.run_with_details("trip.cancel", details, |client| client.cancel_trip(cancel)).await
}

#[derive(Deserialize, IntoParams, ToSchema)]
#[serde(deny_unknown_fields)]
struct Removal {
    /// Also if the trip has holds or bookings.
    #[serde(default)]
    force: bool,
}

/// Delete a trip
#[utoipa::path(delete, path = "/api/v1/trips/{trip}", params(Removal),
    security(("api_key" = ["manage"])), responses((status = 200, body = Data<TripReceipt>)))]
async fn delete_trip(
    call: Management,
    Query(query): Query<Removal>,
    _: NoBody,
) -> Result<Outcome<TripReceipt>> {
    let delete = DeleteTrip::new(&call.trip).id(call.id).force(query.force);
    call.run("trip.delete", |client| client.delete_trip(delete)).await
}

/// Remove a trip and report its bookings as archived
#[utoipa::path(post, path = "/api/v1/trips/{trip}/archive",
    security(("api_key" = ["manage"])), responses((status = 200, body = Data<TripReceipt>)))]
async fn archive_trip(
    call: Management,
    _: NoQuery,
    Json(body): Json<Removal>,
) -> Result<Outcome<TripReceipt>> {
    let archive = DeleteTrip::new(&call.trip).id(call.id).force(body.force).archive(true);
    call.run("trip.archive", |client| client.delete_trip(archive)).await
}

/// Named seats, or a quota in a zone.
#[derive(Default, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ChannelRequest {
    pub seats: Vec<String>,
    pub zone: String,
    /// Places per leg.
    pub quota: u32,
    /// When unsold places go on general sale.
    pub release_at: Option<Time>,
    pub if_names: Option<NamesId>,
}

impl ChannelRequest {
    pub fn into_command(self, trip: &TripId, name: String) -> Result<SetChannel> {
        let Self { seats, zone, quota, release_at, if_names } = self;
        // On the wire a channel without places is a removal.
        if seats.is_empty() && quota == 0 {
            return Err(Error::invalid("seats", "give either seats, or a zone and its quota"));
        }
        let release_at_ms = Time::to_wire(release_at);
        let channel = pb::Channel { name, seats, zone, quota, release_at_ms, used: 0 };
        Ok(SetChannel::new(trip, channel).if_names(NamesId::to_wire(if_names)))
    }
}

/// Create or replace a sales channel
#[utoipa::path(put, path = "/api/v1/trips/{trip}/channels/{channel}",
    security(("api_key" = ["manage"])), responses((status = 200, body = Data<TripReceipt>)))]
async fn set_channel(
    call: Management,
    Path((_trip, name)): Path<(String, String)>,
    _: NoQuery,
    Json(body): Json<ChannelRequest>,
) -> Result<Outcome<TripReceipt>> {
    let set = body.into_command(&call.trip, name)?.id(call.id);
    call.run("channel.set", |client| client.set_channel(set)).await
}

/// Remove a sales channel
#[utoipa::path(delete, path = "/api/v1/trips/{trip}/channels/{channel}",
    security(("api_key" = ["manage"])), responses((status = 200, body = Data<TripReceipt>)))]
async fn remove_channel(
    call: Management,
    Path((_trip, name)): Path<(String, String)>,
    _: NoQuery,
    _: NoBody,
) -> Result<Outcome<TripReceipt>> {
    let remove = SetChannel::remove(&call.trip, name).id(call.id);
    call.run("channel.remove", |client| client.set_channel(remove)).await
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct TransferRequest {
    buyer_id: String,
    /// The new buyer's.
    #[serde(default)]
    entitlements: Vec<Entitlement>,
    /// The booking's fencing token. Not checked if absent.
    fence: Option<u64>,
    /// The `revision` that it must have. Not checked if absent.
    if_revision: Option<u64>,
}

/// Give a booking to another buyer
#[utoipa::path(post, path = "/api/v1/trips/{trip}/holds/{hold}/transfer",
    security(("api_key" = ["book"])), responses((status = 200, body = Data<Receipt>)))]
async fn transfer_booking(
    State(app): State<App>,
    Booker(api_key): Booker,
    Path((trip, hold)): Path<(String, String)>,
    key: IdempotencyKey,
    _: NoQuery,
    Json(body): Json<TransferRequest>,
) -> Result<Outcome<Receipt>> {
    let trip = trip.parse()?;
    let mut transfer = Transfer::new(&trip, hold.parse()?, body.buyer_id.parse()?)
        .id(key.command_id(&api_key.id).unwrap_or_else(new_command_id))
        .entitlements(Entitlement::to_wire(&body.entitlements))
        .if_revision(body.if_revision.unwrap_or(0));
    transfer.fence = body.fence.map(Fence::new);
    let outcome = app.cluster.call(&trip, |client| client.send(transfer)).await?;
    app.trips.record_write(&trip);
    Receipt::of_transfer(&outcome).into_outcome()
}
