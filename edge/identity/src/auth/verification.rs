//! Verification of addresses and phone numbers, and the change of an address.
//!
//! A token proves one recipient, and only to the account that asked for it. Otherwise the owner of
//! an address could verify a stranger's account by opening a link.

use base::error::{Code, Error, Result};
use base::jobs::Payload as _;
use base::store::{Store, Transaction, sql};
use base::tenant::PLATFORM;
use base::time::Time;
use base::{ids, validate};
use serde_json::json;

use super::{reset, spent_link};
use crate::accounts::address::AddressCorrected;
use crate::accounts::users::{self, User};
use crate::app::App;
use crate::audit::{self, Actor};
use crate::message::{self, Channel, Message};

/// The template whose link has a verification token.
pub const TEMPLATE: &str = "verification";
const TTL_S: u32 = 86_400;

/// Called when the message is sent, so that the outbox never holds a usable token.
pub async fn issue(store: &Store, user: &str, recipient: &str) -> Result<String> {
    let token = ids::secret();
    let index = store.vault.index(recipient);
    let insert = "INSERT INTO verification_tokens (hash, user_id, recipient_index, expires_at)
        VALUES ($1, $2, $3, $4)";
    let insert = sql!(insert, ids::hash(&token), user, index, Time::now().plus_s(TTL_S));
    insert.execute(&store.writer).await?;
    Ok(token)
}

/// Sends a link to the phone number, or to the pending or else the present address.
pub(super) async fn request(app: &App, user: &User, channel: Channel) -> Result<()> {
    let mut tx = app.store.begin().await?;
    enqueue_link(app, &mut tx, user, channel).await?;
    app.store.commit_jobs(tx).await
}

async fn enqueue_link(
    app: &App,
    tx: &mut Transaction,
    user: &User,
    channel: Channel,
) -> Result<()> {
    let (what, unverified) = match channel {
        Channel::Email => {
            let present = user.email.is_some() && !user.email_verified;
            ("e-mail address", present || user.pending_email.is_some())
        }
        Channel::Sms => ("phone number", user.phone.is_some() && !user.phone_verified),
        Channel::Push => return Err(Error::invalid("channel", "must be email or sms")),
    };
    if !message::sends(&app.config, channel) {
        return Err(Code::CONFLICT.error(format!("this shop sends no messages to any {what}")));
    }
    if !unverified {
        return Err(Code::CONFLICT.error(format!("the account has no unverified {what}")));
    }
    let message = Message::to_user(TEMPLATE, &user.id).only(channel);
    message.address(user.pending_email.as_deref()).enqueue(app, tx).await
}

/// Starts a change of address, replacing an unconfirmed one. The present address cancels it.
pub(super) async fn request_change(
    app: &App,
    user: User,
    email: &str,
    password: String,
) -> Result<User> {
    let email = validate::email(email)?;
    user.check_password(password).await?;
    let checked_hash = user.password_hash;
    let mut tx = app.store.begin().await?;
    let mut user = users::read_locked(&app.store, &mut tx, &user.id).await?;
    if user.password_hash != checked_hash {
        return Err(Error::invalid("password", "has just been changed"));
    }
    if user.email_from_issuer {
        return Err(Code::CONFLICT.error("change the address at your identity provider"));
    }
    user.pending_email = (user.email.as_ref() != Some(&email)).then_some(email);
    users::set_pending_email(&app.store, &mut tx, &user).await?;
    if user.pending_email.is_some() {
        enqueue_link(app, &mut tx, &user, Channel::Email).await?;
    }
    app.store.commit_jobs(tx).await?;
    Ok(user)
}

/// Verifies the token's recipient, and invalidates the other tokens that were sent there.
pub(super) async fn confirm(app: &App, id: &str, token: &str) -> Result<()> {
    let mut tx = app.store.begin().await?;
    let user = users::read_locked(&app.store, &mut tx, id).await?;
    let take = "DELETE FROM verification_tokens WHERE user_id = $1 AND recipient_index = (
            SELECT recipient_index FROM verification_tokens
            WHERE user_id = $1 AND hash = $2 AND expires_at > $3)
        RETURNING recipient_index";
    let taken = sql!(take, id, ids::hash(token), Time::now()).optional(&mut *tx).await?;
    let (index,): (String,) = taken.ok_or_else(spent_link)?;
    let proves = |it: Option<&str>| it.is_some_and(|it| app.store.vault.index(it) == index);
    let action = if proves(user.email.as_deref()) {
        users::mark_email_verified(&mut tx, id).await?;
        "user.verify_email"
    } else if proves(user.phone.as_deref()) {
        users::mark_phone_verified(&mut tx, id).await?;
        "user.verify_phone"
    } else if proves(user.pending_email.as_deref()) {
        change_email(app, &mut tx, &user, &index).await?;
        "user.change_email"
    } else {
        return Err(spent_link());
    };
    audit::record(&mut tx, Actor::user(PLATFORM, id), action, id, json!({})).await?;
    app.store.commit_jobs(tx).await
}

async fn change_email(app: &App, tx: &mut Transaction, user: &User, index: &str) -> Result<()> {
    users::apply_pending_email(tx, user, index).await?;
    reset::revoke_all(tx, &user.id).await?;
    if user.email.is_none() {
        return Ok(());
    }
    if !user.email_verified {
        // The tickets that went there may have reached a stranger.
        let job = AddressCorrected { user: user.id.clone(), code_version: Time::now().0 };
        job.job(PLATFORM).enqueue(tx).await?;
    }
    // An unverified address may be a stranger's, so it is not told the new one.
    let new_email = user.pending_email.as_ref().filter(|_| user.email_verified);
    let notice = Message::to_user("email_changed", &user.id).address(user.email.as_deref());
    notice.value("new_email", new_email).enqueue(app, tx).await
}
