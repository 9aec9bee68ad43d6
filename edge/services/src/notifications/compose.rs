//! Puts an e-mail together: its texts, the seller's Reply-To and the tickets.

use std::time::Duration;

use base::error::{Error, Result};
use base::jobs::Job;
use base::store::sql;
use lettre::message::Mailbox;
use sales::tickets::BookingDetails;
use sales::tickets::content::Content;
use serde_json::Value;
use tokio::time::timeout;

use super::email::Email;
use crate::app::App;

pub(super) async fn email(
    app: &App,
    job: &Job,
    template: &str,
    booking: Option<&BookingDetails>,
    variables: &Value,
) -> Result<Email> {
    let templates = &app.notifier.templates;
    let text = templates.render(&format!("{template}.txt"), variables)?;
    let html = templates.render(&format!("{template}.html"), variables)?;
    let has_link = variables["ticket_link"].as_str().is_some_and(|link| text.contains(link));
    let attachment = match booking.filter(|_| has_link && app.config.notifications.attach_tickets) {
        Some(booking) => tickets(app, booking).await,
        None => None,
    };
    Ok(Email { text, html, reply_to: reply_to(app, job, booking).await?, attachment })
}

/// The seller is the booking's organisation, or else the one in whose queue the job is.
async fn reply_to(
    app: &App,
    job: &Job,
    booking: Option<&BookingDetails>,
) -> Result<Option<Mailbox>> {
    let select = "SELECT name, reply_to FROM organisations WHERE reply_to IS NOT NULL
        AND id = (SELECT tenant_id FROM jobs WHERE id = $1)";
    let seller: Option<(String, String)> = match booking {
        Some(it) => it.org.as_ref().and_then(|org| Some((org.name.clone(), org.reply_to.clone()?))),
        None => sql!(select, job.id).optional(&app.store.reader).await?,
    };
    Ok(seller.and_then(|(name, address)| Some(Mailbox::new(Some(name), address.parse().ok()?))))
}

/// The message also has a link, so a PDF that fails or is slow does not hold it back.
async fn tickets(app: &App, details: &BookingDetails) -> Option<(String, Vec<u8>)> {
    let render = async {
        let Some(content) = Content::new(app, details).await? else { return Ok(None) };
        let name = format!("tickets-{}.pdf", content.reference);
        app.pdfs.render(content).await.map(|pdf| Some((name, pdf.to_vec())))
    };
    let limit = Duration::from_millis(app.config.saga.step_timeout_ms.get().into()) / 4;
    let rendered = timeout(limit, render).await.unwrap_or_else(|_| Err(Error::timed_out()));
    rendered.unwrap_or_else(|error| {
        tracing::warn!(booking = %details.booking.id, %error, "the e-mail is sent without its PDF");
        None
    })
}
