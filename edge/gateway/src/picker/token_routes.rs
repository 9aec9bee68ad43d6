//! Routes with which an integrator's server creates tokens and learns their holds.

use std::collections::{BTreeMap, HashSet};

use axum::extract::State;
use axum::response::{IntoResponse as _, Response};
use base::error::{Code, Error, Result};
use base::http::{Created, Data, IdempotencyKey, Json, Path, mark_replayed};
use base::store::columns::to_json;
use base::time::Time;
use client_sdk::{new_command_id, pb};
use identity::auth::Reader;
use identity::auth::api_keys::ApiKey;
use serde::Serialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::terms::Terms;
use super::tokens::{Token, places};
use crate::app::{App, Routes};
use crate::inventory::access::Booker;
use crate::inventory::cache::{Audience, Detail, ReadQuery};
use crate::inventory::seating::layout_changing;
use crate::inventory::views::Hold;

const TOKEN_ENDED: Code = Code::new("TOKEN_ENDED", 410);

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(create_picker_token))
        .routes(routes!(get_picker_token, end_picker_token))
}

#[derive(Serialize, ToSchema)]
struct NewPickerToken {
    id: String,
    /// The secret, for the buyer's browser.
    token: String,
    expires_at: Time,
}

/// Create a token with which one buyer's browser holds places
#[utoipa::path(post, path = "/api/v1/picker-tokens", security(("api_key" = ["book"])),
    responses((status = 201, body = Data<NewPickerToken>)))]
async fn create_picker_token(
    State(app): State<App>,
    Booker(key): Booker,
    request: IdempotencyKey,
    Json(terms): Json<Terms>,
) -> Result<Response> {
    terms.validate(&key)?;
    terms.check_trips(&app).await?;
    let id = request.command_id(&format!("picker token {}", key.id));
    let id = id.unwrap_or_else(new_command_id).to_string();
    let is_new = Token::insert(&app, &id, &key, &terms).await?;
    let token = find(&app, &key, &id).await?;
    if to_json(&token.terms) != to_json(&terms) {
        return Err(Error::key_reused());
    }
    if !token.is_valid() {
        return Err(TOKEN_ENDED.error("the token of this Idempotency-Key has expired or was ended"));
    }
    let created =
        Created(NewPickerToken { id, token: token.secret(&app), expires_at: token.row.expires_at });
    Ok(if is_new { created.into_response() } else { mark_replayed(created) })
}

/// Any key that reaches the trips will do, because it can read their holds anyway.
async fn find(app: &App, key: &ApiKey, id: &str) -> Result<Token> {
    let token = Token::find(app, id).await?.filter(|token| token.terms.is_within_reach_of(key));
    token.ok_or_else(|| Error::not_found("picker token"))
}

#[derive(Serialize, ToSchema)]
struct PickerToken {
    id: String,
    buyer_id: String,
    expires_at: Time,
    max_places: u32,
    /// The places of all `holds`.
    places: u32,
    /// Held, paying and confirmed.
    holds: Vec<PickerTokenHold>,
}

#[derive(Serialize, ToSchema)]
struct PickerTokenHold {
    #[serde(flatten)]
    hold: Hold,
    places_by_zone: BTreeMap<String, u32>,
}

impl PickerToken {
    async fn read(app: &App, token: Token) -> Result<Self> {
        let live = token.holds(app).await?;
        let (places, mut holds) = (live.iter().map(places).sum(), Vec::new());
        for hold in live {
            let places_by_zone = places_by_zone(app, &hold).await?;
            holds.push(PickerTokenHold { hold: hold.into(), places_by_zone });
        }
        let (Terms { buyer_id, max_places, .. }, row) = (token.terms, token.row);
        Ok(Self { id: row.id, buyer_id, expires_at: row.expires_at, max_places, places, holds })
    }
}

async fn places_by_zone(app: &App, hold: &pb::GetHoldResponse) -> Result<BTreeMap<String, u32>> {
    if hold.seats.is_empty() {
        return Ok([(hold.zone.clone(), hold.quantity)].into());
    }
    let (trip, names) = (hold.trip_id.parse()?, HashSet::<&String>::from_iter(&hold.seats));
    // A cached read lacks the seats if the layout has just changed.
    for query in [ReadQuery::default(), ReadQuery::default().with_min_version(u64::MAX)] {
        let read = app.trips.get(&trip, query, Detail::Seats, Audience::Public).await?;
        let mut counts = BTreeMap::new();
        for seat in read.trip.seats.iter().filter(|seat| names.contains(&seat.name)) {
            *counts.entry(seat.zone.clone()).or_default() += 1;
        }
        if counts.values().sum::<u32>() == places(hold) {
            return Ok(counts);
        }
    }
    Err(layout_changing(&trip))
}

/// Read a picker token's holds
#[utoipa::path(get, path = "/api/v1/picker-tokens/{id}", security(("api_key" = ["read"])),
    responses((status = 200, body = Data<PickerToken>)))]
async fn get_picker_token(
    State(app): State<App>,
    Reader(key): Reader,
    Path(id): Path<String>,
) -> Result<Data<PickerToken>> {
    Ok(PickerToken::read(&app, find(&app, &key, &id).await?).await?.into())
}

/// End a picker token, and read the holds that it leaves
#[utoipa::path(delete, path = "/api/v1/picker-tokens/{id}", security(("api_key" = ["book"])),
    responses((status = 200, body = Data<PickerToken>)))]
async fn end_picker_token(
    State(app): State<App>,
    Booker(key): Booker,
    Path(id): Path<String>,
) -> Result<Data<PickerToken>> {
    let token = find(&app, &key, &id).await?.end(&app).await?;
    Ok(PickerToken::read(&app, token).await?.into())
}
