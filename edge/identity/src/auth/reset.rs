//! Single-use password reset tokens.

use base::error::{Error, Result};
use base::ids;
use base::store::{Store, sql};
use base::tenant::PLATFORM;
use base::time::Time;
use serde_json::json;

use super::sessions;
use crate::accounts::password::Password;
use crate::audit::{self, Actor};

const TTL_S: u32 = 3600;

/// Called when the e-mail is sent, so that the outbox never holds a usable token.
pub async fn issue(store: &Store, user: &str) -> Result<String> {
    let token = ids::secret();
    let insert = "INSERT INTO reset_tokens (hash, user_id, expires_at) VALUES ($1, $2, $3)";
    sql!(insert, ids::hash(&token), user, Time::now().plus_s(TTL_S)).execute(&store.writer).await?;
    Ok(token)
}

/// Sets the password, and invalidates the user's sessions and other reset tokens.
pub(super) async fn redeem(store: &Store, token: &str, password: String) -> Result<()> {
    let hash = Password::Plain(password).into_hash().await?;
    let mut tx = store.begin().await?;
    let take = "DELETE FROM reset_tokens WHERE user_id = (
        SELECT user_id FROM reset_tokens WHERE hash = $1 AND expires_at > $2) RETURNING user_id";
    let owner = sql!(take, ids::hash(token), Time::now()).optional::<(String,)>(&mut *tx).await?;
    let (user,) = owner.ok_or_else(|| Error::invalid("token", "is invalid, used or expired"))?;
    sql!("UPDATE users SET password_hash = $2 WHERE id = $1", user, hash).execute(&mut *tx).await?;
    sessions::revoke_all(&user).execute(&mut *tx).await?;
    let actor = Actor::user(PLATFORM, &user);
    audit::record(&mut tx, actor, "user.reset_password", &user, json!({})).await?;
    Ok(tx.commit().await?)
}
