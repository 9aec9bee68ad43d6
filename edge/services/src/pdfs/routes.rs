//! The download of a booking's PDF.

use axum::extract::State;
use axum::http::HeaderMap;
use axum::http::header::{ACCEPT, CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::{IntoResponse, Redirect, Response};
use base::error::Result;
use base::http::{Path, Query, header};
use sales::orders::bookings;
use sales::tickets::content::Content;
use sales::tickets::link::{self, Verified};
use serde::Deserialize;
use utoipa::IntoParams;
use utoipa_axum::routes;

use super::storage::{DISPOSITION, Download, MEDIA_TYPE};
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(download_tickets)).merge(super::qr_codes::routes())
}

#[derive(Deserialize, IntoParams)]
struct LinkQuery {
    /// From the link.
    token: String,
}

/// Download a booking's tickets through a link
#[utoipa::path(get, path = "/api/v1/tickets/{id}/pdf", params(LinkQuery), responses(
    (status = 200, content_type = "application/pdf", body = String),
    (status = 303, description = "For a browser, the booking's page instead of an error 410"),
    (status = 307, description = "The file in S3, with `tickets.redirect`"),
))]
async fn download_tickets(
    State(app): State<App>,
    Path(id): Path<String>,
    Query(query): Query<LinkQuery>,
    headers: HeaderMap,
) -> Result<Response> {
    let link = link::verify(&app, &id, &query.token)?;
    let id = link.booking;
    let found = pdf(&app, &link).await;
    let is_browser = header(&headers, ACCEPT).is_some_and(|types| types.contains("text/html"));
    match found {
        Ok(Download::Content(pdf)) => {
            let headers = [(CONTENT_TYPE, MEDIA_TYPE), (CONTENT_DISPOSITION, DISPOSITION)];
            Ok((headers, pdf).into_response())
        }
        Ok(Download::Redirect(url)) => Ok(Redirect::temporary(&url).into_response()),
        Err(error) if error.status() == 410 && is_browser => {
            Ok(Redirect::to(&format!("/#/bookings/{id}")).into_response())
        }
        Err(error) => Err(error),
    }
}

async fn pdf(app: &App, link: &Verified) -> Result<Download> {
    if link.expires_at.has_passed() {
        return Err(link::expired());
    }
    let id = link.booking;
    let booking = bookings::get(&app.store, id).await?;
    let content = Content::current(app, booking).await?;
    if link.code_version < content.code_version {
        return Err(link::replaced());
    }
    if let Some(storage) = &app.pdfs.storage {
        let file = app.pdfs.file_of(&content);
        match storage.download(&file).await {
            Ok(Some(download)) => return Ok(download),
            Ok(None) => {}
            Err(error) => tracing::warn!(booking = %id, %error, "cannot read the stored ticket"),
        }
    }
    app.pdfs.render(content).await.map(Download::Content)
}
