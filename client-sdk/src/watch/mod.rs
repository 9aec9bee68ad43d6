//! Streams a trip's changes in order and without gaps.

mod stream;
pub(crate) mod view;

use std::cmp::Ordering;
use std::sync::Arc;
use std::time::Duration;

use proto::code::{Retry, meaning};
use proto::ids::{ShardId, TripId};
use proto::limits::MAX_RESPONSE_BYTES;
use proto::pb;
use proto::pb::changes_client::ChangesClient;
use proto::pb::watch_response;
use tokio::time::{Instant, sleep};

use self::stream::{OpenStream, PROGRESS_MS, Received, SILENCE};
use crate::backoff::Backoff;
use crate::client::Client;
use crate::error::Error;
use crate::pipeline::Lost;
use crate::replica::event::{Event, removes_trip};
use crate::retry::attempt::Failure;
use crate::topology::routes::Route;

/// The most that the silence limit grows to.
const MAX_SILENCE: Duration = Duration::from_secs(60);

/// While a stream takes longer than this to open, the client looks for another leader.
const SLOW_OPEN: Duration = Duration::from_millis(100);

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
    stream: Option<OpenStream>,
    /// Doubles after each silent stream, so that a large snapshot gets through.
    silence: Duration,
    /// Whether the next stream avoids the leader.
    avoids_leader: bool,
    /// Whether the last stream was meant for the leader.
    was_direct: bool,
    max_outage: Option<Duration>,
    /// Since when the watch has been without a stream that works.
    outage_since: Option<Instant>,
    backoff: Backoff,
    /// Rotates through the nodes while the leader is unknown or avoided.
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
            silence: SILENCE,
            avoids_leader: false,
            was_direct: true,
            max_outage: None,
            outage_since: None,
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

    /// Makes [`Watch::next`] fail with [`Error::Unavailable`] once no node has served the watch for
    /// this long. The watch can be used again afterwards.
    #[must_use]
    pub fn max_outage(self, max_outage: Duration) -> Self {
        Self { max_outage: Some(max_outage), ..self }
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

    /// Waits for the next event. Retries during an outage, up to [`Watch::max_outage`].
    ///
    /// # Errors
    /// Fails on a non-retryable error, for example if the trip does not exist or was removed.
    pub async fn next(&mut self) -> Result<Event, Error> {
        loop {
            let Some(stream) = &mut self.stream else {
                self.check_outage()?;
                self.open().await?;
                continue;
            };
            match stream.receive(&self.client.shared.topology, self.shard, self.silence).await {
                Received::Message(pb::WatchResponse { event: Some(event), .. }) => {
                    match self.sequence.take(event) {
                        Step::Deliver(event) => {
                            self.note_served();
                            return Ok(event);
                        }
                        Step::Skip => {}
                        // Reconnect to get the missing changes or a snapshot.
                        Step::Resume => self.lost(Duration::ZERO).await,
                    }
                }
                // The first mark precedes a snapshot, and says nothing about the node's leader.
                Received::Message(_) if stream.marks > 1 => self.note_served(),
                Received::Message(_) => {}
                Received::Moved => {
                    self.stream = None;
                    self.avoids_leader = false;
                }
                Received::Silent => {
                    stream.connection.liveness.set_suspect();
                    self.outage_since.get_or_insert(Instant::now() - self.silence);
                    self.stream = None;
                    self.avoids_leader = self.was_direct;
                    self.silence = (self.silence * 2).min(MAX_SILENCE);
                }
                Received::Ended => self.lost(Duration::ZERO).await,
                Received::Failed(status) => {
                    let failure = Failure::from(status);
                    if !self.was_direct && failure.is_without_leader() {
                        stream.connection.liveness.set_suspect();
                    }
                    self.refused_or_lost(failure).await?;
                }
            }
        }
    }

    fn note_served(&mut self) {
        self.backoff.reset();
        self.silence = SILENCE;
        self.outage_since = None;
    }

    fn check_outage(&mut self) -> Result<(), Error> {
        let outage = self.outage_since.get_or_insert_with(Instant::now).elapsed();
        if self.max_outage.is_none_or(|max| outage <= max) {
            return Ok(());
        }
        self.outage_since = None;
        let message = format!("no node has served the watch for {} ms", outage.as_millis());
        let message = self.client.shared.topology.with_foreign_addresses(&message);
        Err(Error::Unavailable { message })
    }

    async fn open(&mut self) -> Result<(), Error> {
        let shared = self.client.shared.clone();
        let topology = &shared.topology;
        let Route { node, forward, moves } =
            topology.route(self.shard, self.turn, self.avoids_leader, Instant::now());
        self.turn += usize::from(forward || moves == 0);
        self.was_direct = !forward;
        if node.health.is_foreign() {
            self.lost(Duration::ZERO).await;
            return Ok(());
        }
        let mut request = tonic::Request::new(pb::WatchRequest {
            trip_id: self.trip.as_str().to_owned(),
            from_version: self.sequence.last,
            incarnation: self.sequence.incarnation,
            owners: self.owners,
            progress_ms: PROGRESS_MS,
        });
        // A node without a replica then redirects the watch instead of relaying it.
        if !forward {
            proto::metadata::disable_forwarding(request.metadata_mut());
        }
        let connection = node.connection();
        let mut changes = ChangesClient::new(connection.channel.clone())
            .max_decoding_message_size(MAX_RESPONSE_BYTES);
        let timed_out = async {
            sleep(SLOW_OPEN).await;
            let _polling = topology.refresh.poll();
            sleep(shared.options.attempt_timeout + shared.options.connect_timeout).await;
        };
        let failure = tokio::select! {
            biased;
            opened = changes.watch(request) => match opened {
                Ok(response) => {
                    let history = history_of(&response);
                    self.accept(history, OpenStream::new(response.into_inner(), connection, moves))
                        .await;
                    return Ok(());
                }
                Err(status) => Failure::from(status),
            },
            () = topology.moved_since(self.shard, moves) => {
                self.avoids_leader = false;
                return Ok(());
            }
            () = timed_out => {
                connection.liveness.set_suspect();
                Failure::Lost(Lost::TimedOut)
            }
        };
        if let Some(answer) = failure.other_cluster() {
            topology.refused_by_other_cluster(Arc::as_ptr(&node).addr(), answer);
        } else if matches!(failure, Failure::Lost(_)) {
            node.health.failure(Instant::now().into_std());
        } else if forward && failure.is_without_leader() {
            connection.liveness.set_suspect();
        }
        self.refused_or_lost(failure).await
    }

    /// Takes the stream if it continues the watch's history. A later one needs a new snapshot.
    async fn accept(&mut self, history: u64, stream: OpenStream) {
        match history.cmp(self.history.get_or_insert(history)) {
            Ordering::Equal => {
                self.stream = Some(stream);
                self.outage_since = None;
            }
            Ordering::Less => self.lost(Duration::ZERO).await,
            Ordering::Greater => {
                self.history = Some(history);
                self.sequence = Sequence { last: 0, incarnation: 0 };
            }
        }
    }

    async fn refused_or_lost(&mut self, failure: Failure) -> Result<(), Error> {
        let Failure::Problem(problem) = failure else {
            self.lost(Duration::ZERO).await;
            return Ok(());
        };
        if meaning(problem.code()).retry != Retry::SameId {
            return Err(Error::from(*problem));
        }
        let topology = &self.client.shared.topology;
        let has_moved = problem.leader.as_ref().is_some_and(|hint| topology.learn(hint));
        if has_moved {
            self.stream = None;
            self.avoids_leader = false;
        } else {
            self.lost(Duration::from_millis(problem.retry_after_ms)).await;
        }
        Ok(())
    }

    /// Drops the stream and backs off. The next one takes the other route.
    async fn lost(&mut self, after: Duration) {
        self.stream = None;
        self.avoids_leader = self.was_direct;
        self.client.shared.topology.refresh.request();
        sleep(after + self.backoff.next(rand::random())).await;
    }
}

/// The history that a stream's versions belong to.
fn history_of<T>(response: &tonic::Response<T>) -> u64 {
    let header = response.metadata().get(proto::metadata::HISTORY_KEY);
    header.and_then(|id| id.to_str().ok()?.parse().ok()).unwrap_or(0)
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
