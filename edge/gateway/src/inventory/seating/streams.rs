//! Streams of snapshots and deltas.
//!
//! All clients with the same view of a trip share one task, which reads the trip again when its
//! upstream watch reports a change. Nothing is queued: a slow client gets one larger delta.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use axum::response::Response;
use base::time::Time;
use bytes::Bytes;
use futures::{StreamExt as _, future, stream};
use identity::auth::api_keys::ApiKey;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::{SeatMap, Snapshot};
use crate::app::App;
use crate::inventory::watch::{HEARTBEAT, HEARTBEAT_INTERVAL, Versions, respond};

const BATCH_INTERVAL: Duration = Duration::from_millis(250);
/// The pause after a read is at least this many times as long, which protects a busy node.
const PAUSE_PER_READ: u32 = 3;
/// Channels are released, and classes and sales close, without a change of the version.
const IDLE_READ_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(crate) struct Streams(Mutex<HashMap<String, watch::Sender<Update>>>);

#[derive(Clone)]
struct Update {
    current: Arc<Snapshot>,
    /// The previous snapshot, and the event that leads from it to `current`.
    step: Option<(Arc<Snapshot>, Bytes)>,
}

impl SeatMap {
    /// Streams a snapshot and then its changes, for at most `limit` and while `key` is valid.
    pub fn stream(self, app: &App, limit: Option<Duration>, key: Option<Arc<ApiKey>>) -> Response {
        let mut updates = self.subscribe(app);
        let sent = updates.borrow_and_update().current.clone();
        let first = stream::iter([sent.event()]);
        let events = first.chain(stream::unfold(Client { updates, sent }, Client::next));
        let end = async move {
            match limit {
                Some(limit) => sleep(limit).await,
                None => future::pending().await,
            }
        };
        respond(app.clone(), events.take_until(end), key)
    }

    fn subscribe(self, app: &App) -> watch::Receiver<Update> {
        let history = app.cluster.history();
        let incarnation = self.trip().incarnation;
        let legs = self.query.legs().ok();
        let Self { id, viewer, stream_names, .. } = &self;
        let key = format!("{history} {id} {incarnation} {legs:?} {viewer:?} {stream_names:?}");
        let current = self.snapshot().clone();
        let mut open = app.streams.0.lock();
        let start = || {
            let updates = watch::Sender::new(Update { current, step: None });
            let versions = app.watches.versions(history, &self.id, &self.read);
            tokio::spawn(follow(app.clone(), key.clone(), self, versions, updates.clone()));
            updates
        };
        open.entry(key.clone()).or_insert_with(start).subscribe()
    }
}

/// Publishes snapshots until the last client or the trip has gone, or a read fails.
async fn follow(
    app: App,
    key: String,
    map: SeatMap,
    mut versions: Versions,
    updates: watch::Sender<Update>,
) {
    let id = map.id.clone();
    let query = map.query;
    let viewer = map.viewer.clone();
    let incarnation = map.trip().incarnation;
    let names = map.stream_names;
    let is_same = |map: &SeatMap| {
        map.trip().incarnation == incarnation && (names.is_none() || map.names_id() == names)
    };
    drop(map);
    let mut pause = BATCH_INTERVAL;
    loop {
        let old = updates.borrow().current.clone();
        let version = tokio::select! {
            version = next_version(&mut versions, &old, pause) => version,
            () = updates.closed() => {
                // Checked under the lock, because a new client may be subscribing.
                let mut open = app.streams.0.lock();
                if updates.is_closed() {
                    open.remove(&key);
                    return;
                }
                continue;
            }
        };
        let Some(version) = version else { break };
        let started = Instant::now();
        let read = SeatMap::read(&app, &id, query.with_min_version(version), viewer.clone()).await;
        let current = match read {
            Ok(map) if is_same(&map) => map.snapshot().clone(),
            _ => break,
        };
        if let Some(event) = current.event_after(&old) {
            updates.send_replace(Update { current, step: Some((old, event)) });
        }
        pause = BATCH_INTERVAL.max(started.elapsed() * PAUSE_PER_READ);
    }
    app.streams.0.lock().remove(&key);
}

/// The version to read next, or `None` if the watch has ended.
async fn next_version(versions: &mut Versions, old: &Snapshot, pause: Duration) -> Option<u64> {
    let opens_in = old.sale_opens_at().and_then(|at| u64::try_from(at.0 - Time::now().0).ok());
    let idle = opens_in.map_or(Duration::MAX, Duration::from_millis).min(IDLE_READ_INTERVAL);
    timeout(idle, versions.after(old.version())).await.unwrap_or(Some(()))?;
    sleep(pause).await;
    Some(versions.latest().max(old.version()))
}

struct Client {
    updates: watch::Receiver<Update>,
    sent: Arc<Snapshot>,
}

impl Client {
    async fn next(mut self) -> Option<(Bytes, Self)> {
        let Ok(changed) = timeout(HEARTBEAT_INTERVAL, self.updates.changed()).await else {
            return Some((HEARTBEAT, self));
        };
        changed.ok()?;
        let Update { current, step } = self.updates.borrow_and_update().clone();
        let event = match step {
            Some((previous, event)) if Arc::ptr_eq(&previous, &self.sent) => event,
            _ => current.event_after(&self.sent).unwrap_or(HEARTBEAT),
        };
        Some((event, Self { sent: current, ..self }))
    }
}
