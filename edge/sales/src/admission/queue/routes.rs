//! The status of a queued request.

use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::RETRY_AFTER;
use axum::response::{IntoResponse, Response};
use base::error::{Error, Result};
use base::http::{Data, Path};
use base::time::Time;
use identity::auth::SignedIn;
use serde::Serialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::{Request, Status, StoredError};
use crate::app::{App, Routes};
use crate::ids::OrderId;
use crate::orders::{self, BookingView};

pub fn routes() -> Routes {
    Routes::new().routes(routes!(get_reservation_request))
}

#[derive(Serialize, ToSchema)]
#[schema(as = ReservationRequest)]
pub struct RequestView {
    /// Also the id of the booking or journey, once it is reserved.
    id: String,
    status: Status,
    status_url: String,
    /// In their present state. Empty unless the status is `reserved`.
    bookings: Vec<BookingView>,
    error: Option<StoredError>,
    created_at: Time,
}

fn status_url(request: &Request) -> String {
    format!("/api/v1/reservation-requests/{}", request.id)
}

async fn respond(app: &App, request: Request) -> Result<Response> {
    let bookings = match request.status {
        Status::Reserved => {
            orders::get(&app.store, OrderId::of_first_booking(request.id)).await?.views(app).await?
        }
        Status::Queued | Status::Failed => Vec::new(),
    };
    let id = request.id.to_string();
    let status_url = status_url(&request);
    let Request { status, error, created_at, .. } = request;
    let view = RequestView { id, status, status_url, bookings, error, created_at };
    let retry_after = (status == Status::Queued).then_some([(RETRY_AFTER, "1")]);
    Ok((retry_after, Data::from(view)).into_response())
}

pub(super) async fn accepted(app: &App, request: Request) -> Result<Response> {
    let headers =
        [("location", status_url(&request)), ("preference-applied", "respond-async".to_owned())];
    Ok((StatusCode::ACCEPTED, headers, respond(app, request).await?).into_response())
}

/// Read the status of a reservation that was accepted with 202
#[utoipa::path(get, path = "/api/v1/reservation-requests/{id}", security(("token" = [])),
    responses((status = 200, body = Data<RequestView>)))]
async fn get_reservation_request(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Path(id): Path<String>,
) -> Result<Response> {
    let missing = || Error::not_found("reservation request");
    let request = super::find(&app.store, id.parse().map_err(|_| missing())?).await?;
    respond(&app, request.filter(|it| user.is_admin_or(&it.user_id)).ok_or_else(missing)?).await
}
