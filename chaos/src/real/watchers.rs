//! Checks watch streams under faults: all watchers receive the same changes, once and in order,
//! including every acknowledged one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb::{self, ChangeKind};
use client_sdk::{Client, Error, Event, Options, Position, TripView};
use parking_lot::Mutex;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::cluster::{POLL, SERVING_TIMEOUT};
use super::history::Record;
use crate::verify::call::{Kind, Outcome};

/// Number of watched trips.
const TRIPS: usize = 3;

/// Watchers per trip, each with its own client.
const WATCHERS: usize = 2;

/// All watchers of a run.
#[derive(Debug)]
pub struct Watchers {
    watched: Vec<Watched>,
    /// The watch tasks, aborted on drop.
    _following: JoinSet<()>,
}

/// One watcher of one trip.
#[derive(Debug)]
struct Watched {
    trip: TripId,
    received: Arc<Mutex<Received>>,
}

/// Events received by a watcher.
#[derive(Clone, Debug, Default)]
struct Received {
    /// The version of the last change.
    version: u64,
    /// Log position of the last change.
    position: u64,
    /// Changes by version.
    changes: BTreeMap<u64, pb::Change>,
    /// Hold id and kind of each change.
    heard: BTreeSet<(Bytes, ChangeKind)>,
    /// Log ranges `(after, up_to]` covered by snapshot events.
    skipped: Vec<(u64, u64)>,
    wrong: Vec<String>,
}

impl Received {
    fn take(&mut self, event: Event) {
        let (version, position) = match &event {
            Event::Snapshot(trip) => (trip.version, place(trip.position)),
            Event::Change(change) => (change.version, place(change.position)),
        };
        match event {
            Event::Snapshot(_) if version >= self.version => {
                self.skipped.push((self.position, position));
            }
            Event::Change(change) if version == self.version + 1 => {
                self.heard.insert((change.hold_id.clone(), change.kind()));
                self.changes.insert(version, change);
            }
            _ => self.wrong.push(format!("version {version} came after {}", self.version)),
        }
        self.version = version;
        self.position = position;
    }

    /// Whether the change was received or covered by a snapshot.
    fn knows(&self, kinds: &[ChangeKind], hold: HoldId, position: u64) -> bool {
        let hold = Bytes::copy_from_slice(hold.as_bytes());
        self.skipped.iter().any(|&(after, upto)| (after + 1..=upto).contains(&position))
            || kinds.iter().any(|&kind| self.heard.contains(&(hold.clone(), kind)))
    }
}

fn place(position: Option<pb::Position>) -> u64 {
    Position::from(position).log.packed()
}

impl Watchers {
    /// Begins to follow the first of these trips.
    ///
    /// # Errors
    /// If the cluster does not answer.
    pub async fn start(endpoints: &[String], trips: &[TripId]) -> Result<Self, Error> {
        let mut watched = Vec::new();
        let mut following = JoinSet::new();
        for _ in 0..WATCHERS {
            let client = Client::connect(endpoints, Options::default()).await?;
            for trip in trips.iter().take(TRIPS) {
                let received = Arc::new(Mutex::new(Received::default()));
                let mut watch = client.watch(trip, 0);
                let heard = Arc::clone(&received);
                following.spawn(async move {
                    loop {
                        match watch.next().await {
                            Ok(event) => heard.lock().take(event),
                            Err(error) => return heard.lock().wrong.push(error.to_string()),
                        }
                    }
                });
                watched.push(Watched { trip: trip.clone(), received });
            }
        }
        Ok(Self { watched, _following: following })
    }

    /// Waits for the watchers to catch up. Returns the number of changes received and any
    /// violations.
    ///
    /// # Errors
    /// If a trip cannot be read.
    pub async fn judge(
        &self,
        client: &Client,
        records: &[Record],
    ) -> Result<(u64, Vec<String>), Error> {
        let mut count = 0;
        let mut wrong = Vec::new();
        let mut first: BTreeMap<&TripId, Received> = BTreeMap::new();
        for Watched { trip, received } in &self.watched {
            let newest = client.trip(trip, TripView::default()).await?.version;
            let deadline = Instant::now() + SERVING_TIMEOUT;
            while received.lock().version < newest && Instant::now() < deadline {
                tokio::time::sleep(POLL).await;
            }
            let received = received.lock().clone();
            count += received.changes.len() as u64;
            let mut found = received.wrong.clone();
            if received.version < newest {
                found.push(format!("stopped at version {} of {newest}", received.version));
            }
            found.extend(missing(&received, trip, records));
            if let Some(other) = first.get(trip) {
                found.extend(difference(&received, other));
            }
            wrong.extend(found.iter().map(|what| format!("watcher of {trip}: {what}")));
            first.entry(trip).or_insert(received);
        }
        Ok((count, wrong))
    }
}

/// Finds an acknowledged change that the watcher missed.
fn missing(received: &Received, trip: &TripId, records: &[Record]) -> Option<String> {
    let yes = |record: &&Record| record.outcome == Outcome::Ok && record.trip == trip.as_str();
    let mut acknowledged = records.iter().filter(yes).filter_map(|record| {
        let kinds: &[ChangeKind] = match record.kind {
            Kind::Hold => &[ChangeKind::Held],
            Kind::Confirm => &[ChangeKind::Confirmed, ChangeKind::Reacquired],
            Kind::Release => &[ChangeKind::Released],
            Kind::Cancel => &[ChangeKind::Cancelled],
            Kind::Extend | Kind::Other => return None,
        };
        Some((record, kinds))
    });
    let unheard = acknowledged.find(|(r, kinds)| !received.knows(kinds, r.hold, r.position));
    unheard.map(|(record, _)| {
        format!("missed the acknowledged {} of {}", record.kind.name(), record.hold)
    })
}

/// Finds the first version on which two watchers disagree.
fn difference(one: &Received, other: &Received) -> Option<String> {
    let both =
        one.changes.iter().filter_map(|(v, change)| Some((v, change, other.changes.get(v)?)));
    let differs = both.into_iter().find(|(_, change, its)| change != its);
    differs.map(|(version, change, its)| {
        format!("version {version} differs between watchers: {change:?} and {its:?}")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn change(version: u64, kind: ChangeKind, hold: u128) -> Event {
        let hold_id = hold.to_be_bytes().to_vec().into();
        let position = Some(pb::Position { shard: 0, index: version * 10 });
        Event::Change(pb::Change {
            version,
            position,
            kind: kind.into(),
            hold_id,
            ..Default::default()
        })
    }

    fn snapshot(version: u64) -> Event {
        let position = Some(pb::Position { shard: 0, index: version * 10 });
        Event::Snapshot(Box::new(pb::GetTripResponse { version, position, ..Default::default() }))
    }

    fn received(events: impl IntoIterator<Item = Event>) -> Received {
        let mut received = Received::default();
        events.into_iter().for_each(|event| received.take(event));
        received
    }

    #[test]
    fn a_gap_is_wrong_unless_a_snapshot_fills_it() {
        let held = |version| change(version, ChangeKind::Held, version.into());
        assert!(received([snapshot(1), held(2), snapshot(5), held(6)]).wrong.is_empty());
        assert_eq!(received([snapshot(1), held(2), held(4)]).wrong.len(), 1);
        assert_eq!(received([snapshot(3), held(4), held(4)]).wrong.len(), 1);
        assert_eq!(received([snapshot(3), snapshot(2)]).wrong.len(), 1);
    }

    #[test]
    fn changes_are_received_or_covered_by_a_snapshot() {
        let hold = |n: u128| HoldId::from_u128(n).unwrap();
        let received = received([snapshot(1), change(2, ChangeKind::Held, 7), snapshot(5)]);
        assert!(received.knows(&[ChangeKind::Held], hold(7), 20));
        assert!(received.knows(&[ChangeKind::Released], hold(7), 40), "within the snapshot");
        assert!(!received.knows(&[ChangeKind::Released], hold(7), 20));
        assert!(!received.knows(&[ChangeKind::Held], hold(8), 60));
    }

    #[test]
    fn watchers_must_agree() {
        let held = |hold| received([snapshot(1), change(2, ChangeKind::Held, hold)]);
        assert!(difference(&held(7), &held(7)).is_none());
        assert!(difference(&held(7), &held(8)).unwrap().starts_with("version 2"));
    }
}
