//! User accounts.

use serde::{Deserialize, Serialize};
use sqlx::AnyExecutor;
use utoipa::ToSchema;

use super::password::Password;
use crate::error::{Code, Error, Result};
use crate::http::{Page, Paging};
use crate::store::{Store, row, sql, text_enum};
use crate::time::Time;
use crate::{ids, validate};

/// What a user may do. Each role includes the ones before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Role {
    /// Buys tickets.
    User,
    /// Manages their own events.
    Organizer,
    /// Manages all events, users and keys.
    Admin,
}
text_enum!(Role);

/// An account.
#[derive(Serialize, ToSchema)]
#[non_exhaustive]
pub struct User {
    /// The user's id, also the buyer id of their holds.
    pub id: String,
    /// Absent for an OIDC account without a verified address.
    pub email: Option<String>,
    /// The name used in messages.
    pub full_name: String,
    /// The number for SMS notifications.
    pub phone: Option<String>,
    /// What the user may do.
    pub role: Role,
    #[serde(skip)]
    pub(super) password_hash: Option<String>,
}
row!(User: id, email, full_name, phone, role, password_hash);

/// The unvalidated details of a new account.
pub(crate) struct Profile<'a> {
    pub(crate) email: &'a str,
    pub(crate) full_name: &'a str,
    pub(crate) phone: &'a str,
}

pub(super) fn full_name(text: &str) -> Result<String> {
    validate::line("full_name", text, 1..=200)
}

pub(crate) async fn create(
    store: &Store,
    profile: Profile<'_>,
    password: Password,
    role: Role,
) -> Result<User> {
    let email = validate::email(profile.email)?;
    let (name, phone) = (full_name(profile.full_name)?, validate::phone(profile.phone)?);
    let hash = password.into_hash().await?;
    let insert = "INSERT INTO users
        (id, login, email, password_hash, full_name, phone, role, created_at)
        VALUES ($1, $2, $2, $3, $4, $5, $6, $7) ON CONFLICT DO NOTHING RETURNING *";
    let insert = sql!(insert, ids::new(), email, hash, name, phone, role, Time::now());
    let user = insert.optional(&store.writer).await?;
    user.ok_or_else(|| Code::EMAIL_TAKEN.error("an account with this e-mail address exists"))
}

pub(super) async fn upsert_external(
    store: &Store,
    login: &str,
    email: Option<String>,
    name: &str,
) -> Result<User> {
    let upsert = "INSERT INTO users (id, login, email, full_name, role, created_at)
        VALUES ($1, $2, $3, $4, 'user', $5)
        ON CONFLICT (login, tenant_id) DO UPDATE SET email = COALESCE($3, users.email) RETURNING *";
    sql!(upsert, ids::new(), login, email, name, Time::now()).one(&store.writer).await
}

pub(crate) async fn get(store: &Store, id: &str) -> Result<User> {
    read(store, &store.reader, id).await
}

pub(crate) async fn read(_store: &Store, db: impl AnyExecutor<'_>, id: &str) -> Result<User> {
    let user = sql!("SELECT * FROM users WHERE id = $1", id).optional(db).await?;
    user.ok_or_else(|| Error::not_found("user"))
}

pub(crate) async fn by_email(store: &Store, email: &str) -> Result<Option<User>> {
    let login = validate::email(email)?;
    sql!("SELECT * FROM users WHERE login = $1", login).optional(&store.reader).await
}

pub(super) async fn list(store: &Store, email: Option<&str>, paging: Paging) -> Result<Page<User>> {
    let email = email.map(validate::email).transpose()?;
    paging.select(store, "users WHERE $1 IS NULL OR email = $1", "id", |s| s.bind(&email)).await
}
