//! Sessions: short-lived access tokens, and refresh tokens that rotate on every use.

use base::error::{Code, Error, Result};
use base::ids;
use base::store::{Statement, Step, Transaction, Write, Writes, fields, sql};
use base::time::Time;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::credentials::Credentials;
use super::signing::TokenKind;
use super::{Principal, invalid_token};
use crate::accounts::users::{self, Record, Role, User};
use crate::accounts::{address, guests, password};
use crate::app::App;

#[derive(Serialize, Deserialize)]
struct Access {
    sid: String,
    role: Role,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    order: Option<String>,
}

impl TokenKind for Access {
    const AUDIENCE: &'static str = "seatgrid-api";
}

#[derive(Serialize, ToSchema)]
pub struct Session {
    access_token: String,
    token_type: &'static str,
    /// Lifetime of the access token in seconds.
    expires_in: u32,
    /// Valid once.
    refresh_token: String,
    user: User,
}

pub(super) async fn verify(credentials: &Credentials, token: &str) -> Result<Principal> {
    let claims = credentials.verify::<Access>(token).await?;
    let Access { sid, role, order } = claims.custom;
    let expires_at = Time::from_unix_s(claims.exp);
    Ok(Principal { id: claims.sub, role, order, session: sid, expires_at })
}

fn wrong_password() -> Error {
    Code::UNAUTHORIZED.error("the e-mail address or password is wrong")
}

/// The account with this address and password.
async fn authenticate(app: &App, email: &str, password: &str) -> Result<Option<User>> {
    let hash = |user: &Option<User>| user.as_ref().and_then(|user| user.password_hash.clone());
    let user = users::by_email(&app.store, email).await?;
    if password::verify(password.to_owned(), hash(&user)).await? {
        return Ok(user);
    }
    let former = address::released(&app.store, email).await?;
    if former.is_some() && password::verify(password.to_owned(), hash(&former)).await? {
        return Ok(former);
    }
    Ok(None)
}

pub(super) async fn log_in(app: &App, email: &str, password: String) -> Result<Session> {
    let user = authenticate(app, email, &password).await?.ok_or_else(wrong_password)?;
    let outdated = user.password_hash.as_deref().is_some_and(password::is_bcrypt);
    if !outdated {
        return start(app, &user).await;
    }
    // A concurrent login or reset may replace the hash first, so the result is verified again.
    users::upgrade_hash(&app.store, &user, &password::hash(password.clone()).await?).await?;
    Box::pin(log_in(app, email, password)).await
}

/// Starts a session, unless the password has changed since `user` was read.
pub(super) async fn start(app: &App, user: &User) -> Result<Session> {
    // The row lock orders this against a password reset or role change, which revoke sessions.
    let mut tx = app.store.begin().await?;
    let user = users::lock_with_password(&mut tx, user).await?;
    issue(app, tx, user.ok_or_else(wrong_password)?, ids::new(), None).await
}

/// Starts a session without a password. The caller has created the guest, or verified a link
/// to `order`.
#[base::boxed]
pub async fn start_guest_session(app: &App, guest: &str, order: Option<String>) -> Result<Session> {
    guests::seller(guest).ok_or_else(invalid_token)?;
    let mut tx = app.store.begin().await?;
    users::lock(&mut tx, guest).await?;
    // An erased guest has another login.
    let select = sql!("SELECT * FROM users WHERE id = $1 AND login = id", guest);
    let user = select.optional(&mut *tx).await?;
    issue(app, tx, user.ok_or_else(invalid_token)?, ids::new(), order).await
}

pub(super) async fn refresh(app: &App, token: &str) -> Result<Session> {
    let spend = "UPDATE refresh_tokens SET uses = uses + 1 WHERE hash = $1 AND expires_at > $2
        RETURNING session_id, uses";
    let mut tx = app.store.begin().await?;
    let spent = sql!(spend, ids::hash(token), Time::now()).optional(&mut *tx).await?;
    let (session, uses): (String, i64) = spent.ok_or_else(invalid_token)?;
    if uses > 1 {
        tracing::warn!(session, "refresh token reused; revoking the session");
        revoke(&session).execute(&mut *tx).await?;
        tx.commit().await?;
        app.auth.credentials.reload().await?;
        return Err(invalid_token());
    }
    let select = "SELECT users.* FROM users JOIN sessions ON sessions.user_id = users.id
        WHERE sessions.id = $1 AND revoked_at IS NULL";
    let user = sql!(select, session).optional(&mut *tx).await?;
    let user = user.ok_or_else(invalid_token)?;
    let select = sql!("SELECT order_id FROM sessions WHERE id = $1", session);
    let (order,): (Option<String>,) = select.one(&mut *tx).await?;
    issue(app, tx, user, session, order).await
}

async fn issue(
    app: &App,
    mut tx: Transaction,
    user: Record,
    sid: String,
    order: Option<String>,
) -> Result<Session> {
    let user = user.decrypt(&app.store)?;
    let now = Time::now();
    let expires_in = app.config.auth.access_ttl_s.get();
    let access_until = now.plus_s(expires_in);
    let refresh_until = now.plus_s(app.config.auth.refresh_ttl_s.get());
    let refresh_token = ids::secret();
    record(&sid, &user.id, order.as_deref(), access_until, refresh_until).execute(&mut *tx).await?;
    let insert = "INSERT INTO refresh_tokens (hash, session_id, expires_at) VALUES ($1, $2, $3)";
    sql!(insert, ids::hash(&refresh_token), sid, refresh_until).execute(&mut *tx).await?;
    tx.commit().await?;
    let claims = Access { sid, role: user.role, order };
    let access_token = app.auth.credentials.sign(&user.id, now..access_until, claims)?;
    Ok(Session { access_token, token_type: "Bearer", expires_in, refresh_token, user })
}

/// Creates new buyers, and returns the id and an access token of each. No route calls this.
#[base::boxed]
pub async fn create_rehearsal_buyers(
    app: &App,
    count: usize,
    until: Time,
) -> Result<Vec<(String, String)>> {
    static INSERT: Write = Write::new(Step::Plain, "sessions", "{insert}");
    let mut tx = app.store.begin().await?;
    let users = users::insert_for_rehearsal(&app.store, &mut tx, count).await?;
    let rows = Vec::from_iter(users.into_iter().map(|user| (ids::new(), user)));
    let mut writes = Writes::default();
    for (id, user) in &rows {
        writes.add(
            &INSERT,
            fields!(id = id, user_id = user, access_expires_at = until, expires_at = until),
        );
    }
    writes.run(&mut tx).await?;
    tx.commit().await?;
    let signed = rows.into_iter().map(|(sid, user)| {
        let claims = Access { sid, role: Role::User, order: None };
        app.auth.credentials.sign(&user, Time::now()..until, claims).map(|token| (user, token))
    });
    signed.collect()
}

/// Creates or prolongs a session. A revoked session stays revoked.
pub(super) fn record(
    id: &str,
    user: &str,
    order: Option<&str>,
    access_until: Time,
    until: Time,
) -> Statement {
    let upsert = "INSERT INTO sessions (id, user_id, access_expires_at, expires_at, order_id)
        VALUES ($1, $2, $3, $4, $5)
        ON CONFLICT (id) DO UPDATE SET access_expires_at = $3, expires_at = $4";
    sql!(upsert, id, user, access_until, until, order)
}

pub(super) fn revoke(session: &str) -> Statement {
    sql!("UPDATE sessions SET revoked_at = $2 WHERE id = $1", session, Time::now())
}

pub(super) fn revoke_all(user: &str) -> Statement {
    sql!("UPDATE sessions SET revoked_at = $2 WHERE user_id = $1", user, Time::now())
}
