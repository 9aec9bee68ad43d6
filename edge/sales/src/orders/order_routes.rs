//! The route that shows a whole order.

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, Path};
use identity::auth::SignedIn;
use serde::Serialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::bookings::BookingStatus;
use super::refunds::Refund;
use super::{BookingView, Order, TicketView, deadlines, rows};
use crate::app::{App, Routes};
use crate::payments::records::Payment;

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(get_order))
}

#[derive(Serialize, ToSchema)]
#[schema(as = Order)]
struct OrderView {
    /// Also the id of the first booking.
    id: String,
    /// Null until a payment starts.
    #[schema(example = "7KQ4-M2XD")]
    reference: Option<String>,
    /// The status of the bookings that have not ended, if there are any.
    status: BookingStatus,
    bookings: Vec<BookingView>,
    tickets: Vec<TicketView>,
    payments: Vec<Payment>,
    refunds: Vec<Refund>,
}

/// Read an order with its tickets, payments and refunds, by its id or its reference
#[utoipa::path(get, path = "/api/v1/orders/{id}", security(("token" = [])),
    responses((status = 200, body = Data<OrderView>)))]
async fn get_order(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Path(id): Path<String>,
) -> Result<Data<OrderView>> {
    let id = match id.parse() {
        Ok(id) => id,
        Err(_) => rows::by_reference(&app.store, &id).await?,
    };
    let first = rows::get(&app.store, id).await?.bookings.swap_remove(0);
    if !user.is_admin_or(&first.user_id) {
        return Err(Error::not_found("order"));
    }
    let order = deadlines::current_order(&app, first).await?;
    let status = order.representative().visible_status();
    let bookings = order.views(&app).await?;
    let tickets = order.tickets.iter().map(|ticket| order.ticket_view(ticket)).collect();
    let Order { reference, payments, refunds, .. } = order;
    Ok(OrderView { id: id.to_string(), reference, status, bookings, tickets, payments, refunds }
        .into())
}
