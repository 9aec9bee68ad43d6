//! The routes that a token reaches.

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::{IntoResponse as _, Response};
use base::error::Result;
use base::http::{Data, IdempotencyKey, Json, Path, Query, mark_replayed};
use base::time::Time;
use client_sdk::pb;
use serde::Serialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::selection::{Change, Selection};
use super::terms::PickerTrip;
use super::tokens::{Holder, Token, places};
use crate::app::{App, Routes};
use crate::inventory::cache::ReadQuery;
use crate::inventory::seating::{SeatMap, Seating};
use crate::inventory::views::{Places, id_text, non_empty, state_word};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(get_picker_session))
        .routes(routes!(get_picker_seating))
        .routes(routes!(stream_picker_seating))
        .routes(routes!(set_picker_selection))
}

#[derive(Serialize, ToSchema)]
struct PickerSession {
    expires_at: Time,
    max_places: u32,
    /// The places of all `holds`.
    places: u32,
    currency: Option<String>,
    /// Every hold gets this class, or with `cheapest_class` the cheapest that has its places.
    fare_class: Option<String>,
    cheapest_class: bool,
    trips: Vec<PickerTrip>,
    holds: Vec<PickerHold>,
}

#[derive(Serialize, ToSchema)]
struct PickerHold {
    trip_id: String,
    hold_id: String,
    /// `held`, `paying` or `confirmed`. The token can change only the first.
    state: String,
    #[serde(flatten)]
    places: Places,
    fare_class: Option<String>,
    expires_at: Option<Time>,
}

impl PickerSession {
    async fn read(app: &App, token: Token) -> Result<Self> {
        let holds = token.holds(app).await?;
        let view = |hold: pb::GetHoldResponse| PickerHold {
            hold_id: id_text(&hold.hold_id).unwrap_or_default(),
            state: state_word(hold.state()).unwrap_or_default(),
            expires_at: Time::from_wire(hold.expires_at_ms)
                .filter(|_| hold.state() != pb::HoldState::Confirmed),
            fare_class: non_empty(&hold.fare_class),
            places: Places::new(hold.seats, &hold.zone, hold.quantity, hold.legs),
            trip_id: hold.trip_id,
        };
        Ok(Self {
            expires_at: token.row.expires_at,
            max_places: token.terms.max_places,
            places: holds.iter().map(places).sum(),
            currency: token.terms.currency.map(|code| code.to_ascii_uppercase()),
            fare_class: token.terms.fare_class,
            cheapest_class: token.terms.cheapest_class,
            trips: token.terms.trips,
            holds: holds.into_iter().map(view).collect(),
        })
    }
}

/// Read a picker token's trips, limit, prices and holds
#[utoipa::path(get, path = "/api/v1/picker/session", security(("picker_token" = [])),
    responses((status = 200, body = Data<PickerSession>)))]
async fn get_picker_session(State(app): State<App>, holder: Holder) -> Result<Data<PickerSession>> {
    Ok(PickerSession::read(&app, holder.token).await?.into())
}

async fn seat_map(app: &App, token: &Token, trip: &str, query: ReadQuery) -> Result<SeatMap> {
    let (trip, query) = token.terms.permit(trip, query)?;
    SeatMap::read(app, &trip, query, token.terms.viewer()).await
}

/// Read which seats a picker token can hold
#[utoipa::path(get, path = "/api/v1/picker/trips/{trip}/seating", params(ReadQuery),
    security(("picker_token" = [])),
    responses((status = 200, body = Data<Seating>), (status = 304)))]
async fn get_picker_seating(
    State(app): State<App>,
    holder: Holder,
    Path(trip): Path<String>,
    Query(query): Query<ReadQuery>,
    headers: HeaderMap,
) -> Result<Response> {
    Ok(seat_map(&app, &holder.token, &trip, query).await?.respond(&headers))
}

/// Stream which seats a picker token can hold
#[utoipa::path(get, path = "/api/v1/picker/trips/{trip}/seating/stream", params(ReadQuery),
    security(("picker_token" = [])),
    responses((status = 200, body = String, content_type = "text/event-stream")))]
async fn stream_picker_seating(
    State(app): State<App>,
    Holder { token, key }: Holder,
    Path(trip): Path<String>,
    Query(query): Query<ReadQuery>,
) -> Result<Response> {
    let map = seat_map(&app, &token, &trip, query).await?;
    Ok(map.stream(&app, Some(token.time_left()), Some(key)))
}

/// Replace a picker token's held places on a trip, all or none
#[utoipa::path(put, path = "/api/v1/picker/trips/{trip}/selection",
    security(("picker_token" = [])), responses((status = 200, body = Data<PickerSession>)))]
async fn set_picker_selection(
    State(app): State<App>,
    Holder { token, key }: Holder,
    Path(trip): Path<String>,
    request: IdempotencyKey,
    Json(body): Json<Selection>,
) -> Result<Response> {
    app.auth.credentials.ensure_active(&key.tenant_id)?;
    let change = Change::new(&app, &token, &trip, request.command_id(&token.row.id), body).await?;
    let replayed = Box::pin(change.apply(&app, &token)).await?;
    let session = Data::from(PickerSession::read(&app, token.reload(&app).await?).await?);
    Ok(if replayed { mark_replayed(session) } else { session.into_response() })
}
