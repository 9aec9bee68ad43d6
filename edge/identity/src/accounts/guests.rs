//! Guests: buyers of one organisation that have a row in `users`, but no login.
//!
//! The id is `guest.ORGANISATION.UUID`, so that a reservation can check it without SQL.

use base::error::{Code, Error, Result};
use base::store::{Store, Transaction, sql};
use base::time::Time;
use client_sdk::ids::CommandId;

use super::users;

pub const ACCOUNT_REQUIRED: Code = Code::new("ACCOUNT_REQUIRED", 403);

const PREFIX: &str = "guest.";
const KEPT_UNUSED_S: u32 = 30 * 86_400;

/// The statements for `Service::expired` that keep the guests that have paid, and erase the others
/// once their sessions and abandoned orders are purged. Takes two SQL conditions on `users.id`.
#[macro_export]
macro_rules! expire_guests {
    (has_paid = $has_paid:literal, has_orders = $has_orders:literal) => {
        &[
            concat!(
                "UPDATE users SET guest_expires_at = NULL WHERE guest_expires_at < $1 AND ",
                $has_paid
            ),
            concat!(
                "UPDATE users SET guest_expires_at = NULL, login = 'erased:' || id, email = NULL,
                    email_index = NULL, email_verified_at = NULL, pending_email = NULL,
                    full_name = '', phone = NULL, phone_verified_at = NULL
                WHERE guest_expires_at < $1 AND NOT ",
                $has_orders,
                " AND NOT EXISTS (SELECT 1 FROM sessions WHERE user_id = users.id)"
            ),
        ]
    };
}

/// At most 63 bytes, which fits the cluster's buyer id.
pub fn id(org: &str, unique: CommandId) -> String {
    format!("{PREFIX}{org}.{unique}")
}

/// The organisation that the user is a guest of. `None` for an account.
pub fn seller(user: &str) -> Option<&str> {
    Some(user.strip_prefix(PREFIX)?.split_once('.')?.0)
}

pub fn ensure_account(user: &str) -> Result<()> {
    match seller(user) {
        Some(_) => Err(ACCOUNT_REQUIRED.error("this needs an account; sign in or create one")),
        None => Ok(()),
    }
}

/// Creates a customer of the counter, whose purchases count towards no other guest's limits.
pub async fn create(store: &Store, id: &str, name: &str, email: Option<&str>) -> Result<()> {
    insert(store, id, name, email, false).await
}

/// Creates a guest that checks out online, and shares its limits with those at the same address.
pub async fn create_online(store: &Store, id: &str, name: &str, email: &str) -> Result<()> {
    insert(store, id, name, Some(email), true).await
}

/// Takes validated details. The address stays free for an account. Safe to repeat.
async fn insert(
    store: &Store,
    id: &str,
    name: &str,
    email: Option<&str>,
    shares_limits: bool,
) -> Result<()> {
    let insert = "INSERT INTO users (id, login, full_name, email, email_index, role, created_at,
            guest_expires_at, shares_limits)
        VALUES ($1, $1, $2, $3, $4, 'user', $5, $6, $7) ON CONFLICT DO NOTHING";
    let vault = &store.vault;
    let now = Time::now();
    let (email, index) = email.map(|email| (vault.seal(email), vault.index(email))).unzip();
    let insert = sql!(insert, id, vault.seal(name), email, index, now, now.plus_s(KEPT_UNUSED_S));
    insert.bind(&shares_limits).execute(&store.writer).await.map(drop)
}

/// SQL for `user_id IN (…)`: the users that count as one buyer with `user`, which is bound as `$1`.
///
/// A guest's address is not verified, so this is for limits and must never grant access.
pub fn same_buyer(user: &str) -> &'static str {
    if seller(user).is_none() {
        return "$1";
    }
    "SELECT id FROM users WHERE id = $1 UNION
    SELECT other.id FROM users own JOIN users other ON other.email_index = own.email_index
    WHERE own.id = $1 AND own.shares_limits = 1 AND other.shares_limits = 1"
}

/// Orders the transactions that count the bookings of [`same_buyer`] before they add to them.
/// A transaction that takes several must take them in ascending order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub enum BuyerLock {
    User(String),
    /// The guests of an address have no common row, so this is the key of an advisory lock.
    Address(i64),
}

impl BuyerLock {
    /// Runs no SQL for an account.
    pub async fn of(tx: &mut Transaction, user: &str) -> Result<Self> {
        let select = "SELECT SUBSTR(email_index, 1, 15) FROM users
            WHERE id = $1 AND shares_limits = 1 AND email_index IS NOT NULL";
        if seller(user).is_some()
            && let Some((hex,)) = sql!(select, user).optional::<(String,)>(&mut **tx).await?
        {
            return i64::from_str_radix(&hex, 16).map(Self::Address).map_err(Error::internal);
        }
        Ok(Self::User(user.to_owned()))
    }

    /// Holds the lock until `tx` ends.
    pub async fn acquire(&self, tx: &mut Transaction) -> Result<()> {
        match self {
            Self::User(id) => users::lock(tx, id).await,
            // SQLite has one writer.
            Self::Address(_) if tx.is_sqlite() => Ok(()),
            Self::Address(key) => {
                sql!("SELECT pg_advisory_xact_lock($1)", key).execute(&mut **tx).await.map(drop)
            }
        }
    }
}
