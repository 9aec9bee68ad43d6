//! The `Idempotency-Key` header.

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::http::{HeaderName, HeaderValue};
use axum::response::{IntoResponse, Response};
use client_sdk::ids::CommandId;

use crate::error::{Error, Result};
use crate::ids;

pub const REPLAYED: HeaderName = HeaderName::from_static("idempotent-replayed");

pub struct IdempotencyKey(Option<String>);

impl IdempotencyKey {
    /// The command id that this key stands for when `owner` sends it.
    pub fn command_id(&self, owner: &str) -> Option<CommandId> {
        self.0.as_ref().map(|key| ids::derive(&["idempotency", owner, key]))
    }

    /// Like [`Self::command_id`], for a request that must have a key. `harm` says why.
    pub fn required(&self, owner: &str, harm: &str) -> Result<CommandId> {
        let missing = || Error::invalid("Idempotency-Key", format!("is required, because {harm}"));
        self.command_id(owner).ok_or_else(missing)
    }
}

impl<S: Sync> FromRequestParts<S> for IdempotencyKey {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self> {
        let Some(value) = parts.headers.get("idempotency-key") else { return Ok(Self(None)) };
        // The IETF draft quotes the key; most clients do not.
        match value.to_str().map(|key| key.trim_matches('"')) {
            Ok(key) if (1..=255).contains(&key.len()) && !key.contains('\t') => {
                Ok(Self(Some(key.to_owned())))
            }
            _ => Err(Error::invalid(
                "Idempotency-Key",
                "must be 1 to 255 printable ASCII characters",
            )),
        }
    }
}

pub fn mark_replayed(response: impl IntoResponse) -> Response {
    ([(REPLAYED, HeaderValue::from_static("true"))], response).into_response()
}
