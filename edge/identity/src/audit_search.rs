//! Routes that search and verify an organisation's audit log, or the platform's.

use std::collections::HashMap;

use axum::extract::State;
use base::error::Result;
use base::http::{Data, Page, Paging, Query};
use base::store::{Statement, Store};
use base::tenant::PLATFORM;
use base::time::Time;
use base::validate;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use crate::accounts::users;
use crate::app::{App, Routes, Service};
use crate::audit::Entry;
use crate::audit::verify::{self, Verification, VerifyQuery};
use crate::auth::Admin;
use crate::orgs::{Staff, can};

pub const SERVICE: Service = Service { direct_routes: routes, ..Service::NONE };

fn routes() -> Routes {
    Routes::new()
        .routes(routes!(search_org_audit))
        .routes(routes!(verify_org_audit))
        .routes(routes!(search_platform_audit))
        .routes(routes!(verify_platform_audit))
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct AuditFilter {
    /// Text in the action, subject or details.
    #[param(max_length = 200)]
    q: Option<String>,
    /// An action such as `staff.remove`, or its start.
    action: Option<String>,
    user_id: Option<String>,
    subject: Option<String>,
    #[param(inline)]
    after: Option<Time>,
    #[param(inline)]
    before: Option<Time>,
}

#[derive(Serialize, ToSchema)]
struct AuditEntry {
    sequence: i64,
    created_at: Time,
    /// The user or API key that acted. Null for a background task or the command line.
    user_id: Option<String>,
    /// The user's present name. It is not part of the entry.
    user_name: Option<String>,
    action: String,
    subject: String,
    details: Value,
    hash: String,
}

fn escape_like(text: &str) -> String {
    text.replace('!', "!!").replace('%', "!%").replace('_', "!_")
}

async fn search(
    store: &Store,
    tenant: &str,
    filter: AuditFilter,
    paging: Paging,
) -> Result<Page<AuditEntry>> {
    let source = "audit_entries WHERE tenant_id = $1 AND action LIKE $2 ESCAPE '!'
        AND LOWER(action || ' ' || subject || ' ' || details) LIKE LOWER($3) ESCAPE '!'
        AND ($4 IS NULL OR user_id = $4) AND ($5 IS NULL OR subject = $5)
        AND ($6 IS NULL OR created_at >= $6) AND ($7 IS NULL OR created_at < $7)";
    let text = validate::line("q", filter.q.as_deref().unwrap_or_default(), 0..=200)?;
    let action = validate::line("action", filter.action.as_deref().unwrap_or_default(), 0..=100)?;
    let (text, action) = (format!("%{}%", escape_like(&text)), escape_like(&action) + "%");
    let bind = |statement: Statement| {
        let statement = statement.bind(&tenant).bind(&action).bind(&text).bind(&filter.user_id);
        statement.bind(&filter.subject).bind(&filter.after).bind(&filter.before)
    };
    let mut page: Page<Entry> = paging.select(store, source, "sequence DESC", bind).await?;
    let mut names: HashMap<String, Option<String>> = HashMap::new();
    for id in page.data.iter().filter_map(|entry| entry.user_id.as_ref()) {
        if !names.contains_key(id) {
            let user = users::find(store, &store.reader, id).await?;
            names.insert(id.clone(), user.map(|user| user.full_name).filter(|it| !it.is_empty()));
        }
    }
    let entries = std::mem::take(&mut page.data).into_iter().map(|entry| {
        let Entry { sequence, created_at, user_id, action, subject, details, hash, .. } = entry;
        let user_name = user_id.as_ref().and_then(|id| names.get(id)?.clone());
        // An entry that was tampered with must still be listed.
        let details = serde_json::from_str(&details).unwrap_or_else(|_| details.as_str().into());
        AuditEntry { sequence, created_at, user_id, user_name, action, subject, details, hash }
    });
    Ok(page.with(entries.collect()))
}

/// Search the organisation's audit log, newest first
#[utoipa::path(get, path = "/api/v1/orgs/audit", security(("token" = ["staff:audit"])),
    params(AuditFilter, Paging), responses((status = 200, body = Page<AuditEntry>)))]
async fn search_org_audit(
    State(app): State<App>,
    staff: Staff<can::Audit>,
    Query(filter): Query<AuditFilter>,
    Query(paging): Query<Paging>,
) -> Result<Page<AuditEntry>> {
    search(&app.store, &staff.org.id, filter, paging).await
}

/// Verify the organisation's audit log
#[utoipa::path(get, path = "/api/v1/orgs/audit/verify", security(("token" = ["staff:audit"])),
    params(VerifyQuery), responses((status = 200, body = Data<Verification>)))]
async fn verify_org_audit(
    State(app): State<App>,
    staff: Staff<can::Audit>,
    Query(query): Query<VerifyQuery>,
) -> Result<Data<Verification>> {
    Ok(verify::run(&app.store, &staff.org.id, query).await?.into())
}

/// Search the audit log of accounts and keys, newest first
#[utoipa::path(get, path = "/api/v1/admin/audit", security(("token" = ["admin"])),
    params(AuditFilter, Paging), responses((status = 200, body = Page<AuditEntry>)))]
async fn search_platform_audit(
    State(app): State<App>,
    _: Admin,
    Query(filter): Query<AuditFilter>,
    Query(paging): Query<Paging>,
) -> Result<Page<AuditEntry>> {
    search(&app.store, PLATFORM, filter, paging).await
}

/// Verify the audit log of accounts and keys
#[utoipa::path(get, path = "/api/v1/admin/audit/verify", security(("token" = ["admin"])),
    params(VerifyQuery), responses((status = 200, body = Data<Verification>)))]
async fn verify_platform_audit(
    State(app): State<App>,
    _: Admin,
    Query(query): Query<VerifyQuery>,
) -> Result<Data<Verification>> {
    Ok(verify::run(&app.store, PLATFORM, query).await?.into())
}
