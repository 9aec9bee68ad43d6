//! The `Final-Refusal` header.
//!
//! A gateway knows only its own attempts. A caller that retries an `Idempotency-Key` at another
//! gateway must ask the cluster to store a refusal, or the first attempt could still be granted.

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use base::error::{Error, Result};
use serde::Deserialize;
use utoipa::IntoParams;

const HEADER: &str = "Final-Refusal";

#[derive(Clone, Copy, Deserialize, IntoParams)]
#[into_params(parameter_in = Header)]
pub(super) struct FinalRefusal {
    /// Stores a refusal under the idempotency key, so that no earlier request with that key can
    /// succeed later.
    #[serde(default, rename = "Final-Refusal")]
    pub(super) is_wanted: bool,
}

impl<S: Sync> FromRequestParts<S> for FinalRefusal {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self> {
        let is_wanted = match parts.headers.get(HEADER).map(|value| value.as_bytes()) {
            None | Some(b"false") => false,
            Some(b"true") => true,
            Some(_) => return Err(Error::invalid(HEADER, "must be true or false")),
        };
        if is_wanted && !parts.headers.contains_key("idempotency-key") {
            return Err(Error::invalid(HEADER, "needs an Idempotency-Key"));
        }
        Ok(Self { is_wanted })
    }
}
