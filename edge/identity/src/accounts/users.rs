//! User accounts.

use base::error::{Code, Error, Result};
use base::http::{Page, Paging};
use base::store::{Sealed, Store, Transaction, row, sql, text_enum};
use base::time::Time;
use base::{ids, validate};
use serde::{Deserialize, Serialize};
use sqlx::AnyExecutor;
use utoipa::ToSchema;

use super::password::{self, Password};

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
    pub password_hash: Option<String>,
}

impl User {
    /// Passes for an account that has no password.
    pub async fn check_password(self, given: String) -> Result<()> {
        if self.password_hash.is_none() || password::verify(given, self.password_hash).await? {
            return Ok(());
        }
        Err(Error::invalid("password", "is wrong"))
    }
}

/// A row of `users`, as stored.
pub struct Record {
    id: String,
    email: Option<Sealed>,
    full_name: Sealed,
    phone: Option<Sealed>,
    role: Role,
    password_hash: Option<String>,
}
row!(Record: id, email, full_name, phone, role, password_hash);

impl Record {
    pub fn decrypt(self, store: &Store) -> Result<User> {
        Ok(User {
            id: self.id,
            email: store.vault.open_optional(self.email)?,
            full_name: store.vault.open(&self.full_name)?,
            phone: store.vault.open_optional(self.phone)?,
            role: self.role,
            password_hash: self.password_hash,
        })
    }
}

/// The unvalidated details of a new account.
pub struct Profile<'a> {
    pub email: &'a str,
    pub full_name: &'a str,
    pub phone: &'a str,
}

pub fn full_name(text: &str) -> Result<String> {
    validate::line("full_name", text, 1..=200)
}

pub async fn create(
    store: &Store,
    profile: Profile<'_>,
    password: Password,
    role: Role,
) -> Result<User> {
    let email = validate::email(profile.email)?;
    let (name, phone) = (full_name(profile.full_name)?, validate::phone(profile.phone)?);
    let hash = password.into_hash().await?;
    let insert = "INSERT INTO users
        (id, login, email_index, email, password_hash, full_name, phone, role, created_at)
        VALUES ($1, $2, $2, $3, $4, $5, $6, $7, $8) ON CONFLICT DO NOTHING RETURNING *";
    let vault = &store.vault;
    let (index, email, name) = (vault.index(&email), vault.seal(&email), vault.seal(&name));
    let phone = phone.map(|phone| vault.seal(&phone));
    let insert = sql!(insert, ids::new(), index, email, hash, name, phone, role, Time::now());
    let user = insert.optional::<Record>(&store.writer).await?;
    let taken = || Code::EMAIL_TAKEN.error("an account with this e-mail address exists");
    user.ok_or_else(taken)?.decrypt(store)
}

pub async fn upsert_external(
    store: &Store,
    login: &str,
    email: Option<String>,
    name: &str,
) -> Result<User> {
    let upsert = "INSERT INTO users (id, login, email, email_index, full_name, role, created_at)
        VALUES ($1, $2, $3, $4, $5, 'user', $6) ON CONFLICT (login, tenant_id) DO UPDATE
        SET email = COALESCE($3, users.email), email_index = COALESCE($4, users.email_index)
        RETURNING *";
    let vault = &store.vault;
    let (email, index) = email.map(|email| (vault.seal(&email), vault.index(&email))).unzip();
    let upsert = sql!(upsert, ids::new(), login, email, index, vault.seal(name), Time::now());
    upsert.one::<Record>(&store.writer).await?.decrypt(store)
}

pub async fn update(store: &Store, id: &str, name: &str, phone: Option<&str>) -> Result<User> {
    let update = "UPDATE users SET full_name = $2, phone = $3 WHERE id = $1 RETURNING *";
    let (name, phone) = (store.vault.seal(name), phone.map(|phone| store.vault.seal(phone)));
    sql!(update, id, name, phone).one::<Record>(&store.writer).await?.decrypt(store)
}

pub async fn get(store: &Store, id: &str) -> Result<User> {
    read(store, &store.reader, id).await
}

pub async fn read(store: &Store, db: impl AnyExecutor<'_>, id: &str) -> Result<User> {
    find(store, db, id).await?.ok_or_else(|| Error::not_found("user"))
}

pub async fn find(store: &Store, db: impl AnyExecutor<'_>, id: &str) -> Result<Option<User>> {
    let user = sql!("SELECT * FROM users WHERE id = $1", id).optional::<Record>(db).await?;
    user.map(|user| user.decrypt(store)).transpose()
}

pub async fn by_email(store: &Store, email: &str) -> Result<Option<User>> {
    let select =
        sql!("SELECT * FROM users WHERE login = $1", store.vault.index(&validate::email(email)?));
    select.optional::<Record>(&store.reader).await?.map(|user| user.decrypt(store)).transpose()
}

pub async fn list(store: &Store, email: Option<&str>, paging: Paging) -> Result<Page<User>> {
    let index = email.map(validate::email).transpose()?.map(|email| store.vault.index(&email));
    let source = "users WHERE $1 IS NULL OR email_index = $1";
    let mut page: Page<Record> = paging.select(store, source, "id", |s| s.bind(&index)).await?;
    let users = std::mem::take(&mut page.data).into_iter().map(|user| user.decrypt(store));
    Ok(page.with(users.collect::<Result<_>>()?))
}

/// Leaves only the id, to which bookings refer.
pub async fn anonymise(tx: &mut Transaction, id: &str) -> Result<()> {
    let update = "UPDATE users SET login = 'erased:' || id, email = NULL, email_index = NULL,
        password_hash = NULL, full_name = '', phone = NULL, role = 'user' WHERE id = $1";
    sql!(update, id).execute(&mut **tx).await.map(drop)
}

/// Orders the transactions that count something of the user before they add to it.
pub async fn lock(tx: &mut Transaction, id: &str) -> Result<()> {
    sql!("UPDATE users SET role = role WHERE id = $1", id).execute(&mut **tx).await.map(drop)
}

/// Replaces the addresses by which accounts from before encryption are found with keyed hashes.
pub async fn index_existing(store: &Store) -> Result<()> {
    let select = "SELECT * FROM users WHERE email_index IS NULL AND email IS NOT NULL
        ORDER BY id LIMIT 500";
    let update = "UPDATE users SET email_index = $2,
        login = CASE WHEN login LIKE '%@%' THEN $2 ELSE login END WHERE id = $1";
    loop {
        let batch: Vec<Record> = sql!(select).all(&store.reader).await?;
        if batch.is_empty() {
            return Ok(());
        }
        let mut tx = store.begin().await?;
        for user in batch {
            let email = store.vault.open_optional(user.email)?.unwrap_or_default();
            sql!(update, user.id, store.vault.index(&email)).execute(&mut *tx).await?;
        }
        tx.commit().await?;
    }
}
