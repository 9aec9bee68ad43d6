//! Runs a sink whose source is the order event log. One process at a time leases its cursor.

use std::sync::Arc;
use std::time::Duration;

use base::config::sinks::Start;
use base::error::{Error, Result};
use base::store::{Store, row, sql};
use base::time::Time;
use base::{crash, ids};
use futures::future::BoxFuture;
use tokio::time::{sleep, timeout};

use super::Sink;
use super::message::Message;
use crate::app::App;
use crate::history::counter;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
const BATCH_EVENTS: i64 = 500;

/// Implemented by the layer that has the orders. Events are numbered without gaps.
pub trait OrderLog: Send + Sync {
    /// The numbers of the last purged event and of the newest one.
    fn bounds(&self) -> BoxFuture<'_, Result<(i64, i64)>>;

    /// The messages for the events after `after` and up to `last`.
    fn read(&self, after: i64, last: i64) -> BoxFuture<'_, Result<Vec<Message>>>;
}

pub(super) struct Cursor {
    pub(super) position: i64,
    pub(super) end_position: i64,
    pub(super) lease_until: Time,
}
row!(Cursor: position, end_position, lease_until);

impl Cursor {
    /// `None` until the sink has run.
    pub(super) async fn read(store: &Store, sink: &Sink) -> Result<Option<Self>> {
        sql!("SELECT * FROM sink_cursors WHERE sink = $1", sink.name).optional(&store.reader).await
    }
}

/// The last event that no configured sink needs any more.
pub async fn delivered_through(app: &App) -> Result<i64> {
    let mut last = i64::MAX;
    for sink in app.sinks.iter().filter(|sink| sink.sends_orders()) {
        last = last.min(Cursor::read(&app.store, sink).await?.map_or(0, |it| it.position));
    }
    Ok(last)
}

/// Delivers whenever this process has the lease, until the edge stops.
pub async fn run(app: App, sink: Arc<Sink>, log: Arc<dyn OrderLog>) {
    let consumer = Consumer { app: &app, sink: &sink, log: &*log, token: ids::new() };
    let work = async {
        loop {
            app.cluster.until_agreed().await;
            let gate = app.cluster.gate();
            let delivered = tokio::select! {
                delivered = consumer.deliver_while_leased() => delivered,
                // A restore of the database takes the cursor and the events' numbers back.
                () = app.cluster.next_run(&gate.run) => Ok(()),
            };
            if let Err(error) = delivered {
                sink.attempts.begin().failed(&error);
            }
            sleep(consumer.renewal_interval()).await;
        }
    };
    app.shutdown.run_until_cancelled(work).await;
    let release = "UPDATE sink_cursors SET lease_until = 0 WHERE sink = $1 AND lease = $2";
    if let Err(error) = sql!(release, sink.name, consumer.token).execute(&app.store.writer).await {
        tracing::warn!(sink = sink.name, %error, "cannot release the lease; it will expire");
    }
}

struct Consumer<'a> {
    app: &'a App,
    sink: &'a Sink,
    log: &'a dyn OrderLog,
    token: String,
}

impl Consumer<'_> {
    fn renewal_interval(&self) -> Duration {
        Duration::from_millis(self.sink.config.lease_ms.into()) / 3
    }

    async fn deliver_while_leased(&self) -> Result<()> {
        let Some(position) = self.lease().await? else { return Ok(()) };
        tokio::select! {
            lost = self.keep_lease() => lost,
            moved = self.deliver_from(position) => moved,
        }
    }

    /// Takes or renews the lease and returns the position. `None` if another process has it.
    async fn lease(&self) -> Result<Option<i64>> {
        let upsert = "INSERT INTO sink_cursors AS stored
                (sink, position, end_position, lease, lease_until) VALUES ($1, $2, $3, $4, $5)
            ON CONFLICT (sink) DO UPDATE SET end_position = $3, lease = $4, lease_until = $5
            WHERE stored.lease = $4 OR stored.lease_until < $6 RETURNING position";
        let Sink { name, config, .. } = self.sink;
        let (purged, end) = self.log.bounds().await?;
        let start = match config.start {
            Start::Oldest => purged,
            Start::End => end,
        };
        let now = Time::now();
        let lease_ms = config.lease_ms.into();
        let upsert = sql!(upsert, name, start, end, self.token, now.plus_ms(lease_ms), now);
        Ok(upsert.optional::<(i64,)>(&self.app.store.writer).await?.map(|(position,)| position))
    }

    /// Returns once the lease is lost or may have expired.
    async fn keep_lease(&self) -> Result<()> {
        loop {
            sleep(self.renewal_interval()).await;
            let renewed = timeout(self.renewal_interval() * 2, self.lease()).await;
            if renewed.map_err(|_| Error::timed_out())??.is_none() {
                return Ok(());
            }
        }
    }

    /// Returns once another process or a restore has changed the cursor.
    async fn deliver_from(&self, mut position: i64) -> Result<()> {
        let Sink { name, config, .. } = self.sink;
        let commit = "UPDATE sink_cursors SET position = $3
            WHERE sink = $1 AND lease = $2 AND position = $4";
        loop {
            let (_, end) = self.log.bounds().await?;
            let last = end.min(position + BATCH_EVENTS);
            if last > position {
                let mut messages = self.log.read(position, last).await?;
                messages.retain(|message| {
                    message.trip_id.starts_with(&config.trip_prefix)
                        && (config.kinds.is_empty() || config.kinds.contains(&message.kind))
                });
                if !messages.is_empty() {
                    counter::ensure_current(self.app).await?;
                    self.sink.send(0, &messages).await;
                    crash::point("order_events_sent");
                }
                let commit = sql!(commit, name, self.token, last, position);
                if commit.execute(&self.app.store.writer).await? == 0 {
                    return Ok(());
                }
                position = last;
            }
            if last == end {
                sleep(POLL_INTERVAL).await;
            }
        }
    }
}
