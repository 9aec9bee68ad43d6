//! Answers retries of the writes that the cluster cannot replay.

use std::convert::Infallible;

use axum::body::to_bytes;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::middleware::Next;
use axum::response::Response;
use base::error::{Error, Result};
use base::http::{IdempotencyKey, header, mark_replayed};
use base::ids;
use base::store::created;
use identity::accounts::reads;
use identity::accounts::users::Role;
use identity::auth::stored_responses::Key;
use identity::auth::{Caller, Principal};
use identity::orgs;
use serde_json::Value;

use crate::layers::App;

/// Runs a user's write once per key, and answers retries with the stored response.
pub(super) async fn replay(
    State(app): State<App>,
    key: IdempotencyKey,
    request: Request,
    next: Next,
) -> Result<Response> {
    if !request.method().is_safe()
        && let Some(Caller::User(user)) = request.extensions().get::<Caller>().cloned()
        && let Some(id) = key.command_id(&user.id)
    {
        return Box::pin(run_once(&app, &user, id.to_string(), request, next)).await;
    }
    Ok(next.run(request).await)
}

async fn run_once(
    app: &App,
    user: &Principal,
    id: String,
    request: Request,
    next: Next,
) -> Result<Response> {
    let (parts, body) = request.into_parts();
    let body = to_bytes(body, usize::MAX).await.map_err(Error::internal)?;
    // Whitespace and key order do not make a different request.
    let mut json: Value = serde_json::from_slice(&body).unwrap_or_else(|_| ids::hash(&body).into());
    json.sort_all_objects();
    // The fingerprint is a fast hash, which would make a password easier to guess.
    if let Some(fields) = json.as_object_mut() {
        fields.remove("password");
    }
    let org = header(&parts.headers, orgs::HEADER).unwrap_or_default().to_owned();
    let store = &app.store;
    let lease = app.config.http.timeout();
    let fingerprint = store.vault.index(&format!("{} {} {org} {json}", parts.method, parts.uri));
    let key = Key { store, id, user: &user.id, fingerprint, lease };
    if !key.claim().await? {
        let (status, body) = key.load(&rights(app, user, &org).await?).await?;
        let status = StatusCode::from_u16(status).map_err(Error::internal)?;
        return Ok(mark_replayed((status, [(CONTENT_TYPE, "application/json")], body)));
    }
    let request_id = ids::derive(&[&key.id, &key.fingerprint]).to_string();
    let handler = next.run(Request::from_parts(parts, body.into()));
    let (response, accounts) = tokio::select! {
        handled = reads::track(created::REQUEST.scope(request_id, handler)) => handled,
        never = keep_claimed(&key) => match never {},
    };
    if !response.status().is_success() {
        if let Err(error) = key.release().await {
            tracing::warn!(%error, "cannot release an idempotency key; its claim will expire");
        }
        return Ok(response);
    }
    let (parts, body) = response.into_parts();
    let body = to_bytes(body, usize::MAX).await.map_err(Error::internal)?;
    let text = str::from_utf8(&body).map_err(Error::internal)?;
    // The rights are read afterwards, so that a request that gives some up can be retried.
    let status = parts.status.as_u16();
    let save = async { key.save(status, text, rights(app, user, &org).await?, accounts).await };
    // The write is done. An error would make the client repeat it.
    if let Err(error) = save.await {
        tracing::warn!(%error, "cannot store the response under its idempotency key");
    }
    Ok(Response::from_parts(parts, body.into()))
}

/// A handler outlives the request timeout, and a retry must not run beside it.
async fn keep_claimed(key: &Key<'_>) -> Infallible {
    loop {
        tokio::time::sleep(key.lease / 3).await;
        if let Err(error) = key.renew().await {
            tracing::warn!(%error, "cannot renew the claim on an idempotency key");
        }
    }
}

/// Everything that a handler can base the user's access on: the role, and the permissions in
/// `org`, or in all organisations if the request names none.
async fn rights(app: &App, user: &Principal, org: &str) -> Result<Vec<String>> {
    let mut permissions = orgs::permissions(&app.store, &user.id).await?;
    permissions.retain(|(id, _)| org.is_empty() || id == org);
    let permissions = permissions.iter().map(|(id, permission)| format!("{id}:{permission}"));
    let roles = [Role::Organizer, Role::Admin].into_iter().filter(|role| user.role >= *role);
    Ok(roles.map(|role| role.to_string()).chain(permissions).collect())
}
