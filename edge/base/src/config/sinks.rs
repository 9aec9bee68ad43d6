//! The tables below `[edge.sinks]`. `docs/gateway/sinks.md` describes every key.

use std::num::NonZeroU32;
use std::path::PathBuf;

use secrecy::SecretString;
use serde::Deserialize;

use super::sections::{positive, section};

section!(Sink {
    source: Source = Source::Feed,
    start: Start = Start::Oldest,
    kinds: Vec<String> = Vec::new(),
    trip_prefix: String = String::new(),
    retry_delay_ms: NonZeroU32 = positive::<1000>(),
    timeout_ms: NonZeroU32 = positive::<10_000>(),
    lease_ms: u32 = 15_000,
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
    url: SecretString = SecretString::default(),
    secrets: Vec<SecretString> = Vec::new(),
    max_retries: u32 = 12,
});

section!(Nats {
    servers: Vec<String> = Vec::new(),
    subject: String = "seatgrid".into(),
    login: Option<Login> = None,
    token: Option<SecretString> = None,
    ca_file: Option<PathBuf> = None,
});

section!(Kafka {
    servers: Vec<String> = Vec::new(),
    topic: String = "seatgrid".into(),
    login: Option<Login> = None,
    mechanism: Mechanism = Mechanism::ScramSha512,
    tls: bool = false,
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
