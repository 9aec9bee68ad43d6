//! Produces to a Kafka topic, keyed by trip.

use std::pin::pin;
use std::time::Duration;

use base::config::sinks as config;
use base::config::sinks::Mechanism;
use base::error::{Error, Result};
use krafka::Record;
use krafka::auth::{AuthConfig, TlsConfig};
use krafka::producer::Producer;
use secrecy::ExposeSecret as _;
use tokio::sync::OnceCell;
use tokio::time::timeout;

use super::attempts::Attempts;
use super::is_identifier;
use super::message::Message;

/// The producer retries in order. A record that timed out could be overtaken by its successors.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(7 * 86_400);
/// How often a missing acknowledgement is reported.
const REPORT_INTERVAL: Duration = Duration::from_secs(5);

pub(super) struct Kafka {
    config: config::Kafka,
    /// Connected on first use, so that the edge starts without the brokers.
    producer: OnceCell<Producer>,
}

impl Kafka {
    pub(super) fn new(config: &config::Kafka) -> Result<Self> {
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
        Ok(Self { config: config.clone(), producer: OnceCell::new() })
    }

    pub(super) async fn deliver(&self, messages: &[Message], attempts: &Attempts) {
        let producer = attempts.until_ok(|| self.producer.get_or_try_init(|| self.connect())).await;
        let mut produced = pin!(attempts.until_ok(|| self.produce(producer, messages)));
        let mut waiting = attempts.begin();
        while timeout(REPORT_INTERVAL, &mut produced).await.is_err() {
            waiting.failed(&failed(format!("no acknowledgement for topic {}", self.config.topic)));
        }
        attempts.delivered(messages.len() as u64);
    }

    async fn produce(&self, producer: &Producer, messages: &[Message]) -> Result<()> {
        let mut acknowledgements = Vec::new();
        for message in messages {
            let record = Record::new(&self.config.topic, message.body.clone())
                .key(message.trip_id.clone())
                .header("id", message.id.clone())
                .header("kind", message.kind.clone());
            acknowledgements.push(producer.enqueue(record).await.map_err(failed)?);
        }
        futures::future::try_join_all(acknowledgements).await.map(drop).map_err(failed)
    }

    async fn connect(&self) -> Result<Producer> {
        let builder = krafka::Kafka::builder(self.config.servers.join(",")).client_id("seatgrid");
        let kafka = builder.security(self.security()).connect().await.map_err(failed)?;
        let producer = kafka.producer().idempotent(true).delivery_timeout(DELIVERY_TIMEOUT);
        producer.metrics_push(false).build().await.map_err(failed)
    }

    fn security(&self) -> AuthConfig {
        let auth = self.config.login.as_ref().map_or_else(AuthConfig::plaintext, |login| {
            let (username, password) = (&login.username, login.password.expose_secret());
            match self.config.mechanism {
                Mechanism::Plain => AuthConfig::sasl_plain(username, password),
                Mechanism::ScramSha256 => AuthConfig::sasl_scram_sha256(username, password),
                Mechanism::ScramSha512 => AuthConfig::sasl_scram_sha512(username, password),
            }
        });
        match &self.config.ca_file {
            Some(file) => auth.with_tls(TlsConfig::new().with_ca_cert(file)),
            None if self.config.tls => auth.with_tls(TlsConfig::new().with_native_roots()),
            None => auth,
        }
    }
}

fn failed(cause: impl std::fmt::Display) -> Error {
    Error::unavailable("Kafka", cause)
}
