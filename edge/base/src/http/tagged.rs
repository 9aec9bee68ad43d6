//! Entity tags and compression. Only for bodies without secrets, which their size could reveal.

use std::io::Write as _;
use std::sync::OnceLock;

use axum::http::header::{
    ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_TYPE, ETAG, IF_NONE_MATCH, VARY,
};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;

use super::header;

/// A smaller body fits in one packet anyway.
const MIN_COMPRESSED_BYTES: usize = 1024;
/// For bodies that are sent only a few times.
const FAST: Compression = Compression::new(2);

/// A body with its entity tag. It is compressed at most once.
pub struct Tagged {
    body: Bytes,
    etag: String,
    compressed: OnceLock<Bytes>,
}

impl Tagged {
    pub fn new(body: Vec<u8>) -> Self {
        let etag = format!("\"{:016x}\"", xxhash_rust::xxh3::xxh3_64(&body));
        Self { etag, body: body.into(), compressed: OnceLock::new() }
    }

    /// For a body that is kept for long. Compresses it now, and more thoroughly.
    pub fn precompressed(body: Vec<u8>) -> Self {
        Self { compressed: gzip(&body, Compression::default()).into(), ..Self::new(body) }
    }

    pub fn size(&self) -> usize {
        self.body.len() + self.compressed.get().map_or(0, Bytes::len)
    }

    /// Answers 304 if the client has this body already.
    pub fn respond(&self, request: &HeaderMap, content_type: &str) -> Response {
        // A strong tag would promise the same bytes for both encodings.
        let weak = if self.compresses_for(request) { "W/" } else { "" };
        let etag = format!("{weak}{}", self.etag);
        let headers = [(ETAG, etag.as_str()), (CACHE_CONTROL, "private, no-cache")];
        match header(request, IF_NONE_MATCH) {
            Some(tags) if tags == "*" || tags.contains(&self.etag) => {
                (StatusCode::NOT_MODIFIED, headers, [(VARY, ACCEPT_ENCODING)]).into_response()
            }
            _ => (headers, self.respond_untagged(request, content_type)).into_response(),
        }
    }

    /// For a response that clients must not store.
    pub fn respond_untagged(&self, request: &HeaderMap, content_type: &str) -> Response {
        let headers = [(CONTENT_TYPE, content_type), (VARY, "accept-encoding")];
        if !self.compresses_for(request) {
            return (headers, self.body.clone()).into_response();
        }
        let body = self.compressed.get_or_init(|| gzip(&self.body, FAST)).clone();
        (headers, [(CONTENT_ENCODING, "gzip")], body).into_response()
    }

    fn compresses_for(&self, request: &HeaderMap) -> bool {
        let has_smaller = self.compressed.get().is_some_and(|it| it.len() < self.body.len());
        (has_smaller || self.body.len() >= MIN_COMPRESSED_BYTES)
            && header(request, ACCEPT_ENCODING).is_some_and(accepts_gzip)
    }
}

fn accepts_gzip(codings: &str) -> bool {
    codings.split(',').any(|coding| {
        let (name, weight) = coding.split_once(';').unwrap_or((coding, ""));
        let is_refused = weight.split_once('=').is_some_and(|(_, q)| q.trim().parse() == Ok(0_f32));
        name.trim().eq_ignore_ascii_case("gzip") && !is_refused
    })
}

fn gzip(body: &[u8], level: Compression) -> Bytes {
    let mut encoder = GzEncoder::new(Vec::new(), level);
    encoder.write_all(body).and_then(|()| encoder.finish()).expect("a Vec takes all bytes").into()
}
