//! A token's secret, and the requests that send one.

use std::sync::Arc;

use aws_lc_rs::constant_time::verify_slices_are_equal;
use axum::extract::FromRequestParts;
use axum::http::HeaderMap;
use axum::http::request::Parts;
use base::error::{Code, Error, Result};
use base::time::Time;
use identity::auth::api_keys::ApiKey;
use identity::auth::bearer;

use super::tokens::Token;
use crate::app::App;

const PREFIX: &str = "sgp_";

/// What a secret states besides the token's id. A renewed token has several valid secrets.
#[derive(Clone, Copy)]
pub(super) struct Claims {
    expires_at: Time,
    generation: u32,
}

impl Claims {
    pub(super) fn check(self, token: &Token) -> Result<()> {
        let is_valid = token.is_valid() && token.row.generation == self.generation;
        if is_valid { Ok(()) } else { Err(invalid_token()) }
    }

    pub(super) fn expires_at(self, token: &Token) -> Time {
        self.expires_at.min(token.row.expires_at)
    }
}

/// The token's latest secret.
pub(super) fn secret(app: &App, token: &Token) -> String {
    let mut claims = format!("{PREFIX}{}.{}", token.row.id, token.row.expires_at.0);
    if token.row.generation > 0 {
        claims = format!("{claims}.{}", token.row.generation);
    }
    format!("{claims}.{}", signature(app, &claims))
}

fn signature(app: &App, claims: &str) -> String {
    app.store.vault.index(&format!("picker token {claims}"))
}

/// The id of the request's token, if that is genuine and has not expired. Needs no SQL.
pub fn token_id<'a>(app: &App, headers: &'a HeaderMap) -> Option<&'a str> {
    verify(app, headers).map(|(id, _)| id)
}

fn verify<'a>(app: &App, headers: &'a HeaderMap) -> Option<(&'a str, Claims)> {
    let (claims, given) = bearer(headers)?.rsplit_once('.')?;
    let mut parts = claims.strip_prefix(PREFIX)?.split('.');
    verify_slices_are_equal(signature(app, claims).as_bytes(), given.as_bytes()).ok()?;
    let id = parts.next()?;
    let expires_at = Time(parts.next()?.parse().ok()?);
    let generation = parts.next().map_or(Some(0), |text| text.parse().ok())?;
    (!expires_at.has_passed()).then_some((id, Claims { expires_at, generation }))
}

fn invalid_token() -> Error {
    Code::UNAUTHORIZED.error("the picker token is missing, invalid, expired or revoked")
}

/// A request with a valid token.
pub(super) struct Holder {
    pub(super) token: Token,
    pub(super) claims: Claims,
    /// The key that created or last renewed the token.
    pub(super) key: Arc<ApiKey>,
}

impl FromRequestParts<App> for Holder {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Self> {
        let (id, claims) = verify(app, &parts.headers).ok_or_else(invalid_token)?;
        let token = Token::find(app, id).await?.ok_or_else(invalid_token)?;
        claims.check(&token)?;
        let key = app.auth.api_key_by_id(&token.row.api_key_id).await?.ok_or_else(invalid_token)?;
        Ok(Self { token, claims, key })
    }
}
