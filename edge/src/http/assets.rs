//! Serves the files of the web shop and the seat picker.

use std::collections::HashMap;
use std::sync::{Arc, LazyLock};

use axum::Router;
use axum::http::HeaderMap;
use axum::http::header::CACHE_CONTROL;
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use base::error::{Error, Result};
use base::http::{Path, Tagged};
use base::ids;
use parking_lot::Mutex;

use super::caching::SHARED;
use crate::layers::App;

/// Embedded in release builds; debug builds read the files from the source tree.
#[derive(rust_embed::Embed)]
#[cfg_attr(feature = "shop", folder = "web")]
#[cfg_attr(not(feature = "shop"), folder = "web/picker", prefix = "picker/")]
struct Web;

const REVALIDATE: &str = "public, no-cache";
const IMMUTABLE: &str = "public, max-age=31536000, immutable";
const BRIEFLY: &str = "public, max-age=60";

/// The latest result of [`picker_version`].
static PICKER_VERSION: Mutex<Option<String>> = Mutex::new(None);

/// The files that were requested, by the hash of their content.
static BODIES: LazyLock<Mutex<HashMap<[u8; 32], Arc<Tagged>>>> = LazyLock::new(Mutex::default);

pub(super) fn shop_routes() -> Router<App> {
    let asset = async |Path(name): Path<String>, headers: HeaderMap| serve(&name, &headers, SHARED);
    Router::new()
        .route("/", get(async |headers: HeaderMap| serve("index.html", &headers, SHARED)))
        .route("/assets/{*name}", get(asset))
}

pub(super) fn picker_routes() -> Router<App> {
    let entry = async |headers: HeaderMap| {
        let source = format!("export * from \"./assets/picker/{}/index.js\";\n", picker_version());
        let response = Tagged::new(source.into()).respond(&headers, "text/javascript");
        ([(CACHE_CONTROL, BRIEFLY)], response)
    };
    let module =
        async |Path(name): Path<String>, headers: HeaderMap| serve_module(&name, &headers, SHARED);
    let versioned = async |Path((version, name)): Path<(String, String)>, headers: HeaderMap| {
        let known = PICKER_VERSION.lock().clone();
        // During an upgrade, the entry point may have come from a process with other files.
        let is_own = version == known.unwrap_or_else(picker_version);
        serve_module(&name, &headers, if is_own { IMMUTABLE } else { REVALIDATE })
    };
    Router::new()
        .route("/picker.js", get(entry))
        .route("/assets/picker/{name}", get(module))
        .route("/assets/picker/{name}/{module}", get(versioned))
}

/// A hash of the picker's files, which can change while a debug build runs.
fn picker_version() -> String {
    let mut names = Vec::from_iter(Web::iter().filter(|name| name.starts_with("picker/")));
    names.sort();
    let files = names.iter().filter_map(|name| Web::get(name));
    let hashes = Vec::from_iter(files.flat_map(|file| file.metadata.sha256_hash()));
    PICKER_VERSION.lock().insert(ids::hash(hashes)[..16].to_owned()).clone()
}

fn serve_module(name: &str, request: &HeaderMap, caching: &'static str) -> Result<Response> {
    if name.contains(['/', '\\']) {
        return Err(Error::not_found("file"));
    }
    serve(&format!("picker/{name}"), request, caching)
}

fn serve(name: &str, request: &HeaderMap, caching: &'static str) -> Result<Response> {
    let file = Web::get(name).ok_or_else(|| Error::not_found("file"))?;
    let compress = || {
        let is_script = file.metadata.mimetype().ends_with("/javascript");
        let body = match std::str::from_utf8(&file.data) {
            Ok(source) if is_script => minify(source).into_bytes(),
            _ => file.data.to_vec(),
        };
        Arc::new(Tagged::precompressed(body))
    };
    let body = BODIES.lock().entry(file.metadata.sha256_hash()).or_insert_with(compress).clone();
    Ok(([(CACHE_CONTROL, caching)], body.respond(request, file.metadata.mimetype()))
        .into_response())
}

/// Saves a quarter of a script's compressed size. `tests/browser/loading.test.js` checks that every
/// script is minified and keeps its syntax tree.
fn minify(source: &str) -> String {
    minifier::js::minify(source).map_or_else(|_| source.to_owned(), |script| script.to_string())
}
