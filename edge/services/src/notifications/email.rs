//! Sends e-mail over SMTP, or writes it to a directory.

use std::path::PathBuf;

use base::config;
use base::error::{Error, Result};
use base::outside::{self, CallFailure, Class, Peer};
use futures::TryFutureExt as _;
use identity::personal_data::mail_folder;
use lettre::Message;
use lettre::message::header::ContentType;
use lettre::message::{Attachment, Mailbox, MultiPart};
use secrecy::ExposeSecret as _;

use super::smtp::Smtp;

pub(super) struct Email {
    /// Its first line is the subject.
    pub(super) text: String,
    pub(super) html: String,
    pub(super) reply_to: Option<Mailbox>,
    /// The file name and content of a PDF.
    pub(super) attachment: Option<(String, Vec<u8>)>,
}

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
    pub(super) fn new(config: &config::Email, edge: &config::Config) -> Result<Self> {
        let from = config.from.parse().map_err(|error| Error::invalid("edge.email.from", error))?;
        let transport = match (&config.smtp_url, &config.directory) {
            (Some(url), _) => Transport::Smtp(Smtp::new(url.expose_secret(), edge)?.into()),
            (None, Some(directory)) => Transport::Directory(directory.clone()),
            (None, None) => return Err(Error::invalid("edge.email", "set smtp_url or directory")),
        };
        Ok(Self { from, transport, peer: Peer::new(outside::EMAIL, config.timeout_ms) })
    }

    /// `id` stays the same across retries.
    pub(super) async fn send(
        &self,
        id: &str,
        user: Option<&str>,
        to: &str,
        email: Email,
    ) -> Result<(), CallFailure> {
        let Email { text, html, reply_to, attachment } = email;
        let (subject, body) = text.trim_start().split_once('\n').unwrap_or((&text, ""));
        let mut content = MultiPart::alternative_plain_html(body.trim_start().to_owned(), html);
        if let Some((name, pdf)) = attachment {
            let media_type = ContentType::parse("application/pdf").expect("the type is valid");
            let file = Attachment::new(name).body(pdf, media_type);
            content = MultiPart::mixed().multipart(content).singlepart(file);
        }
        let mut builder = Message::builder();
        if let Some(seller) = reply_to {
            builder = builder.reply_to(seller);
        }
        let message = builder
            .from(self.from.clone())
            .to(Mailbox::new(None, to.parse().map_err(|error| Class::Rejected.because(error))?))
            .subject(subject.trim())
            .message_id(Some(format!("<{id}@{}>", self.from.email.domain())))
            .multipart(content)
            .map_err(|error| Class::Rejected.because(error))?;
        match &self.transport {
            Transport::Smtp(smtp) => smtp.send(self.peer, message).await,
            Transport::Directory(directory) => {
                let failure =
                    |error| Class::Misconfigured.because(format!("edge.email.directory: {error}"));
                let content = message.formatted();
                let written = mail_folder::write(directory, id, user, &content);
                self.peer.call(written.map_err(failure)).await
            }
        }
    }
}
