//! Publishes to NATS JetStream, which drops repeated message ids.

use std::num::NonZeroU32;

use async_nats::jetstream::context::{PublishError, PublishErrorKind};
use async_nats::jetstream::{self, Context};
use async_nats::{ConnectError, ConnectErrorKind, ConnectOptions, HeaderMap, ServerAddr, header};
use base::config::{Config, sinks as config};
use base::error::{Error, Result};
use base::outside::{self, CallFailure, Class, Connection, Peer};
use secrecy::ExposeSecret as _;

use super::attempts::Attempts;
use super::is_identifier;
use super::message::{Message, in_trip_order};

pub(super) struct Nats {
    config: config::Nats,
    uses_tls: bool,
    id_prefix: String,
    peer: Peer,
    /// Connected on first use, so that the edge starts without the server.
    connection: Connection<Context>,
}

/// JetStream drops repeated ids across all subjects of a stream, so ids must differ between sinks.
/// A source's single sink with the default subject needs no prefix for that.
pub(super) fn id_prefix(
    sink: &str,
    source: config::Source,
    config: &config::Nats,
    edge: &Config,
) -> String {
    let of_source = edge.sinks.values().filter(|sink| sink.source == source);
    let is_single = of_source.filter(|sink| sink.nats.is_some()).count() == 1;
    let is_default = config.subject == config::Nats::default().subject;
    if is_single && is_default { String::new() } else { format!("{sink}:") }
}

impl Nats {
    pub(super) fn new(
        config: &config::Nats,
        edge: &Config,
        id_prefix: String,
        timeout_ms: NonZeroU32,
    ) -> Result<Self> {
        let valid = |url: &String| url.parse().is_ok_and(|url: ServerAddr| !url.has_user_pass());
        if config.servers.is_empty() || !config.servers.iter().all(valid) {
            let reason = "must list URLs such as nats://HOST:4222, without credentials";
            return Err(Error::invalid("nats.servers", reason));
        }
        if !config.subject.split('.').all(is_identifier) {
            let reason = "must be words of letters, digits, _ or -, separated by dots";
            return Err(Error::invalid("nats.subject", reason));
        }
        let mut servers = config.servers.iter().filter_map(|url| url.parse::<ServerAddr>().ok());
        let uses_tls = config.ca_file.is_some()
            || servers.any(|server| server.tls_required() || edge.needs_tls(server.host()));
        let peer = Peer::new(outside::NATS, timeout_ms);
        Ok(Self {
            config: config.clone(),
            uses_tls,
            id_prefix,
            peer,
            connection: Connection::default(),
        })
    }

    /// A trip's messages are not pipelined: a later one could overtake one that failed.
    pub(super) async fn deliver(&self, messages: &[Message], attempts: &Attempts) {
        let send = |message| async move {
            attempts.until_ok(|| self.attempt(message)).await;
            attempts.delivered(1);
        };
        in_trip_order(messages, send).await;
    }

    async fn attempt(&self, message: &Message) -> Result<()> {
        let current = self.connection.current();
        let call = async {
            self.publish(current.get_or_try_init(|| self.connect()).await?, message).await
        };
        let Err(failure) = self.peer.call(call).await else { return Ok(()) };
        // The client takes minutes to notice a silent connection, and hides a refused login.
        if failure.class == Class::Transient {
            self.connection.discard(&current);
        }
        Err(failure.into())
    }

    async fn publish(&self, context: &Context, message: &Message) -> Result<(), CallFailure> {
        let subject = format!("{}.{}", self.config.subject, message.kind);
        let mut headers = HeaderMap::new();
        headers.insert(header::NATS_MESSAGE_ID, format!("{}{}", self.id_prefix, message.id));
        let sent = context.publish_with_headers(subject, headers, message.body.clone().into());
        sent.await.map_err(publish_failure)?.await.map(drop).map_err(publish_failure)
    }

    async fn connect(&self) -> Result<Context, CallFailure> {
        let mut options =
            ConnectOptions::new().name("seatgrid").connection_timeout(self.peer.timeout / 2);
        if let Some(config::Login { username, password }) = &self.config.login {
            options = options.user_and_password(username.clone(), password.expose_secret().into());
        }
        if let Some(token) = &self.config.token {
            options = options.token(token.expose_secret().into());
        }
        if let Some(file) = &self.config.ca_file {
            options = options.add_root_certificates(file.clone());
        }
        options = if self.uses_tls {
            options.require_tls(true)
        } else {
            // A server on this machine can name others that are not.
            options.ignore_discovered_servers()
        };
        let client = options.connect(self.config.servers.clone()).await.map_err(connect_failure)?;
        let mut context = jetstream::new(client);
        context.set_timeout(self.peer.timeout);
        Ok(context)
    }
}

fn connect_failure(error: ConnectError) -> CallFailure {
    use ConnectErrorKind::{Dns, Io, MaxReconnects, TimedOut};
    match error.kind() {
        Dns | Io | MaxReconnects | TimedOut => Class::Transient.because(error),
        _ => Class::Misconfigured.because(error),
    }
}

fn publish_failure(error: PublishError) -> CallFailure {
    use PublishErrorKind::{MaxPayloadExceeded, StreamNotFound};
    match error.kind() {
        MaxPayloadExceeded | StreamNotFound => Class::Misconfigured.because(error),
        _ => Class::Transient.because(error),
    }
}
