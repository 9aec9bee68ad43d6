//! The routes that a token reaches.

use std::time::Duration;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::{IntoResponse as _, Response};
use base::error::Result;
use base::http::{Data, IdempotencyKey, Json, Path, Query, mark_replayed};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::cart::Cart;
use super::change::{Action, Change};
use super::contents::Layouts;
use super::credential::Holder;
use super::edit::{CartChange, Edit, Selection};
use super::seating::{LegNames, seat_map};
use super::tokens::ms_until;
use super::views::PickerSession;
use crate::app::{App, Routes};
use crate::inventory::cache::ReadQuery;
use crate::inventory::seating::Seating;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(get_picker_session))
        .routes(routes!(get_picker_seating))
        .routes(routes!(stream_picker_seating))
        .routes(routes!(change_picker_cart))
        .routes(routes!(set_picker_ticket_type))
        .routes(routes!(set_picker_selection))
}

/// Read a picker token's trips, limit, prices, holds and cart
#[utoipa::path(get, path = "/api/v1/picker/session", security(("picker_token" = [])),
    responses((status = 200, body = Data<PickerSession>)))]
async fn get_picker_session(State(app): State<App>, holder: Holder) -> Result<Data<PickerSession>> {
    let cart = Cart::read(&app, holder.token, Layouts::Cached).await?;
    Ok(PickerSession::new(&cart, holder.claims).into())
}

/// Read which seats a picker token can hold
#[utoipa::path(get, path = "/api/v1/picker/trips/{trip}/seating", params(ReadQuery, LegNames),
    security(("picker_token" = [])),
    responses((status = 200, body = Data<Seating>), (status = 304)))]
async fn get_picker_seating(
    State(app): State<App>,
    Holder { mut token, .. }: Holder,
    Path(trip): Path<String>,
    Query(query): Query<ReadQuery>,
    Query(names): Query<LegNames>,
    headers: HeaderMap,
) -> Result<Response> {
    Ok(seat_map(&app, &mut token, &trip, query, names).await?.respond(&headers))
}

/// Stream which seats a picker token can hold
#[utoipa::path(get, path = "/api/v1/picker/trips/{trip}/seating/stream",
    params(ReadQuery, LegNames), security(("picker_token" = [])),
    responses((status = 200, body = String, content_type = "text/event-stream")))]
async fn stream_picker_seating(
    State(app): State<App>,
    Holder { mut token, claims, key }: Holder,
    Path(trip): Path<String>,
    Query(query): Query<ReadQuery>,
    Query(names): Query<LegNames>,
) -> Result<Response> {
    let map = seat_map(&app, &mut token, &trip, query, names).await?;
    let limit = Duration::from_millis(ms_until(claims.expires_at(&token)));
    Ok(map.stream(&app, Some(limit), Some(key)))
}

async fn apply(app: &App, holder: Holder, change: Change, action: Action) -> Result<Response> {
    app.auth.credentials.ensure_active(&holder.key.tenant_id)?;
    let (session, replayed) = change.apply(app, holder.token, &action).await?;
    let session = Data::from(session);
    Ok(if replayed { mark_replayed(session) } else { session.into_response() })
}

/// Add places to a picker token's cart and remove others, all or none
#[utoipa::path(post, path = "/api/v1/picker/trips/{trip}/cart",
    security(("picker_token" = [])), responses((status = 200, body = Data<PickerSession>)))]
async fn change_picker_cart(
    State(app): State<App>,
    holder: Holder,
    Path(trip): Path<String>,
    request: IdempotencyKey,
    Json(body): Json<CartChange>,
) -> Result<Response> {
    let change = Change::new(&holder, &request, &trip, &body, Some(body.version));
    let edit = Edit::of_change(&holder.token.terms, &trip, body)?;
    apply(&app, holder, change, Action::Edit(edit)).await
}

#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct PickerPlaceChange {
    /// The version of the cart that the buyer sees.
    version: u32,
    ticket_type: String,
}

/// Set the ticket type of a place in a picker token's cart
#[utoipa::path(put, path = "/api/v1/picker/cart/places/{id}",
    security(("picker_token" = [])), responses((status = 200, body = Data<PickerSession>)))]
async fn set_picker_ticket_type(
    State(app): State<App>,
    holder: Holder,
    Path(place): Path<String>,
    request: IdempotencyKey,
    Json(body): Json<PickerPlaceChange>,
) -> Result<Response> {
    let change = Change::new(&holder, &request, &place, &body, Some(body.version));
    let action = Action::SetTicketType { place, ticket_type: body.ticket_type };
    apply(&app, holder, change, action).await
}

/// Replace a picker token's held places on a trip, all or none
#[utoipa::path(put, path = "/api/v1/picker/trips/{trip}/selection",
    security(("picker_token" = [])), responses((status = 200, body = Data<PickerSession>)))]
async fn set_picker_selection(
    State(app): State<App>,
    holder: Holder,
    Path(trip): Path<String>,
    request: IdempotencyKey,
    Json(body): Json<Selection>,
) -> Result<Response> {
    let change = Change::new(&holder, &request, &trip, &body, None);
    let edit = Edit::of_selection(&holder.token.terms, &trip, body)?;
    apply(&app, holder, change, Action::Edit(edit)).await
}
