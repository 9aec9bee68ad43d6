//! A token's secret, its row and its holds.

use std::sync::Arc;
use std::time::Duration;

use aws_lc_rs::constant_time::verify_slices_are_equal;
use axum::extract::FromRequestParts;
use axum::http::HeaderMap;
use axum::http::request::Parts;
use base::error::{Code, Error, Result};
use base::store::columns::to_json;
use base::store::{Sealed, row, sql};
use base::time::Time;
use client_sdk::ids::TripId;
use client_sdk::pb::{self, HoldState};
use futures::future::try_join_all;
use identity::auth::api_keys::ApiKey;
use identity::auth::bearer;
use tokio::time::Instant;

use super::terms::Terms;
use crate::app::App;

const PREFIX: &str = "sgp_";
/// How many successful changes are remembered by their key.
const MAX_APPLIED: usize = 32;
/// How long a request waits for the lock.
const LOCK_WAIT: Duration = Duration::from_secs(2);
const LOCK_POLL_INTERVAL: Duration = Duration::from_millis(40);

pub(super) struct Token {
    pub(super) terms: Terms,
    pub(super) row: TokenRow,
}

pub(super) struct TokenRow {
    pub(super) id: String,
    api_key_id: String,
    terms: Sealed,
    pub(super) expires_at: Time,
    ended: bool,
    /// Trip and hold ids.
    holds: Vec<(String, String)>,
    /// Keys and fingerprints, oldest first.
    pub(super) applied: Vec<(String, String)>,
    revision: i64,
    pub(super) locked_by: Option<String>,
    locked_until: Time,
}
row!(TokenRow: id, api_key_id, terms, expires_at, ended, holds, applied, revision, locked_by,
    locked_until);

/// The id of the request's token, if that is genuine and has not expired. Needs no SQL.
pub fn token_id<'a>(app: &App, headers: &'a HeaderMap) -> Option<&'a str> {
    let given = bearer(headers)?;
    let mut parts = given.strip_prefix(PREFIX)?.split('.');
    let (id, expires_at) = (parts.next()?, Time(parts.next()?.parse().ok()?));
    verify_slices_are_equal(secret(app, id, expires_at).as_bytes(), given.as_bytes()).ok()?;
    (!expires_at.has_passed()).then_some(id)
}

fn secret(app: &App, id: &str, expires_at: Time) -> String {
    let claims = format!("{PREFIX}{id}.{}", expires_at.0);
    format!("{claims}.{}", app.store.vault.index(&format!("picker token {claims}")))
}

pub(super) fn invalid_token() -> Error {
    Code::UNAUTHORIZED.error("the picker token is missing, invalid, expired or revoked")
}

impl Token {
    /// Returns false if the id exists.
    pub(super) async fn insert(app: &App, id: &str, key: &ApiKey, terms: &Terms) -> Result<bool> {
        let insert = "INSERT INTO picker_tokens (id, tenant_id, api_key_id, terms, expires_at)
            VALUES ($1, (SELECT tenant_id FROM api_keys WHERE id = $2), $2, $3, $4)
            ON CONFLICT DO NOTHING";
        let sealed = app.store.vault.seal(&to_json(terms));
        let expires_at = Time::now().plus_ms(terms.ttl_ms.into());
        Ok(sql!(insert, id, key.id, sealed, expires_at).execute(&app.store.writer).await? == 1)
    }

    pub(super) async fn find(app: &App, id: &str) -> Result<Option<Self>> {
        let select = sql!("SELECT * FROM picker_tokens WHERE id = $1", id);
        let Some(row) = select.optional::<TokenRow>(&app.store.reader).await? else {
            return Ok(None);
        };
        let terms = serde_json::from_str(&app.store.vault.open(&row.terms)?);
        Ok(Some(Self { terms: terms.map_err(Error::internal)?, row }))
    }

    pub(super) async fn reload(&self, app: &App) -> Result<Self> {
        Self::find(app, &self.row.id).await?.ok_or_else(|| Error::not_found("picker token"))
    }

    pub(super) fn secret(&self, app: &App) -> String {
        secret(app, &self.row.id, self.row.expires_at)
    }

    pub(super) fn is_valid(&self) -> bool {
        !self.row.ended && !self.row.expires_at.has_passed()
    }

    pub(super) fn time_left(&self) -> Duration {
        Duration::from_millis((self.row.expires_at.0 - Time::now().0).try_into().unwrap_or(0))
    }

    /// The buyer's held, paying and confirmed places that were granted to this token.
    pub(super) async fn holds(&self, app: &App) -> Result<Vec<pb::GetHoldResponse>> {
        let reads = self.row.holds.iter().map(|(trip, hold)| read_hold(app, trip, hold));
        let is_live = |hold: &pb::GetHoldResponse| match hold.state() {
            HoldState::Held | HoldState::Paying => true,
            // A booking can be transferred.
            HoldState::Confirmed => hold.buyer_id == self.terms.buyer_id,
            _ => false,
        };
        Ok(try_join_all(reads).await?.into_iter().flatten().filter(is_live).collect())
    }

    pub(super) fn is_locked(&self) -> bool {
        self.row.locked_by.is_some() && !self.row.locked_until.has_passed()
    }

    /// Pauses and reads the row again. Fails if the request, begun at `started`, has waited enough.
    pub(super) async fn wait(&self, app: &App, started: Instant) -> Result<Self> {
        if started.elapsed() > LOCK_WAIT {
            let message = "a change of the selection is still running; retry shortly";
            return Err(Code::IDEMPOTENCY_IN_FLIGHT.error(message));
        }
        tokio::time::sleep(LOCK_POLL_INTERVAL).await;
        self.reload(app).await
    }

    /// Takes the lock and replaces the list of holds, unless the row has changed since it was read.
    pub(super) async fn lock(
        &self,
        app: &App,
        fingerprint: &str,
        until: Time,
        holds: Vec<(String, String)>,
    ) -> Result<bool> {
        let update = "UPDATE picker_tokens
            SET revision = revision + 1, locked_by = $3, locked_until = $4, holds = $5
            WHERE id = $1 AND revision = $2";
        let update = sql!(update, self.row.id, self.row.revision, fingerprint, until, holds);
        Ok(update.execute(&app.store.writer).await? == 1)
    }

    /// `applied` is the key of the change, if it succeeded.
    pub(super) async fn unlock(
        &self,
        app: &App,
        fingerprint: &str,
        applied: Option<&str>,
    ) -> Result<()> {
        let mut all = self.row.applied.clone();
        all.extend(applied.map(|key| (key.to_owned(), fingerprint.to_owned())));
        all.drain(..all.len().saturating_sub(MAX_APPLIED));
        let update = "UPDATE picker_tokens SET locked_by = NULL, applied = $3
            WHERE id = $1 AND locked_by = $2";
        sql!(update, self.row.id, fingerprint, all).execute(&app.store.writer).await.map(drop)
    }

    /// Refuses further changes, and waits for a running one.
    pub(super) async fn end(&self, app: &App) -> Result<Self> {
        let update = "UPDATE picker_tokens SET ended = 1, revision = revision + 1 WHERE id = $1";
        sql!(update, self.row.id).execute(&app.store.writer).await?;
        let (mut token, started) = (self.reload(app).await?, Instant::now());
        while token.is_locked() {
            token = token.wait(app, started).await?;
        }
        Ok(token)
    }
}

async fn read_hold(app: &App, trip_id: &str, hold: &str) -> Result<Option<pb::GetHoldResponse>> {
    let trip: TripId = trip_id.parse()?;
    let found = app.cluster.find_hold(&trip, hold.parse()?).await?;
    // Older nodes do not name the trip.
    Ok(found.map(|hold| pb::GetHoldResponse { trip_id: trip_id.to_owned(), ..hold }))
}

pub(super) fn places(hold: &pb::GetHoldResponse) -> u32 {
    hold.quantity.max(hold.seats.len() as u32)
}

/// A request with a valid token.
pub(super) struct Holder {
    pub(super) token: Token,
    /// The key that created the token.
    pub(super) key: Arc<ApiKey>,
}

impl FromRequestParts<App> for Holder {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Self> {
        let id = token_id(app, &parts.headers).ok_or_else(invalid_token)?;
        let token =
            Token::find(app, id).await?.filter(Token::is_valid).ok_or_else(invalid_token)?;
        let key = app.auth.api_key_by_id(&token.row.api_key_id).await?.ok_or_else(invalid_token)?;
        Ok(Self { token, key })
    }
}
