//! The state of the sinks, for operators and metrics.

use std::time::Duration;

use base::error::Result;
use base::time::Time;
use client_sdk::pb;
use metrics::{counter, gauge};
use serde::Serialize;
use utoipa::ToSchema;

use super::Sink;
use super::order_log::Cursor;
use crate::app::App;

/// A scrape must not wait for a cluster that is down.
const SCRAPE_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Serialize, ToSchema)]
pub(super) struct SinkStatus {
    name: String,
    state: SinkState,
    /// Changes or order events that are not committed yet.
    lag: u64,
    dead_letters: i64,
    /// Shards on which the sink has stopped until its group is reset.
    expired_shards: Vec<u32>,
    /// The failure that this process is retrying.
    error: Option<String>,
    /// When the receiver answered 410, unless the sink was resumed since.
    paused_at: Option<Time>,
}

#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum SinkState {
    Running,
    Starting,
    Failing,
    CursorExpired,
    Paused,
}

pub(super) async fn read(app: &App) -> Result<Vec<SinkStatus>> {
    if app.sinks.is_empty() {
        return Ok(Vec::new());
    }
    let shards = app.cluster.client.describe_feed().await?;
    futures::future::try_join_all(app.sinks.iter().map(|sink| status(app, sink, &shards))).await
}

async fn status(app: &App, sink: &Sink, shards: &[pb::ShardFeed]) -> Result<SinkStatus> {
    let name = sink.group();
    let error = sink.attempts.error();
    let mut lag = 0;
    let mut leased = 0;
    let mut expired_shards = Vec::new();
    if sink.sends_orders()
        && let Some(cursor) = Cursor::read(&app.store, sink).await?
    {
        lag = (cursor.end_position - cursor.position).max(0).cast_unsigned();
        // One lease covers the orders of all shards.
        leased = if cursor.lease_until.has_passed() { 0 } else { shards.len() };
    }
    for shard in shards.iter().filter(|_| !sink.sends_orders()) {
        let Some(group) = shard.groups.iter().find(|group| group.name == name) else { continue };
        lag += group.lag(shard.end_offset);
        leased += usize::from(Time::from_wire(group.lease_until_ms) > Some(Time::now()));
        expired_shards.extend((group.offset < shard.first_offset).then_some(shard.shard));
    }
    let paused_at = sink.pause.reload().await?;
    let state = match error {
        _ if paused_at.is_some() => SinkState::Paused,
        _ if !expired_shards.is_empty() => SinkState::CursorExpired,
        Some(_) => SinkState::Failing,
        None if leased < shards.len() => SinkState::Starting,
        None => SinkState::Running,
    };
    let dead_letters = sink.dead_letters.count().await?;
    Ok(SinkStatus {
        name: sink.name.clone(),
        state,
        lag,
        dead_letters,
        expired_shards,
        error,
        paused_at,
    })
}

#[base::boxed]
pub async fn update_gauges(app: &App) {
    // These need neither the cluster nor the database.
    for sink in &app.sinks {
        let labels = [("sink", sink.name.clone())];
        gauge!("sink_paused", &labels).set(f64::from(sink.pause.is_paused()));
        gauge!("sink_failing", &labels).set(f64::from(sink.attempts.error().is_some()));
        counter!("sink_delivered_total", &labels).increment(0);
        counter!("sink_failures_total", &labels).increment(0);
    }
    let Ok(Ok(sinks)) = tokio::time::timeout(SCRAPE_TIMEOUT, read(app)).await else {
        return tracing::warn!("cannot update sink gauges");
    };
    for sink in sinks {
        let labels = [("sink", sink.name)];
        gauge!("sink_lag", &labels).set(sink.lag as f64);
        gauge!("sink_cursor_expired", &labels).set(sink.expired_shards.len() as f64);
        gauge!("sink_dead_letters", &labels).set(sink.dead_letters as f64);
    }
}
