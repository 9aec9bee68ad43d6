//! A trip's seat map for its staff: blocks, channels, and pausing the sale.

use std::time::Duration;

use axum::extract::{FromRequestParts, State};
use axum::http::HeaderMap;
use axum::http::request::Parts;
use axum::response::Response;
use base::error::{Error, Result};
use base::http::{Created, Data, Empty, IdempotencyKey, Json, Path, Query};
use base::time::Time;
use base::version::Version;
use base::{crash, validate};
use client_sdk::ids::CommandId;
use client_sdk::pb::pipeline_command::Command;
use client_sdk::{SetChannel, SetSale, Unblock, UpdateTrip, new_command_id, pb};
use gateway::inventory::cache::{ReadQuery, Viewer};
use gateway::inventory::seat_map::{LayoutSeat, SeatAvailability};
use gateway::inventory::seating::{SeatMap, Seating};
use gateway::inventory::views::{Channel, Entitlement};
use gateway::inventory::{BlockPage, BlockQuery, BlockRequest, ChannelRequest};
use identity::audit;
use identity::orgs::{Staff, can};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use utoipa::ToSchema;
use utoipa_axum::routes;

use crate::app::{App, Routes, Service};
use crate::catalog::edit;
use crate::catalog::names::NamesId;
use crate::catalog::shows::{self, Show};

pub(crate) const SERVICE: Service =
    Service { routes, browse: &["/operator/seat-maps"], ..Service::NONE };

/// A client then connects again, which checks its permissions.
const STREAM_LIFETIME: Duration = Duration::from_secs(60);

fn routes() -> Routes {
    Routes::new()
        .routes(routes!(get_seat_map))
        .routes(routes!(get_seat_map_layout))
        .routes(routes!(get_own_seating))
        .routes(routes!(stream_own_seating))
        .routes(routes!(list_own_blocks, create_own_block))
        .routes(routes!(remove_own_block))
        .routes(routes!(list_own_channels))
        .routes(routes!(set_own_channel, remove_own_channel))
        .routes(routes!(pause_sale))
        .routes(routes!(keep_wheelchair_places))
        .routes(routes!(set_selection_rules))
}

/// Read the state of a trip's seats with its channels, also if it is not on sale
#[utoipa::path(get, path = "/api/v1/operator/seat-maps/{id}", params(ReadQuery),
    security(("token" = ["staff:view"])),
    responses((status = 200, body = Data<SeatAvailability>), (status = 304)))]
async fn get_seat_map(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path(id): Path<String>,
    Query(query): Query<ReadQuery>,
    headers: HeaderMap,
) -> Result<Response> {
    Ok(own_seat_map(&app, &staff.org.id, &id, query).await?.respond_with_availability(&headers))
}

async fn own_seat_map(app: &App, org: &str, id: &str, query: ReadQuery) -> Result<SeatMap> {
    let show = shows::of_org(&app.store, org, id).await?;
    let map = SeatMap::read(app, &show.trip_id, query, Viewer::Seller).await?;
    if !show.terms.describe(map.trip()) {
        return Err(Error::not_found("trip"));
    }
    Ok(map)
}

/// Read the state of a trip's seats in the order of its plan
#[utoipa::path(get, path = "/api/v1/operator/seat-maps/{id}/seating", params(ReadQuery),
    security(("token" = ["staff:view"])),
    responses((status = 200, body = Data<Seating>), (status = 304)))]
async fn get_own_seating(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path(id): Path<String>,
    Query(query): Query<ReadQuery>,
    headers: HeaderMap,
) -> Result<Response> {
    Ok(own_seat_map(&app, &staff.org.id, &id, query).await?.respond(&headers))
}

/// Stream the state of a trip's seats, for a minute
#[utoipa::path(get, path = "/api/v1/operator/seat-maps/{id}/seating/stream", params(ReadQuery),
    security(("token" = ["staff:view"])),
    responses((status = 200, body = String, content_type = "text/event-stream")))]
async fn stream_own_seating(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path(id): Path<String>,
    Query(query): Query<ReadQuery>,
) -> Result<Response> {
    let map = own_seat_map(&app, &staff.org.id, &id, query).await?;
    Ok(map.stream(&app, Some(STREAM_LIFETIME), None))
}

/// Read a trip's seats, without their state
#[utoipa::path(get, path = "/api/v1/operator/seat-maps/{id}/layouts/{layout_id}",
    security(("token" = ["staff:view"])),
    responses((status = 200, body = Data<Vec<LayoutSeat>>), (status = 304)))]
async fn get_seat_map_layout(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path((id, layout_id)): Path<(String, String)>,
    headers: HeaderMap,
) -> Result<Response> {
    let show = shows::of_org(&app.store, &staff.org.id, &id).await?;
    Ok(app.trips.layout(&show.trip_id, &layout_id).await?.respond(&headers, "application/json"))
}

/// List the blocks of one of the organisation's trips
#[utoipa::path(get, path = "/api/v1/operator/seat-maps/{id}/blocks", params(BlockQuery),
    security(("token" = ["staff:view"])), responses((status = 200, body = Data<BlockPage>)))]
async fn list_own_blocks(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path(id): Path<String>,
    Query(query): Query<BlockQuery>,
) -> Result<Data<BlockPage>> {
    let show = shows::of_org(&app.store, &staff.org.id, &id).await?;
    edit::live_trip(&app, &show).await?;
    Ok(BlockPage::read(&app, &show.trip_id, query).await?.into())
}

/// An authorised command for the live trip in the path.
struct Edit {
    app: App,
    staff: Staff<can::Catalog>,
    show: Show,
    rules: pb::SaleRules,
    id: CommandId,
}

#[derive(Deserialize)]
struct ShowPath {
    id: String,
}

impl FromRequestParts<App> for Edit {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Self> {
        let staff = Staff::<can::Catalog>::from_request_parts(parts, app).await?;
        let Path(ShowPath { id }) = Path::from_request_parts(parts, app).await?;
        let show = shows::of_org(&app.store, &staff.org.id, &id).await?;
        let rules = edit::live_trip(app, &show).await?.rules.unwrap_or_default();
        let id = IdempotencyKey::from_request_parts(parts, app).await?.command_id(&staff.user.id);
        let id = id.unwrap_or_else(new_command_id);
        Ok(Self { app: app.clone(), staff, show, rules, id })
    }
}

impl Edit {
    /// After a crash the cluster replays the command, and the retry writes the audit entry.
    #[base::boxed]
    async fn record(&self, action: &str, details: Value) -> Result<Data<Empty>> {
        crash::point("seat_map_edited");
        self.app.trips.record_update(&self.show.trip_id).await;
        audit::submit(&self.app.store, self.staff.actor(), action, &self.show.id, details).await?;
        Ok(Empty {}.into())
    }
}

#[derive(Serialize, ToSchema)]
struct NewBlock {
    block_id: String,
}

/// Take free places of one of the organisation's trips off sale
#[utoipa::path(post, path = "/api/v1/operator/seat-maps/{id}/blocks",
    security(("token" = ["staff:catalog"])), responses((status = 201, body = Data<NewBlock>)))]
async fn create_own_block(call: Edit, Json(body): Json<BlockRequest>) -> Result<Created<NewBlock>> {
    let trip = &call.show.trip_id;
    let block = body.into_wire(trip, call.id.into())?;
    // The reason may name a person, and audit entries cannot be erased.
    let mut details = places(&block.seats, &block.zone, block.quantity);
    details["block_id"] = json!(call.id.to_string());
    let command = Command::Block(block);
    call.app.cluster.call(trip, |client| client.execute_outcome(trip, &command)).await?;
    call.record("block.create", details).await?;
    Ok(Created(NewBlock { block_id: call.id.to_string() }))
}

fn places(seats: &[String], zone: &str, quantity: u32) -> Value {
    if seats.is_empty() {
        json!({"zone": zone, "quantity": quantity})
    } else {
        json!({"seats": seats})
    }
}

/// Put a block's places back on sale
#[utoipa::path(delete, path = "/api/v1/operator/seat-maps/{id}/blocks/{block}",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<Empty>)))]
async fn remove_own_block(
    call: Edit,
    Path((_id, block)): Path<(String, String)>,
) -> Result<Data<Empty>> {
    let trip = &call.show.trip_id;
    let unblock = Unblock { id: call.id, ..Unblock::all(trip, block.parse()?) };
    call.app.cluster.call(trip, |client| client.unblock(unblock)).await?;
    call.record("block.remove", json!({"block_id": block})).await
}

#[derive(Serialize, ToSchema)]
struct OwnChannels {
    channels: Vec<Channel>,
    /// Changes with any channel's places or release, but not with a sale. Pass it as `if_version`.
    version: Version,
}

fn version_of(channels: &[pb::Channel]) -> Version {
    let terms =
        channels.iter().map(|it| (&it.name, &it.seats, &it.zone, it.quota, it.release_at_ms));
    Version::of(&Vec::from_iter(terms))
}

/// List the sales channels of one of the organisation's trips
#[utoipa::path(get, path = "/api/v1/operator/seat-maps/{id}/channels",
    security(("token" = ["staff:view"])), responses((status = 200, body = Data<OwnChannels>)))]
async fn list_own_channels(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path(id): Path<String>,
) -> Result<Data<OwnChannels>> {
    let show = shows::of_org(&app.store, &staff.org.id, &id).await?;
    let channels = edit::live_trip(&app, &show).await?.channels;
    let version = version_of(&channels);
    Ok(OwnChannels { channels: channels.iter().map(Channel::from).collect(), version }.into())
}

/// Named seats, or a quota in a zone.
#[derive(Default, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
struct OwnChannelRequest {
    seats: Vec<String>,
    zone: String,
    /// Places per leg.
    quota: u32,
    /// When unsold places go on general sale.
    release_at: Option<Time>,
    if_names: Option<NamesId>,
    /// The `version` of the trip's channels. Any other fails with `VERSION_MISMATCH`.
    if_version: Option<Version>,
}

/// Create or replace a sales channel of one of the organisation's trips
#[utoipa::path(put, path = "/api/v1/operator/seat-maps/{id}/channels/{channel}",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<Empty>)))]
async fn set_own_channel(
    call: Edit,
    Path((_id, name)): Path<(String, String)>,
    Json(body): Json<OwnChannelRequest>,
) -> Result<Data<Empty>> {
    let OwnChannelRequest { seats, zone, quota, release_at, if_names, if_version } = body;
    let (_turn, show) = edit::take_turn(&call.app, &call.show).await?;
    version_of(&edit::live_trip(&call.app, &show).await?.channels).require(if_version)?;
    let body = ChannelRequest { seats, zone, quota, release_at, if_names };
    let trip = &call.show.trip_id;
    let set = body.into_command(trip, validate::line("channel", &name, 1..=64)?)?.id(call.id);
    let channel = &set.channel;
    let mut details = places(&channel.seats, &channel.zone, channel.quota);
    details["channel"] = json!(channel.name);
    call.app.cluster.call(trip, |client| client.set_channel(set)).await?;
    call.record("channel.set", details).await
}

/// Put a channel's unsold places on general sale
#[utoipa::path(delete, path = "/api/v1/operator/seat-maps/{id}/channels/{channel}",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<Empty>)))]
async fn remove_own_channel(
    call: Edit,
    Path((_id, name)): Path<(String, String)>,
) -> Result<Data<Empty>> {
    let trip = &call.show.trip_id;
    let remove = SetChannel::remove(trip, name.clone()).id(call.id);
    call.app.cluster.call(trip, |client| client.set_channel(remove)).await?;
    call.record("channel.remove", json!({"channel": name})).await
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct SalePause {
    paused: bool,
}

/// Pause or resume a trip's sale
#[utoipa::path(put, path = "/api/v1/operator/seat-maps/{id}/sale",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<Empty>)))]
async fn pause_sale(call: Edit, Json(body): Json<SalePause>) -> Result<Data<Empty>> {
    let (action, name) = match body.paused {
        true => (pb::SaleAction::Freeze, "sale.pause"),
        false => (pb::SaleAction::Thaw, "sale.resume"),
    };
    let trip = &call.show.trip_id;
    let set = SetSale { id: call.id, ..SetSale::new(trip, action) };
    call.app.cluster.call(trip, |client| client.set_sale(set)).await?;
    call.record(name, json!({})).await
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct WheelchairPlaces {
    /// Sells accessible seats and their companion seats only to parties that state the need.
    kept: bool,
}

/// Keep a trip's wheelchair places for the passengers that need them, or release them
#[utoipa::path(put, path = "/api/v1/operator/seat-maps/{id}/wheelchair-places",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<Empty>)))]
async fn keep_wheelchair_places(
    call: Edit,
    Json(body): Json<WheelchairPlaces>,
) -> Result<Data<Empty>> {
    let present = call.rules.entitlements;
    let bits = Entitlement::to_wire(Entitlement::WHEELCHAIR);
    let entitlements = if body.kept { present | bits } else { present & !bits };
    let rules = pb::SaleRules { entitlements, companion_needs_accessible: body.kept, ..call.rules };
    let update = pb::TripUpdate::of_all_rules(rules);
    edit::send(&call.app, UpdateTrip::new(&call.show.trip_id, update).id(call.id)).await?;
    call.record("wheelchair_places.update", json!({"kept": body.kept})).await
}

/// An absent rule stays as it is.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct SelectionRules {
    /// Sells the seats of a unit, such as a table, only all together.
    whole_units: Option<bool>,
    /// Refuses a choice that isolates a free seat if another choice would not.
    no_single_gaps: Option<bool>,
}

/// Switch the rules for buyers' choice of seats on or off
#[utoipa::path(put, path = "/api/v1/operator/seat-maps/{id}/selection-rules",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<Empty>)))]
async fn set_selection_rules(call: Edit, Json(body): Json<SelectionRules>) -> Result<Data<Empty>> {
    let rules = pb::SaleRules {
        whole_units: body.whole_units.unwrap_or(call.rules.whole_units),
        no_single_gaps: body.no_single_gaps.unwrap_or(call.rules.no_single_gaps),
        ..call.rules
    };
    let update = pb::TripUpdate::of_all_rules(rules);
    edit::update(&call.app, UpdateTrip::new(&call.show.trip_id, update).id(call.id), None).await?;
    call.record("selection_rules.update", json!(body)).await
}
