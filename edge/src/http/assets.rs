//! Serves the web shop's files.

use axum::Router;
use axum::http::HeaderMap;
use axum::response::Response;
use axum::routing::get;
use base::error::{Error, Result};
use base::http::{Path, Tagged};

use crate::layers::App;

/// Embedded in release builds; debug builds read the files from the source tree.
#[derive(rust_embed::Embed)]
#[folder = "web"]
struct Web;

pub(super) fn routes() -> Router<App> {
    let asset = async |Path(name): Path<String>, headers: HeaderMap| serve(&name, &headers);
    Router::new()
        .route("/", get(async |headers: HeaderMap| serve("index.html", &headers)))
        .route("/assets/{*name}", get(asset))
}

fn serve(name: &str, request: &HeaderMap) -> Result<Response> {
    let file = Web::get(name).ok_or_else(|| Error::not_found("file"))?;
    Ok(Tagged::new(file.data.into_owned()).respond(request, file.metadata.mimetype()))
}
