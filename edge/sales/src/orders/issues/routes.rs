//! Routes for an organisation's payment issues.

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, Json, Page, Paging, Path, Query};
use base::store::Statement;
use base::tenant;
use identity::accounts::users;
use identity::orgs::can;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::resolve::{self, Decision};
use super::{IssueKind, PaymentIssue, Resolution};
use crate::app::{App, Routes};
use crate::orders::ledger::summary::OrderBalance;
use crate::orders::{self, BookingView};
use crate::rules::RuleOwner;

pub(in crate::orders) fn routes() -> Routes {
    Routes::new().routes(routes!(list_payment_issues)).routes(routes!(resolve_payment_issue))
}

#[derive(Serialize, ToSchema)]
struct PaymentIssueView {
    #[serde(flatten)]
    issue: PaymentIssue,
    /// The decisions that its kind allows.
    resolutions: Vec<Resolution>,
    buyer_name: Option<String>,
    buyer_email: Option<String>,
    bookings: Vec<BookingView>,
    /// The present money of `bookings`. Null without an order.
    balance: Option<OrderBalance>,
}

async fn view(app: &App, issue: PaymentIssue) -> Result<PaymentIssueView> {
    let mut buyer_name = None;
    let mut buyer_email = None;
    let mut bookings = Vec::new();
    let mut balance = None;
    let mut resolutions = issue.kind.resolutions().to_vec();
    if let Some(order) = issue.order_id {
        let mut order = orders::get(&app.store, order).await?;
        let payment = issue.payment_id.and_then(|id| order.payment(id));
        if payment.is_some_and(|it| it.method.is_at_counter())
            && issue.kind.is_debt()
            && issue.kind != IssueKind::LostAction
        {
            resolutions.retain(|it| *it != Resolution::Refund);
        }
        let buyer = users::get(&app.store, order.user_id()).await;
        if issue.tenant_id != tenant::PLATFORM {
            order.bookings.retain(|booking| booking.tenant_id == issue.tenant_id);
        }
        bookings = order.views(app).await?;
        balance = Some(order.money_summary());
        match buyer {
            Ok(buyer) => {
                buyer_name = Some(buyer.full_name);
                buyer_email = buyer.email;
            }
            // A dispute can outlast the account.
            Err(error) if error.status() == 404 => {}
            Err(error) => return Err(error),
        }
    }
    Ok(PaymentIssueView { issue, resolutions, buyer_name, buyer_email, bookings, balance })
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct IssueFilter {
    /// Lists the closed issues instead, newest first.
    #[serde(default)]
    closed: bool,
}

/// List failed refunds, disputes and other money that needs a decision, oldest first
#[utoipa::path(get, path = "/api/v1/operator/payment-issues", security(("token" = ["staff:fraud"])),
    params(IssueFilter, Paging), responses((status = 200, body = Page<PaymentIssueView>)))]
async fn list_payment_issues(
    State(app): State<App>,
    owner: RuleOwner<can::Fraud>,
    Query(IssueFilter { closed }): Query<IssueFilter>,
    Query(paging): Query<Paging>,
) -> Result<Page<PaymentIssueView>> {
    let (source, order) = if closed {
        ("payment_issues WHERE tenant_id = $1 AND closed_at IS NOT NULL", "closed_at DESC, id")
    } else {
        ("payment_issues WHERE tenant_id = $1 AND closed_at IS NULL", "created_at, id")
    };
    let bind = |statement: Statement| statement.bind(&owner.tenant());
    let page: Page<PaymentIssue> = paging.select(&app.store, source, order, bind).await?;
    let mut views = Vec::new();
    for issue in &page.data {
        views.push(view(&app, issue.clone()).await?);
    }
    Ok(page.with(views))
}

/// Resolve a payment issue
#[utoipa::path(post, path = "/api/v1/operator/payment-issues/{id}/resolve",
    security(("token" = ["staff:fraud"])), responses((status = 200, body = Data<PaymentIssueView>)))]
async fn resolve_payment_issue(
    State(app): State<App>,
    owner: RuleOwner<can::Fraud>,
    Path(id): Path<String>,
    Json(decision): Json<Decision>,
) -> Result<Data<PaymentIssueView>> {
    let issue = super::get(&app.store, &id).await?;
    if issue.tenant_id != owner.tenant() {
        return Err(Error::not_found("payment issue"));
    }
    let issue = resolve::run(&app, owner.actor(), &issue, decision).await?;
    Ok(view(&app, issue).await?.into())
}
