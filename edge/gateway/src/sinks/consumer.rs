//! Runs a sink as a member of its consumer group.

use std::sync::Arc;
use std::time::Duration;

use base::config::sinks::Start;
use client_sdk::{Delivery, FeedStart, GroupOptions};
use tokio::task::JoinSet;

use super::Sink;
use crate::app::App;

const BATCH_CHANGES: u32 = 1000;

/// Delivers this process's shards concurrently, until the edge stops.
pub(crate) async fn run(app: App, sink: Arc<Sink>) {
    let join =
        sink.attempts.until_ok(|| async { Ok(app.cluster.client.consumer(options(&sink)).await?) });
    let Some(mut consumer) = app.shutdown.run_until_cancelled(join).await else { return };
    let mut deliveries = JoinSet::new();
    loop {
        tokio::select! {
            next = consumer.next() => match next {
                Ok(delivery) => drop(deliveries.spawn(deliver(sink.clone(), delivery))),
                Err(error) => tracing::error!(sink = sink.name, %error, "cannot read the feed"),
            },
            Some(_) = deliveries.join_next() => {}
            () = app.shutdown.cancelled() => break,
        }
    }
    deliveries.shutdown().await;
    consumer.close().await;
}

fn options(sink: &Sink) -> GroupOptions {
    let start = match sink.config.start {
        Start::Oldest => FeedStart::Oldest,
        Start::End => FeedStart::End,
    };
    let lease = Duration::from_millis(sink.config.lease_ms.into());
    GroupOptions::new(sink.group()).start(start).lease(lease).max_changes(BATCH_CHANGES)
}

async fn deliver(sink: Arc<Sink>, delivery: Delivery) {
    tokio::select! {
        () = sink.deliver(delivery.shard.get(), &delivery.changes) => {}
        () = delivery.revoked() => return,
    }
    if let Err(error) = delivery.commit().await {
        tracing::warn!(sink = sink.name, %error, "cannot commit; the batch may be sent again");
    }
}
