//! Routes that hold and confirm places on several trips, all or none.

use std::time::Duration;

use axum::extract::{FromRequestParts, State};
use axum::http::request::Parts;
use base::error::{Error, Result};
use base::http::{Data, Empty, IdempotencyKey, Json, NoQuery, Path};
use client_sdk::ids::{CommandId, HoldId, TripId};
use client_sdk::{
    BeginBundlePayment, CancelBundle, ConfirmBundle, ExtendBundle, HoldBundle, Operation,
    ReleaseBundle, new_command_id, pb,
};
use identity::auth::Reader;
use identity::auth::api_keys::ApiKey;
use serde::Deserialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::access::Booker;
use super::bundles::{self, Bundle, BundlePartRequest, HeldBundle, reachable_trips};
use super::final_refusal::FinalRefusal;
use super::receipt::Outcome;
use super::views::LatePolicy;
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(hold_bundle))
        .routes(routes!(get_bundle))
        .routes(routes!(extend_bundle))
        .routes(routes!(begin_bundle_payment))
        .routes(routes!(confirm_bundle))
        .routes(routes!(release_bundle))
        .routes(routes!(cancel_bundle))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct BundleRequest {
    /// Each on another trip.
    #[schema(min_items = 1, max_items = 64)]
    parts: Vec<BundlePartRequest>,
}

/// Hold places on several trips, all or none
#[utoipa::path(post, path = "/api/v1/bundles", params(FinalRefusal),
    security(("api_key" = ["book"])), responses((status = 201, body = Data<HeldBundle>)))]
async fn hold_bundle(
    State(app): State<App>,
    Booker(api_key): Booker,
    key: IdempotencyKey,
    final_refusal: FinalRefusal,
    Json(body): Json<BundleRequest>,
) -> Result<Outcome<HeldBundle>> {
    let (trips, parts) = bundles::wire_parts(&app, &api_key, body.parts).await?;
    let id = key.command_id(&api_key.id).unwrap_or_else(new_command_id);
    let hold = HoldBundle::with_wire_parts(parts).id(id.into());
    let hold = hold.final_refusal(final_refusal.is_wanted);
    HeldBundle::outcome(bundles::write(&app, &trips, |client| client.send(hold)).await?)
}

/// Reads a bundle, and fails unless the key reaches all its trips, which are returned with it.
/// They include those of the bookings that it replaces, because its confirm cancels these.
async fn read(
    app: &App,
    key: &ApiKey,
    trip: &TripId,
    id: HoldId,
) -> Result<(pb::Bundle, Vec<TripId>)> {
    let client = app.cluster.client_of(&key.tenant_id);
    app.cluster.ensure_unblocked(trip.as_str())?;
    let bundle = Box::pin(client.get_bundle(trip, id)).await?;
    let mut trips = reachable_trips(key, "parts", bundle.parts.iter().map(|part| &part.trip_id))?;
    if !bundle.replaces.is_empty() {
        let old_ids = bundle.replaces.iter().map(|old| &old.trip_id);
        trips.extend(reachable_trips(key, "replaces", old_ids)?);
    }
    Ok((bundle, trips))
}

/// Read a bundle and its parts
#[utoipa::path(get, path = "/api/v1/trips/{trip}/bundles/{bundle}",
    security(("api_key" = ["read"])), responses((status = 200, body = Data<Bundle>)))]
async fn get_bundle(
    State(app): State<App>,
    Reader(key): Reader,
    Path((trip, bundle)): Path<(String, String)>,
) -> Result<Data<Bundle>> {
    let (bundle, trips) = read(&app, &key, &trip.parse()?, bundle.parse()?).await?;
    trips.iter().try_for_each(|trip| app.cluster.ensure_unblocked(trip.as_str()))?;
    Ok(Bundle::from(bundle).into())
}

/// An authorised write to the bundle in the path.
struct BundleCall {
    app: App,
    /// The one in the path.
    trip: TripId,
    trips: Vec<TripId>,
    bundle: HoldId,
    command_id: CommandId,
}

impl FromRequestParts<App> for BundleCall {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Self> {
        let Booker(api_key) = Booker::from_request_parts(parts, app).await?;
        NoQuery::from_request_parts(parts, app).await?;
        let Path((trip, bundle)) = Path::<(String, String)>::from_request_parts(parts, app).await?;
        let trip = trip.parse()?;
        let bundle = bundle.parse()?;
        let key = IdempotencyKey::from_request_parts(parts, app).await?;
        let command_id = key.command_id(&api_key.id).unwrap_or_else(new_command_id);
        let (_, trips) = read(app, &api_key, &trip, bundle).await?;
        Ok(Self { app: app.clone(), trip, trips, bundle, command_id })
    }
}

impl BundleCall {
    async fn run(&self, command: impl Operation<Output = pb::Bundle>) -> Result<Data<Bundle>> {
        let outcome = bundles::write(&self.app, &self.trips, |client| client.send(command)).await?;
        Ok(Bundle::current(outcome)?.into())
    }
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ExtendBundleRequest {
    /// New lifetime from now. Defaults to the trip's.
    ttl_ms: Option<u64>,
}

/// Give a bundle more time
#[utoipa::path(post, path = "/api/v1/trips/{trip}/bundles/{bundle}/extend",
    security(("api_key" = ["book"])), responses((status = 200, body = Data<Bundle>)))]
async fn extend_bundle(
    call: BundleCall,
    Json(body): Json<ExtendBundleRequest>,
) -> Result<Data<Bundle>> {
    let mut extend = ExtendBundle::new(&call.trip, call.bundle).id(call.command_id);
    extend.ttl = duration(body.ttl_ms);
    call.run(extend).await
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct BeginBundlePaymentRequest {
    /// Defaults to the trip's longest payment window.
    window_ms: Option<u64>,
}

/// Keep a bundle for the payment window
#[utoipa::path(post, path = "/api/v1/trips/{trip}/bundles/{bundle}/begin-payment",
    security(("api_key" = ["book"])), responses((status = 200, body = Data<Bundle>)))]
async fn begin_bundle_payment(
    call: BundleCall,
    Json(body): Json<BeginBundlePaymentRequest>,
) -> Result<Data<Bundle>> {
    let mut begin = BeginBundlePayment::new(&call.trip, call.bundle).id(call.command_id);
    begin.window = duration(body.window_ms);
    call.run(begin).await
}

/// Zero selects the default, as for a hold.
fn duration(ms: Option<u64>) -> Option<Duration> {
    ms.filter(|&ms| ms > 0).map(Duration::from_millis)
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ConfirmBundleRequest {
    late: Option<LatePolicy>,
}

/// Confirm every part of a bundle, or release them all
#[utoipa::path(post, path = "/api/v1/trips/{trip}/bundles/{bundle}/confirm",
    security(("api_key" = ["book"])), responses((status = 200, body = Data<Bundle>)))]
async fn confirm_bundle(
    call: BundleCall,
    Json(body): Json<ConfirmBundleRequest>,
) -> Result<Data<Bundle>> {
    let late = body.late.map(pb::LatePolicy::from).unwrap_or_default();
    call.run(ConfirmBundle::new(&call.trip, call.bundle).late(late)).await
}

/// Release a bundle that is not confirmed
#[utoipa::path(post, path = "/api/v1/trips/{trip}/bundles/{bundle}/release",
    security(("api_key" = ["book"])), responses((status = 200, body = Data<Bundle>)))]
async fn release_bundle(call: BundleCall, Json(_body): Json<Empty>) -> Result<Data<Bundle>> {
    call.run(ReleaseBundle::new(&call.trip, call.bundle)).await
}

/// Cancel the remaining parts of a confirmed bundle, except those that were transferred
#[utoipa::path(post, path = "/api/v1/trips/{trip}/bundles/{bundle}/cancel",
    security(("api_key" = ["book"])), responses((status = 200, body = Data<Bundle>)))]
async fn cancel_bundle(call: BundleCall, Json(_body): Json<Empty>) -> Result<Data<Bundle>> {
    call.run(CancelBundle::new(&call.trip, call.bundle)).await
}
