//! Extractors that reject bad input with the error envelope.

use axum::body::to_bytes;
use axum::extract::{FromRequest, FromRequestParts, Request};
use axum::http::HeaderMap;
use axum::http::header::{AsHeaderName, CONTENT_TYPE};
use axum::http::request::Parts;
use bytes::Bytes;
use serde::de::DeserializeOwned;

use super::Empty;
use crate::error::{Code, Error, Result};

/// A header's value, if it is present and printable.
pub fn header(headers: &HeaderMap, name: impl AsHeaderName) -> Option<&str> {
    headers.get(name)?.to_str().ok()
}

/// A JSON object. An empty body counts as `{}`.
pub struct Json<T>(pub T);

impl<T: DeserializeOwned, S: Sync> FromRequest<S> for Json<T> {
    type Rejection = Error;

    async fn from_request(request: Request, _: &S) -> Result<Self> {
        let body = json_body(request).await?;
        let mut reader = serde_json::Deserializer::from_slice(&body);
        let value = serde_path_to_error::deserialize(&mut reader).map_err(invalid_json)?;
        reader.end().map_err(|error| Error::invalid("body", error))?;
        Ok(Self(value))
    }
}

async fn json_body(request: Request) -> Result<Bytes> {
    let media_type =
        header(request.headers(), CONTENT_TYPE).and_then(|text| text.split(';').next());
    let is_json =
        media_type.is_some_and(|name| name.trim().eq_ignore_ascii_case("application/json"));
    // The gateway has buffered the body and checked its size.
    let body = to_bytes(request.into_body(), usize::MAX).await.map_err(Error::internal)?;
    if body.is_empty() {
        return Ok(Bytes::from_static(b"{}"));
    }
    if !is_json {
        return Err(Code::UNSUPPORTED_MEDIA_TYPE.error("Content-Type must be application/json"));
    }
    let text = str::from_utf8(&body).map_err(|_| Error::invalid("body", "must be UTF-8"))?;
    let text = text.trim_start_matches('\u{feff}');
    if !text.trim_start().starts_with('{') {
        return Err(Error::invalid("body", "must be a JSON object"));
    }
    // PostgreSQL cannot store or compare NUL. Splitting skips escaped backslashes.
    if text.contains('\\') && text.split(r"\\").any(|part| part.contains(r"\u0000")) {
        return Err(Error::invalid("body", "must not contain NUL characters"));
    }
    Ok(body.slice_ref(text.as_bytes()))
}

fn invalid_json(error: serde_path_to_error::Error<serde_json::Error>) -> Error {
    let path = error.path().to_string();
    Error::invalid(if path == "." || path == "?" { "body" } else { &path }, error.inner())
}

pub struct Path<T>(pub T);

impl<T: DeserializeOwned + Send, S: Send + Sync> FromRequestParts<S> for Path<T> {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self> {
        let path = axum::extract::Path::from_request_parts(parts, state).await;
        path.map(|path| Self(path.0)).map_err(|error| Error::invalid("path", error.body_text()))
    }
}

pub struct Query<T>(pub T);

impl<T: DeserializeOwned, S: Sync> FromRequestParts<S> for Query<T> {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self> {
        let query = axum::extract::Query::try_from_uri(&parts.uri);
        query.map(|query| Self(query.0)).map_err(|error| Error::invalid("query", error.body_text()))
    }
}

/// Refuses query parameters on a route that has none. If `?seats=1A` or `?dry_run=true` were
/// ignored, the request would end more than its sender meant.
pub struct NoQuery;

impl<S: Sync> FromRequestParts<S> for NoQuery {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self> {
        Query::<Empty>::from_request_parts(parts, state).await.map(|_| Self)
    }
}

/// Refuses body fields on a route that has none, for the same reason as [`NoQuery`].
pub struct NoBody;

impl<S: Sync> FromRequest<S> for NoBody {
    type Rejection = Error;

    async fn from_request(request: Request, state: &S) -> Result<Self> {
        Json::<Empty>::from_request(request, state).await.map(|_| Self)
    }
}
