//! The SMTP client: its TLS policy, and what the server's refusals mean.

use base::config::Config;
use base::error::{Error, Result};
use base::outside::{CallFailure, Class, Connection, Peer};
use lettre::transport::smtp::{self, AsyncSmtpTransportBuilder, SMTP_PORT};
use lettre::{AsyncSmtpTransport, AsyncTransport as _, Message, Tokio1Executor};
use reqwest::Url;

type Pool = AsyncSmtpTransport<Tokio1Executor>;

const KEY: &str = "edge.email.smtp_url";
/// In a reply without an enhanced status code, these indicate that the shop is at fault.
const SENDER_WORDS: [&str; 8] = ["auth", "block", "from", "limit", "relay", "send", "spam", "tls"];

pub(super) struct Smtp {
    builder: AsyncSmtpTransportBuilder,
    pool: Connection<Pool>,
}

impl Smtp {
    pub(super) fn new(url: &str, edge: &Config) -> Result<Self> {
        let url = Url::parse(url).map_err(|error| Error::invalid(KEY, error))?;
        let url = with_tls_policy(url, edge)?;
        let builder = Pool::from_url(url.as_str()).map_err(|error| Error::invalid(KEY, error))?;
        Ok(Self { builder, pool: Connection::default() })
    }

    pub(super) async fn send(&self, peer: Peer, message: Message) -> Result<(), CallFailure> {
        let current = self.pool.current();
        let pool = current.get_or_init(|| async { self.builder.clone().build() }).await;
        let is_ascii = message.envelope().to().iter().all(|to| to.to_string().is_ascii());
        let failure = |error| match classify(&error, is_ascii) {
            Class::Misconfigured => Class::Misconfigured.because(format!("{KEY}: {error}")),
            class => class.because(error),
        };
        let result = peer.call(async { pool.send(message).await.map(drop).map_err(failure) }).await;
        // The pool takes back a connection that timed out in the middle of a message.
        if result.as_ref().is_err_and(|failure| failure.class == Class::Transient) {
            self.pool.discard(&current);
        }
        result
    }
}

/// Mail leaves the machine only encrypted, unless the URL says `tls=none`.
fn with_tls_policy(mut url: Url, edge: &Config) -> Result<Url> {
    if url.query() == Some("tls=none") {
        url.set_query(None);
        return Ok(url);
    }
    if url.scheme() != "smtp" {
        return Ok(url);
    }
    let needs_tls = edge.needs_tls(url.host_str().unwrap_or_default());
    if url.query_pairs().count() > 0 {
        let is_optional = url.query_pairs().any(|(_, value)| value == "opportunistic");
        if needs_tls && is_optional {
            let reason = "with tls=opportunistic, mail to another machine can go unencrypted; use \
                tls=required, or list the host in edge.insecure_hosts";
            return Err(Error::invalid(KEY, reason));
        }
        return Ok(url);
    }
    let policy = match (needs_tls, url.password()) {
        (true, _) => "tls=required",
        // Many servers take a password only after STARTTLS.
        (false, Some(_)) => "tls=opportunistic",
        (false, None) => return Ok(url),
    };
    url.set_query(Some(policy));
    // `tls` would change the default port. This fails only without a host, which is refused.
    let _ = url.set_port(url.port().or(Some(SMTP_PORT)));
    Ok(url)
}

fn classify(error: &smtp::Error, recipient_is_ascii: bool) -> Class {
    let text = error.to_string().to_lowercase();
    match error.status().map(u16::from) {
        Some(code @ 500..) if concerns_recipient(code, &text) => Class::Rejected,
        Some(500..) => Class::Misconfigured,
        None if !recipient_is_ascii && text.contains("smtputf8") => Class::Rejected,
        None if error.is_client() || error.is_tls() || text.contains("certificate") => {
            Class::Misconfigured
        }
        _ => Class::Transient,
    }
}

/// Servers also answer 550 when they refuse the sender. Giving up then would lose every message.
fn concerns_recipient(code: u16, reply: &str) -> bool {
    let mut words = reply.split_whitespace().filter(|word| !word.contains('@'));
    // RFC 3463: 5.1.x is about an address, and 5.2.x about the recipient's mailbox.
    match words.clone().find(|word| word.starts_with("5.")) {
        Some("5.1.1" | "5.1.2" | "5.1.3" | "5.1.4" | "5.1.6" | "5.1.10" | "5.2.1") => true,
        None | Some("5.0.0" | "5.1.0" | "5.2.2" | "5.2.3" | "5.5.0") => {
            (550..=553).contains(&code)
                && !words.any(|word| SENDER_WORDS.iter().any(|part| word.contains(part)))
        }
        Some(_) => false,
    }
}
