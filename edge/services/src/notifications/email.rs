//! Sends e-mail over SMTP, or writes it to a directory.

use std::path::{Path, PathBuf};

use base::config;
use base::error::{Error, Result};
use lettre::message::{Mailbox, MultiPart};
use lettre::{AsyncSmtpTransport, AsyncTransport as _, Message, Tokio1Executor};
use secrecy::ExposeSecret as _;
use tokio::fs;

type Smtp = AsyncSmtpTransport<Tokio1Executor>;

pub(super) struct Mailer {
    from: Mailbox,
    transport: Transport,
}

enum Transport {
    Smtp(Smtp),
    Directory(PathBuf),
}

impl Mailer {
    pub(super) fn new(config: &config::Email) -> Result<Self> {
        let from = config.from.parse().map_err(|error| Error::invalid("edge.email.from", error))?;
        let transport = match (&config.smtp_url, &config.directory) {
            (Some(url), _) => {
                let smtp = Smtp::from_url(url.expose_secret());
                Transport::Smtp(smtp.map_err(|e| Error::invalid("edge.email.smtp_url", e))?.build())
            }
            (None, Some(directory)) => Transport::Directory(directory.clone()),
            (None, None) => return Err(Error::invalid("edge.email", "set smtp_url or directory")),
        };
        Ok(Self { from, transport })
    }

    /// The first line of `text` is the subject. `id` stays the same across retries.
    pub(super) async fn send(&self, id: &str, to: &str, text: &str, html: String) -> Result<()> {
        let (subject, body) = text.trim_start().split_once('\n').unwrap_or((text, ""));
        let message = Message::builder()
            .from(self.from.clone())
            .to(Mailbox::new(None, to.parse().map_err(Error::internal)?))
            .subject(subject.trim())
            .message_id(Some(format!("<{id}@{}>", self.from.email.domain())))
            .multipart(MultiPart::alternative_plain_html(body.trim_start().to_owned(), html))
            .map_err(Error::internal)?;
        match &self.transport {
            Transport::Smtp(smtp) => {
                smtp.send(message).await.map(drop).map_err(|e| Error::unavailable("SMTP", e))
            }
            Transport::Directory(directory) => write(directory, id, &message)
                .await
                .map_err(|error| Error::unavailable("edge.email.directory", error)),
        }
    }
}

/// Renames into place, so that a reader never sees part of a message.
async fn write(directory: &Path, id: &str, message: &Message) -> std::io::Result<()> {
    let partial = directory.join(format!(".{id}.tmp"));
    fs::DirBuilder::new().recursive(true).mode(0o700).create(directory).await?;
    fs::write(&partial, message.formatted()).await?;
    fs::rename(partial, directory.join(format!("{id}.eml"))).await
}
