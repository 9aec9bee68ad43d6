//! User accounts.

use base::error::{Code, Error, Result};
use base::http::{Page, Paging};
use base::store::{
    Executor, Sealed, Step, Store, Transaction, Write, Writes, fields, row, sql, text_enum,
};
use base::time::Time;
use base::{ids, validate};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::password::{self, Password};
use super::{guests, reads};

/// The text of a time-ordered UUID up to its last 32 bits. The rest has a random start too.
const UNSIGNED_ID_BYTES: usize = 28;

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
    /// Whether the user is known to receive mail at `email`.
    pub email_verified: bool,
    /// The address that replaces `email` once the user confirms it.
    pub pending_email: Option<String>,
    /// The name used in messages.
    pub full_name: String,
    /// The number for SMS notifications.
    pub phone: Option<String>,
    /// Whether the user is known to receive messages at `phone`.
    pub phone_verified: bool,
    /// What the user may do.
    pub role: Role,
    /// False for an OIDC account or a guest.
    pub has_password: bool,
    /// Whether the OIDC issuer supplies `email`, so that it cannot be changed here.
    pub email_from_issuer: bool,
    /// Whether the user buys from one organisation without an account.
    pub is_guest: bool,
    #[serde(skip)]
    pub(crate) password_hash: Option<String>,
}

impl User {
    /// Passes for an account that has no password.
    pub(crate) async fn check_password(&self, given: String) -> Result<()> {
        if self.password_hash.is_none()
            || password::verify(given, self.password_hash.clone()).await?
        {
            return Ok(());
        }
        Err(Error::invalid("password", "is wrong"))
    }
}

/// A row of `users`, as stored.
pub struct Record {
    id: String,
    email: Option<Sealed>,
    email_verified_at: Option<Time>,
    email_changed_at: Option<Time>,
    pending_email: Option<Sealed>,
    full_name: Sealed,
    phone: Option<Sealed>,
    phone_verified_at: Option<Time>,
    role: Role,
    password_hash: Option<String>,
}
row!(Record: id, email, email_verified_at, pending_email, full_name, phone, phone_verified_at,
    role, password_hash, email_changed_at);

impl Record {
    pub fn decrypt(self, store: &Store) -> Result<User> {
        reads::record(&self.id);
        let has_password = self.password_hash.is_some();
        let is_guest = guests::seller(&self.id).is_some();
        Ok(User {
            has_password,
            is_guest,
            email_from_issuer: !has_password
                && !is_guest
                && self.email.is_some()
                && self.email_changed_at.is_none(),
            id: self.id,
            email: store.vault.open_optional(self.email)?,
            email_verified: self.email_verified_at.is_some(),
            pending_email: store.vault.open_optional(self.pending_email)?,
            full_name: store.vault.open(&self.full_name)?,
            phone: store.vault.open_optional(self.phone)?,
            phone_verified: self.phone_verified_at.is_some(),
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

/// Creates an account for the host, which vouches for its address.
pub async fn create(
    store: &Store,
    profile: Profile<'_>,
    password: Password,
    role: Role,
) -> Result<User> {
    insert(store, profile, password, role, Some(Time::now())).await
}

/// Creates a buyer's account with an unverified address.
pub(crate) async fn register(
    store: &Store,
    profile: Profile<'_>,
    password: String,
) -> Result<User> {
    insert(store, profile, Password::Plain(password), Role::User, None).await
}

async fn insert(
    store: &Store,
    profile: Profile<'_>,
    password: Password,
    role: Role,
    verified_at: Option<Time>,
) -> Result<User> {
    let email = validate::email(profile.email)?;
    let name = full_name(profile.full_name)?;
    let phone = validate::phone(profile.phone)?;
    let hash = password.into_hash().await?;
    let insert = "INSERT INTO users
        (id, login, email_index, email, password_hash, full_name, phone, role, created_at,
            email_verified_at)
        VALUES ($1, $2, $2, $3, $4, $5, $6, $7, $8, $9) ON CONFLICT DO NOTHING RETURNING *";
    let vault = &store.vault;
    let index = vault.index(&email);
    let email = vault.seal(&email);
    let name = vault.seal(&name);
    let phone = phone.map(|phone| vault.seal(&phone));
    let insert = sql!(
        insert,
        new_id(store),
        index,
        email,
        hash,
        name,
        phone,
        role,
        Time::now(),
        verified_at
    );
    let user = insert.optional::<Record>(&store.writer).await?;
    user.ok_or_else(email_taken)?.decrypt(store)
}

/// Creates accounts that cannot log in and get no messages, and returns their ids.
pub(crate) async fn insert_for_rehearsal(
    store: &Store,
    tx: &mut Transaction,
    count: usize,
) -> Result<Vec<String>> {
    static INSERT: Write = Write::new(Step::Plain, "users", "{insert}");
    let users = Vec::from_iter((0..count).map(|_| ids::new()));
    let mut writes = Writes::default();
    for id in &users {
        let name = store.vault.seal("Rehearsal buyer");
        let now = Time::now();
        writes.add(
            &INSERT,
            fields!(id = id, login = id, full_name = name, role = Role::User, created_at = now),
        );
    }
    writes.run(tx).await.map(|()| users)
}

/// A UUID whose end is a signature of its start. See [`is_own_id`].
pub(super) fn new_id(store: &Store) -> String {
    signed_id(store, &ids::new()[..UNSIGNED_ID_BYTES])
}

fn signed_id(store: &Store, start: &str) -> String {
    format!("{start}{:.8}", store.vault.index(&format!("user id {start}")))
}

/// Whether a buyer id in the cluster is a user's or a guest's, also one that a restore has lost.
pub async fn is_own_id(store: &Store, id: &str) -> Result<bool> {
    let is_signed = id.get(..UNSIGNED_ID_BYTES).is_some_and(|start| signed_id(store, start) == id);
    Ok(is_signed
        || guests::seller(id).is_some()
        || sql!("SELECT COUNT(*) FROM users WHERE id = $1", id).count(&store.reader).await? > 0)
}

fn email_taken() -> Error {
    Code::EMAIL_TAKEN.error("an account with this e-mail address exists")
}

/// `email` is an address that the issuer has verified. It replaces one that the user has added.
pub async fn upsert_external(
    store: &Store,
    login: &str,
    email: Option<String>,
    name: &str,
) -> Result<User> {
    let upsert = "INSERT INTO users
        (id, login, email, email_index, full_name, role, created_at, email_verified_at)
        VALUES ($1, $2, $3, $4, $5, 'user', $6, $7) ON CONFLICT (login, tenant_id) DO UPDATE
        SET email = COALESCE($3, users.email), email_index = COALESCE($4, users.email_index),
            email_verified_at = COALESCE(users.email_verified_at, $7),
            email_changed_at = CASE WHEN excluded.email IS NULL THEN users.email_changed_at END,
            pending_email = CASE WHEN excluded.email IS NULL THEN users.pending_email END
        RETURNING *";
    let verified_at = email.is_some().then(Time::now);
    let vault = &store.vault;
    let (email, index) = email.map(|email| (vault.seal(&email), vault.index(&email))).unzip();
    let upsert = sql!(
        upsert,
        new_id(store),
        login,
        email,
        index,
        vault.seal(name),
        Time::now(),
        verified_at
    );
    upsert.one::<Record>(&store.writer).await?.decrypt(store)
}

/// A changed phone number is unverified.
pub async fn update(store: &Store, id: &str, name: &str, phone: Option<&str>) -> Result<User> {
    let mut tx = store.begin().await?;
    if read_locked(store, &mut tx, id).await?.phone.as_deref() != phone {
        let update = "UPDATE users SET phone = $2, phone_verified_at = NULL WHERE id = $1";
        sql!(update, id, phone.map(|phone| store.vault.seal(phone))).execute(&mut *tx).await?;
    }
    let update = "UPDATE users SET full_name = $2 WHERE id = $1 RETURNING *";
    let user: Record = sql!(update, id, store.vault.seal(name)).one(&mut *tx).await?;
    tx.commit().await?;
    user.decrypt(store)
}

pub(crate) async fn set_role(tx: &mut Transaction, id: &str, role: Role) -> Result<Record> {
    if guests::seller(id).is_some() {
        return Err(Code::CONFLICT.error("a guest cannot be given a role"));
    }
    let update = sql!("UPDATE users SET role = $2 WHERE id = $1 RETURNING *", id, role);
    update.optional(&mut **tx).await?.ok_or_else(|| Error::not_found("user"))
}

/// Also cancels a change of address, which the former password had authorised.
pub(crate) async fn set_password(tx: &mut Transaction, id: &str, hash: &str) -> Result<()> {
    let update = "UPDATE users SET password_hash = $2, pending_email = NULL WHERE id = $1";
    sql!(update, id, hash).execute(&mut **tx).await.map(drop)
}

/// Stores another hash of the same password, unless that has changed since `user` was read.
pub(crate) async fn upgrade_hash(store: &Store, user: &User, hash: &str) -> Result<()> {
    let update = "UPDATE users SET password_hash = $3 WHERE id = $1 AND password_hash = $2";
    sql!(update, user.id, user.password_hash, hash).execute(&store.writer).await.map(drop)
}

pub async fn mark_email_verified(tx: &mut Transaction, id: &str) -> Result<()> {
    let update = "UPDATE users SET email_verified_at = $2 WHERE id = $1 AND email IS NOT NULL";
    sql!(update, id, Time::now()).execute(&mut **tx).await.map(drop)
}

pub(crate) async fn mark_phone_verified(tx: &mut Transaction, id: &str) -> Result<()> {
    let update = "UPDATE users SET phone_verified_at = $2 WHERE id = $1";
    sql!(update, id, Time::now()).execute(&mut **tx).await.map(drop)
}

/// Stores `user.pending_email`.
pub(crate) async fn set_pending_email(
    store: &Store,
    tx: &mut Transaction,
    user: &User,
) -> Result<()> {
    let email = user.pending_email.as_deref();
    if let Some(email) = email {
        ensure_login_unused(tx, user, &store.vault.index(email)).await?;
    }
    let update = "UPDATE users SET pending_email = $2 WHERE id = $1";
    let sealed = email.map(|email| store.vault.seal(email));
    sql!(update, user.id, sealed).execute(&mut **tx).await.map(drop)
}

/// Makes the pending address, whose keyed hash is `index`, the account's verified address.
pub(crate) async fn apply_pending_email(
    tx: &mut Transaction,
    user: &User,
    index: &str,
) -> Result<()> {
    ensure_login_unused(tx, user, index).await?;
    let update = "UPDATE users SET email_index = $2, email = pending_email, pending_email = NULL,
        login = CASE WHEN password_hash IS NULL THEN login ELSE $2 END,
        email_verified_at = $3, email_changed_at = $3 WHERE id = $1";
    sql!(update, user.id, index, Time::now()).execute(&mut **tx).await.map(drop)
}

pub(super) async fn ensure_login_unused(
    tx: &mut Transaction,
    user: &User,
    index: &str,
) -> Result<()> {
    // An OIDC account is found by its subject, so it can share an address with another account.
    if !user.has_password {
        return Ok(());
    }
    let select = sql!("SELECT COUNT(*) FROM users WHERE login = $1 AND id <> $2", index, user.id);
    match select.count(&mut **tx).await? {
        0 => Ok(()),
        _ => Err(email_taken()),
    }
}

pub async fn get(store: &Store, id: &str) -> Result<User> {
    read(store, &store.reader, id).await
}

pub async fn read(store: &Store, db: impl Executor, id: &str) -> Result<User> {
    find(store, db, id).await?.ok_or_else(|| Error::not_found("user"))
}

pub async fn find(store: &Store, db: impl Executor, id: &str) -> Result<Option<User>> {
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
    let mut page: Page<Record> = match &index {
        Some(index) => {
            paging.select(store, "users WHERE email_index = $1", "id", |it| it.bind(index)).await?
        }
        None => paging.select(store, "users", "id", |it| it).await?,
    };
    let users = std::mem::take(&mut page.data).into_iter().map(|user| user.decrypt(store));
    Ok(page.with(users.collect::<Result<_>>()?))
}

/// Leaves only the id, to which bookings refer.
pub async fn anonymise(tx: &mut Transaction, id: &str) -> Result<()> {
    let update = "UPDATE users SET login = 'erased:' || id, email = NULL, email_index = NULL,
        email_verified_at = NULL, pending_email = NULL, phone_verified_at = NULL,
        password_hash = NULL, full_name = '', phone = NULL, role = 'user' WHERE id = $1";
    sql!(update, id).execute(&mut **tx).await.map(drop)
}

pub async fn is_erased(db: impl Executor, id: &str) -> Result<bool> {
    let select = "SELECT COUNT(*) FROM users WHERE id = $1 AND login = 'erased:' || id";
    Ok(sql!(select, id).count(db).await? > 0)
}

/// Orders the transactions that count something of the user before they add to it.
pub async fn lock(tx: &mut Transaction, id: &str) -> Result<()> {
    sql!("UPDATE users SET role = role WHERE id = $1", id).execute(&mut **tx).await.map(drop)
}

/// Reads an account that then cannot change until `tx` ends. An erased account is not found.
pub async fn read_locked(store: &Store, tx: &mut Transaction, id: &str) -> Result<User> {
    let lock = "UPDATE users SET role = role WHERE id = $1 AND login <> 'erased:' || id
        RETURNING *";
    let user = sql!(lock, id).optional::<Record>(&mut **tx).await?;
    user.ok_or_else(|| Error::not_found("user"))?.decrypt(store)
}

/// Locks the account, unless its password has changed since `user` was read.
pub(crate) async fn lock_with_password(
    tx: &mut Transaction,
    user: &User,
) -> Result<Option<Record>> {
    let lock = "UPDATE users SET role = role WHERE id = $1 AND password_hash = $2 RETURNING *";
    sql!(lock, user.id, user.password_hash).optional(&mut **tx).await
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
