//! Single-use password reset tokens.

use base::error::Result;
use base::ids;
use base::store::{Store, Transaction, sql};
use base::tenant::PLATFORM;
use base::time::Time;
use serde_json::json;

use super::{sessions, spent_link};
use crate::accounts::password::Password;
use crate::accounts::{address, users};
use crate::audit::{self, Actor};

/// The template whose link has a reset token.
pub const TEMPLATE: &str = "password_reset";
const TTL_S: u32 = 3600;

/// Called when the e-mail is sent, so that the outbox never holds a usable token.
/// The token is invalid if `email` is no longer the user's address.
#[base::boxed]
pub async fn issue(store: &Store, user: &str, email: &str) -> Result<String> {
    let token = ids::secret();
    let mut tx = store.begin().await?;
    if users::read_locked(store, &mut tx, user).await?.email.as_deref() == Some(email) {
        let insert = "INSERT INTO reset_tokens (hash, user_id, expires_at) VALUES ($1, $2, $3)";
        sql!(insert, ids::hash(&token), user, Time::now().plus_s(TTL_S)).execute(&mut *tx).await?;
    }
    tx.commit().await?;
    Ok(token)
}

/// Returns the hashes of the revoked tokens.
pub(super) async fn revoke_all(tx: &mut Transaction, user: &str) -> Result<Vec<(String,)>> {
    sql!("DELETE FROM reset_tokens WHERE user_id = $1 RETURNING hash", user).all(&mut **tx).await
}

/// Sets the password, and invalidates the user's sessions and other reset tokens. The token came
/// by e-mail, so it verifies the address too.
///
/// If the address may be mistyped, the token's holder gets a new account instead, unless they are
/// `signed_in` to the old one. Returns whether the account is new.
pub(super) async fn redeem(
    store: &Store,
    token: &str,
    password: String,
    signed_in: Option<&str>,
) -> Result<bool> {
    let token = ids::hash(token);
    let hash = Password::Plain(password).into_hash().await?;
    let select = "SELECT user_id FROM reset_tokens WHERE hash = $1 AND expires_at > $2";
    let owner = sql!(select, token, Time::now()).optional::<(String,)>(&store.reader).await?;
    let (id,) = owner.ok_or_else(spent_link)?;
    let mut tx = store.begin().await?;
    // The account is locked before its tokens, as in a change of address.
    users::lock(&mut tx, &id).await?;
    if !revoke_all(&mut tx, &id).await?.contains(&(token,)) {
        return Err(spent_link());
    }
    let user = users::read(store, &mut *tx, &id).await?;
    let is_same_person = signed_in == Some(&id) || address::is_trusted(&mut tx, &user).await?;
    if is_same_person {
        users::set_password(&mut tx, &id, &hash).await?;
        users::mark_email_verified(&mut tx, &id).await?;
        sessions::revoke_all(&id).execute(&mut *tx).await?;
        let actor = Actor::user(PLATFORM, &id);
        audit::record(&mut tx, actor, "user.reset_password", &id, json!({})).await?;
    } else {
        let new = address::hand_over(store, &mut tx, &user, &hash).await?.ok_or_else(spent_link)?;
        let actor = Actor::user(PLATFORM, &new);
        audit::record(&mut tx, actor, "user.claim_address", &id, json!({})).await?;
    }
    tx.commit().await?;
    Ok(!is_same_person)
}
