//! Publishes to NATS JetStream, which drops repeated message ids.

use async_nats::jetstream::{self, Context};
use async_nats::{ConnectOptions, HeaderMap, ServerAddr, header};
use base::config::sinks as config;
use base::error::{Error, Result};
use secrecy::ExposeSecret as _;
use tokio::sync::OnceCell;

use super::attempts::Attempts;
use super::is_identifier;
use super::message::{Message, in_trip_order};

pub(super) struct Nats {
    config: config::Nats,
    /// Connected on first use, so that the edge starts without the server. It reconnects by itself.
    context: OnceCell<Context>,
}

impl Nats {
    pub(super) fn new(config: &config::Nats) -> Result<Self> {
        let valid = |url: &String| url.parse().is_ok_and(|url: ServerAddr| !url.has_user_pass());
        if config.servers.is_empty() || !config.servers.iter().all(valid) {
            let reason = "must list URLs such as nats://HOST:4222, without credentials";
            return Err(Error::invalid("nats.servers", reason));
        }
        if !config.subject.split('.').all(is_identifier) {
            let reason = "must be words of letters, digits, _ or -, separated by dots";
            return Err(Error::invalid("nats.subject", reason));
        }
        Ok(Self { config: config.clone(), context: OnceCell::new() })
    }

    /// A trip's messages are not pipelined: a later one could overtake one that failed.
    pub(super) async fn deliver(&self, messages: &[Message], attempts: &Attempts) {
        let context = attempts.until_ok(|| self.context.get_or_try_init(|| self.connect())).await;
        let send = |message| async move {
            attempts.until_ok(|| self.publish(context, message)).await;
            attempts.delivered(1);
        };
        in_trip_order(messages, send).await;
    }

    async fn publish(&self, context: &Context, message: &Message) -> Result<()> {
        let subject = format!("{}.{}", self.config.subject, message.kind);
        let mut headers = HeaderMap::new();
        headers.insert(header::NATS_MESSAGE_ID, message.id.as_str());
        let sent = context.publish_with_headers(subject, headers, message.body.clone().into());
        sent.await.map_err(failed)?.await.map(drop).map_err(failed)
    }

    async fn connect(&self) -> Result<Context> {
        let mut options = ConnectOptions::new().name("seatgrid");
        if let Some(config::Login { username, password }) = &self.config.login {
            options = options.user_and_password(username.clone(), password.expose_secret().into());
        }
        if let Some(token) = &self.config.token {
            options = options.token(token.expose_secret().into());
        }
        if let Some(file) = &self.config.ca_file {
            options = options.add_root_certificates(file.clone()).require_tls(true);
        }
        options.connect(self.config.servers.clone()).await.map(jetstream::new).map_err(failed)
    }
}

fn failed(cause: impl std::fmt::Display) -> Error {
    Error::unavailable("NATS JetStream", cause)
}
