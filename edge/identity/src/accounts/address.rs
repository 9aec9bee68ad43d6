//! An account's address that may be mistyped: its correction, and its handover to its real owner.
//!
//! Buyers pay before they verify their address. Reading the mail at an unverified address therefore
//! proves nothing about the account, and a password reset there starts a new account.

use base::error::{Code, Result};
use base::jobs::Payload;
use base::store::{Store, Transaction, sql};
use base::tenant::PLATFORM;
use base::time::Time;
use base::validate;
use serde::{Deserialize, Serialize};

use super::users::{self, Record, User};

/// The job that replaces the ticket codes which went to a user's former address.
#[derive(Serialize, Deserialize)]
pub struct AddressCorrected {
    pub user: String,
    /// The version of the new codes. It makes the job safe to repeat.
    pub code_version: i64,
}

impl Payload for AddressCorrected {
    const KIND: &'static str = "replace_codes";

    fn subject(&self) -> String {
        self.user.clone()
    }
}

/// Gives a locked account the address that staff have from its user. Returns the job that it has
/// enqueued, if mail may have gone to another address.
///
/// The caller must also end the account's sessions and reset links.
pub async fn correct(
    store: &Store,
    tx: &mut Transaction,
    user: &User,
    typed: &str,
    code_version: i64,
) -> Result<Option<AddressCorrected>> {
    if !user.has_password && !user.is_guest {
        return Err(Code::CONFLICT.error("the account signs in through an identity provider"));
    }
    let email = validate::email(typed)?;
    let index = store.vault.index(&email);
    users::ensure_login_unused(tx, user, &index).await?;
    let update = "UPDATE users SET email = $2, email_index = $3, pending_email = NULL,
        login = CASE WHEN password_hash IS NULL THEN login ELSE $3 END,
        email_verified_at = CASE WHEN email_index = $3 THEN email_verified_at END,
        email_vouched_at = $4 WHERE id = $1";
    sql!(update, user.id, store.vault.seal(&email), index, Time::now()).execute(&mut **tx).await?;
    if user.email.as_ref().is_none_or(|former| *former == email) {
        return Ok(None);
    }
    let job = AddressCorrected { user: user.id.clone(), code_version };
    job.job(PLATFORM).enqueue(tx).await?;
    Ok(Some(job))
}

/// Staff have found that the address which they entered for the account may be wrong too.
pub async fn withdraw_vouch(tx: &mut Transaction, user: &str) -> Result<()> {
    let update = sql!("UPDATE users SET email_vouched_at = NULL WHERE id = $1", user);
    update.execute(&mut **tx).await.map(drop)
}

/// Whether the reader of the address's mail is known to be the account's user.
pub(crate) async fn is_trusted(tx: &mut Transaction, user: &User) -> Result<bool> {
    let select = "SELECT COUNT(*) FROM users WHERE id = $1 AND email_vouched_at IS NOT NULL";
    Ok(user.email_verified || sql!(select, user.id).count(&mut **tx).await? > 0)
}

/// Creates an empty account with the address of `user`, for the person who has proved it. Returns
/// its id, or `None` if that has happened before.
///
/// The old account keeps its password and its sessions. Its messages still go to the address,
/// because it may be the same person who has only forgotten the password.
pub(crate) async fn hand_over(
    store: &Store,
    tx: &mut Transaction,
    user: &User,
    password_hash: &str,
) -> Result<Option<String>> {
    let release =
        "UPDATE users SET login = 'released:' || id WHERE id = $1 AND login = email_index";
    if sql!(release, user.id).execute(&mut **tx).await? == 0 {
        return Ok(None);
    }
    let insert = "INSERT INTO users
            (id, login, email_index, email, password_hash, full_name, role, created_at,
                email_verified_at)
        SELECT $2, email_index, email_index, email, $3, $4, 'user', $5, $5 FROM users WHERE id = $1";
    let id = users::new_id(store);
    let insert = sql!(insert, user.id, id, password_hash, store.vault.seal(""), Time::now());
    insert.execute(&mut **tx).await?;
    Ok(Some(id))
}

/// The newest account that has handed this address over. Its user still signs in with it.
pub(crate) async fn released(store: &Store, email: &str) -> Result<Option<User>> {
    let select = "SELECT * FROM users WHERE email_index = $1 AND login = 'released:' || id
        ORDER BY created_at DESC LIMIT 1";
    let select = sql!(select, store.vault.index(&validate::email(email)?));
    select.optional::<Record>(&store.reader).await?.map(|user| user.decrypt(store)).transpose()
}
