//! The `Idempotency-Key` header, and stored responses for writes that the cluster cannot replay.

use std::time::Duration;

use axum::body::to_bytes;
use axum::extract::{MatchedPath, Request, State};
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::middleware::Next;
use axum::response::Response;
use base::error::{Code, Error, Result};
use base::http::{IdempotencyKey, header, mark_replayed};
use base::ids;
use base::store::{Sealed, row, sql};
use base::time::Time;
use identity::auth::Caller;
use identity::orgs;
use serde_json::Value;

use super::middleware;
use crate::layers::App;

const RETENTION_S: u32 = 86_400;

struct Stored {
    fingerprint: String,
    status: Option<u16>,
    body: Option<Sealed>,
}
row!(Stored: fingerprint, status, body);

/// Runs a user's write once per key, and answers retries with the stored response.
pub(super) async fn replay(
    State(app): State<App>,
    key: IdempotencyKey,
    request: Request,
    next: Next,
) -> Result<Response> {
    let id = match request.extensions().get() {
        Some(Caller::User(user)) if !request.method().is_safe() => key.command_id(&user.id),
        _ => None,
    };
    let Some(id) = id else { return Ok(next.run(request).await) };
    // A task of its own records the response even if the client disconnects.
    let task = tracing::Instrument::in_current_span(run_once(app, id.to_string(), request, next));
    tokio::spawn(task).await.map_err(Error::internal)?
}

async fn run_once(app: App, id: String, request: Request, next: Next) -> Result<Response> {
    let (parts, body) = request.into_parts();
    let body = to_bytes(body, usize::MAX).await.map_err(Error::internal)?;
    // Whitespace and key order do not make a different request.
    let mut json: Value = serde_json::from_slice(&body).unwrap_or_else(|_| ids::hash(&body).into());
    json.sort_all_objects();
    let org = header(&parts.headers, orgs::HEADER).unwrap_or_default();
    let fingerprint =
        app.store.vault.index(&format!("{} {} {org} {json}", parts.method, parts.uri));
    let user = parts.extensions.get().and_then(Caller::id).map(str::to_owned);
    let route = parts.extensions.get().map_or("", MatchedPath::as_str);
    let (_, time_limit) = middleware::limits(&app, route, parts.extensions.get());
    if !claim(&app, &id, &fingerprint, time_limit).await? {
        return stored_response(&app, &id, &fingerprint).await;
    }
    let handled = next.run(Request::from_parts(parts, body.into()));
    let handled = tokio::time::timeout(time_limit, handled).await;
    let (parts, body) = handled.map_err(|_| Error::timed_out())?.into_parts();
    let body = to_bytes(body, usize::MAX).await.map_err(Error::internal)?;
    let record = if parts.status.is_success() {
        let update =
            "UPDATE idempotency_keys SET status = $2, body = $3, expires_at = $4, user_id = $5
            WHERE id = $1";
        let text = app.store.vault.seal(str::from_utf8(&body).map_err(Error::internal)?);
        sql!(update, id, parts.status.as_u16(), text, Time::now().plus_s(RETENTION_S), user)
    } else {
        sql!("DELETE FROM idempotency_keys WHERE id = $1 AND status IS NULL", id)
    };
    record.execute(&app.store.writer).await?;
    Ok(Response::from_parts(parts, body.into()))
}

/// Claims the key for one request timeout, so that a crash does not block it for good.
async fn claim(app: &App, id: &str, fingerprint: &str, time_limit: Duration) -> Result<bool> {
    let upsert = "INSERT INTO idempotency_keys (id, fingerprint, expires_at) VALUES ($1, $2, $3)
        ON CONFLICT (id) DO UPDATE SET fingerprint = $2, expires_at = $3, status = NULL, body = NULL
        WHERE idempotency_keys.expires_at < $4";
    let now = Time::now();
    let until = now.plus_ms(time_limit.as_millis() as u64);
    Ok(sql!(upsert, id, fingerprint, until, now).execute(&app.store.writer).await? == 1)
}

async fn stored_response(app: &App, id: &str, fingerprint: &str) -> Result<Response> {
    let select = sql!("SELECT * FROM idempotency_keys WHERE id = $1", id);
    match select.optional::<Stored>(&app.store.reader).await? {
        Some(stored) if stored.fingerprint != fingerprint => Err(Error::key_reused()),
        Some(Stored { status: Some(status), body: Some(body), .. }) => {
            let status = StatusCode::from_u16(status).map_err(Error::internal)?;
            let body = app.store.vault.open(&body)?;
            Ok(mark_replayed((status, [(CONTENT_TYPE, "application/json")], body)))
        }
        _ => Err(Code::IDEMPOTENCY_IN_FLIGHT.error("a request with this key is still running")),
    }
}
