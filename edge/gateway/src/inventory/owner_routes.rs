//! Routes that list a trip's blocks, or all its owners at one version.

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use base::error::{Error, Result, enum_word};
use base::http::{Data, Path, Query, Tagged};
use base::store::columns::to_json;
use base::time::Time;
use base::validate;
use client_sdk::ids::TripId;
use client_sdk::{Client, Event, pb};
use identity::auth::Reader;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::views::{Places, Trip, id_text, non_empty};
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(list_blocks)).routes(routes!(get_snapshot))
}

#[derive(Deserialize, IntoParams)]
pub struct BlockQuery {
    #[param(minimum = 1, maximum = 1000, default = 100)]
    limit: Option<u32>,
    page_token: Option<String>,
}

#[derive(Serialize, ToSchema)]
pub struct BlockPage {
    blocks: Vec<Block>,
    /// The trip's version when this page was read.
    version: u64,
    next_page_token: Option<String>,
}

#[derive(Serialize, ToSchema)]
struct Block {
    block_id: String,
    #[serde(flatten)]
    places: Places,
    reason: Option<String>,
    created_at: Option<Time>,
}

/// List a trip's blocks
#[utoipa::path(get, path = "/api/v1/trips/{trip}/blocks", security(("api_key" = ["read"])),
    params(BlockQuery), responses((status = 200, body = Data<BlockPage>)))]
async fn list_blocks(
    State(app): State<App>,
    _: Reader,
    Path(trip_id): Path<String>,
    Query(query): Query<BlockQuery>,
) -> Result<Data<BlockPage>> {
    Ok(BlockPage::read(&app, &trip_id.parse()?, query).await?.into())
}

impl BlockPage {
    pub async fn read(app: &App, trip: &TripId, query: BlockQuery) -> Result<Self> {
        let request = pb::ListBlocksRequest {
            trip_id: trip.to_string(),
            page_size: validate::number("limit", query.limit.unwrap_or(100), 1..=1000)?,
            page_token: query.page_token.unwrap_or_default(),
            ..Default::default()
        };
        let page = app.cluster.call(trip, |client| client.list_blocks_page(request)).await?;
        let blocks = page.blocks.into_iter().map(|block| Block {
            block_id: id_text(&block.block_id).unwrap_or_default(),
            places: Places::new(block.seats, &block.zone, block.quantity, block.legs),
            reason: non_empty(&block.reason),
            created_at: Time::from_wire(block.created_at_ms),
        });
        let next_page_token = non_empty(&page.next_page_token);
        Ok(Self { blocks: blocks.collect(), version: page.version, next_page_token })
    }
}

#[derive(Serialize, ToSchema)]
struct TripSnapshot {
    #[serde(flatten)]
    trip: Trip,
    /// Every hold, booking and block at this `version`.
    owners: Vec<TripOwner>,
}

#[derive(Serialize, ToSchema)]
struct TripOwner {
    hold_id: String,
    buyer_id: Option<String>,
    /// `held`, `paying`, `sold` or `blocked`.
    state: String,
    #[serde(flatten)]
    places: Places,
    fence: u64,
    expires_at: Option<Time>,
    reason: Option<String>,
}

/// Read a seat map with all its owners, to continue with its changes
#[utoipa::path(get, path = "/api/v1/trips/{trip}/snapshot", security(("api_key" = ["read"])),
    responses((status = 200, body = Data<TripSnapshot>)))]
async fn get_snapshot(
    State(app): State<App>,
    _: Reader,
    Path(trip): Path<String>,
    headers: HeaderMap,
) -> Result<Response> {
    let id = trip.parse()?;
    let Event::Snapshot(trip) = app.cluster.call(&id, |client| first_event(client, &id)).await?
    else {
        return Err(Error::internal("the watch did not start with a snapshot"));
    };
    let owners = trip.owners.iter().map(|owner| {
        let seats = owner.seats.iter().filter_map(|&seat| trip.seats.get(seat as usize));
        let names = seats.map(|seat| seat.name.clone()).collect();
        TripOwner {
            hold_id: id_text(&owner.hold_id).unwrap_or_default(),
            buyer_id: non_empty(&owner.buyer_id),
            state: enum_word(owner.state().as_str_name()),
            places: Places::new(names, &owner.zone, owner.quantity, owner.legs),
            fence: owner.fence,
            expires_at: Time::from_wire(owner.expires_at_ms),
            reason: non_empty(&owner.reason),
        }
    });
    let snapshot = Data::from(TripSnapshot { owners: owners.collect(), trip: Trip::from(&*trip) });
    Ok(Tagged::new(to_json(&snapshot).into()).respond_untagged(&headers, "application/json"))
}

/// A watch retries indefinitely, so this applies the client's deadline.
async fn first_event(client: &Client, trip: &TripId) -> Result<Event, client_sdk::Error> {
    let mut watch = client.watch(trip, 0).with_owners();
    let event = tokio::time::timeout(client.options().deadline, watch.next()).await;
    event.map_err(|_| client_sdk::Error::Unavailable { message: "no snapshot arrived".into() })?
}
