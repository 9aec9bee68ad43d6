//! Runs a browser's change of its cart once, and only on the version that the buyer sees.

use std::time::Duration;

use base::error::{Error, Result};
use base::http::IdempotencyKey;
use base::ids;
use base::store::columns::to_json;
use base::time::Time;
use client_sdk::{new_command_id, pb};
use serde::Serialize;
use serde_json::json;
use tokio::time::Instant;

use super::batch::{Batch, hold_id};
use super::cart::Cart;
use super::contents::Layouts;
use super::credential::{Claims, Holder};
use super::edit::Edit;
use super::tokens::Token;
use super::views::PickerSession;
use crate::app::App;

/// A change is sent only if taking the lock took less than this.
const MAX_LOCK_DELAY: Duration = Duration::from_secs(5);
/// Added to the lock's lifetime for delayed commands and the difference between clocks.
const LOCK_MARGIN: Duration = Duration::from_secs(10);

pub(super) enum Action {
    Edit(Edit),
    SetTicketType { place: String, ticket_type: String },
}

pub(super) struct Change {
    claims: Claims,
    key: String,
    /// Covers the token, key, target and body.
    fingerprint: String,
    /// `None` applies to any version.
    version: Option<u32>,
}

impl Change {
    /// `target` is the trip or place in the request's path.
    pub(super) fn new(
        holder: &Holder,
        key: &IdempotencyKey,
        target: &str,
        body: &impl Serialize,
        version: Option<u32>,
    ) -> Self {
        let token = holder.token.row.id.as_str();
        let key = key.command_id(token).unwrap_or_else(new_command_id).to_string();
        let fingerprint = ids::derive(&[token, &key, target, &to_json(body)]).to_string();
        Self { claims: holder.claims, key, fingerprint, version }
    }

    /// Returns the session afterwards, and whether an earlier request had made the change already.
    #[base::boxed]
    pub(super) async fn apply(
        &self,
        app: &App,
        token: Token,
        action: &Action,
    ) -> Result<(PickerSession, bool)> {
        let mut token = token;
        let started = Instant::now();
        let replayed = loop {
            self.claims.check(&token)?;
            if self.was_applied(app, &token, action).await? {
                break true;
            }
            if !token.is_locked() {
                let applied = token.row.applied.clone();
                let cart = Cart::read(app, token, Layouts::Cached).await?;
                // The read may have loaded a later row, in which a retry has run.
                let is_ready = !cart.token.is_locked() && cart.token.row.applied == applied;
                let is_done = is_ready && self.try_apply(app, &cart, action).await?;
                token = cart.token;
                if is_done {
                    break false;
                }
            }
            token = token.wait(app, started).await?;
        };
        let cart = Cart::read(app, token.reload(app).await?, Layouts::Cached).await?;
        Ok((PickerSession::new(&cart, self.claims), replayed))
    }

    async fn was_applied(&self, app: &App, token: &Token, action: &Action) -> Result<bool> {
        if let Some((_, earlier)) = token.row.applied.iter().find(|(key, _)| *key == self.key) {
            return if *earlier == self.fingerprint { Ok(true) } else { Err(Error::key_reused()) };
        }
        // The first request may have ended without learning or recording its outcome.
        let Action::Edit(edit) = action else { return Ok(false) };
        let first = hold_id(&self.fingerprint, 0);
        let exists = app.cluster.find_hold(&edit.trip, first).await?.is_some();
        if exists && token.row.locked_by.as_ref() == Some(&self.fingerprint) {
            token.unlock(app, &self.fingerprint, Some(&self.key)).await?;
        }
        Ok(exists)
    }

    /// Refuses a frozen cart and another version, with the present session.
    fn check(&self, cart: &Cart) -> Result<()> {
        self.claims.check(&cart.token)?;
        let checked = cart.check_open();
        let checked = checked.and(self.version.map_or(Ok(()), |seen| cart.check_version(seen)));
        checked.map_err(|it| it.detail("session", json!(PickerSession::new(cart, self.claims))))
    }

    /// Returns false if another request has changed the row since `cart` was read.
    async fn try_apply(&self, app: &App, cart: &Cart, action: &Action) -> Result<bool> {
        self.check(cart)?;
        match action {
            Action::Edit(edit) => self.try_edit(app, cart, edit).await,
            Action::SetTicketType { place, ticket_type } => {
                let (_, place) = cart.changeable("id", place)?;
                cart.token.terms.prices(&place.trip_id, &place.zone).check(ticket_type)?;
                let mut places = cart.stored_places();
                for stored in places.iter_mut().filter(|stored| stored.id == place.id) {
                    stored.ticket_type = Some(ticket_type.clone());
                }
                cart.token.save_places(app, &self.fingerprint, &self.key, places).await
            }
        }
    }

    async fn try_edit(&self, app: &App, cart: &Cart, edit: &Edit) -> Result<bool> {
        let token = &cart.token;
        let batch = Batch::new(app, cart, edit, &self.fingerprint).await?;
        let lifetime = MAX_LOCK_DELAY + app.cluster.client.options().deadline + LOCK_MARGIN;
        let started = Instant::now();
        let until = Time::now().plus_ms(lifetime.as_millis() as u64);
        let (holds, places) = batch.with_cart(cart);
        if !token.lock(app, &self.fingerprint, until, holds, places).await? {
            return Ok(false);
        }
        base::crash::point("picker_cart_locked");
        let sent = match started.elapsed() < MAX_LOCK_DELAY {
            true => batch.send(app).await,
            false => Err(Error::overloaded()),
        };
        base::crash::point("picker_selection_sent");
        // A command with an unknown outcome may still run, so its lock has to expire.
        let is_unknown =
            |error: &Error| error.is(pb::Code::UnknownOutcome) || error.status() == 500;
        if !sent.as_ref().is_err_and(is_unknown) {
            token.unlock(app, &self.fingerprint, sent.is_ok().then_some(self.key.as_str())).await?;
        }
        // The cause of a refusal may be a hold that has just expired or moved.
        if self.version.is_some() && sent.as_ref().is_err_and(|error| error.status() < 500) {
            self.check(&Cart::read(app, token.reload(app).await?, Layouts::Cached).await?)?;
        }
        sent.map(|()| true)
    }
}
