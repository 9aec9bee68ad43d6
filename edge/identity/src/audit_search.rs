//! Routes that search and verify an organisation's audit log, or the platform's.

use std::collections::{BTreeMap, HashMap};

use axum::extract::State;
use base::error::Result;
use base::http::{Data, Page, Paging, Query};
use base::store::{Statement, Store, sql};
use base::tenant::PLATFORM;
use base::time::Time;
use base::validate;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use crate::accounts::users;
use crate::app::{App, Routes, Service};
use crate::audit::verify::{self, Verification, VerifyQuery};
use crate::audit::{Entry, origin};
use crate::audit_labels::{AuditLabel, Labels};
use crate::auth::Admin;
use crate::orgs::{Staff, can};

pub(crate) const SERVICE: Service = Service { direct_routes: routes, ..Service::NONE };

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
    /// The request's IP address. It is not part of the hash, and is null once erased or expired.
    client_address: Option<String>,
    /// The request's `User-Agent`, likewise.
    user_agent: Option<String>,
    action: String,
    subject: String,
    details: Value,
    /// The present names for the ids in this entry. They are not part of it.
    labels: BTreeMap<String, AuditLabel>,
    hash: String,
}

fn escape_like(text: &str) -> String {
    text.replace('!', "!!").replace('%', "!%").replace('_', "!_")
}

/// The log's actions that start with `prefix`, at one index lookup per distinct action.
async fn actions(store: &Store, tenant: &str, prefix: &str) -> Result<Vec<String>> {
    let select = "WITH RECURSIVE known (name) AS (
            SELECT MIN(action) FROM audit_entries WHERE tenant_id = $1
            UNION ALL
            SELECT (SELECT MIN(action) FROM audit_entries WHERE tenant_id = $1 AND action > name)
            FROM known WHERE name IS NOT NULL)
        SELECT name FROM known WHERE name LIKE LOWER($2) ESCAPE '!'";
    let found = sql!(select, tenant, escape_like(prefix) + "%").all(&store.reader).await?;
    Ok(found.into_iter().map(|(name,): (String,)| name).collect())
}

/// The query has only the conditions in use, so that the database can choose their index.
async fn select(
    store: &Store,
    tenant: &str,
    filter: AuditFilter,
    paging: Paging,
) -> Result<Page<Entry>> {
    let text = validate::line("q", filter.q.as_deref().unwrap_or_default(), 0..=200)?;
    let action = validate::line("action", filter.action.as_deref().unwrap_or_default(), 0..=100)?;
    let mut values: Vec<String> = Vec::new();
    let mut parameter = |value: String| {
        values.push(value);
        format!("${}", values.len())
    };
    let mut conditions = vec![format!("tenant_id = {}", parameter(tenant.to_owned()))];
    conditions.extend(filter.user_id.map(|id| format!("user_id = {}", parameter(id))));
    conditions.extend(filter.subject.map(|id| format!("subject = {}", parameter(id))));
    let by_id = conditions.len() > 1;
    let mut table = "audit_entries";
    let mut order = "sequence DESC";
    for (operator, time) in [(">=", filter.after), ("<", filter.before)] {
        if let Some(time) = time {
            let time = parameter(time.0.to_string());
            conditions.push(format!("created_at {operator} CAST({time} AS BIGINT)"));
            if !by_id {
                order = "created_at DESC, sequence DESC";
            }
        }
    }
    if !action.is_empty() {
        let names = actions(store, tenant, &action).await?;
        if names.is_empty() {
            return paging.slice(Vec::new());
        }
        // Without statistics, SQLite prefers to read the whole log in order.
        if store.is_sqlite && conditions.len() == 1 {
            table = "audit_entries INDEXED BY audit_entries_by_action";
        }
        let list = Vec::from_iter(names.into_iter().map(&mut parameter)).join(", ");
        conditions.push(format!("action IN ({list})"));
    }
    if !text.is_empty() {
        let pattern = parameter(format!("%{}%", escape_like(&text)));
        conditions.push(format!(
            "LOWER(action || ' ' || subject || ' ' || details) LIKE LOWER({pattern}) ESCAPE '!'"
        ));
    }
    let source = format!("{table} WHERE {}", conditions.join(" AND "));
    let bind = |statement: Statement| values.iter().fold(statement, Statement::bind);
    paging.select(store, &source, order, bind).await
}

async fn search(
    app: &App,
    tenant: &str,
    filter: AuditFilter,
    paging: Paging,
) -> Result<Page<AuditEntry>> {
    let store = &app.store;
    let mut labels = Labels::new(app, tenant);
    let mut page = select(store, tenant, filter, paging).await?;
    let mut names: HashMap<String, Option<String>> = HashMap::new();
    for id in page.data.iter().filter_map(|entry| entry.user_id.as_ref()) {
        if !names.contains_key(id) {
            let user = users::find(store, &store.reader, id).await?;
            names.insert(id.clone(), user.map(|user| user.full_name).filter(|it| !it.is_empty()));
        }
    }
    let mut entries = Vec::new();
    for entry in std::mem::take(&mut page.data) {
        let origin = origin::of(store, &entry).await?;
        let Entry { sequence, created_at, user_id, action, subject, details, hash, .. } = entry;
        let user_name = user_id.as_ref().and_then(|id| names.get(id)?.clone());
        // An entry that was tampered with must still be listed.
        let details: Value =
            serde_json::from_str(&details).unwrap_or_else(|_| details.as_str().into());
        let labels = labels.of(&subject, user_id.as_deref(), &details).await?;
        entries.push(AuditEntry {
            sequence,
            created_at,
            user_id,
            user_name,
            client_address: store.vault.open_optional(origin.client_address)?,
            user_agent: store.vault.open_optional(origin.user_agent)?,
            action,
            subject,
            details,
            labels,
            hash,
        });
    }
    Ok(page.with(entries))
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
    search(&app, &staff.org.id, filter, paging).await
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
    search(&app, PLATFORM, filter, paging).await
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
