//! Sinks copy the change feed or the order events to a webhook or a message broker.

mod attempts;
pub(crate) mod consumer;
mod dead_letters;
#[cfg(feature = "kafka")]
mod kafka;
mod message;
mod nats;
pub mod order_log;
mod pause;
mod routes;
pub mod status;
pub mod webhook;

use std::sync::Arc;

use base::cluster::Cluster;
use base::config::{Config, sinks as config};
use base::error::{Error, Result};
use base::jobs::{Policy, Progress};
use base::outside::Class;
use base::store::Store;
use base::validate;
use client_sdk::pb;
use reqwest::Url;

use self::attempts::Attempts;
use self::dead_letters::{DeadLetters, Redeliver};
use self::message::in_trip_order;
use self::pause::Pause;
use crate::app::{App, Service, Tasks};
use crate::inventory::SINK_GROUP_PREFIX;
use crate::inventory::changes::FeedChange;

pub use self::message::Message;

pub const SERVICE: Service = Service { direct_routes: routes::routes, tasks, ..Service::NONE };

fn tasks(tasks: &mut Tasks<'_>) {
    for sink in tasks.app.sinks.clone().into_iter().filter(|sink| !sink.sends_orders()) {
        tasks.spawn(consumer::run(tasks.app.clone(), sink));
    }
    // A process without sinks leaves the jobs to the others.
    if !tasks.app.sinks.is_empty() {
        tasks.jobs(Policy { long: true, ..Policy::UNTIL_DONE }, redeliver);
        tasks.every("sink pauses", pause::POLL_MS, reload_pauses);
    }
}

async fn reload_pauses(app: App) -> Result<()> {
    for sink in &app.sinks {
        sink.pause.reload().await?;
    }
    Ok(())
}

/// Makes one attempt for each queued letter. There is one job per sink, which keeps their order.
async fn redeliver(app: App, Redeliver(name): Redeliver) -> Result<Progress> {
    let sink = app.sinks.iter().find(|sink| sink.name == name).map(Arc::as_ref);
    let Some(Sink { target: Target::Webhook(webhook), dead_letters, attempts, .. }) = sink else {
        // Another process may be configured with this webhook.
        return Ok(Progress::waiting());
    };
    while let Some(letter) = dead_letters.next_queued().await? {
        app.cluster.ensure_agreed()?;
        if let Err(undelivered) = webhook.endpoint.post(&letter.id, letter.body.clone()).await {
            let error = undelivered.failure.into();
            attempts.begin().failed(&error);
            dead_letters.failed_again(&letter.id, &error).await?;
        } else {
            attempts.delivered(1);
            dead_letters.remove(&letter.id).await?;
        }
    }
    Ok(Progress::Done)
}

pub struct Sink {
    name: String,
    config: config::Sink,
    kinds: Vec<pb::ChangeKind>,
    target: Target,
    attempts: Attempts,
    dead_letters: DeadLetters,
    pause: Pause,
}

enum Target {
    Webhook(webhook::Webhook),
    Nats(Box<nats::Nats>),
    #[cfg(feature = "kafka")]
    Kafka(Box<kafka::Kafka>),
}

impl Sink {
    /// Checks the settings of every sink, without connecting.
    pub fn all(config: &Config, store: &Store, cluster: &Cluster) -> Result<Vec<Arc<Self>>> {
        let origins = webhook::allowed_origins(config)?;
        let sinks = config.sinks.iter().map(|(name, sink)| {
            let invalid =
                |error| Error::invalid(&format!("edge.sinks.{}", name.escape_debug()), error);
            let target = Target::new(name, sink, config, &origins);
            target
                .and_then(|target| Self::new(name, sink, target, store, cluster))
                .map(Arc::new)
                .map_err(invalid)
        });
        sinks.collect()
    }

    fn new(
        name: &str,
        config: &config::Sink,
        target: Target,
        store: &Store,
        cluster: &Cluster,
    ) -> Result<Self> {
        if name.len() > 48 || !is_identifier(name) {
            return Err(Error::invalid("name", "must be 1 to 48 letters, digits, _ or -"));
        }
        validate::number("lease_ms", config.lease_ms, 1000..=600_000)?;
        // The layer that has the order events checks their kinds.
        let kinds = config
            .kinds
            .iter()
            .filter(|_| config.source == config::Source::Feed)
            .map(|word| validate::variant("kinds", word, pb::ChangeKind::as_str_name));
        Ok(Self {
            name: name.into(),
            config: config.clone(),
            kinds: kinds.collect::<Result<_>>()?,
            target,
            pause: Pause::new(store, cluster, name),
            attempts: Attempts::new(name, config.retry_delay_ms),
            dead_letters: DeadLetters { store: store.clone(), sink: name.into() },
        })
    }

    pub fn sends_orders(&self) -> bool {
        self.config.source == config::Source::Orders
    }

    fn group(&self) -> String {
        format!("{SINK_GROUP_PREFIX}{}", self.name)
    }

    fn wants(&self, record: &pb::FeedChange) -> bool {
        let wanted =
            |change: &pb::Change| self.kinds.is_empty() || self.kinds.contains(&change.kind());
        record.trip_id.starts_with(&self.config.trip_prefix)
            && record.change.as_ref().is_some_and(wanted)
    }

    /// Completes when every change is acknowledged, filtered out or stored as a dead letter.
    async fn deliver(&self, shard: u32, changes: &[pb::FeedChange]) {
        let wanted = changes.iter().filter(|record| self.wants(record)).cloned();
        let max_bytes = self.config.max_definition_bytes as usize;
        let messages = Vec::from_iter(
            wanted.map(|record| Message::new(FeedChange::new(shard, record), max_bytes)),
        );
        self.send(shard, &messages).await;
    }

    async fn send(&self, shard: u32, messages: &[Message]) {
        self.pause.until_running().await;
        match &self.target {
            Target::Webhook(webhook) => {
                in_trip_order(messages, |message| self.post(webhook, shard, message)).await;
            }
            Target::Nats(nats) => nats.deliver(messages, &self.attempts).await,
            #[cfg(feature = "kafka")]
            Target::Kafka(kafka) => kafka.deliver(messages, &self.attempts).await,
        }
    }

    async fn post(&self, webhook: &webhook::Webhook, shard: u32, message: &Message) {
        let mut operation = self.attempts.begin();
        let error = loop {
            self.pause.until_running().await;
            let posted = webhook.endpoint.post(&message.id, message.body.clone()).await;
            let Err(undelivered) = posted else {
                return self.attempts.delivered(1);
            };
            let class = undelivered.failure.class;
            let error = Error::from(undelivered.failure);
            operation.failed(&error);
            if undelivered.is_gone {
                self.attempts.until_ok(|| self.pause.begin()).await;
                // The message has all its retries again after the pause.
                operation = self.attempts.begin();
            } else if class == Class::Rejected || operation.failures > webhook.max_retries {
                break error;
            } else {
                operation.back_off(undelivered.retry_after).await;
            }
        };
        drop(operation);
        tracing::error!(sink = self.name, id = message.id, %error, "storing a dead letter");
        self.attempts.until_ok(|| self.dead_letters.add(shard, message, &error)).await;
    }
}

impl Target {
    fn new(name: &str, config: &config::Sink, edge: &Config, origins: &[Url]) -> Result<Self> {
        let timeout_ms = config.timeout_ms;
        match (&config.webhook, &config.nats, &config.kafka) {
            (Some(hook), None, None) => {
                Ok(Self::Webhook(webhook::Webhook::new(hook, origins, timeout_ms)?))
            }
            (None, Some(nats), None) => {
                let id_prefix = nats::id_prefix(name, config.source, nats, edge);
                Ok(Self::Nats(nats::Nats::new(nats, edge, id_prefix, timeout_ms)?.into()))
            }
            #[cfg(feature = "kafka")]
            (None, None, Some(kafka)) => {
                Ok(Self::Kafka(kafka::Kafka::new(kafka, edge, timeout_ms)?.into()))
            }
            #[cfg(not(feature = "kafka"))]
            (None, None, Some(_)) => {
                Err(Error::invalid("kafka", "this binary was built without `--features kafka`"))
            }
            _ => Err(Error::invalid("target", "set exactly one of webhook, nats and kafka")),
        }
    }
}

fn is_identifier(text: &str) -> bool {
    !text.is_empty()
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(&byte))
}
