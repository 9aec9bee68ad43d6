//! Routes for a user's payments.

use axum::extract::State;
use base::error::{Code, Error, Result};
use base::http::{Accepted, Created, Data, Empty, Json, Path};
use base::spans;
use identity::auth::SignedIn;
use serde::Deserialize;
use tracing::Instrument as _;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::cancellation::cancel_as;
use super::driver::Driver;
use super::{Order, amendments, deadlines, saga};
use crate::app::{App, Routes};
use crate::payments::records::Payment;
use crate::payments::sandbox::SandboxOutcome;
use crate::payments::{Provider, records as payments};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(create_payment))
        .routes(routes!(create_order))
        .routes(routes!(get_payment))
        .routes(routes!(refund_payment))
        .routes(routes!(pay_in_sandbox))
}

/// A payment whose owner passes `allowed`, with its order.
async fn get_if(app: &App, id: &str, allowed: impl Fn(&str) -> bool) -> Result<(Payment, Order)> {
    let id = id.parse()?;
    let order = Driver::of_payment(app, id).await?.order;
    let payment = order.payment(id).filter(|_| allowed(order.user_id())).cloned();
    Ok((payment.ok_or_else(|| Error::not_found("payment"))?, order))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct PaymentRequest {
    /// A journey's id, or that of any of its bookings, pays for all of them.
    booking_id: String,
    /// That booking's `version`, as the buyer saw it. Another one gets 409 `RESERVATION_CHANGED`.
    if_version: Option<String>,
}

/// Start paying for a reservation
#[utoipa::path(post, path = "/api/v1/payments", security(("token" = [])),
    responses((status = 201, body = Data<Payment>)))]
async fn create_payment(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Json(body): Json<PaymentRequest>,
) -> Result<Created<Payment>> {
    let (mut driver, id) =
        Driver::of_booking_if(&app, &body.booking_id, |it| user.id == it).await?;
    deadlines::refresh(&mut driver, id).await?;
    let order = &driver.order;
    let booking = driver.order.booking(id)?;
    let purchase = booking.purchase();
    if booking.is_unpaid() && body.if_version.is_some_and(|seen| seen != booking.version()) {
        return Err(amendments::changed());
    }
    if order.first().is_unpaid() && order.amount() == 0 {
        return super::direct::pay_nothing(&app, order).await.map(Created);
    }
    let span = spans::start_payment(order.first().traceparent.as_deref());
    Box::pin(saga::start_payment(&mut driver, purchase)).instrument(span).await.map(Created)
}

/// Start paying for a reservation (alias of /api/v1/payments)
#[utoipa::path(post, path = "/v1/orders", security(("token" = [])),
    responses((status = 201, body = Data<Payment>)))]
async fn create_order(
    app: State<App>,
    user: SignedIn,
    body: Json<PaymentRequest>,
) -> Result<Created<Payment>> {
    create_payment(app, user, body).await
}

/// Read a payment
#[utoipa::path(get, path = "/api/v1/payments/{id}", security(("token" = [])),
    responses((status = 200, body = Data<Payment>)))]
async fn get_payment(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Path(id): Path<String>,
) -> Result<Data<Payment>> {
    Ok(get_if(&app, &id, |owner| user.is_admin_or(owner)).await?.0.into())
}

/// Refund a payment under the refund policy and cancel its bookings
#[utoipa::path(post, path = "/api/v1/payments/{id}/refund", security(("token" = [])),
    responses((status = 200, body = Data<Payment>)))]
async fn refund_payment(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Path(id): Path<String>,
    Json(_body): Json<Empty>,
) -> Result<Data<Payment>> {
    let (payment, order) = get_if(&app, &id, |owner| user.is_admin_or(owner)).await?;
    if !payment.status.is_captured() {
        return Err(Code::CONFLICT.error("the payment has not been captured"));
    }
    if order.is_paid_by(payment.id) {
        cancel_as(&app, &user, &order, order.purchase_of(payment.id).booking(), None).await?;
    }
    Ok(payments::get(&app.store.reader, payment.id).await?.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct SandboxRequest {
    outcome: SandboxOutcome,
}

/// Simulate the buyer's bank (sandbox provider only; no money moves)
#[utoipa::path(post, path = "/api/v1/payments/{id}/sandbox", security(("token" = [])),
    responses((status = 202, body = Data<Empty>)))]
async fn pay_in_sandbox(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Path(id): Path<String>,
    Json(body): Json<SandboxRequest>,
) -> Result<Accepted> {
    let payment = payments::of_buyer(&app.store, id.parse()?, &user.id).await?;
    let Ok(Provider::Sandbox(sandbox)) = Provider::of(&app, &payment) else {
        return Err(Error::not_found("sandbox payment"));
    };
    sandbox.simulate(&payment, body.outcome).await?;
    Ok(Accepted)
}
