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
    let compress = || {
        let is_script = file.metadata.mimetype().ends_with("/javascript");
        let body = match std::str::from_utf8(&file.data) {
            Ok(source) if is_script => strip_comments(source).into_bytes(),
            _ => file.data.to_vec(),
        };
        Arc::new(Tagged::precompressed(body))
    };
    let body = BODIES.lock().entry(file.metadata.sha256_hash()).or_insert_with(compress).clone();
    Ok(body.respond(request, file.metadata.mimetype()))
}

/// Removes a script's indentation and the comments that start a line, which are a quarter of its
/// compressed size. Line numbers are kept for stack traces.
///
/// Template literals are found by counting backticks. `tests/browser/loading.test.js` checks that
/// every script has the same tokens afterwards.
fn strip_comments(source: &str) -> String {
    let mut stripped = String::with_capacity(source.len());
    let (mut in_comment, mut in_template) = (false, false);
    for line in source.lines() {
        let trimmed = line.trim_start();
        let code = if in_template {
            line
        } else if in_comment || trimmed.starts_with("/*") {
            let rest = trimmed.split_once("*/").map(|(_, rest)| rest);
            in_comment = rest.is_none();
            rest.unwrap_or_default()
        } else if trimmed.starts_with("//") {
            ""
        } else {
            trimmed
        };
        in_template ^= !code.matches('`').count().is_multiple_of(2);
        stripped.push_str(code);
        stripped.push('\n');
    }
    stripped
}
