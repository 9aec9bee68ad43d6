//! The tables below `[edge.sinks]`.

use std::num::NonZeroU32;
use std::path::PathBuf;

use secrecy::SecretString;
use serde::Deserialize;

use super::sections::{positive, section};

section!(Sink {
    // `feed` for the cluster's changes, or `orders` for the shop's order events.
    source: Source = Source::Feed,
    // Where a new sink begins: at the `oldest` retained change, or at the `end`.
    start: Start = Start::Oldest,
    // The kinds of messages to send, such as `confirmed` or `order.paid`. If empty, all are sent.
    kinds: Vec<String> = Vec::new(),
    // Sends only the messages of trips whose id starts with this.
    trip_prefix: String = String::new(),
    // The delay of the first retry. It triples with each retry, up to a minute.
    retry_delay_ms: NonZeroU32 = positive::<1000>(),
    // The deadline of one attempt, including connecting.
    timeout_ms: NonZeroU32 = positive::<10_000>(),
    // How long a crashed process keeps its shards, 1000 to 600000.
    lease_ms: u32 = 15_000,
    // The largest message with a trip's definition. Keep it below the target's limit.
    max_definition_bytes: u32 = 512 << 10,
    webhook: Option<Webhook> = None,
    nats: Option<Nats> = None,
    kafka: Option<Kafka> = None,
});

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Source {
    /// The cluster's changes.
    Feed,
    /// The shop's order events.
    Orders,
}

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Start {
    Oldest,
    End,
}

section!(Webhook {
    // The receiver. Its scheme, host and port must be in `edge.webhook_origins`.
    url: SecretString = SecretString::default(),
    // At least one is required: `whsec_` and 24 to 64 bytes in base64. List two to rotate.
    secrets: Vec<SecretString> = Vec::new(),
    // Retries before a message becomes a dead letter. The default lasts about eight minutes.
    max_retries: u32 = 12,
});

section!(Nats {
    // At least one is required. Each is `nats://HOST:PORT` or `tls://HOST:PORT`. Both use TLS to
    // another machine.
    servers: Vec<String> = Vec::new(),
    // Messages go to `SUBJECT.KIND`.
    subject: String = "seatgrid".into(),
    // A table with `username` and `password`.
    login: Option<Login> = None,
    // An authentication token. NKeys and credentials files are not supported.
    token: Option<SecretString> = None,
    // A PEM file to use instead of the system's roots. It requires TLS.
    ca_file: Option<PathBuf> = None,
});

section!(Kafka {
    // At least one is required. Each is `HOST:PORT`.
    servers: Vec<String> = Vec::new(),
    // The topic, which must exist.
    topic: String = "seatgrid".into(),
    // A table with `username` and `password`, for SASL.
    login: Option<Login> = None,
    // `SCRAM-SHA-512`, `SCRAM-SHA-256` or `PLAIN`.
    mechanism: Mechanism = Mechanism::ScramSha512,
    // Whether to connect with TLS. If unset, TLS is used to another machine.
    tls: Option<bool> = None,
    // A PEM file to use instead of the system's roots. It implies TLS.
    ca_file: Option<String> = None,
});

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Login {
    pub username: String,
    pub password: SecretString,
}

#[derive(Clone, Copy, Debug, Deserialize)]
pub enum Mechanism {
    #[serde(rename = "PLAIN")]
    Plain,
    #[serde(rename = "SCRAM-SHA-256")]
    ScramSha256,
    #[serde(rename = "SCRAM-SHA-512")]
    ScramSha512,
}
