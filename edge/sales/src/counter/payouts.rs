//! Cash that is owed to customers, and handing it back.

use axum::extract::State;
use base::error::Result;
use base::http::{Data, Empty, Json, Page, Paging, Query};
use base::store::Statement;
use identity::accounts::users;
use identity::orgs::{Staff, can};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use utoipa_axum::routes;

use crate::app::{App, Routes};
use crate::orders::{self, direct};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(list_owed_cash, pay_out_cash))
}

#[derive(Serialize, ToSchema)]
struct OwedCash {
    order_id: String,
    reference: String,
    /// Empty if the customer gave none.
    full_name: String,
    title: String,
    /// In minor units.
    amount: i64,
    currency: String,
}

/// List the orders whose cash refund has not been handed back, newest first
#[utoipa::path(get, path = "/api/v1/operator/counter/payouts", params(Paging),
    security(("token" = ["staff:check_in"])), responses((status = 200, body = Page<OwedCash>)))]
async fn list_owed_cash(
    State(app): State<App>,
    staff: Staff<can::CheckIn>,
    Query(paging): Query<Paging>,
) -> Result<Page<OwedCash>> {
    let source = "(SELECT booking_id AS id, MAX(created_at) AS created_at FROM payments
        WHERE tenant_id = $1 AND method = 'cash' AND refunded_amount < refund_due
        GROUP BY booking_id) AS owing";
    let bind = |statement: Statement| statement.bind(&staff.org.id);
    let page: Page<(String,)> =
        paging.select(&app.store, source, "created_at DESC, id", bind).await?;
    let mut rows = Vec::new();
    for (id,) in &page.data {
        rows.push(owed(&app, &staff.org.id, id).await?);
    }
    Ok(page.with(rows))
}

async fn owed(app: &App, org: &str, id: &str) -> Result<OwedCash> {
    let order = orders::get(&app.store, id.parse()?).await?;
    let own = order.bookings.iter().find(|booking| booking.tenant_id == org);
    Ok(OwedCash {
        order_id: id.to_owned(),
        full_name: users::get(&app.store, order.user_id()).await?.full_name,
        title: own.map(|booking| booking.ride.title.clone()).unwrap_or_default(),
        amount: order.cash_owed(org),
        currency: order.first().currency.clone(),
        reference: order.reference.unwrap_or_default(),
    })
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct PayoutRequest {
    order_id: String,
    /// In minor units. Must be all the cash that the order is owed.
    amount: i64,
}

/// Record that an order's cash refund was handed back
#[utoipa::path(post, path = "/api/v1/operator/counter/payouts",
    security(("token" = ["staff:check_in"])), responses((status = 200, body = Data<Empty>)))]
async fn pay_out_cash(
    State(app): State<App>,
    staff: Staff<can::CheckIn>,
    Json(body): Json<PayoutRequest>,
) -> Result<Data<Empty>> {
    direct::pay_out(&app, &staff, body.order_id.parse()?, body.amount).await?;
    Ok(Empty {}.into())
}
