//! Streams a trip's changes in order and without gaps.

pub(crate) mod view;

use std::cmp::Ordering;
use std::time::{Duration, Instant};

use proto::ids::{ShardId, TripId};
use proto::limits::MAX_RESPONSE_BYTES;
use proto::pb;
use proto::pb::changes_client::ChangesClient;
use proto::pb::watch_response;
use tonic::Streaming;

use crate::client::Client;
use crate::error::Error;
use crate::retry::attempt::{Attempts, Failure, Verdict};
use crate::retry::backoff::Backoff;

/// An event from a [`Watch`].
#[derive(Clone, Debug, PartialEq)]
#[expect(clippy::large_enum_variant, reason = "almost every event is a change")]
pub enum Event {
    /// The trip's full state. Sent at the start, after an update of the trip, and whenever missed
    /// changes are no longer retained. Versions restart if the trip was deleted and opened again,
    /// and can go back after a restore.
    Snapshot(Box<pb::GetTripResponse>),
    /// The next change.
    Change(pb::Change),
}

/// A stream of one trip's changes. Reconnects automatically and resumes from the last version.
#[derive(Debug)]
pub struct Watch {
    client: Client,
    trip: TripId,
    shard: ShardId,
    sequence: Sequence,
    /// The history that the sequence belongs to, once a stream has been opened.
    history: Option<u64>,
    owners: bool,
    stream: Option<Streaming<pb::WatchResponse>>,
    backoff: Backoff,
    /// Counts connection attempts, to rotate through nodes while the leader is unknown.
    turn: usize,
}

impl Client {
    /// Watches a trip's changes after `from_version`. Pass 0 to start with a snapshot.
    #[must_use]
    pub fn watch(&self, trip: &TripId, from_version: u64) -> Watch {
        self.resume_watch(trip, 0, from_version)
    }

    /// Continues from the [`Watch::incarnation`] and [`Watch::version`] of an earlier watch. Starts
    /// with a snapshot if the trip has been deleted and opened again since.
    #[must_use]
    pub fn resume_watch(&self, trip: &TripId, incarnation: u64, from_version: u64) -> Watch {
        let options = &self.shared.options;
        Watch {
            client: self.clone(),
            trip: trip.clone(),
            shard: self.shard_of(trip),
            sequence: Sequence { last: from_version, incarnation },
            history: None,
            owners: false,
            stream: None,
            backoff: Backoff::new(options.backoff_base, options.backoff_cap),
            turn: 0,
        }
    }
}

impl Watch {
    /// Asks for snapshots that list every hold, booking and block, at about 60 bytes each. A
    /// [`TripReplica`](crate::TripReplica) or view needs them to be exact on every leg.
    #[must_use]
    pub fn with_owners(self) -> Self {
        Self { owners: true, stream: None, ..self }
    }

    /// The version of the last event.
    #[must_use]
    pub fn version(&self) -> u64 {
        self.sequence.last
    }

    /// Distinguishes trips that had the same id at different times, or 0 if not yet known.
    #[must_use]
    pub fn incarnation(&self) -> u64 {
        self.sequence.incarnation
    }

    /// Waits for the next event, retrying indefinitely during outages.
    ///
    /// # Errors
    /// Fails on a non-retryable error, for example if the trip does not exist or was removed.
    pub async fn next(&mut self) -> Result<Event, Error> {
        loop {
            let Some(stream) = &mut self.stream else {
                self.open().await?;
                continue;
            };
            match stream.message().await {
                Ok(Some(pb::WatchResponse { event: Some(event) })) => {
                    match self.sequence.take(event) {
                        Step::Deliver(event) => {
                            self.backoff.reset();
                            return Ok(event);
                        }
                        Step::Skip => {}
                        // Reconnect to get the missing changes or a snapshot.
                        Step::Resume => self.lost(Duration::ZERO).await,
                    }
                }
                Ok(Some(_)) => {}
                Ok(None) => self.lost(Duration::ZERO).await,
                Err(status) => self.refused_or_lost(status.into()).await?,
            }
        }
    }

    async fn open(&mut self) -> Result<(), Error> {
        let shared = self.client.shared.clone();
        let mut route = shared.topology.route(self.shard, self.turn);
        self.turn += 1;
        if !route.node.health.allow(Instant::now()) {
            match shared.topology.another(&route.node, self.turn) {
                Some(other) => route.node = other,
                None => {
                    self.lost(Duration::ZERO).await;
                    return Ok(());
                }
            }
        }
        let mut request = tonic::Request::new(pb::WatchRequest {
            trip_id: self.trip.as_str().to_owned(),
            from_version: self.sequence.last,
            incarnation: self.sequence.incarnation,
            owners: self.owners,
        });
        // A node without a replica then redirects the watch instead of relaying it.
        proto::metadata::disable_forwarding(request.metadata_mut());
        let mut changes = ChangesClient::new(route.node.channel.clone())
            .max_decoding_message_size(MAX_RESPONSE_BYTES);
        let timeout = shared.options.attempt_timeout + shared.options.connect_timeout;
        match tokio::time::timeout(timeout, changes.watch(request)).await {
            Ok(Ok(stream)) => {
                self.accept(stream).await;
                Ok(())
            }
            Ok(Err(status)) => {
                let failure = Failure::from(status);
                if matches!(failure, Failure::Lost(_)) {
                    route.node.health.failure(Instant::now());
                }
                self.refused_or_lost(failure).await
            }
            Err(_) => {
                route.node.health.failure(Instant::now());
                self.lost(Duration::ZERO).await;
                Ok(())
            }
        }
    }

    /// Takes the stream if it continues the watch's history. A later one needs a new snapshot.
    async fn accept(&mut self, stream: tonic::Response<Streaming<pb::WatchResponse>>) {
        let header = stream.metadata().get(proto::metadata::HISTORY_KEY);
        let history: u64 = header.and_then(|id| id.to_str().ok()?.parse().ok()).unwrap_or(0);
        match history.cmp(self.history.get_or_insert(history)) {
            Ordering::Equal => self.stream = Some(stream.into_inner()),
            Ordering::Less => self.lost(Duration::ZERO).await,
            Ordering::Greater => {
                self.history = Some(history);
                self.sequence = Sequence { last: 0, incarnation: 0 };
            }
        }
    }

    async fn refused_or_lost(&mut self, failure: Failure) -> Result<(), Error> {
        match Attempts::default().classify(failure) {
            Verdict::Final(error) => Err(error),
            Verdict::Again { after, leader } => {
                let moved = leader.is_some_and(|hint| self.client.shared.topology.learn(&hint));
                if moved {
                    self.stream = None;
                } else {
                    self.lost(after).await;
                }
                Ok(())
            }
        }
    }

    /// Drops the stream and backs off before reconnecting.
    async fn lost(&mut self, after: Duration) {
        self.stream = None;
        self.client.shared.topology.stale.notify_one();
        tokio::time::sleep(after + self.backoff.next(rand::random())).await;
    }
}

/// Detects duplicate and missing versions.
#[derive(Clone, Copy, Debug)]
struct Sequence {
    /// Version of the last event that was delivered.
    last: u64,
    /// The log position at which the trip was opened or removed, or 0 if unknown.
    incarnation: u64,
}

#[derive(Debug, PartialEq)]
#[expect(clippy::large_enum_variant, reason = "almost every event is a change")]
enum Step {
    Deliver(Event),
    /// An event that was delivered already.
    Skip,
    /// An event is missing: open the stream again from the last version.
    Resume,
}

impl Sequence {
    fn take(&mut self, event: watch_response::Event) -> Step {
        match event {
            watch_response::Event::Snapshot(trip) => {
                let is_known = self.incarnation != 0 && trip.incarnation != 0;
                if is_known && trip.incarnation < self.incarnation {
                    // A lagging replica has an earlier trip of this id, and would send its changes.
                    return Step::Resume;
                }
                let is_reopened = is_known && trip.incarnation > self.incarnation;
                if trip.version < self.last && !is_reopened {
                    // The snapshot comes from a lagging replica.
                    return Step::Skip;
                }
                *self = Self { last: trip.version, incarnation: trip.incarnation };
                Step::Deliver(Event::Snapshot(Box::new(trip)))
            }
            watch_response::Event::Change(change) if change.version <= self.last => Step::Skip,
            watch_response::Event::Change(change) if change.version == self.last + 1 => {
                self.last = change.version;
                if let Some(position) = change.position
                    && removes_trip(&change)
                {
                    self.incarnation = position.index;
                }
                Step::Deliver(Event::Change(change))
            }
            watch_response::Event::Change(_) => Step::Resume,
        }
    }
}

/// Whether this is a trip's last change.
pub(crate) fn removes_trip(change: &pb::Change) -> bool {
    matches!(change.kind(), pb::ChangeKind::Deleted | pb::ChangeKind::Archived)
        && change.hold_id.is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn change(version: u64) -> watch_response::Event {
        watch_response::Event::Change(pb::Change { version, ..Default::default() })
    }

    fn snapshot(version: u64) -> watch_response::Event {
        watch_response::Event::Snapshot(pb::GetTripResponse { version, ..Default::default() })
    }

    #[test]
    fn each_version_is_delivered_once_and_in_order() {
        let mut sequence = Sequence { last: 0, incarnation: 0 };
        assert!(matches!(sequence.take(snapshot(4)), Step::Deliver(_)));
        assert!(matches!(sequence.take(change(5)), Step::Deliver(_)));
        assert_eq!(sequence.take(change(5)), Step::Skip);
        assert_eq!(sequence.take(change(7)), Step::Resume);
        assert_eq!(sequence.last, 5, "a gap delivers nothing");
        assert!(matches!(sequence.take(change(6)), Step::Deliver(_)));
    }

    #[test]
    fn only_a_later_incarnation_restarts_the_versions() {
        let snapshot = |incarnation, version| {
            watch_response::Event::Snapshot(pb::GetTripResponse {
                incarnation,
                version,
                ..Default::default()
            })
        };
        let mut sequence = Sequence { last: 5, incarnation: 10 };
        assert!(matches!(sequence.take(snapshot(20, 1)), Step::Deliver(_)));
        assert_eq!(sequence.take(snapshot(10, 6)), Step::Resume);
        assert!(matches!(sequence.take(change(2)), Step::Deliver(_)));
    }

    #[test]
    fn a_snapshot_fills_a_gap_but_never_goes_back() {
        let mut sequence = Sequence { last: 5, incarnation: 0 };
        assert!(matches!(sequence.take(snapshot(9)), Step::Deliver(_)));
        assert_eq!(sequence.take(snapshot(8)), Step::Skip);
        assert!(matches!(sequence.take(change(10)), Step::Deliver(_)));
    }
}
