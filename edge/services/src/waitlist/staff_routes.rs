//! Routes for an organisation's waitlists.

use std::collections::HashMap;

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, Empty, Json, Page, Paging, Path, Query};
use base::store::{Statement, row};
use base::time::Time;
use identity::accounts::users;
use identity::audit;
use identity::orgs::{Staff, can};
use sales::admission::incarnation;
use sales::orders::reads::STATUSES;
use serde::Serialize;
use serde_json::json;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::entries::{self, Entry, EntryView, Status};
use super::{inventory, sync};
use crate::app::{App, Routes};

/// How long after its start a show stays in the summary.
const SUMMARY_S: u32 = 30 * 86_400;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_waitlists))
        .routes(routes!(list_waiting_parties))
        .routes(routes!(remove_waiting_party))
}

#[derive(Serialize, ToSchema)]
struct WaitlistSummary {
    show_id: String,
    title: String,
    starts_at: Option<Time>,
    waiting_parties: i64,
    waiting_passengers: i64,
    offers: i64,
    /// Offers that are confirmed bookings now.
    booked: i64,
}
row!(WaitlistSummary: show_id, title, starts_at, waiting_parties, waiting_passengers, offers,
    booked);

#[derive(Serialize, ToSchema)]
struct WaitingParty {
    full_name: String,
    #[serde(flatten)]
    entry: EntryView,
}

/// List upcoming and recent shows with waitlist entries, those with most waiting passengers first
#[utoipa::path(get, path = "/api/v1/operator/waitlists", security(("token" = ["staff:orders"])),
    params(Paging), responses((status = 200, body = Page<WaitlistSummary>)))]
async fn list_waitlists(
    State(app): State<App>,
    staff: Staff<can::Orders>,
    Query(paging): Query<Paging>,
) -> Result<Page<WaitlistSummary>> {
    // PostgreSQL refuses JSON with an escaped NUL. CROSS JOIN makes SQLite start from the shows.
    let source = format!(
        "(WITH recent AS MATERIALIZED (
            SELECT id, title, starts_at,
                CAST(json(REPLACE(terms, 'u0000', 'u0020')) ->> 'incarnation' AS BIGINT)
                    AS incarnation
            FROM shows WHERE id IN (SELECT id FROM shows WHERE tenant_id = $1 AND starts_at > $2
                    UNION ALL SELECT id FROM shows WHERE tenant_id = $1 AND starts_at IS NULL)
                AND EXISTS (SELECT 1 FROM waitlist_entries WHERE show_id = shows.id))
        SELECT s.id AS show_id, s.title, s.starts_at,
            COUNT(*) FILTER (WHERE w.ended_at IS NULL) AS waiting_parties,
            CAST(SUM(CASE WHEN w.ended_at IS NULL THEN w.quantity ELSE 0 END) AS BIGINT)
                AS waiting_passengers,
            COUNT(*) FILTER (WHERE w.status = 'offered') AS offers,
            COUNT(*) FILTER (WHERE b.status = 'confirmed') AS booked
        FROM recent s CROSS JOIN waitlist_entries w LEFT JOIN {STATUSES} b ON b.id = w.hold_id
        WHERE w.show_id = s.id AND COALESCE(w.incarnation = s.incarnation, TRUE)
        GROUP BY s.id, s.title, s.starts_at) AS waitlists"
    );
    let since = Time::now().minus_s(SUMMARY_S);
    let bind = |statement: Statement| statement.bind(&staff.org.id).bind(&since);
    paging
        .select(&app.store, &source, "waiting_passengers DESC, starts_at DESC, show_id", bind)
        .await
}

/// List a show's waitlist entries in order of joining, open ones first
#[utoipa::path(get, path = "/api/v1/operator/waitlists/{id}",
    security(("token" = ["staff:orders"])), params(Paging),
    responses((status = 200, body = Page<WaitingParty>)))]
async fn list_waiting_parties(
    State(app): State<App>,
    staff: Staff<can::Orders>,
    Path(id): Path<String>,
    Query(paging): Query<Paging>,
) -> Result<Page<WaitingParty>> {
    let show = app.shows.get(&id).await?;
    if show.tenant_id != staff.org.id {
        return Err(Error::not_found("show"));
    }
    let source = "waitlist_entries WHERE show_id = $1 AND COALESCE(incarnation = $2, TRUE)";
    let bind = |statement: Statement| statement.bind(&show.id).bind(&incarnation::of(&show));
    let page: Page<Entry> =
        paging.select(&app.store, source, "ended_at IS NOT NULL, created_at, id", bind).await?;
    let mut positions = HashMap::new();
    if page.data.iter().any(Entry::is_open) {
        positions = inventory::positions(&app, &show).await?;
    }
    let mut parties = Vec::new();
    for entry in &page.data {
        let position = positions.get(&entry.hold_id).copied().filter(|_| entry.is_open());
        parties.push(party(&app, entry, position).await?);
    }
    Ok(page.with(parties))
}

/// Remove a party from a waitlist, and tell its buyer
#[utoipa::path(post, path = "/api/v1/operator/waitlist-entries/{id}/remove",
    security(("token" = ["staff:orders"])), responses((status = 200, body = Data<WaitingParty>)))]
async fn remove_waiting_party(
    State(app): State<App>,
    staff: Staff<can::Orders>,
    Path(id): Path<String>,
    Json(_body): Json<Empty>,
) -> Result<Data<WaitingParty>> {
    let entry = entries::get(&app.store, &id).await?;
    if app.shows.get(&entry.show_id).await?.tenant_id != staff.org.id {
        return Err(Error::not_found("waitlist entry"));
    }
    if entry.is_open() {
        let details = json!({"show_id": entry.show_id, "quantity": entry.quantity});
        audit::submit(&app.store, staff.actor(), "waitlist.remove", &id, details).await?;
    }
    let entry = sync::end(&app, entry, Status::Closed).await?;
    Ok(party(&app, &entry, None).await?.into())
}

async fn party(app: &App, entry: &Entry, position: Option<u32>) -> Result<WaitingParty> {
    let full_name = users::get(&app.store, &entry.user_id).await?.full_name;
    Ok(WaitingParty { full_name, entry: entry.view(app, position).await? })
}
