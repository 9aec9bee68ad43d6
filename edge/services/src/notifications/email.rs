//! Sends e-mail over SMTP, or writes it to a directory.

use std::path::{Path, PathBuf};

use base::config;
use base::error::{Error, Result};
use base::outside::{self, Class, Failure, Peer};
use futures::TryFutureExt as _;
use lettre::Message;
use lettre::message::{Mailbox, MultiPart};
use secrecy::ExposeSecret as _;
use tokio::fs;

use super::smtp::Smtp;

pub(super) struct Mailer {
    from: Mailbox,
    transport: Transport,
    peer: Peer,
}

enum Transport {
    Smtp(Box<Smtp>),
    Directory(PathBuf),
}

impl Mailer {
    pub(super) fn new(config: &config::Email) -> Result<Self> {
        let from = config.from.parse().map_err(|error| Error::invalid("edge.email.from", error))?;
        let transport = match (&config.smtp_url, &config.directory) {
            (Some(url), _) => Transport::Smtp(Smtp::new(url.expose_secret())?.into()),
            (None, Some(directory)) => Transport::Directory(directory.clone()),
            (None, None) => return Err(Error::invalid("edge.email", "set smtp_url or directory")),
        };
        Ok(Self { from, transport, peer: Peer::new(outside::EMAIL, config.timeout_ms) })
    }

    /// The first line of `text` is the subject. `id` stays the same across retries.
    pub(super) async fn send(
        &self,
        id: &str,
        to: &str,
        text: &str,
        html: String,
    ) -> Result<(), Failure> {
        let (subject, body) = text.trim_start().split_once('\n').unwrap_or((text, ""));
        let message = Message::builder()
            .from(self.from.clone())
            .to(Mailbox::new(None, to.parse().map_err(|error| Class::Rejected.because(error))?))
            .subject(subject.trim())
            .message_id(Some(format!("<{id}@{}>", self.from.email.domain())))
            .multipart(MultiPart::alternative_plain_html(body.trim_start().to_owned(), html))
            .map_err(|error| Class::Rejected.because(error))?;
        match &self.transport {
            Transport::Smtp(smtp) => smtp.send(self.peer, message).await,
            Transport::Directory(directory) => {
                let failure =
                    |error| Class::Misconfigured.because(format!("edge.email.directory: {error}"));
                self.peer.call(write(directory, id, &message).map_err(failure)).await
            }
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
