//! The routes with which a buyer names the passengers.

use axum::extract::State;
use base::error::Result;
use base::http::{Data, Empty, Json, Path};
use identity::auth::SignedIn;
use sales::orders::{self, bookings};
use serde::Deserialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::corrections::{self, TicketName};
use super::detail::NamedTicket;
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(list_passenger_names, set_passenger_names))
}

/// List a booking's valid and used tickets with their passengers' names
#[utoipa::path(get, path = "/api/v1/bookings/{id}/names", security(("token" = [])),
    responses((status = 200, body = Data<Vec<NamedTicket>>)))]
async fn list_passenger_names(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Path(id): Path<String>,
) -> Result<Data<Vec<NamedTicket>>> {
    let booking = bookings::get_if(&app.store, &id, |owner| owner == user.id).await?;
    let order = orders::get(&app.store, booking.order_id()).await?;
    let mut tickets = NamedTicket::all(&app.store, &order).await?;
    tickets.retain(|it| it.view.ticket.id.booking == booking.id && !it.view.ticket.is_void());
    Ok(tickets.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct PassengerNames {
    /// The tickets that are not listed keep their names.
    #[schema(max_items = 100)]
    names: Vec<TicketName>,
}

/// Name the passengers of a booking's unused tickets
#[utoipa::path(put, path = "/api/v1/bookings/{id}/names", security(("token" = [])),
    request_body = PassengerNames, responses((status = 200, body = Data<Empty>)))]
async fn set_passenger_names(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Path(id): Path<String>,
    Json(body): Json<PassengerNames>,
) -> Result<Data<Empty>> {
    let booking = bookings::get_if(&app.store, &id, |owner| owner == user.id).await?;
    let mut locked = corrections::lock(&app, &booking).await?;
    corrections::rename(&app, &mut locked, &[booking], &body.names).await?;
    locked.commit().await.map(|()| Empty {}.into())
}
