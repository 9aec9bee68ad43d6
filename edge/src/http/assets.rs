//! Serves the files of the web shop and the seat picker.

use std::collections::HashMap;
use std::sync::{Arc, LazyLock};

use axum::Router;
use axum::http::HeaderMap;
use axum::response::Response;
use axum::routing::get;
use base::error::{Error, Result};
use base::http::{Path, Tagged};
use parking_lot::Mutex;

use crate::layers::App;

/// Embedded in release builds; debug builds read the files from the source tree.
#[derive(rust_embed::Embed)]
#[folder = "web"]
struct Web;

/// The shop imports the modules by the same addresses, so a page loads them once.
const PICKER_ENTRY: &str = "export * from \"./assets/picker/index.js\";\n";

/// The files that were requested, by the hash of their content.
static BODIES: LazyLock<Mutex<HashMap<[u8; 32], Arc<Tagged>>>> = LazyLock::new(Mutex::default);

pub(super) fn shop_routes() -> Router<App> {
    let asset = async |Path(name): Path<String>, headers: HeaderMap| serve(&name, &headers);
    Router::new()
        .route("/", get(async |headers: HeaderMap| serve("index.html", &headers)))
        .route("/assets/{*name}", get(asset))
}

pub(super) fn picker_routes() -> Router<App> {
    let entry = async |headers: HeaderMap| {
        Tagged::new(PICKER_ENTRY.into()).respond(&headers, "text/javascript")
    };
    let module = async |Path(name): Path<String>, headers: HeaderMap| {
        if name.contains(['/', '\\']) {
            return Err(Error::not_found("file"));
        }
        serve(&format!("picker/{name}"), &headers)
    };
    Router::new().route("/picker.js", get(entry)).route("/assets/picker/{name}", get(module))
}

fn serve(name: &str, request: &HeaderMap) -> Result<Response> {
    let file = Web::get(name).ok_or_else(|| Error::not_found("file"))?;
    let compress = || Arc::new(Tagged::precompressed(file.data.to_vec()));
    let body = BODIES.lock().entry(file.metadata.sha256_hash()).or_insert_with(compress).clone();
    Ok(body.respond(request, file.metadata.mimetype()))
}
