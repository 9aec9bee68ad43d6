//! Produces to a Kafka topic, keyed by trip.

use std::collections::HashMap;
use std::num::NonZeroU32;
use std::time::Duration;

use base::config::sinks::Mechanism;
use base::config::{Config, sinks as config};
use base::error::{Error, Result};
use base::outside::{self, CallFailure, Class, Connection, Peer};
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use krafka::auth::{AuthConfig, TlsConfig};
use krafka::error::KrafkaError;
use krafka::producer::Producer;
use krafka::{CloseOptions, Record};
use secrecy::ExposeSecret as _;

use super::attempts::Attempts;
use super::is_identifier;
use super::message::Message;

/// The unacknowledged messages that are sent together, by trip.
type Round<'a> = HashMap<&'a str, &'a Message>;

pub(super) struct Kafka {
    config: config::Kafka,
    uses_tls: bool,
    /// Connected on first use, so that the edge starts without the brokers.
    connection: Connection<Producer>,
    peer: Peer,
}

impl Kafka {
    pub(super) fn new(
        config: &config::Kafka,
        edge: &Config,
        timeout_ms: NonZeroU32,
    ) -> Result<Self> {
        let valid = |server: &String| {
            let (host, port) = server.rsplit_once(':').unwrap_or_default();
            !host.is_empty() && !host.contains('/') && port.parse::<u16>().is_ok()
        };
        if config.servers.is_empty() || !config.servers.iter().all(valid) {
            return Err(Error::invalid("kafka.servers", "must list brokers as HOST:PORT"));
        }
        if config.topic.len() > 249 || !is_identifier(&config.topic.replace('.', "")) {
            return Err(Error::invalid(
                "kafka.topic",
                "must be 1 to 249 letters, digits, ., _ or -",
            ));
        }
        let mut addresses = config.servers.iter().filter_map(|server| server.rsplit_once(':'));
        let uses_tls =
            config.tls.unwrap_or_else(|| addresses.any(|(host, _)| edge.needs_tls(host)));
        let peer = Peer::new(outside::KAFKA, timeout_ms);
        Ok(Self { config: config.clone(), uses_tls, connection: Connection::default(), peer })
    }

    pub(super) async fn deliver(&self, messages: &[Message], attempts: &Attempts) {
        for mut round in rounds(messages) {
            let mut operation = attempts.begin();
            let count = round.len();
            while let Err(error) = self.attempt(&mut round).await {
                operation.failed(&error);
                operation.back_off(Duration::ZERO).await;
            }
            attempts.delivered(count as u64);
        }
    }

    async fn attempt(&self, round: &mut Round<'_>) -> Result<()> {
        let current = self.connection.current();
        let call =
            async { self.produce(current.get_or_try_init(|| self.connect()).await?, round).await };
        let Err(failure) = self.peer.call(call).await else { return Ok(()) };
        // The producer may be in a fatal state, or wait on a silent connection.
        if let Some(producer) = self.connection.discard(&current) {
            // An error means that queued records were dropped. Their rounds send them again.
            drop(producer.close_with(CloseOptions::new().timeout(Duration::ZERO)).await);
        }
        Err(failure.into())
    }

    /// Removes the acknowledged messages from `round`.
    async fn produce(&self, producer: &Producer, round: &mut Round<'_>) -> Result<(), CallFailure> {
        let mut sends = FuturesUnordered::new();
        for (&trip, message) in &*round {
            let record = Record::new(&self.config.topic, message.body.clone())
                .key(message.trip_id.clone())
                .header("id", message.id.clone())
                .header("kind", message.kind.clone());
            sends.push(async move { producer.send(record).await.and(Ok(trip)) });
        }
        let mut result = Ok(());
        while let Some(sent) = sends.next().await {
            match sent {
                Ok(trip) => _ = round.remove(trip),
                Err(error) => result = result.and(Err(failure(error))),
            }
        }
        result
    }

    async fn connect(&self) -> Result<Producer, CallFailure> {
        let builder = krafka::Kafka::builder(self.config.servers.join(",")).client_id("seatgrid");
        let kafka = builder.security(self.security()).connect().await.map_err(failure)?;
        let producer = kafka.producer().idempotent(true).linger(Duration::ZERO).metrics_push(false);
        // Shorter than the deadline, so that the error names a missing topic.
        producer.max_block(self.peer.timeout / 2).build().await.map_err(failure)
    }

    fn security(&self) -> AuthConfig {
        let auth = self.config.login.as_ref().map_or_else(AuthConfig::plaintext, |login| {
            let username = &login.username;
            let password = login.password.expose_secret();
            match self.config.mechanism {
                Mechanism::Plain => AuthConfig::sasl_plain(username, password),
                Mechanism::ScramSha256 => AuthConfig::sasl_scram_sha256(username, password),
                Mechanism::ScramSha512 => AuthConfig::sasl_scram_sha512(username, password),
            }
        });
        match &self.config.ca_file {
            Some(file) => auth.with_tls(TlsConfig::new().with_ca_cert(file)),
            None if self.uses_tls => auth.with_tls(TlsConfig::new().with_native_roots()),
            None => auth,
        }
    }
}

/// A round has one message per trip. The producer continues after a failed batch, so a second
/// message could overtake the first.
fn rounds(messages: &[Message]) -> Vec<Round<'_>> {
    let mut rounds = Vec::<Round<'_>>::new();
    for message in messages {
        let trip = message.trip_id.as_str();
        let next = rounds.partition_point(|round| round.contains_key(trip));
        if next == rounds.len() {
            rounds.push(Round::new());
        }
        rounds[next].insert(trip, message);
    }
    rounds
}

fn failure(error: KrafkaError) -> CallFailure {
    use KrafkaError::{Closed, DeliveryTimeout, Fenced};
    let is_transient = error.is_retriable()
        || matches!(error, Closed { .. } | DeliveryTimeout { .. } | Fenced { .. });
    let class = if is_transient { Class::Transient } else { Class::Misconfigured };
    class.because(error)
}
