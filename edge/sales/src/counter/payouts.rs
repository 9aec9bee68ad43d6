//! Money from the counter that is owed to customers, and handing it back.

use axum::extract::State;
use base::error::Result;
use base::http::{Data, Empty, Json, Page, Paging, Path, Query};
use base::store::{Statement, row};
use identity::accounts::users;
use identity::orgs::{Staff, can};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use crate::app::{App, Routes};
use crate::orders::{self, direct};
use crate::payments::records::PaymentMethod;

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(list_owed_cash, pay_out_cash)).routes(routes!(check_payout))
}

#[derive(Serialize, ToSchema)]
struct OwedCash {
    order_id: String,
    reference: String,
    /// Empty if the customer gave none.
    full_name: String,
    title: String,
    /// `cash` or `terminal`.
    method: PaymentMethod,
    /// In minor units.
    amount: i64,
    currency: String,
}

struct Owing {
    id: String,
    method: PaymentMethod,
}
row!(Owing: id, method);

/// List the orders whose refund at the counter has not been handed back, newest first
#[utoipa::path(get, path = "/api/v1/operator/counter/payouts", params(Paging),
    security(("token" = ["staff:counter"])), responses((status = 200, body = Page<OwedCash>)))]
async fn list_owed_cash(
    State(app): State<App>,
    staff: Staff<can::Counter>,
    Query(paging): Query<Paging>,
) -> Result<Page<OwedCash>> {
    let source = "(SELECT booking_id AS id, method, MAX(created_at) AS created_at FROM payments
        WHERE tenant_id = $1 AND method IN ('cash', 'terminal') AND refunded_amount < refund_due
        GROUP BY booking_id, method) AS owing";
    let bind = |statement: Statement| statement.bind(&staff.org.id);
    let page: Page<Owing> =
        paging.select(&app.store, source, "created_at DESC, id, method", bind).await?;
    let mut rows = Vec::new();
    for Owing { id, method } in &page.data {
        rows.push(owed(&app, &staff.org.id, id, *method).await?);
    }
    Ok(page.with(rows))
}

async fn owed(app: &App, org: &str, id: &str, method: PaymentMethod) -> Result<OwedCash> {
    let order = orders::get(&app.store, id.parse()?).await?;
    let own = order.bookings.iter().find(|booking| booking.tenant_id == org);
    Ok(OwedCash {
        order_id: id.to_owned(),
        full_name: users::get(&app.store, order.user_id()).await?.full_name,
        title: own.map(|booking| booking.ride.title.clone()).unwrap_or_default(),
        method,
        amount: order.owed_at_counter(org, method),
        currency: order.first().currency.clone(),
        reference: order.reference.unwrap_or_default(),
    })
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct PayoutQuery {
    /// `cash`, which is the default, or `terminal`.
    #[param(inline)]
    method: Option<PaymentMethod>,
}

#[derive(Serialize, ToSchema)]
struct AllowedPayout {
    /// In minor units.
    amount: i64,
    currency: String,
}

/// Read what may be handed back for an order now, or get the refusal that its payout would get
#[utoipa::path(get, path = "/api/v1/operator/counter/payouts/{id}", params(PayoutQuery),
    security(("token" = ["staff:counter"])), responses((status = 200, body = Data<AllowedPayout>)))]
async fn check_payout(
    State(app): State<App>,
    staff: Staff<can::Counter>,
    Path(id): Path<String>,
    Query(query): Query<PayoutQuery>,
) -> Result<Data<AllowedPayout>> {
    let order = orders::get(&app.store, id.parse()?).await?;
    let method = query.method.unwrap_or(PaymentMethod::Cash);
    let amount = order.payable_at_counter(&staff.org.id, method)?;
    Ok(AllowedPayout { amount, currency: order.first().currency.clone() }.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct PayoutRequest {
    order_id: String,
    /// `cash`, which is the default, or `terminal`.
    method: Option<PaymentMethod>,
    /// In minor units. Must be all that the order is owed by that method.
    amount: i64,
}

/// Record that an order's refund was handed back in cash or on the terminal
#[utoipa::path(post, path = "/api/v1/operator/counter/payouts",
    security(("token" = ["staff:counter"])), responses((status = 200, body = Data<Empty>)))]
async fn pay_out_cash(
    State(app): State<App>,
    staff: Staff<can::Counter>,
    Json(body): Json<PayoutRequest>,
) -> Result<Data<Empty>> {
    let method = body.method.unwrap_or(PaymentMethod::Cash);
    direct::pay_out(&app, &staff, body.order_id.parse()?, method, body.amount).await?;
    Ok(Empty {}.into())
}
