//! Guests: buyers of one organisation that have a row in `users`, but no login.
//!
//! The id is `guest.ORGANISATION.UUID`, so that a reservation can check it without SQL.

use base::error::{Code, Result};
use base::store::{Store, sql};
use base::time::Time;
use client_sdk::ids::CommandId;

pub const ACCOUNT_REQUIRED: Code = Code::new("ACCOUNT_REQUIRED", 403);

const PREFIX: &str = "guest.";
const KEPT_UNUSED_S: u32 = 30 * 86_400;

/// Keeps the guests that have paid.
pub(crate) const KEEP_BUYERS: &str = "UPDATE users SET guest_expires_at = NULL
    WHERE guest_expires_at < $1 AND EXISTS (SELECT 1 FROM bookings
        WHERE user_id = users.id AND (status = 'confirmed' OR refund_status IS NOT NULL))";

/// Erases the other guests, once their sessions and abandoned orders are purged.
pub(crate) const ERASE_UNUSED: &str = "UPDATE users SET guest_expires_at = NULL,
        login = 'erased:' || id, email = NULL, email_index = NULL, email_verified_at = NULL,
        pending_email = NULL, full_name = '', phone = NULL, phone_verified_at = NULL
    WHERE guest_expires_at < $1
        AND NOT EXISTS (SELECT 1 FROM bookings WHERE user_id = users.id)
        AND NOT EXISTS (SELECT 1 FROM sessions WHERE user_id = users.id)";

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

/// Takes validated details. The address stays free for an account. Safe to repeat.
pub async fn create(store: &Store, id: &str, name: &str, email: Option<&str>) -> Result<()> {
    let insert = "INSERT INTO users
            (id, login, full_name, email, email_index, role, created_at, guest_expires_at)
        VALUES ($1, $1, $2, $3, $4, 'user', $5, $6) ON CONFLICT DO NOTHING";
    let (vault, now) = (&store.vault, Time::now());
    let (email, index) = email.map(|email| (vault.seal(email), vault.index(email))).unzip();
    let insert = sql!(insert, id, vault.seal(name), email, index, now, now.plus_s(KEPT_UNUSED_S));
    insert.execute(&store.writer).await.map(drop)
}
